//! Reads and writes tables as JSON lines. The first line has the title, the columns and the number of rows. Each other
//! line is a row: `{"key": …, "cells": […], "detail": […]}`.

use std::{
    borrow::Cow,
    io::{BufRead, Read as _, Write},
};

use serde::{Deserialize, Serialize};

use super::{Column, ROWS_MAX, Table, TableError};

/// The longest line, in bytes. A task with all events, resources and constraints has a few kilobytes.
pub const LINE_BYTES_MAX: usize = 1 << 20;

/// The only version of the format.
const VERSION: u32 = 1;

#[derive(Serialize, Deserialize)]
struct TableHeader {
    table: u32,
    #[serde(default)]
    title: String,
    columns: Vec<Column>,
    rows: usize,
}

#[derive(Serialize)]
struct RowOut<'a> {
    key: &'a str,
    cells: Vec<&'a str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    detail: Vec<&'a str>,
}

#[derive(Deserialize)]
struct RowIn<'a> {
    #[serde(borrow)]
    key: Cow<'a, str>,
    #[serde(borrow)]
    cells: Vec<BorrowedStr<'a>>,
    #[serde(borrow, default)]
    detail: Vec<BorrowedStr<'a>>,
}

/// A text that is borrowed if it has no escapes.
#[derive(Deserialize)]
struct BorrowedStr<'a>(#[serde(borrow)] Cow<'a, str>);

impl AsRef<str> for BorrowedStr<'_> {
    fn as_ref(&self) -> &str {
        &self.0
    }
}

/// Writes a table.
pub fn write(table: &Table, out: &mut impl Write) -> Result<(), TableError> {
    let head = TableHeader {
        table: VERSION,
        title: table.title().to_owned(),
        columns: table.columns().to_vec(),
        rows: table.len(),
    };
    write_line(&head, out)?;
    for row in 0..table.len() {
        write_line(
            &RowOut {
                key: table.key(row),
                cells: table.cells(row),
                detail: table.detail(row).collect(),
            },
            out,
        )?;
    }
    Ok(())
}

fn write_line(value: &impl Serialize, out: &mut impl Write) -> Result<(), TableError> {
    serde_json::to_writer(&mut *out, value).map_err(std::io::Error::from)?;
    Ok(out.write_all(b"\n")?)
}

/// Reads a table. If it is longer than the limits, cut off or not a table, the error names the line.
pub fn read(reader: &mut impl BufRead) -> Result<Table, TableError> {
    let mut buffer = Vec::new();
    if !read_line(reader, &mut buffer, 1)? {
        return Err(TableError::NotATable("the file is empty".to_owned()));
    }
    let head: TableHeader = serde_json::from_slice(&buffer)
        .map_err(|error| TableError::NotATable(error.to_string()))?;
    if head.table != VERSION {
        return Err(TableError::NotATable(format!(
            "form {}, where form {VERSION} is known",
            head.table
        )));
    }
    let mut table = Table::new(&head.title, head.columns)?;
    if head.rows > ROWS_MAX {
        return Err(TableError::Rows);
    }
    let mut line = 2;
    while read_line(reader, &mut buffer, line)? {
        push_row(&mut table, &buffer, head.rows)
            .map_err(|why| TableError::Malformed { line, why })?;
        line += 1;
    }
    if table.len() < head.rows {
        return Err(TableError::Short {
            found: table.len(),
            wanted: head.rows,
        });
    }
    Ok(table)
}

/// Parses a line and adds its row. `announced` is the number of rows that the first line gives.
fn push_row(table: &mut Table, json: &[u8], announced: usize) -> Result<(), String> {
    let row: RowIn<'_> = serde_json::from_slice(json).map_err(|error| error.to_string())?;
    if table.len() >= announced {
        return Err(format!(
            "one row more than the {announced} that were promised"
        ));
    }
    table
        .push(&row.key, &row.cells, &row.detail)
        .map_err(|error| error.to_string())
}

/// Reads a line without its end; false at the end of the file.
fn read_line(
    reader: &mut impl BufRead,
    buffer: &mut Vec<u8>,
    number: usize,
) -> Result<bool, TableError> {
    buffer.clear();
    let count = reader
        .take(LINE_BYTES_MAX as u64 + 1)
        .read_until(b'\n', buffer)?;
    buffer.pop_if(|last| *last == b'\n');
    if buffer.len() > LINE_BYTES_MAX {
        return Err(TableError::Line { line: number });
    }
    Ok(count > 0)
}
