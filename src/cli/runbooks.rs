//! `runbooks`: lists all runbooks with title and place, or prints one.

use driver::{
    locate,
    output::{print, print_exact},
    own_runbooks,
    page::TextPage,
};
use runbook::{Problems, shipped::RUNBOOKS};

pub fn run(name: Option<&str>) -> anyhow::Result<()> {
    let Some(name) = name else { return list() };
    let source = locate::runbook(name)?;
    locate::parse_runbook(&source)?;
    if runbook::shipped::by_file(&source.name).is_some() {
        print_exact(&driver::runbook_notes::copy_comment())?;
    }
    print_exact(&text::from_bytes(&source.bytes)?)
}

fn list() -> anyhow::Result<()> {
    let mut page = TextPage::default();
    let mut listed = Vec::new();
    let shipped = RUNBOOKS
        .iter()
        .map(|shipped| (shipped.name.to_owned(), None));
    let own = own_runbooks::all().map(|(name, path)| (name, Some(path.display().to_string())));
    for (name, path) in shipped.chain(own) {
        let source = locate::runbook(path.as_ref().unwrap_or(&name));
        let mut place = path.unwrap_or_else(|| "shipped with Firstlight".to_owned());
        let title = match source.and_then(|source| locate::parse_runbook(&source)) {
            Ok(runbook) => runbook.title,
            Err(error) => {
                let problems = error
                    .downcast_ref::<Problems>()
                    .map_or(1, |all| all.0.len());
                format!(
                    "does not load, {}: firstlight lint {place}",
                    text::words::count(problems as u64, "problem")
                )
            }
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
        "Your own runbooks go into {}. `firstlight new NAME` creates one, and `firstlight runbooks NAME` prints one.",
        dirs.join(" or ")
    ));
    print(page.text())
}
