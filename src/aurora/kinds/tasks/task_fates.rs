//! Labels for what a restore does to each task. The saved tables have short names instead, because programs read them,
//! too.

use text::table::Table;

/// The column with the names.
const COLUMN: &str = "fate";
/// Each name, and what happens to the task. Longer labels would be cut at 80 columns; the details of a row have the rest.
const FATES: [(&str, &str); 19] = [
    ("killed", "KILLED"),
    ("ended-in-backup", "KILLED"),
    ("killing", "KILLED for good"),
    ("replaced", "KILLED, replaced"),
    ("assigned", "kept or restarted"),
    ("restarted", "restarted"),
    ("partitioned-gone", "maybe restarted"),
    ("ended-meanwhile", "ended"),
    ("pending-runs", "KILLED later"),
    ("pending", "started"),
    ("orphaned", "unmanaged"),
    ("stuck", "unchanged"),
    ("ending", "being killed"),
    ("killing-gone", "gone for good"),
    ("unreachable", "unreachable"),
    ("starting", "kept"),
    ("partitioned-back", "kept"),
    ("kept", "kept"),
    ("history", "already ended"),
];

runbook::kind::register! { runbook::kind::TableLabels(with_labels) }

/// Replaces the names, so that a filter finds the labels on the screen. Other tables stay as they are.
fn with_labels(table: Table) -> Table {
    let Some(column) = table.column_index(COLUMN) else {
        return table;
    };
    let Ok(mut relabelled) = Table::new(table.title(), table.columns().to_vec()) else {
        return table;
    };
    for row in 0..table.len() {
        let name = table.cell(row, column);
        let label = FATES.iter().find(|(fate, _)| *fate == name);
        let label = label.map_or(name, |(_, label)| *label);
        let cells = (0..table.columns().len()).map(|index| {
            if index == column {
                label
            } else {
                table.cell(row, index)
            }
        });
        let detail = table.detail(row).map(|line| {
            match line
                .strip_prefix(name)
                .and_then(|line| line.strip_prefix(": "))
            {
                Some(meaning) => format!("{label}: {meaning}"),
                None => line.to_owned(),
            }
        });
        if relabelled.push(table.key(row), cells, detail).is_err() {
            return table;
        }
    }
    relabelled
}

#[cfg(test)]
mod tests {
    use text::table::Column;

    use super::*;

    #[test]
    fn fate_ids_are_replaced_with_labels() {
        let columns = ["job", COLUMN].map(|name| Column::groupable(name, name));
        let mut table = Table::new("tasks", columns.to_vec()).unwrap();
        let rows = [
            ("a", "pending-runs", "KILLED later"),
            ("b", "of a later release", "of a later release"),
        ];
        for (key, name, _) in rows {
            table
                .push(key, ["j", name], [format!("{name}: why")])
                .unwrap();
        }
        let changed = with_labels(table);
        for (row, (key, _, words)) in rows.into_iter().enumerate() {
            assert_eq!((changed.key(row), changed.cell(row, 1)), (key, words));
            assert_eq!(
                changed.detail(row).collect::<Vec<_>>(),
                [format!("{words}: why")]
            );
        }
    }

    #[test]
    fn fate_labels_fit_at_80_columns() {
        assert!(FATES.iter().all(|(_, words)| words.len() <= 17));
    }

    #[test]
    fn other_tables_stay_as_they_are() {
        let mut table = Table::new("jobs", vec![Column::groupable("job", "Job")]).unwrap();
        table.push("a", ["killed"], [""; 0]).unwrap();
        assert_eq!(with_labels(table).cell(0, 0), "killed");
    }
}
