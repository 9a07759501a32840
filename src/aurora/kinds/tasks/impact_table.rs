//! Converts the tasks of a prediction to a table for the screen. It has the same rows as the CSV file.

use actions::prelude::*;
use aurora::impact::TaskFate;
use text::table::{self, Column, ColumnKind, Table};

/// Returns the table in the saved format, or the reason why there is none.
pub(crate) fn encode(csv: &str) -> Result<Vec<u8>, String> {
    let mut rows = csv::Reader::from_reader(csv.as_bytes());
    let headers = rows.headers().map_err(error_text)?.clone();
    let columns = headers.iter().skip(1).map(|name| match name {
        "instance" | "cpus" | "ram_mb" | "disk_mb" => {
            Column::with_kind(name, &column_title(name), ColumnKind::Number)
        }
        _ => Column::groupable(name, &column_title(name)),
    });
    let mut table =
        Table::new("what happens to each task", columns.collect()).map_err(error_text)?;
    let fate = headers.iter().position(|name| name == "fate");
    for row in rows.records() {
        let row = row.map_err(error_text)?;
        let cells: Vec<&str> = row.iter().skip(1).collect();
        let fate_name = fate.and_then(|at| row.get(at));
        let fate = TaskFate::ALL
            .into_iter()
            .find(|fate| Some(fate.name()) == fate_name);
        let meaning = fate.map(|fate| format!("{}: {}", fate.name(), fate.describe()));
        table
            .push(row.get(0).unwrap_or_default(), &cells, meaning)
            .map_err(error_text)?;
    }
    let mut bytes = Vec::new();
    table::write(&table, &mut bytes).map_err(error_text)?;
    Ok(bytes)
}

/// Saves a table as evidence. If it could not be made, the details get the reason.
pub(crate) async fn save_table(
    context: &Context<'_>,
    name: &str,
    table: Result<Vec<u8>, String>,
    details: &mut Vec<String>,
) -> Option<EvidenceFile> {
    match table {
        Ok(bytes) => {
            context
                .save_as_output(&format!("{name}{}", table::FILE_SUFFIX), bytes, details)
                .await
        }
        Err(why) => {
            details.push(format!("the task table: {why}"));
            None
        }
    }
}

/// Converts a column name to a heading: `in_backup` to `In backup`.
fn column_title(name: &str) -> String {
    text::words::capitalized(&name.replace('_', " "))
}

#[cfg(test)]
mod tests {
    use super::{encode, table};

    #[test]
    fn impact_csv_becomes_a_table() {
        let csv = "id,role,fate,in_backup,cpus\nt1,www,killed,,1.5\nt2,\"a,b\",kept,RUNNING,\n";
        let table = table::read(&mut encode(csv).unwrap().as_slice()).unwrap();
        let titles: Vec<&str> = table
            .columns()
            .iter()
            .map(|column| column.title.as_str())
            .collect();
        assert_eq!(titles, ["Role", "Fate", "In backup", "Cpus"]);
        assert_eq!(table.len(), 2);
        assert!(
            table
                .detail(1)
                .any(|line| line.contains("kept: in the backup"))
        );
    }
}
