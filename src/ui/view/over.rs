//! The last page: whether the cluster is up, how the session ended, what is lost or still changed, and where the report
//! is.

use std::collections::BTreeSet;

use super::{Scene, left_out, now};
use crate::{
    doc::Doc,
    groups::add_to_group,
    model,
    theme::{Role, finding_role},
};
use ::text::words::{capitalized, duration};
use runbook::{
    model::{Danger, HostName},
    plan,
};
use session::{
    Closing, Finding, Life, Serves, Service, State, StepStatus, UndoStatus, kept_aside,
    kept_copies, to_come,
};

pub(super) fn page(scene: Scene<'_>, width: u16) -> Doc {
    let state = scene.world.state;
    let mut doc = Doc::selecting(scene.theme, width, None);
    let Life::Ended { outcome, at, why } = &state.life else {
        return doc;
    };
    let service = state.service();
    if let Some(service) = &service {
        serves(scene, &mut doc, service);
    }
    let (back, gone) = left_out::open_ends(state);
    left_out::tell(scene, &mut doc, &back);
    let down = service
        .as_ref()
        .filter(|service| service.serves != Serves::Yes);
    // The first lines already say whether the cluster is up.
    let besides = service
        .as_ref()
        .and_then(|service| service.besides(outcome));
    let (ended, goes_on) = crate::report::apart(state, besides.unwrap_or(outcome));
    doc.text(
        Role::Strong,
        &format!("The session is over. {}", capitalized(&ended)),
    );
    if let Some(goes_on) = goes_on {
        doc.put(None, ("watch    ", Role::Warn), (&goes_on, Role::Warn));
    }
    now::found_out(state, &mut doc);
    if let Some(stays) =
        crate::report::stays(state).filter(|stays| why.is_some() && !outcome.contains(stays))
    {
        doc.put(
            None,
            ("stays    ", Role::Bad),
            (&format!("{stays}; this cannot be undone"), Role::Warn),
        );
    }
    // After a completed session the first diagnosis is out of date, and no other restore is needed.
    if down.is_some() && why.is_some() {
        let found = crate::report::found(state);
        if !found.is_empty() {
            doc.put(None, ("found    ", Role::Bad), (&found, Role::Strong));
        }
        next(state, &mut doc);
    }
    if down.is_some() && why.is_none() {
        let opened = &state.session.opened;
        // A practice cluster ends with the wizard.
        let then = format!(
            ", then check the cluster: firstlight doctor {}",
            opened.inventory_name
        );
        let next = format!(
            "fix this{}",
            if opened.inventory.practice { "" } else { &then }
        );
        doc.put(None, ("next     ", Role::Bad), (&next, Role::Strong));
    }
    let comes_later = clocks(scene, &mut doc);
    if why.is_some() && service.is_none() {
        last_seen(state, &mut doc);
    }
    lost(scene, &mut doc);
    let create = crate::report::to_create(state).join(", ");
    if !create.is_empty() {
        let say = format!("{create}: not in the backup; someone has to create it again");
        doc.put(None, ("gone     ", Role::Dim), (&say, Role::Warn));
    }
    let told = crate::report::by_owner(&crate::report::to_tell(state));
    if !told.is_empty() {
        let then = if comes_later {
            ": these tasks WILL BE KILLED"
        } else {
            ""
        };
        doc.put(
            None,
            ("to tell  ", Role::Dim),
            (&format!("{told}{then}"), Role::Warn),
        );
    }
    let spared = crate::report::by_owner(&crate::report::spared(state));
    if !spared.is_empty() {
        let say = format!("{spared}: these tasks will not be killed after all");
        doc.put(None, ("to tell  ", Role::Dim), (&say, Role::Warn));
    }
    left_out::tell(scene, &mut doc, &gone);
    still_changed(scene, &mut doc);
    kept(state, &mut doc);
    copied(state, &mut doc);
    let outage = state
        .outage()
        .and_then(|(service, from, to)| Some((service, to?.since(from))));
    let outage = outage.map_or_else(String::new, |(service, down)| {
        format!("; {service} was stopped for {}", duration(down))
    });
    doc.labelled(
        "took     ",
        Role::Plain,
        &format!("{}{outage}", duration(at.since(state.session.at))),
    );
    if let Some(report) = &scene.info.report {
        doc.labelled("report   ", Role::Plain, report);
    }
    down.iter()
        .for_each(|service| looks(scene, &mut doc, service));
    not_done(scene, &mut doc);
    for over in &state.overrides {
        let step = model::number(state, &over.step);
        let say = format!(
            "step {step}, {}: {}: {} (found: {})",
            over.host, over.gate, over.reason, over.seen
        );
        doc.put(None, ("override ", Role::Warn), (&say, Role::Plain));
    }
    for note in &state.notes {
        doc.labelled("note     ", Role::Plain, &note.text);
    }
    doc
}

/// Lists the next steps, with each command on its own line.
fn next(state: &State, doc: &mut Doc) {
    let next = crate::report::next(state);
    doc.put(
        None,
        ("next     ", Role::Bad),
        (&format!("{}:", next.say), Role::Strong),
    );
    for command in &next.commands {
        doc.put(None, ("         ", Role::Dim), (command, Role::Strong));
    }
    let is_again = next.commands.contains(&crate::report::start_again(state));
    if let Some(place) = crate::report::start_again_where(state).filter(|_| is_again) {
        doc.put(None, ("         ", Role::Dim), (&place, Role::Dim));
    }
}

/// Adds the events that are still to come; true if there are any.
fn clocks(scene: Scene<'_>, doc: &mut Doc) -> bool {
    let clocks = to_come(scene.world.state, scene.world.now);
    for clock in &clocks {
        let left = duration(
            u64::try_from(clock.at_ms.saturating_sub(scene.world.now.utc_ms)).unwrap_or_default(),
        );
        // The runbook's own text needs no colour.
        let (means, role) = match &clock.means {
            Some(means) => (format!(": {means}"), Role::Plain),
            None => (String::new(), Role::Warn),
        };
        doc.put(
            None,
            ("to come  ", role),
            (&format!("{} in {left}{means}", clock.title), role),
        );
    }
    !clocks.is_empty()
}

/// Whether the cluster is up.
fn serves(scene: Scene<'_>, doc: &mut Doc, service: &Service) {
    let finding = match service.serves {
        Serves::Yes => Finding::Holds,
        Serves::No => Finding::Fails,
        Serves::InPart | Serves::Unknown => Finding::Unknown,
    };
    let in_part = service.serves == Serves::InPart || service.is_seen_to_serve();
    let mark = if finding == Finding::Unknown && in_part {
        '!'
    } else {
        scene.theme.finding_symbol(finding)
    };
    doc.put(
        None,
        (&format!("{mark} "), finding_role(finding)),
        (&service.headline(), finding_role(finding)),
    );
    if service.serves == Serves::Yes {
        // One line is enough if all checks passed.
        let mut seen: Vec<&str> = Vec::new();
        for look in service.looks.iter().filter(|look| look.host.is_none()) {
            if !seen.contains(&look.seen.as_str()) {
                seen.push(&look.seen);
            }
        }
        doc.labelled("  ", Role::Plain, &seen.join("; "));
    } else {
        doc.labelled("  ", Role::Plain, &service.reasons());
    }
    doc.gap();
}

/// The result of each check; hosts with the same result share a line.
fn looks(scene: Scene<'_>, doc: &mut Doc, service: &Service) {
    doc.gap();
    let mut said: Vec<(&str, Finding)> = Vec::new();
    for look in &service.looks {
        let mut same: Vec<&HostName> = Vec::new();
        if look.finding != Finding::Unknown {
            let looks = service.looks.iter();
            let alike =
                looks.filter(|other| (&other.say, other.finding) == (&look.say, look.finding));
            same.extend(alike.filter_map(|other| other.host.as_ref()));
        }
        let say = match &look.host {
            Some(_) if said.contains(&(look.say.as_str(), look.finding)) && same.len() > 1 => {
                continue;
            }
            Some(_) if look.finding == Finding::Holds => {
                format!("{}: {}", model::names(&same), look.say)
            }
            Some(_) if same.len() > 1 => format!("{}: {}: failed", model::names(&same), look.say),
            Some(host) => format!("{host}: {}: {}", look.say, look.seen),
            None => format!("{}: {}", look.say, look.seen),
        };
        said.push((&look.say, look.finding));
        let symbol = format!("  {} ", scene.theme.finding_symbol(look.finding));
        doc.put(
            None,
            (&symbol, finding_role(look.finding)),
            (&say, Role::Plain),
        );
    }
    doc.gap();
}

/// Shows the last results of the cleanup, for a session that ended early.
fn last_seen(state: &State, doc: &mut Doc) {
    let checked = state.steps.iter().rev().find(|step| {
        step.status == StepStatus::Closed(Closing::Done)
            && state.step_model(&step.id).is_some_and(|(phase, model)| {
                phase.always && model.danger == Danger::Reads && !model.actions.is_empty()
            })
    });
    let rows = checked.into_iter().flat_map(|step| &step.rows);
    for seen in rows.filter_map(|row| row.report.as_ref()) {
        doc.put(None, ("now      ", Role::Dim), (seen, Role::Strong));
    }
}

/// Directories that the session renamed and that stay: one by its path, more of them by their hosts.
fn kept(state: &State, doc: &mut Doc) {
    let aside = kept_aside(state);
    let say = match aside.as_slice() {
        [] => return,
        [(host, path)] => format!("{path} on {host}, renamed by this session"),
        several => {
            let hosts: BTreeSet<&HostName> = several.iter().map(|(host, _)| host).collect();
            let hosts = model::names(&hosts.into_iter().collect::<Vec<_>>());
            format!(
                "{} renamed directories on {hosts}; the report lists them",
                several.len()
            )
        }
    };
    doc.labelled("kept     ", Role::Plain, &say);
}

/// The copies that were made before a start could damage the originals. Hosts with the same path share a line.
fn copied(state: &State, doc: &mut Doc) {
    let mut copies = Vec::new();
    for (host, path) in kept_copies(state) {
        add_to_group(&mut copies, path, host);
    }
    for (path, hosts) in copies {
        let hosts = model::names(&hosts);
        doc.labelled("copied   ", Role::Plain, &format!("{path} on {hosts}"));
    }
}

/// Shows the losses that the steps reported.
fn lost(scene: Scene<'_>, doc: &mut Doc) {
    let state = scene.world.state;
    let mut told_of = false;
    for (_, step) in state.runbook().steps() {
        let done = state
            .step(&step.id)
            .is_some_and(|step| step.status == StepStatus::Closed(Closing::Done));
        let found: Vec<_> = step
            .registers()
            .filter_map(|register| state.outputs.get(register))
            .flat_map(|hosts| hosts.values())
            .collect();
        for words in found
            .iter()
            .filter_map(|found| found.get("lost")?.as_str())
            .filter(|words| !words.is_empty())
        {
            doc.put(None, ("lost     ", Role::Dim), (words, Role::Warn));
            told_of = true;
        }
        let told = found.iter().find(|found| found.get("lost_text").is_some());
        // Two checks of one step may report the same.
        let all: Vec<_> = found
            .iter()
            .filter_map(|found| found.get("lost")?.as_array())
            .collect();
        let ids: BTreeSet<&str> = all
            .iter()
            .flat_map(|ids| ids.iter().filter_map(serde_json::Value::as_str))
            .collect();
        told_of |= !all.is_empty();
        if !all.is_empty() && !done {
            let say = format!("unknown: \u{201c}{}\u{201d} was not completed", step.title);
            doc.put(None, ("lost     ", Role::Dim), (&say, Role::Warn));
        } else if let Some(told) = told.filter(|_| !ids.is_empty()) {
            let back = crate::report::back(told)
                .map(|back| format!("; {back}"))
                .unwrap_or_default();
            doc.put(
                None,
                ("lost     ", Role::Dim),
                (&format!("{}{back}", crate::report::gone(told)), Role::Warn),
            );
        } else if !all.is_empty() {
            let role = if ids.is_empty() {
                Role::Good
            } else {
                Role::Warn
            };
            let more = if ids.is_empty() {
                ""
            } else {
                "; the report lists them"
            };
            let count = if ids.is_empty() {
                "nothing".to_owned()
            } else {
                ids.len().to_string()
            };
            doc.put(
                None,
                ("lost     ", Role::Dim),
                (&format!("{count} ({}){more}", step.title), role),
            );
        }
    }
    if let Some(step) = state.past_return().filter(|_| !told_of) {
        let say = format!(
            "unknown: nobody has checked since \u{201c}{}\u{201d}; the report has the prediction",
            step.title
        );
        doc.put(None, ("lost     ", Role::Dim), (&say, Role::Warn));
    } else if !told_of && state.outage().is_some() {
        doc.labelled("lost     ", Role::Plain, "no check found a loss");
    }
}

fn still_changed(scene: Scene<'_>, doc: &mut Doc) {
    let mut open = scene.world.state.still_changed().peekable();
    let mut left = scene.world.state.left_as_found().peekable();
    if left.peek().is_some() {
        doc.text(
            Role::Bad,
            "NOT UNDONE, because someone else put something in its place",
        );
        for entry in left {
            let seen = if let UndoStatus::Left { seen, .. } = &entry.status {
                seen.as_str()
            } else {
                ""
            };
            doc.put(
                None,
                ("  - ", Role::Bad),
                (&format!("{}: {seen}", entry.host), Role::Plain),
            );
        }
        doc.gap();
        if open.peek().is_none() {
            return;
        }
    }
    if let Some(step) = scene.world.state.left_stopped() {
        let say = format!(
            "the services that \u{201c}{}\u{201d} stopped are still stopped",
            step.title
        );
        doc.put(None, ("stopped  ", Role::Bad), (&say, Role::Strong));
    }
    let held = scene.world.state.stays_held();
    if !held.is_empty() {
        let say = format!(
            "{}: the service cannot start until the next session unblocks it; to do that by hand, read the .held file next to its log",
            model::names(&held)
        );
        doc.put(None, ("blocked  ", Role::Bad), (&say, Role::Strong));
    }
    let stays = scene.world.state.stays();
    if !stays.is_empty() {
        doc.text(Role::Bad, "STILL IN PLACE, not undone by Firstlight");
        stays.iter().for_each(|stays| {
            doc.put(None, ("  - ", Role::Bad), (&stays.to_string(), Role::Plain));
        });
    }
    if open.peek().is_none() {
        let say = match scene.world.state.left_stopped() {
            None if stays.is_empty() => "nothing is left to undo",
            Some(_) | None => "nothing else is left to undo",
        };
        doc.put(None, ("changed  ", Role::Dim), (say, Role::Good));
        return;
    }
    doc.text(Role::Bad, "STILL CHANGED on the cluster");
    for entry in open {
        let step = model::number(scene.world.state, &entry.step);
        let say = format!(
            "{}, step {step}; to undo it: {}",
            entry.host,
            plan::describe(&entry.kind)
        );
        doc.put(None, ("  - ", Role::Bad), (&say, Role::Plain));
    }
    doc.gap();
}

fn not_done(scene: Scene<'_>, doc: &mut Doc) {
    let state = scene.world.state;
    for step in &state.steps {
        match &step.status {
            StepStatus::Closed(Closing::Skipped { reason }) => {
                let title = state
                    .step_model(&step.id)
                    .map_or("", |(_, model)| model.title.as_str());
                let say = format!(
                    "step {} \u{201c}{title}\u{201d}: {reason}",
                    model::number(state, &step.id)
                );
                doc.put(None, ("skipped  ", Role::Warn), (&say, Role::Plain));
            }
            // The report says why the others did not run.
            StepStatus::Closed(Closing::Done | Closing::NotNeeded { .. })
            | StepStatus::Locked
            | StepStatus::Ready
            | StepStatus::Active => {}
        }
    }
}
