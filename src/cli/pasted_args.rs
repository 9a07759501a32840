//! Repairs a command line that was pasted from a web page. Shells do not split words at a no-break space, and do not
//! show it.

use std::{ffi::OsString, path::Path};

use text::phrase;

/// Returns the arguments of this process with special characters replaced. Prints each change.
pub fn arguments() -> Vec<OsString> {
    let args = std::env::args_os().enumerate();
    args.flat_map(|(index, arg)| {
        if index == 0 {
            vec![arg]
        } else {
            repair(index, arg)
        }
    })
    .collect()
}

fn repair(index: usize, arg: OsString) -> Vec<OsString> {
    let Some((text, (character, position))) = arg
        .to_str()
        .and_then(|text| Some((text, phrase::first_unusual_char(text)?)))
    else {
        return vec![arg];
    };
    let is_option = text.starts_with("--");
    let value = text
        .split_once('=')
        .filter(|_| is_option)
        .map_or(text, |(_, value)| value);
    // A file may really have this name.
    if Path::new(value).symlink_metadata().is_ok() {
        return vec![arg];
    }
    tell!(
        "firstlight: argument {index} contains the special character {character} at position {position}; using the normal one instead"
    );
    let typed = phrase::normalize(text);
    match typed.split_once(' ') {
        Some((name, value)) if is_option && !name.contains('=') => {
            vec![name.into(), value.trim_start().into()]
        }
        _ => vec![typed.as_ref().into()],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pasted_option_is_split_as_a_shell_would_split_it() {
        for (pasted, expected) in [
            ("--cluster\u{a0}west", &["--cluster", "west"][..]),
            ("--because=it\u{a0}is", &["--because=it is"]),
            ("west\u{200b}", &["west"]),
            ("it is", &["it is"]),
        ] {
            assert_eq!(
                repair(1, pasted.into()),
                expected.iter().map(OsString::from).collect::<Vec<_>>()
            );
        }
    }
}
