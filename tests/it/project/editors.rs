//! A standard validator of JSON Schema, as editors have it, accepts the shipped runbooks and the manual's examples.

use std::{fs, path::Path};

use serde_json::Value;

#[test]
fn a_standard_validator_accepts_what_is_shipped() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let read = |file: &str| fs::read_to_string(root.join(file)).unwrap();
    let mut documents = vec![read("assets/new-runbook.yaml")];
    for shipped in runbook::shipped::RUNBOOKS.iter() {
        documents.extend([
            shipped.yaml().to_owned(),
            read(&format!("runbooks/{}", shipped.file)),
        ]);
    }
    for page in fs::read_dir(root.join("assets/manual")).unwrap() {
        let page = fs::read_to_string(page.unwrap().path()).unwrap();
        let blocks = page
            .split("```")
            .filter_map(|block| block.strip_prefix("yaml\n"));
        // A runbook that begins without its phases goes on in the next blocks.
        let mut is_continued = false;
        for block in blocks {
            if block.lines().any(|line| line == "format: 1") {
                is_continued = block.contains("\nid: ") && !block.contains("\nphases:");
                documents.push(block.to_owned());
            } else if is_continued {
                documents.last_mut().unwrap().push_str(block);
            }
        }
    }
    let mut schemas = boon::Schemas::new();
    let mut compiler = boon::Compiler::new();
    let by_key = [
        ("phases", "runbook.schema.json"),
        ("before_stop", "runbook.schema.json#/$defs/TeamSteps"),
        ("groups", "inventory.schema.json"),
        ("runbook", "answers.schema.json"),
        ("surprises", "surprises.schema.json"),
    ]
    .map(|(key, file)| {
        (
            key,
            compiler
                .compile(&format!("{}/assets/{file}", root.display()), &mut schemas)
                .unwrap(),
        )
    });
    for text in documents {
        let mut value: Value = serde_yaml::from_str(&text).unwrap();
        let (_, schema) = by_key
            .iter()
            .find(|(key, _)| value.get(key).is_some())
            .expect(&text);
        if let Err(error) = schemas.validate(&value, *schema) {
            panic!("{error:#}\n{text:.200}");
        }
        value["misspelt"] = true.into();
        assert!(schemas.validate(&value, *schema).is_err());
    }
}
