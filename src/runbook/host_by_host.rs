//! Writes a group that goes host by host out as ordinary steps, once the hosts are known.
//!
//! Each host has a *turn*: a phase with its own copy of the group's steps and questions. Their ids end with `@HOST`. The
//! registers stay, because they have a value for each host anyway.
//!
//! Journals contain these ids, and a resumed session unrolls its runbook again. **Never change them.**

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::{
    checker::Checker,
    inventory::Inventory,
    load::{Origin, load_repaired},
    model::{HostName, InputId, InputKind, Runbook, SUBSECTION_MARK, Step, StepId, Target},
    names::steps_with_paths,
    team,
    template::{self, TemplatePart},
};

/// The key of a step that has the number of its group.
pub(crate) const KEY: &str = "host_by_host";
const MARK: char = '@';

/// The turns that a step outside of a group means, if it names one of the group's steps.
#[derive(Clone, Copy)]
enum Meant {
    First,
    Last,
    All,
}

/// The places in a step that name other steps. `*` stands for each entry of a list.
const IN_STEP: [(&str, Meant); 12] = [
    ("holds_until", Meant::Last),
    ("again_from", Meant::First),
    ("with", Meant::All),
    ("settles", Meant::All),
    ("takes_back", Meant::All),
    ("stands_for", Meant::All),
    ("watch/until", Meant::Last),
    ("watch/on_leave/block", Meant::First),
    ("decision/proof", Meant::All),
    ("decision/evidence", Meant::All),
    ("do/*/possible/steps", Meant::All),
    ("gates/*/possible/steps", Meant::All),
];
const IN_RUNBOOK: [(&str, Meant); 3] = [
    ("clocks/*/until", Meant::Last),
    ("points/before_stop", Meant::First),
    ("points/after_start", Meant::First),
];

impl StepId {
    /// The id in the runbook's file.
    pub fn written(&self) -> &str {
        self.0.split(MARK).next().unwrap_or_default()
    }

    /// The id of this written step in a host's turn.
    #[must_use]
    pub fn in_turn_of(&self, host: &HostName) -> Self {
        Self(format!("{self}{MARK}{host}"))
    }

    /// The host whose turn this step belongs to.
    pub fn host_of_turn(&self) -> Option<HostName> {
        Some(self.0.split_once(MARK)?.1.into())
    }
}

impl InputId {
    /// The id in the runbook's file.
    pub fn written(&self) -> &str {
        self.0.split(MARK).next().unwrap_or_default()
    }

    /// A dot would end the id in a placeholder, so the host's name has plus signs instead.
    #[must_use]
    pub fn without_dots(&self) -> Self {
        Self(self.0.replace('.', "+"))
    }
}

impl Step {
    /// False for the other hosts of its group, if this is the step of one host's turn.
    pub fn may_run_on(&self, host: &HostName) -> bool {
        self.id.host_of_turn().is_none_or(|own| own == *host)
    }
}

impl Runbook {
    /// `source` is the text that it was loaded from.
    #[must_use]
    pub fn unrolled(self, source: &[u8], inventory: &Inventory) -> Self {
        self.unrolled_with(source, inventory, &BTreeMap::new())
    }

    /// `last_hosts` has the host that goes last, for some of the groups.
    #[must_use]
    pub fn unrolled_with(
        self,
        source: &[u8],
        inventory: &Inventory,
        last_hosts: &BTreeMap<u64, HostName>,
    ) -> Self {
        let mut groups = Groups::of(&self, inventory);
        for (group, hosts) in &mut groups.hosts {
            hosts.sort_by_key(|host| last_hosts.get(group) == Some(host));
        }
        if groups.hosts.is_empty() {
            return self;
        }
        // The new ids break the rules for written ones. Everything else has been checked.
        let loaded = load_repaired("", source, &|value| groups.unroll(value));
        let Ok((Some(mut unrolled), ..)) = loaded else {
            unreachable!("a valid runbook cannot be read after its groups are written out");
        };
        if let Err(problems) = team::insert_steps(Origin::Journal, &mut unrolled) {
            unreachable!("the team's steps were read before: {problems}");
        }
        Self {
            needs: self.needs,
            ..unrolled
        }
    }
}

/// One host's turn in a group.
#[derive(Clone, Copy)]
struct Turn<'a> {
    group: u64,
    host: &'a HostName,
    number: usize,
    count: usize,
}

impl Turn<'_> {
    fn id(self, written: &str) -> String {
        StepId::from(written).in_turn_of(self.host).0
    }

    fn heading(self) -> String {
        format!("{} of {}: {}", self.number, self.count, self.host)
    }
}

/// The groups by their numbers.
#[derive(Default)]
struct Groups {
    hosts: BTreeMap<u64, Vec<HostName>>,
    of_step: BTreeMap<String, u64>,
    of_input: BTreeMap<String, u64>,
}

impl Groups {
    fn of(runbook: &Runbook, inventory: &Inventory) -> Self {
        let mut groups = Self::default();
        for step in runbook.all_steps() {
            if let (Some(number), Target::Group(group)) = (step.host_by_host, &step.on)
                && step.id.host_of_turn().is_none()
                && let hosts = inventory.hosts_of(group)
                && !hosts.is_empty()
            {
                groups.hosts.insert(number, hosts);
                groups.of_step.insert(step.id.0.clone(), number);
                let inputs = step.inputs.iter().map(|input| (input.id.0.clone(), number));
                groups.of_input.extend(inputs);
            }
        }
        groups
    }

    fn group_of(&self, id: Option<&Value>) -> Option<u64> {
        self.of_step.get(id?.as_str()?).copied()
    }

    /// Without a group, there is one entry without a turn.
    fn turns(&self, group: Option<u64>) -> Vec<Option<Turn<'_>>> {
        let Some((&group, hosts)) = group.and_then(|group| self.hosts.get_key_value(&group)) else {
            return vec![None];
        };
        let count = hosts.len();
        let turns = (1..).zip(hosts).map(|(number, host)| Turn {
            group,
            host,
            number,
            count,
        });
        turns.map(Some).collect()
    }

    /// Repeats each run of entries whose `key` names steps of the same group, once for each of its hosts.
    fn repeated(&self, list: &Value, key: &str) -> Vec<(Option<Turn<'_>>, Vec<Value>)> {
        let group = |entry: &Value| self.group_of(entry.get(key));
        let entries = list.as_array().map_or(&[][..], Vec::as_slice);
        let runs = entries.chunk_by(|one, next| group(one) == group(next));
        let repeated = runs.flat_map(|run| {
            let turns = self.turns(run.first().and_then(group));
            turns.into_iter().map(|turn| (turn, run.to_vec()))
        });
        repeated.collect()
    }

    fn unroll(&self, runbook: &mut Value) {
        visit(runbook, "phases", &mut |phases| {
            let all = phases.as_array().into_iter().flatten();
            *phases = all.flat_map(|phase| self.phases_for(phase)).collect();
        });
        visit(runbook, "outline/*/items", &mut |items| {
            let mut all = Vec::new();
            for (turn, run) in self.repeated(items, "from") {
                for mut item in run {
                    self.rename(
                        &mut item,
                        &[("from", Meant::First), ("main", Meant::All)],
                        turn,
                    );
                    if let Some(turn) = turn {
                        change_text(&mut item, "title", |title| {
                            format!("{}: {title}", turn.heading())
                        });
                    }
                    all.push(item);
                }
            }
            *items = all.into();
        });
        visit(runbook, "host_columns/*/after", &mut |cells| {
            let all = cells
                .as_object()
                .into_iter()
                .flatten()
                .flat_map(|(id, cell)| {
                    let ids = self.meant_ids(id, Meant::All, None).into_iter();
                    ids.map(|id| (id, cell.clone()))
                });
            *cells = all.collect();
        });
        self.rename(runbook, &IN_RUNBOOK, None);
    }

    fn phases_for(&self, written: &Value) -> Vec<Value> {
        let runs = self.repeated(written.get("steps").unwrap_or(&Value::Null), "id");
        let phases = runs
            .into_iter()
            .enumerate()
            .map(|(index, (turn, mut steps))| {
                let mut phase = written.clone();
                for step in &mut steps {
                    self.rename(step, &IN_STEP, turn);
                    turn.inspect(|turn| self.fit_to_turn(step, *turn));
                }
                visit(&mut phase, "steps", &mut |list| {
                    *list = std::mem::take(&mut steps).into();
                });
                if index > 0 {
                    change_text(&mut phase, "id", |id| format!("{id}{MARK}{index}"));
                }
                if let Some(turn) = turn {
                    change_text(&mut phase, "title", |title| {
                        format!("{title}{SUBSECTION_MARK}{}", turn.heading())
                    });
                }
                phase
            });
        phases.collect()
    }

    fn fit_to_turn(&self, step: &mut Value, turn: Turn<'_>) {
        let Turn {
            host,
            number,
            count,
            ..
        } = turn;
        change_text(step, "id", |id| turn.id(id));
        change_text(step, "title", |title| {
            format!("{title} ({host}, {number} of {count})")
        });
        change_text(step, "inputs/*/id", |id| self.input_id(id, turn));
        self.fill_placeholders(step, turn);
    }

    fn input_id(&self, written: &str, turn: Turn<'_>) -> String {
        if self.of_input.get(written) == Some(&turn.group) {
            InputId(turn.id(written)).without_dots().0
        } else {
            written.to_owned()
        }
    }

    /// The host's name is written out, because the texts about a whole step have no host.
    fn fill_placeholders(&self, value: &mut Value, turn: Turn<'_>) {
        match value {
            Value::Array(items) => {
                (items.iter_mut()).for_each(|item| self.fill_placeholders(item, turn));
            }
            Value::Object(map) => {
                (map.values_mut()).for_each(|member| self.fill_placeholders(member, turn));
            }
            Value::String(text) if let Ok(parts) = template::parse(text) => {
                let parts = parts.iter().map(|part| match part {
                    TemplatePart::Literal(text) => text.replace("{{", "\\{{"),
                    TemplatePart::Placeholder(name) => match *name.parts() {
                        ["host", "name"] => turn.host.to_string(),
                        ["inputs", id, ref members @ ..] => {
                            let id = self.input_id(id, turn);
                            format!(
                                "{{{{ {} }}}}",
                                [&["inputs", &id], members].concat().join(".")
                            )
                        }
                        _ => format!("{{{{ {name} }}}}"),
                    },
                });
                *text = parts.collect();
            }
            _ => {}
        }
    }

    /// Within its own group, a step means the steps of the same turn.
    fn meant_ids(&self, written: &str, meant: Meant, from: Option<Turn<'_>>) -> Vec<String> {
        let group = self.of_step.get(written).copied();
        if let Some(turn) = from.filter(|turn| Some(turn.group) == group) {
            return vec![turn.id(written)];
        }
        let turns = self
            .turns(group)
            .into_iter()
            .filter(|turn| match (turn, meant) {
                (Some(turn), Meant::First) => turn.number == 1,
                (Some(turn), Meant::Last) => turn.number == turn.count,
                _ => true,
            });
        let ids =
            turns.map(|turn| turn.map_or_else(|| written.to_owned(), |turn| turn.id(written)));
        ids.collect()
    }

    /// Each place has an id, or a list of ids or of maps with `step`.
    fn rename(&self, map: &mut Value, places: &[(&str, Meant)], from: Option<Turn<'_>>) {
        for &(path, meant) in places {
            visit(map, path, &mut |place| {
                let is_list = place.is_array();
                let entries = match place.take() {
                    Value::Array(entries) => entries,
                    one => vec![one],
                };
                let mut all = Vec::new();
                for entry in entries {
                    let written = entry
                        .get("step")
                        .unwrap_or(&entry)
                        .as_str()
                        .unwrap_or_default();
                    for id in self.meant_ids(written, meant, from) {
                        let mut entry = entry.clone();
                        match entry.get_mut("step") {
                            Some(step) => *step = json!(id),
                            None => entry = json!(id),
                        }
                        all.push(entry);
                    }
                }
                *place = match all.as_mut_slice() {
                    [only] if !is_list => only.take(),
                    _ => all.into(),
                };
            });
        }
    }
}

fn visit(value: &mut Value, path: &str, change: &mut dyn FnMut(&mut Value)) {
    let (key, rest) = path.split_once('/').unwrap_or((path, ""));
    match (key, value) {
        (_, Value::Null) => {}
        ("", value) => change(value),
        ("*", Value::Array(items)) => (items.iter_mut()).for_each(|item| visit(item, rest, change)),
        (key, Value::Object(map)) => {
            (map.get_mut(key).into_iter()).for_each(|member| visit(member, rest, change));
        }
        _ => {}
    }
}

fn change_text(map: &mut Value, path: &str, change: impl Fn(&str) -> String) {
    visit(map, path, &mut |text| {
        *text = change(text.as_str().unwrap_or_default()).into();
    });
}

impl Checker<'_> {
    pub(crate) fn check_host_by_host(&mut self, runbook: &Runbook) {
        let mut before: Option<&Step> = None;
        let mut numbers = Vec::new();
        for (path, step) in steps_with_paths(runbook) {
            let neighbour = before
                .replace(step)
                .filter(|other| other.host_by_host == step.host_by_host);
            if step.last.is_some() && (step.host_by_host.is_none() || neighbour.is_some()) {
                let advice =
                    "write it next to the `steps` of a group with `on` and `order: one_at_a_time`";
                self.error_with_advice(
                    &path.key("last"),
                    "only a group that goes host by host has a last host",
                    advice,
                );
            }
            let Some(number) = step.host_by_host else {
                continue;
            };
            let fits = match neighbour {
                Some(other) => other.on == step.on,
                None => matches!(step.on, Target::Group(_)) && !numbers.contains(&number),
            };
            numbers.push(number);
            if !fits {
                let advice =
                    "remove this key, and write a group with `on` and `order: one_at_a_time`";
                self.error_with_advice(
                    &path.key(KEY),
                    "these steps cannot go host by host",
                    advice,
                );
            }
            let mut named = path.list("settles", &step.settles);
            named.extend(path.list("takes_back", &step.takes_back));
            for (path, id) in named {
                if runbook
                    .step(id)
                    .is_some_and(|other| other.host_by_host != step.host_by_host)
                {
                    let why = format!(
                        "`{id}` is outside of this group, so the first host's turn would decide for all"
                    );
                    self.error_with_advice(&path, why, "name it in a step after the group");
                }
            }
            for (path, input) in path.list("inputs", &step.inputs) {
                if input.kind == InputKind::Secret {
                    let advice = "ask for it in a step before the group";
                    self.error_with_advice(&path, "a secret cannot be asked for each host", advice);
                }
            }
        }
    }
}
