//! Prints text. Text for people is cleaned of control characters; text for programs is not changed.

use std::{
    fmt::Display,
    io::{self, Write},
};

use anyhow::Result;
use serde::Serialize;

use text::clean;

/// Prints text for a person.
pub fn print(text: &str) -> Result<()> {
    print_exact(&clean::text(text))
}

/// Prints what a program may read: JSON, CSV, YAML.
pub fn print_exact(text: &str) -> Result<()> {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        // `firstlight plan | head` is no error.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        other => Ok(other?),
    }
}

pub fn print_json(value: &impl Serialize) -> Result<()> {
    print_exact(&format!("{}\n", serde_json::to_string_pretty(value)?))
}

/// Prints a message on standard error. If it is closed (`firstlight … 2>&1 | head`), the program continues.
pub fn print_stderr(text: &str) {
    drop(writeln!(io::stderr().lock(), "{}", clean::text(text)));
}

/// Prints each message on standard error, after the program's name.
pub fn print_notices(texts: impl IntoIterator<Item = String>) {
    for text in texts {
        tell!("firstlight: {text}");
    }
}

/// Prints a question on standard error, and reads the answer. `None` if the input has ended.
pub fn prompt(question: &str) -> io::Result<Option<String>> {
    io::stderr().write_all(question.as_bytes())?;
    Ok(crate::plain::terminal::read_line()?.map(|line| line.trim().to_owned()))
}

/// Returns an optional part of a sentence with the separator before it.
pub fn prefixed(separator: &str, part: Option<impl Display>) -> String {
    part.map_or_default(|part| format!("{separator}{part}"))
}
