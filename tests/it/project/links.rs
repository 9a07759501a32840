//! Every link between the documents leads to a file, and to a heading in it. So does every message that names a
//! page of the manual.

use std::{fs, path::Path};

use super::tidy::sources;

fn anchor(heading: &str) -> String {
    let mut words = heading.trim_start_matches('#').trim().to_lowercase();
    words.retain(|char| char.is_alphanumeric() || " -_".contains(char));
    words.replace(' ', "-")
}

#[test]
fn every_link_resolves() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let entries = ["", "assets/manual"]
        .into_iter()
        .flat_map(|dir| fs::read_dir(root.join(dir)).unwrap());
    let pages = entries
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|ending| ending == "md"));
    let mut broken = Vec::new();
    for page in pages {
        let text = fs::read_to_string(&page).unwrap();
        let links = text
            .split("](")
            .skip(1)
            .filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.contains("://")) {
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() {
                page.clone()
            } else {
                page.with_file_name(file)
            };
            let has_heading = || {
                fs::read_to_string(&target)
                    .unwrap()
                    .lines()
                    .any(|line| line.starts_with('#') && anchor(line) == heading)
            };
            if !(target.exists() && (heading.is_empty() || has_heading())) {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn every_message_names_a_current_page_and_section() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let all =
        ["src", "runbooks", "assets"].map(|dir| sources(dir, &[".rs", ".yaml", ".txt", ".md"]));
    let (mut broken, mut count) = (Vec::new(), 0);
    for source in all.iter().flatten() {
        let words: Vec<_> = source
            .text
            .split_whitespace()
            .filter(|word| *word != "\\")
            .collect();
        for rest in words.join(" ").split("firstlight manual ").skip(1) {
            let is_name = |letter: char| {
                letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '-'
            };
            let after_page = rest.trim_start_matches(is_name);
            let page = &rest[..rest.len() - after_page.len()];
            // A placeholder, such as PAGE.
            if page.is_empty() {
                continue;
            }
            let section = after_page
                .strip_prefix(' ')
                .and_then(|rest| rest.split_once('`'));
            let section = section
                .map(|(name, _)| name)
                .filter(|name| name.chars().all(is_name));
            let text = fs::read_to_string(root.join(format!("assets/manual/{page}.md")))
                .unwrap_or_default();
            let mut headings = text.lines().filter(|line| line.starts_with('#'));
            if !headings.any(|line| section.is_none_or(|name| anchor(line) == name)) {
                broken.push(format!("{}: {page} {section:?}", source.path));
            }
            count += 1;
        }
    }
    assert!(broken.is_empty() && count > 20, "{count}: {broken:#?}");
}
