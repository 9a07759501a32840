//! Writes files and sections of INI files, and undoes that.

use super::*;

fn edit(verb: Value) -> Kind {
    let mut edit = kind(Value::from_iter([("edit", verb)]));
    edit.assign_attempt_names("t");
    edit
}

#[tokio::test]
async fn the_undo_of_a_write_removes_only_a_file_that_it_has_created() {
    let bench = Bench::new();
    let write = |text: &str| {
        edit(json!({ "write": { "file": bench.text("f"), "text": text, "mode": "640" } }))
    };
    let created = bench.done(write("")).await;
    assert_eq!(
        fs::metadata(bench.path("f")).unwrap().permissions().mode() & 0o777,
        0o640
    );
    assert!(write("").changed_nothing(&bench.done(write("")).await.outputs));
    // Without the result of the write, nobody knows whether the file is new.
    assert_eq!(
        bench.done(write("").inverse().unwrap()).await.finding,
        Finding::Fails
    );

    let replaced = bench.done(write("new\n")).await;
    assert_eq!(write("new\n").inverse_after(&replaced.outputs), None);
    assert_eq!(
        bench
            .check(write("new\n").happened_check().unwrap())
            .await
            .finding,
        Finding::Holds
    );
    bench.done(write("new\n").inverse().unwrap()).await;
    assert_eq!(fs::read(bench.path("f")).unwrap(), b"");

    bench
        .done(write("").inverse_after(&created.outputs).unwrap())
        .await;
    assert!(!bench.path("f").exists() && !bench.path(".f.before-t~").exists());
}

#[tokio::test]
async fn a_section_is_edited_and_restored() {
    let bench = Bench::new();
    let original = "[client]\nport = 1\n[mysqld]\nport = 1\n";
    fs::write(bench.path("f"), original).unwrap();
    let set = edit(
        json!({ "set": { "file": bench.text("f"), "section": "mysqld", "lines": { "port": "2" } } }),
    );
    bench.done(set.clone()).await;
    assert_eq!(
        fs::read_to_string(bench.path("f")).unwrap(),
        "[client]\nport = 1\n[mysqld]\nport = 2\n"
    );
    bench.done(set.inverse().unwrap()).await;
    assert_eq!(fs::read_to_string(bench.path("f")).unwrap(), original);
}

#[tokio::test]
async fn differences_show_no_password() {
    let bench = Bench::new();
    let set = edit(json!({ "set": { "file": bench.text("f"), "lines": { "host=": "db2" } } }));
    let write = edit(json!({ "write": { "file": bench.text("f"), "text": "host=db2\n" } }));
    for (mode, neighbour) in [(0o644, "password=abc-4711"), (0o640, "word abc-4711")] {
        for change in [&set, &write] {
            fs::write(bench.path("f"), format!("host=db1\n{neighbour}\n")).unwrap();
            fs::set_permissions(bench.path("f"), fs::Permissions::from_mode(mode)).unwrap();
            let shown = bench.done(change.clone()).await.details.join("\n");
            assert!(
                shown.contains("+host=db2") && !shown.contains("4711"),
                "{shown}"
            );
            bench.done(change.inverse().unwrap()).await;
        }
    }
}
