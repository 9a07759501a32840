//! `runbooks`: lists all runbooks with title and place.

use driver::{output::print, own_runbooks, page::TextPage};
use runbook::{load_runbook, shipped::RUNBOOKS};

pub fn run() -> anyhow::Result<()> {
    let mut page = TextPage::default();
    let mut listed = Vec::new();

    let shipped = RUNBOOKS.iter().map(|shipped| {
        let place = "shipped with Firstlight".to_owned();
        (
            shipped.name.to_owned(),
            shipped.yaml.as_bytes().to_vec(),
            place,
        )
    });
    let own = own_runbooks::all().map(|(name, path)| {
        let bytes = driver::input_file::read_regular_yaml(&path).unwrap_or_default();
        (name, bytes, path.display().to_string())
    });
    for (name, bytes, mut place) in shipped.chain(own) {
        let title = match load_runbook(&place, &bytes) {
            Ok(runbook) => runbook.title,
            Err(problems) => format!(
                "does not load, {} problems: firstlight lint {place}",
                problems.0.len()
            ),
        };
        page.line(&name);
        page.hanging("    ", &title);
        if listed.contains(&name) {
            place.push_str(" (use its path: the name is taken)");
        }
        page.hanging("    ", &place);
        listed.push(name);
    }
    let dirs: Vec<String> = own_runbooks::search_dirs()
        .iter()
        .map(|dir| dir.display().to_string())
        .collect();
    page.blank();
    page.paragraph(&format!(
        "Your own runbooks go into {}. `firstlight new NAME` creates one.",
        dirs.join(" or ")
    ));
    print(page.text())
}
