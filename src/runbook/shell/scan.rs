//! The one scanner of shell text. It finds the commands, their words, and the quotes around each placeholder.
//!
//! It reads the grammar of bash, and never fails. If dash would read a part differently, all later placeholders get
//! `Quoting::Unknown`.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem::take,
    ops::Range,
};

use super::{Expansion, Hole, Needs, Quoting, Redirection, Scan, Separator, SimpleCommand, Word};

/// Stands for a whole placeholder.
const HOLE: char = '\0';
/// Deeper substitutions are not followed.
const DEPTH_MAX: usize = 40;
const SEPARATORS: [(&str, Separator); 9] = [
    (";;&", Separator::EndOfCase),
    (";;", Separator::EndOfCase),
    (";&", Separator::EndOfCase),
    (";", Separator::Next),
    ("&&", Separator::And),
    ("||", Separator::Or),
    ("|&", Separator::Pipe),
    ("|", Separator::Pipe),
    ("&", Separator::Background),
];
const REDIRECTIONS: [&str; 12] = [
    "<<<", "<<-", "<<", "<&", "<>", "<", "&>>", "&>", ">>", ">&", ">|", ">",
];

/// `holes` has the range of each placeholder in the text.
pub(super) fn scan<'a>(text: &'a str, holes: &[Range<usize>]) -> Scan<'a> {
    let unseen = Hole {
        quoting: Quoting::Unknown,
        needs: Needs::Anything,
    };
    let numbered = holes.iter().enumerate();
    let mut scanner = Scanner {
        text,
        at: 0,
        end: text.len(),
        starts: numbered
            .map(|(index, hole)| (hole.start, (index, hole.end)))
            .collect(),
        enclosing: None,
        depth: 0,
        is_lost: false,
        maps: BTreeSet::new(),
        is_in_map: false,
        found: Scan {
            holes: vec![unseen; holes.len()],
            ..Scan::default()
        },
    };
    scanner.list(false);
    scanner.found
}

struct Scanner<'a> {
    text: &'a str,
    at: usize,
    /// The end of the backquotes or the here-document that is being read, or else of the text.
    end: usize,
    /// The number and the end of each placeholder, by its start.
    starts: BTreeMap<usize, (usize, usize)>,
    /// The construct that decides for all placeholders within it.
    enclosing: Option<Quoting>,
    depth: usize,
    is_lost: bool,
    /// The names after `declare -A`, whose keys are no arithmetic.
    maps: BTreeSet<String>,
    is_in_map: bool,
    found: Scan<'a>,
}

/// A list of commands, while it is read.
#[derive(Default)]
struct List<'a> {
    command: SimpleCommand<'a>,
    open: Vec<Compound>,
    /// Their bodies begin after this line.
    here_documents: Vec<HereDocument>,
    /// True after `&&`, a pipe or the name of a function, where the end of a line ends nothing.
    continues: bool,
    has_closed_subshell: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Compound {
    Subshell,
    /// A `case` before a pattern.
    Pattern,
    Other,
}

struct HereDocument {
    delimiter: String,
    expands: bool,
    strips_tabs: bool,
}

impl<'a> Scanner<'a> {
    fn rest(&self) -> &'a str {
        self.text.get(self.at..self.end).unwrap_or_default()
    }

    fn since(&self, start: usize) -> &'a str {
        self.text.get(start..self.at).unwrap_or_default()
    }

    fn peek_raw(&self) -> Option<char> {
        let char = self.rest().chars().next()?;
        Some(if self.starts.contains_key(&self.at) {
            HOLE
        } else {
            char
        })
    }

    /// A shell ignores a backslash and the line break after it, even within an operator.
    fn peek(&mut self) -> Option<char> {
        while self.rest().starts_with("\\\n") {
            self.at += 2;
        }
        self.peek_raw()
    }

    fn eat(&mut self, expected: &str) -> bool {
        let start = self.at;
        for char in expected.chars() {
            if self.peek() != Some(char) {
                self.at = start;
                return false;
            }
            self.at += char.len_utf8();
        }
        true
    }

    fn sees(&mut self, expected: &str) -> bool {
        let start = self.at;
        let is_there = self.eat(expected);
        self.at = start;
        is_there
    }

    fn skip_blanks(&mut self) {
        while self.eat(" ") || self.eat("\t") {}
    }

    /// Adds the next character or placeholder to a word.
    fn add(&mut self, word: &mut Word<'a>, quoting: Quoting) {
        let start = self.at;
        match self.starts.get(&start) {
            Some(&(index, end)) => {
                self.at = end;
                word.holes.push(index);
                if let Some(hole) = self.found.holes.get_mut(index) {
                    hole.quoting = match quoting {
                        _ if self.is_lost => Quoting::Unknown,
                        Quoting::AfterSign => quoting,
                        _ => self.enclosing.unwrap_or(quoting),
                    };
                }
            }
            None => self.at += self.peek_raw().map_or(0, char::len_utf8),
        }
        word.text += self.since(start);
    }

    fn is_at_hole(&mut self) -> bool {
        self.peek().is_some() && self.starts.contains_key(&self.at)
    }

    fn lacks_end(&mut self, what: &'static str) {
        if !self.is_lost {
            self.found.unclosed = Some(what);
        }
        self.is_lost = true;
    }

    /// Reads a construct within another one.
    fn nested(&mut self, enclosing: Option<Quoting>, read: impl FnOnce(&mut Self)) {
        if self.depth >= DEPTH_MAX {
            self.at = self.end;
            self.is_lost = true;
            return;
        }
        let outer = self.enclosing;
        self.enclosing = outer.or(enclosing);
        self.depth += 1;
        read(self);
        self.depth -= 1;
        self.enclosing = outer;
    }

    /// The same for a construct whose end a shell finds before it reads the contents.
    fn nested_until(&mut self, end: usize, enclosing: Quoting, read: impl FnOnce(&mut Self)) {
        let (outer_end, unclosed) = (self.end, self.found.unclosed);
        self.end = end;
        self.nested(Some(enclosing), read);
        self.found.unclosed = unclosed;
        self.end = outer_end;
        self.at = end;
    }

    /// Reads commands up to the end, or up to the `)` of a substitution.
    fn list(&mut self, is_substitution: bool) {
        let mut list = List::default();
        loop {
            self.skip_blanks();
            let Some(char) = self.peek() else {
                if is_substitution {
                    self.lacks_end("a `$(`");
                }
                break;
            };
            if char == '#' {
                self.comment();
            } else if self.eat("\n") {
                self.end_of_line(&mut list);
            } else if list.open.last() == Some(&Compound::Pattern) {
                self.pattern(&mut list);
            } else if self.eat(")") {
                if list
                    .open
                    .pop_if(|last| *last == Compound::Subshell)
                    .is_some()
                {
                    list.has_closed_subshell = true;
                } else if is_substitution {
                    self.is_lost |= !list.open.is_empty() || !list.here_documents.is_empty();
                    break;
                } else {
                    self.is_lost = true;
                }
            } else {
                self.token(&mut list);
            }
        }
        self.finish(&mut list, Separator::Next);
    }

    fn comment(&mut self) {
        while self.peek_raw().is_some_and(|char| char != '\n') {
            self.add(&mut Word::default(), Quoting::Comment);
        }
    }

    fn token(&mut self, list: &mut List<'a>) {
        let is_process = self.sees("<(") || self.sees(">(");
        if !is_process && let Some(sign) = REDIRECTIONS.into_iter().find(|sign| self.eat(sign)) {
            return self.redirection(list, sign);
        }
        if let Some((_, separator)) = SEPARATORS.into_iter().find(|(sign, _)| self.eat(sign)) {
            self.finish(list, separator);
            list.continues = matches!(separator, Separator::And | Separator::Or | Separator::Pipe);
            if separator == Separator::EndOfCase && list.open.pop().is_some() {
                list.open.push(Compound::Pattern);
            }
            return;
        }
        list.continues = false;
        if self.sees("(") {
            return self.parenthesis(list);
        }
        self.is_in_map = list.command.declares_maps();
        let word = self.word(list.command.arguments().is_empty());
        // The number of a file descriptor.
        if word.raw.chars().all(|char| char.is_ascii_digit()) && self.sees_redirection() {
            return;
        }
        if list.has_closed_subshell {
            self.finish(list, Separator::Next);
        }
        let (raw, is_first) = (word.raw, list.command.own_words().is_empty());
        list.command.words.push(word);
        match (raw, list.command.own_words()) {
            ("in", [first, _, _]) if first.raw == "case" => {
                self.finish(list, Separator::Next);
                list.open.push(Compound::Pattern);
            }
            (_, [first, _]) if first.raw == "function" => {
                self.skip_blanks();
                self.eat("()");
                self.function(list);
            }
            _ if !is_first => {}
            ("if" | "while" | "until" | "for" | "select" | "{", _) => {
                list.open.push(Compound::Other);
            }
            ("fi" | "done" | "esac" | "}", _) => drop(list.open.pop()),
            ("[[", _) => self.test(&mut list.command),
            _ => {}
        }
    }

    fn sees_redirection(&mut self) -> bool {
        matches!(self.peek(), Some('<' | '>'))
    }

    /// It begins arithmetic or a subshell, or follows the name of a function.
    fn parenthesis(&mut self, list: &mut List<'a>) {
        let (start, mut word) = (self.at, Word::default());
        if self.eat("((") {
            self.arithmetic(&mut word, ('(', ')'), 2);
            self.distrust_in_dash(start);
            word.raw = self.since(start);
            list.command.words.push(word);
            list.has_closed_subshell = true;
            return;
        }
        self.eat("(");
        word.raw = self.since(start);
        self.skip_blanks();
        if list.command.own_words().len() == 1 && self.eat(")") {
            return self.function(list);
        }
        list.open.push(Compound::Subshell);
        list.command.is_in_subshell = true;
        list.command.words.push(word);
    }

    fn function(&mut self, list: &mut List<'a>) {
        list.command.defines_function = true;
        self.finish(list, Separator::Next);
        list.continues = true;
    }

    fn finish(&mut self, list: &mut List<'a>, separator: Separator) {
        let mut command = take(&mut list.command);
        list.has_closed_subshell = false;
        if command.words.is_empty()
            && command.redirections.is_empty()
            && separator == Separator::Next
        {
            return;
        }
        if command.declares_maps() {
            let words = command.arguments().iter().skip(1);
            (self.maps)
                .extend(words.map(|word| word.assigned_name().unwrap_or(word.raw).to_owned()));
        }
        command.separator = separator;
        command.is_substituted = self.depth > 0;
        command.is_in_subshell |= self.depth > 0 || list.open.contains(&Compound::Subshell);
        command.piece = self.found.piece_ends.len();
        self.found.commands.push(command);
    }

    fn end_of_line(&mut self, list: &mut List<'a>) {
        self.finish(list, Separator::Next);
        for document in take(&mut list.here_documents) {
            self.here_document(&document);
        }
        if self.depth == 0 && list.open.is_empty() && !list.continues {
            self.found.piece_ends.push(self.at);
        }
    }

    fn pattern(&mut self, list: &mut List<'a>) {
        if self.eat(")") {
            list.open.pop();
            list.open.push(Compound::Other);
        } else if !["(", "|", ";", "&", "<", ">"]
            .iter()
            .any(|sign| self.eat(sign))
        {
            let word = self.word(false);
            if word.raw == "esac" {
                list.open.pop();
                list.command.words.push(word);
            }
        }
    }

    /// Reads up to `]]`. Operators are words there.
    fn test(&mut self, command: &mut SimpleCommand<'a>) {
        while command.words.last().is_some_and(|word| word.raw != "]]") {
            self.skip_blanks();
            match self.peek() {
                None => return self.lacks_end("a `[[`"),
                Some('#') if self.since(0).ends_with(char::is_whitespace) => self.comment(),
                Some('<') if self.eat("<<") => self.is_lost = true,
                Some(char) if ends_word(char) => self.at += 1,
                Some(_) => {
                    let word = self.word(false);
                    // Without quotes, a value could be an operator or a pattern.
                    self.insist_on_quotes(&word);
                    command.words.push(word);
                }
            }
        }
    }

    fn redirection(&mut self, list: &mut List<'a>, sign: &'static str) {
        self.skip_blanks();
        let word = self.word(false);
        if matches!(sign, "<<" | "<<-") {
            self.is_lost |= !word.holes.is_empty();
            self.update_holes(&word.holes, |hole| hole.quoting = Quoting::Unknown);
            list.here_documents.push(HereDocument {
                delimiter: word.text.clone(),
                expands: word.text == word.raw,
                strips_tabs: sign == "<<-",
            });
        }
        list.command.redirections.push(Redirection { sign, word });
    }

    fn here_document(&mut self, document: &HereDocument) {
        let (mut body_end, mut end) = (self.at, None);
        for line in self.rest().split_inclusive('\n') {
            let bare = line.strip_suffix('\n').unwrap_or(line);
            let bare = if document.strips_tabs {
                bare.trim_start_matches('\t')
            } else {
                bare
            };
            if bare == document.delimiter {
                end = Some(body_end + line.len());
                break;
            }
            body_end += line.len();
        }
        // Bash joins such a line with the delimiter.
        let is_joined =
            (self.text.get(self.at..body_end)).is_some_and(|body| body.ends_with("\\\n"));
        let mut body = Word::default();
        self.nested_until(body_end, Quoting::HereDocument, |scanner| {
            while let Some(char) = scanner.peek_raw() {
                match char {
                    '\\' | '$' | '`' if document.expands => {
                        scanner.special(&mut body, Quoting::Double);
                    }
                    _ => scanner.add(&mut body, Quoting::HereDocument),
                }
            }
        });
        self.is_lost |= is_joined && document.expands;
        self.found.has_open_here_document |= end.is_none();
        self.at = end.unwrap_or(body_end);
        if let Some(command) = self.found.commands.last_mut() {
            let (sign, word) = ("<<", body);
            command.redirections.push(Redirection { sign, word });
        }
    }

    /// `may_assign` is true before the name of a program.
    fn word(&mut self, may_assign: bool) -> Word<'a> {
        let (start, mut word) = (self.at, Word::default());
        while let Some(char) = self.peek() {
            let before = self.since(start);
            match char {
                '<' | '>' if self.eat("<(") || self.eat(">(") => self.substitution(&mut word),
                '(' if before.ends_with(['=', '?', '*', '+', '@']) => {
                    self.nested(None, |scanner| scanner.elements(&mut word));
                }
                '[' if may_assign && super::is_name(before) && !self.maps.contains(before) => {
                    self.subscript(&mut word);
                }
                _ if ends_word(char) => break,
                _ => self.part(&mut word, Quoting::Bare),
            }
        }
        // Before a redirection, a bare number would be a file descriptor.
        if self.sees_redirection() {
            self.insist_on_quotes(&word);
        }
        word.raw = self.since(start);
        word
    }

    /// Reads the elements of an array, or the alternatives of a pattern.
    fn elements(&mut self, word: &mut Word<'a>) {
        self.add(word, Quoting::Bare);
        while !self.eat(")") {
            match self.peek() {
                None => return self.lacks_end("a `(`"),
                Some('#') => self.comment(),
                Some('[') if !self.is_in_map => self.subscript(word),
                Some(char) if ends_word(char) => self.add(word, Quoting::Bare),
                Some(_) => {
                    let element = self.word(false);
                    word.holes.extend(element.holes);
                    word.expansions.extend(element.expansions);
                }
            }
        }
    }

    fn subscript(&mut self, word: &mut Word<'a>) {
        let start = self.at;
        self.eat("[");
        self.arithmetic(word, ('[', ']'), 1);
        self.distrust_in_dash(start);
        word.text += self.since(start);
    }

    /// Dash does not know the arithmetic that began there, and may find a here-document or a comment in it.
    fn distrust_in_dash(&mut self, start: usize) {
        let text = self.since(start);
        self.is_lost |= ["<<", " #", "\n#", "(#"]
            .iter()
            .any(|sign| text.contains(sign));
    }

    /// Reads one character, or the quotes or the expansion that it begins.
    fn part(&mut self, word: &mut Word<'a>, quoting: Quoting) {
        if self.eat("'") {
            while self.peek_raw().is_some_and(|char| char != '\'') {
                self.add(word, Quoting::Single);
            }
            if !self.eat("'") {
                self.lacks_end("a single quote");
            }
        } else if self.eat("\"") {
            while !self.eat("\"") {
                if self.peek().is_none() {
                    return self.lacks_end("a double quote");
                }
                self.special(word, Quoting::Double);
            }
        } else {
            self.special(word, quoting);
        }
    }

    /// Reads one character, or what it begins even within double quotes.
    fn special(&mut self, word: &mut Word<'a>, quoting: Quoting) {
        if self.rest().starts_with('\\') {
            self.at += 1;
            self.add(word, Quoting::AfterSign);
        } else if self.eat("`") {
            self.backquotes(word);
        } else if self.eat("$") {
            self.dollar(word, quoting);
        } else {
            self.add(word, quoting);
        }
    }

    fn backquotes(&mut self, word: &mut Word<'a>) {
        let mut is_escaped = false;
        let length = self.rest().find(|char| {
            let is_end = char == '`' && !is_escaped;
            is_escaped = char == '\\' && !is_escaped;
            is_end
        });
        let end = length.map_or(self.end, |length| self.at + length);
        self.nested_until(end, Quoting::Backquotes, |scanner| scanner.list(false));
        if !self.eat("`") {
            self.lacks_end("a backquote");
        }
        word.text += "$()";
    }

    fn substitution(&mut self, word: &mut Word<'a>) {
        let before = self.found.commands.len();
        self.nested(None, |scanner| scanner.list(true));
        for command in self.found.commands.iter().skip(before) {
            if matches!(command.program(), "echo" | "printf")
                && command.separator != Separator::Pipe
            {
                word.echoed
                    .extend(command.words.iter().flat_map(|own| &own.holes));
            }
        }
        word.text += "$()";
    }

    /// Reads what follows a `$`.
    fn dollar(&mut self, word: &mut Word<'a>, quoting: Quoting) {
        let start = self.at;
        if self.eat("((") {
            self.arithmetic(word, ('(', ')'), 2);
            // It was a subshell within a substitution.
            self.is_lost |= !self.since(start).ends_with("))");
        } else if self.eat("(") {
            return self.substitution(word);
        } else if self.eat("[") {
            self.arithmetic(word, ('[', ']'), 1);
            self.distrust_in_dash(start);
        } else if self.eat("{") {
            self.nested(Some(Quoting::Braces), |scanner| {
                scanner.braces(word, quoting);
            });
        } else if quoting != Quoting::Double && self.eat("'") {
            self.escapes(word);
        } else {
            let name = self.name();
            // A value would become a part of the name.
            if self.is_at_hole() && name.chars().all(is_in_name) {
                self.add(word, Quoting::AfterSign);
            }
            word.text += "$";
            word.text += &name;
            word.expansions.push(Expansion::of(name, false));
            return;
        }
        word.text += "$()";
    }

    /// Reads `$'…'`, which dash ends at the first quote.
    fn escapes(&mut self, word: &mut Word<'a>) {
        while !self.eat("'") {
            self.is_lost |= self.rest().starts_with("\\'");
            match self.peek_raw() {
                None => return self.lacks_end("a single quote"),
                Some('\\') => self.add(word, Quoting::AfterSign),
                Some(_) => {}
            }
            self.add(word, Quoting::AfterSign);
        }
    }

    /// Reads the name of a parameter. It is empty if none is there.
    fn name(&mut self) -> String {
        let mut name = String::new();
        while let Some(char) = self.peek() {
            let is_special = name.is_empty() && "@*#?-$!0123456789".contains(char);
            if !is_special && !is_in_name(char) {
                break;
            }
            name.push(char);
            self.at += 1;
            if is_special {
                break;
            }
        }
        name
    }

    /// Reads what follows `${`.
    fn braces(&mut self, word: &mut Word<'a>, quoting: Quoting) {
        let is_indirect = !self.sees("!}") && self.eat("!");
        let is_length = !self.sees("#}") && self.eat("#");
        let name = self.name();
        if self.is_at_hole() {
            self.add(word, Quoting::AfterSign);
        }
        // The key of a map is a word, as the rest is.
        if !self.maps.contains(&name) && self.eat("[") {
            self.arithmetic(word, ('[', ']'), 1);
        }
        if is_indirect {
            self.found.evaluated.insert(name.clone());
        }
        let has_colon = self.eat(":");
        let has_default = matches!(self.peek(), Some('-' | '=' | '+' | '?'));
        let (assigns, mut inner) = (self.sees("="), Word::default());
        if has_colon && !has_default {
            self.arithmetic(word, (HOLE, '}'), 1);
        } else {
            while !self.eat("}") {
                match self.peek() {
                    None => return self.lacks_end("a `${`"),
                    // Whether it is a quote there depends on the shell and the operator.
                    Some('\'') if quoting == Quoting::Double => self.is_lost = true,
                    Some(_) => {}
                }
                self.part(&mut inner, quoting);
            }
        }
        word.holes.extend(inner.holes);
        word.expansions.extend(inner.expansions);
        word.expansions.push(Expansion {
            assigns,
            is_length,
            ..Expansion::of(name, has_default)
        });
    }

    /// Reads arithmetic until its `open` brackets are closed.
    fn arithmetic(
        &mut self,
        word: &mut Word<'a>,
        (opening, closing): (char, char),
        mut open: usize,
    ) {
        let mut inner = Word::default();
        self.nested(None, |scanner| {
            while open > 0 {
                match scanner.peek() {
                    None => return scanner.lacks_end("an arithmetic expression"),
                    Some(HOLE) => {}
                    Some(char) if char == opening => open += 1,
                    Some(char) if char == closing => open -= 1,
                    Some(_) => {}
                }
                scanner.part(&mut inner, Quoting::Bare);
            }
        });
        self.found.evaluate(&inner);
        self.update_holes(&inner.holes, |hole| {
            if hole.quoting == Quoting::Braces {
                hole.quoting = Quoting::Bare;
            }
        });
        // Arithmetic takes an unset variable as 0, and counters rely on that.
        let bare_names = inner
            .names()
            .map(|name| Expansion::of(name.to_owned(), true));
        word.expansions.extend(bare_names);
        word.expansions.extend(inner.expansions);
    }

    fn insist_on_quotes(&mut self, word: &Word<'a>) {
        self.update_holes(&word.holes, |hole| {
            if hole.quoting == Quoting::Bare {
                hole.quoting = Quoting::AlwaysQuoted;
            }
        });
    }

    fn update_holes(&mut self, holes: &[usize], update: impl Fn(&mut Hole)) {
        for index in holes {
            self.found.holes.get_mut(*index).map(&update);
        }
    }
}

fn ends_word(char: char) -> bool {
    " \t\n;&|<>()".contains(char)
}

pub(super) fn is_in_name(char: char) -> bool {
    char.is_ascii_alphanumeric() || char == '_'
}
