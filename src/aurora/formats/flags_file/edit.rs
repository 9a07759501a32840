//! Sets and removes flags in their place.
//!
//! The result is not proven: before writing it, the caller must compare the flags that the scheduler would get.

use std::{collections::BTreeMap, ops::Range};

use super::{
    EXTRA_ARGS_VARIABLE, EditedFlagsFile, FLAGS_ARRAY, FlagsFile, FlagsFileError, cannot_edit,
    form::FlagsFileForm,
    tokens::{Quoting, Region, WrittenFlag, is_blank, slice, split_words},
    variable_for,
};
use text::diff::diff;

impl FlagsFile {
    /// Returns the file with flags set and removed.
    ///
    /// # Errors
    /// A flag cannot be set or removed in its place.
    pub fn edit<S: AsRef<str>>(
        &self,
        set: &BTreeMap<String, S>,
        unset: &[String],
    ) -> Result<EditedFlagsFile, FlagsFileError> {
        let mut file = self.clone();
        let with_flags = self
            .commands()
            .filter(|command| command.has_flags(&self.text))
            .count();
        if with_flags > 1 && self.form.is_read_by_shell() {
            return Err(cannot_edit(&format!(
                "{with_flags} of its commands have flags"
            )));
        }
        if let Some(flag) = unset.iter().find(|flag| set.contains_key(*flag)) {
            return Err(FlagsFileError::SetAndUnset(flag.clone()));
        }
        // Set flags first, because the style of a list is easier to recognise while it is complete.
        for (flag, value) in set {
            file = file.with_flag(flag, value.as_ref())?;
        }
        for flag in unset {
            file = file.without_flag(flag)?;
        }
        file.check_form()?;
        // If a quote is open, the text after it belongs to the same word.
        let all_set = set
            .iter()
            .all(|(flag, value)| match file.values(flag).as_slice() {
                [actual] => file.unescaped(actual) == file.unescaped(value.as_ref()),
                _ => false,
            });
        if !all_set || unset.iter().any(|flag| !file.values(flag).is_empty()) {
            return Err(cannot_edit(
                "the shell does not read changed values from there",
            ));
        }
        Ok(self.with_text(file.text))
    }

    /// Returns a value as systemd reads it, if the file is a unit.
    fn unescaped(&self, value: &str) -> String {
        if self.form == FlagsFileForm::Unit {
            value.replace("%%", "%")
        } else {
            value.to_owned()
        }
    }

    /// Returns this file with another text.
    pub(super) fn with_text(&self, text: String) -> EditedFlagsFile {
        EditedFlagsFile {
            diff: diff(&self.text, &text),
            bytes: self.encoded(&text),
            text,
        }
    }

    /// Returns a text in the encoding of this file.
    pub(super) fn encoded(&self, text: &str) -> Vec<u8> {
        if !self.is_not_utf8 {
            return text.into();
        }
        // Inserted text is ASCII.
        text.chars()
            .map(|c| u8::try_from(c).unwrap_or(b'?'))
            .collect()
    }

    fn with_replaced(&self, span: Range<usize>, replacement: &str) -> Result<Self, FlagsFileError> {
        let mut text = self.text.clone();
        text.replace_range(span, replacement);
        let regions = self.form.regions(&text)?;
        Ok(Self {
            text,
            regions,
            ..*self
        })
    }

    fn with_inserted(&self, offset: usize, new: &str) -> Result<Self, FlagsFileError> {
        self.with_replaced(offset..offset, new)
    }

    /// Adds an assignment at the end of the file.
    fn with_assignment(&self, variable: &str, value: &str) -> Result<Self, FlagsFileError> {
        let line = format!("{}{variable}=\"{value}\"\n", self.missing_newline());
        self.with_inserted(self.text.len(), &line)
    }

    fn single_flag(&self, flag: &str) -> Result<Option<(&Region, WrittenFlag)>, FlagsFileError> {
        let mut matches = self
            .written_flags()
            .into_iter()
            .filter(|(_, written)| written.name == flag);
        let first = matches.next();
        if matches.next().is_some() || first.is_some() && self.variable_region(flag).is_some() {
            return Err(FlagsFileError::Duplicate(flag.to_owned()));
        }
        match first {
            Some((region, _)) if region.quoting == Quoting::Mixed => {
                Err(FlagsFileError::MixedQuotes(region.name.clone()))
            }
            _ => Ok(first),
        }
    }

    fn with_flag(self, flag: &str, value: &str) -> Result<Self, FlagsFileError> {
        if !value
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "_-./:,@%+=".contains(c))
        {
            return Err(FlagsFileError::Value {
                flag: flag.to_owned(),
                value: value.to_owned(),
            });
        }
        // In a unit, systemd reads a single `%` as the start of a specifier.
        let value = if self.form == FlagsFileForm::Unit {
            value.replace('%', "%%")
        } else {
            value.to_owned()
        };
        let word = format!("-{flag}={value}");
        if let Some((_, written)) = self.single_flag(flag)? {
            let is_unchanged = self.text.get(written.span.clone()) == Some(word.as_str());
            return if is_unchanged {
                Ok(self)
            } else {
                self.with_replaced(written.span, &word)
            };
        }
        if let Some(variable) = variable_for(flag)
            && (self.form == FlagsFileForm::Variables || self.variable_region(flag).is_some())
        {
            return self.with_variable(variable, &value);
        }
        self.check_not_elsewhere(flag)?;
        self.with_word(&word)
    }

    /// Refuses a flag that may be in a variable from another file.
    fn check_not_elsewhere(&self, flag: &str) -> Result<(), FlagsFileError> {
        match self.unresolved_variable() {
            Some(variable) => Err(FlagsFileError::Elsewhere {
                flag: flag.to_owned(),
                variable,
            }),
            None => Ok(()),
        }
    }

    fn with_variable(self, variable: &str, value: &str) -> Result<Self, FlagsFileError> {
        let Some(region) = self.assignment(variable) else {
            return self.with_assignment(variable, value);
        };
        if self.text.get(region.inner.clone()) == Some(value) {
            return Ok(self);
        }
        let (span, replacement) = match region.quoting {
            Quoting::Whole => (region.inner.clone(), value.to_owned()),
            _ => (region.value.clone(), format!("\"{value}\"")),
        };
        self.with_replaced(span, &replacement)
    }

    pub(super) fn missing_newline(&self) -> &'static str {
        if self.text.is_empty() || self.text.ends_with('\n') {
            ""
        } else {
            "\n"
        }
    }

    fn region_for_new_flag(&self) -> Option<&Region> {
        if self.form.has_command() {
            return self
                .used_regions()
                .find(|region| region.quoting.is_command())
                .or_else(|| {
                    self.used_regions()
                        .filter(|region| region.has_flags(&self.text))
                        .last()
                });
        }
        let all = self.regions.iter();
        let arrays = all
            .clone()
            .filter(|region| region.quoting == Quoting::Array);
        all.clone()
            .rfind(|region| region.name == EXTRA_ARGS_VARIABLE || region.quoting == Quoting::File)
            .or_else(|| arrays.clone().rfind(|region| region.name == FLAGS_ARRAY))
            .or_else(|| arrays.clone().rfind(|region| region.has_flags(&self.text)))
            .or_else(|| all.clone().rfind(|region| region.has_flags(&self.text)))
    }

    /// Adds a flag that the file does not have yet.
    fn with_word(self, word: &str) -> Result<Self, FlagsFileError> {
        let Some(region) = self.region_for_new_flag().cloned() else {
            if self.form == FlagsFileForm::Environment {
                return Err(cannot_edit("none of its variables contains flags"));
            }
            return self.with_assignment(EXTRA_ARGS_VARIABLE, word);
        };
        let inner = region.content(&self.text);
        match region.quoting {
            Quoting::Mixed => Err(FlagsFileError::MixedQuotes(region.name)),
            Quoting::None if inner.is_empty() => {
                self.with_replaced(region.value, &format!("\"{word}\""))
            }
            Quoting::None => self.with_replaced(region.value, &format!("\"{inner} {word}\"")),
            Quoting::Whole => {
                let gap = if inner.is_empty() || inner.ends_with(char::is_whitespace) {
                    ""
                } else {
                    " "
                };
                self.with_inserted(region.inner.end, &format!("{gap}{word}"))
            }
            Quoting::Array | Quoting::File => self.with_word_in_list(&region, word),
            Quoting::Command | Quoting::Unit => self.with_word_in_command(&region, word),
        }
    }

    /// Adds a flag to a command: on a new line if the last word has its own line.
    fn with_word_in_command(self, region: &Region, word: &str) -> Result<Self, FlagsFileError> {
        let Some(last) = split_words(&self.text, region).pop() else {
            return Err(cannot_edit("its command is empty"));
        };
        let before = slice(&self.text, region.inner.start..last.span.start);
        let gap = match before.rsplit_once('\n') {
            Some((_, indent)) if is_blank(indent) => format!(" \\\n{indent}"),
            _ => " ".to_owned(),
        };
        self.with_inserted(last.span.end, &format!("{gap}{word}"))
    }

    /// Adds a flag to a list of words: on a new line if each word has its own line, otherwise after the last word.
    fn with_word_in_list(self, region: &Region, word: &str) -> Result<Self, FlagsFileError> {
        let list_words = split_words(&self.text, region);
        let inner = region.content(&self.text);
        let Some(last) = list_words.last() else {
            let start = region.inner.start;
            let rest = if region.quoting == Quoting::File {
                "\n"
            } else {
                " "
            };
            return self.with_inserted(start, &format!("{word}{rest}"));
        };
        let line_start = slice(&self.text, ..last.span.start)
            .rfind('\n')
            .map_or(0, |at| at + 1);
        let indent = slice(&self.text, line_start..last.span.start);
        let own_line = is_blank(indent) && line_start >= region.inner.start;
        let is_only_word_of_file = region.quoting == Quoting::File && list_words.len() == 1;
        let end = last.span.end;
        if own_line && inner.trim().contains('\n') || is_only_word_of_file {
            let rest = slice(&self.text, end..region.inner.end);
            let after = rest.find('\n').map_or(region.inner.end, |at| end + at);
            let continues = slice(&self.text, ..after).ends_with('\\');
            if continues && region.quoting == Quoting::File {
                return Err(cannot_edit("its last line ends with a backslash"));
            }
            let line = format!("\n{indent}{word}");
            return self.with_inserted(after, &line);
        }
        self.with_inserted(end, &format!(" {word}"))
    }

    fn without_flag(self, flag: &str) -> Result<Self, FlagsFileError> {
        if let Some((region, written)) = self.single_flag(flag)? {
            let span = if region.quoting.is_command() {
                self.command_word_with_space(region, &written.span)?
            } else {
                self.word_with_space(region, &written.span)
            };
            return self.with_replaced(span, "");
        }
        match self.variable_region(flag) {
            Some(region) => self
                .with_replaced(region.statement.clone(), "")?
                .without_flag(flag),
            None => self.check_not_elsewhere(flag).map(|()| self),
        }
    }

    /// Returns a word of a command with the space before it, so that no continued line becomes empty.
    fn command_word_with_space(
        &self,
        region: &Region,
        span: &Range<usize>,
    ) -> Result<Range<usize>, FlagsFileError> {
        let before = split_words(&self.text, region)
            .into_iter()
            .rfind(|word| word.span.end <= span.start);
        let start = before.map_or(region.inner.start, |word| word.span.end);
        let gap = slice(&self.text, start..span.start);
        if gap.chars().all(|c| c.is_whitespace() || c == '\\') {
            return Ok(start..span.end);
        }
        // There is a comment after it. It stays, so the line before it must still have a continuation.
        let after = slice(&self.text, span.end..region.inner.end);
        let line = gap.rfind('\n').map(|at| start + at + 1);
        let rest = after
            .strip_prefix(' ')
            .unwrap_or(after)
            .strip_prefix("\\\n");
        match (line, rest) {
            (Some(line), Some(rest)) => Ok(line..region.inner.end - rest.len()),
            _ => Err(cannot_edit("a comment comes before the last flag")),
        }
    }

    /// Returns a word with its surroundings: its whole line if it is alone there, otherwise the space before it.
    fn word_with_space(&self, region: &Region, span: &Range<usize>) -> Range<usize> {
        let before = slice(&self.text, region.inner.start..span.start);
        let after = slice(&self.text, span.end..region.inner.end);
        let line = match before.rfind('\n') {
            Some(at) => Some(region.inner.start + at + 1),
            None if region.quoting == Quoting::File => Some(0),
            None => None,
        };
        let next = after.find('\n').map(|at| span.end + at + 1);
        if let (Some(start), Some(end)) = (line, next)
            && is_blank(slice(&self.text, start..span.start))
            && is_blank(after.split('\n').next().unwrap_or_default())
        {
            return start..end;
        }
        let space = before.len() - before.trim_end_matches([' ', '\t']).len();
        if space > 0 {
            return span.start - space..span.end;
        }
        let space = after.len() - after.trim_start_matches([' ', '\t']).len();
        span.start..span.end + space
    }
}
