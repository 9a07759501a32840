//! An action or a check of any kind. The package `actions` has the kinds; this one knows them only by their
//! descriptions ([`Spec`]), except for the three that are part of the runbook language: `command`, `possible` and
//! `undo`.
//!
//! A kind is one value in three roles: the action as the author wrote it; the same action with its texts rendered,
//! which is journaled and run; and the inverse that undoes it.

mod catalog;
mod command;
mod expected_output;
mod field;
pub mod loss;
mod possible;
mod programs;
mod retired;
mod spec;
mod undo;

pub use catalog::{
    BuiltInChecks, Catalog, KindType, KindTypes, MemberLabels, TableLabels, catalog,
};
pub use command::{BlockSetup, CaptureMode, Command};
pub use expected_output::ExpectedOutput;
pub use field::{Fields, KindField};
pub use inventory_registry::submit as register;
pub use possible::{LaterAction, LaterCheck, NeededProgram, PlannedAction, Possible, WayPast};
pub use programs::{file_name, shell_words};
pub use spec::{ChangeSpec, KindFacts, Reference, ReportRole, Role, Spec, ValueFormat};
pub use undo::Undo;

use std::{any::Any, fmt, ops::Deref, sync::Arc};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _, ser::SerializeMap};
use serde_json::{Map, Value};

use super::{
    model::Danger,
    retired::Retired,
    text::{Text, TextSlot},
};
use retired::RetiredKind;

/// An action or a check. It has all methods of [`Spec`].
#[derive(Clone)]
pub struct Kind {
    kind_type: &'static KindType,
    spec: Arc<dyn Spec>,
}

impl<S: Spec> From<S> for Kind {
    fn from(spec: S) -> Self {
        Self {
            kind_type: catalog().type_of::<S>(),
            spec: Arc::new(spec),
        }
    }
}

impl Deref for Kind {
    type Target = dyn Spec;

    fn deref(&self) -> &Self::Target {
        &*self.spec
    }
}

impl fmt::Debug for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.spec.fmt(f)
    }
}

impl PartialEq for Kind {
    fn eq(&self, other: &Self) -> bool {
        self.spec.equals(&*other.spec)
    }
}

/// Writes `{ NAME: FIELDS }`, as in a runbook.
impl Serialize for Kind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(1))?;
        let fields = self.spec.to_json().map_err(serde::ser::Error::custom)?;
        map.serialize_entry(self.name(), &fields)?;
        map.end()
    }
}

impl<'de> Deserialize<'de> for Kind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut entries = Map::deserialize(deserializer)?.into_iter();
        let (Some((name, fields)), None) = (entries.next(), entries.next()) else {
            return Err(D::Error::custom("expected exactly one kind"));
        };
        let verb = Retired::verb(&name, &fields);
        let (Some(kind_type), None) = (catalog().by_name(&name), verb) else {
            let retired = verb
                .or_else(|| Retired::kind(&name))
                .ok_or_else(|| D::Error::custom(format!("unknown kind `{name}`")))?;
            return Ok(Self {
                kind_type: &catalog::RETIRED,
                spec: Arc::new(RetiredKind { retired, fields }),
            });
        };
        let spec = (kind_type.from_json)(fields).map_err(D::Error::custom)?;
        Ok(Self { kind_type, spec })
    }
}

impl Kind {
    /// The word that names this kind in a runbook.
    pub fn name(&self) -> &'static str {
        self.retired()
            .map_or(self.kind_type.name, |retired| retired.name)
    }

    /// Only a kind from a journal can be retired.
    pub fn retired(&self) -> Option<&'static Retired> {
        self.get::<RetiredKind>().map(|kind| kind.retired)
    }

    /// Its name, with its verb if it has one, such as `files: remove`.
    pub(crate) fn label(&self) -> String {
        let schema = crate::schema::runbook_schema();
        let verb = || {
            let reference =
                schema.pointer(&format!("/$defs/Check/properties/{}/$ref", self.name()))?;
            schema
                .pointer(reference.as_str()?.strip_prefix('#')?)?
                .get("oneOf")?;
            self.spec
                .to_json()
                .ok()?
                .as_object()?
                .keys()
                .next()
                .cloned()
        };
        verb().map_or_else(
            || self.name().to_owned(),
            |verb| format!("{}: {verb}", self.name()),
        )
    }

    /// The system that this kind is made for, or `None` for a general kind.
    pub fn system(&self) -> Option<&'static str> {
        self.kind_type.system
    }

    /// Returns its fields, if it has this type.
    pub fn get<S: Spec>(&self) -> Option<&S> {
        (&*self.spec as &dyn Any).downcast_ref()
    }

    /// Returns its fields for editing, if it has this type.
    pub fn get_mut<S: Spec>(&mut self) -> Option<&mut S> {
        self.get::<S>()?;
        (self.make_mut() as &mut dyn Any).downcast_mut()
    }

    /// Copies the fields first if a clone shares them.
    fn make_mut(&mut self) -> &mut dyn Spec {
        if Arc::get_mut(&mut self.spec).is_none() {
            self.spec = self.spec.duplicate();
        }
        Arc::get_mut(&mut self.spec).unwrap_or_else(|| unreachable!("nobody shares a new copy"))
    }

    /// Visits every text of this kind, for checking and for rendering.
    pub fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        let (first, private) = (self.first_fields(), self.private_fields());
        let url = self.url_field();
        let mut fields = self.make_mut().fields();
        fields.sort_by_key(|(name, _)| first.iter().take_while(|other| *other != name).count());
        for (name, field) in fields {
            field.visit_texts(&mut |slot| match slot {
                TextSlot::Plain(text) if url == Some(name) => visit(TextSlot::Url(text)),
                TextSlot::Plain(text) if private.contains(&name) => visit(TextSlot::Private(text)),
                slot => visit(slot),
            });
        }
    }

    pub(crate) fn one_line_texts(&self) -> Vec<String> {
        let mut texts = Vec::new();
        if let Some(wanted) = self.one_line_field() {
            let mut spec = self.clone();
            for (_, field) in spec
                .make_mut()
                .fields()
                .into_iter()
                .filter(|(name, _)| *name == wanted)
            {
                field.visit_texts(&mut |slot| texts.push(slot.as_str().to_owned()));
            }
        }
        texts
    }

    /// True if running it changes nothing. Only such a kind can be a gate, a guard or a repeated check.
    pub fn is_read_only(&self) -> bool {
        self.change().is_none()
    }

    /// The lowest danger of a step with this action, and the reason.
    pub(crate) fn min_danger(&self) -> (Danger, &'static str) {
        self.change()
            .map_or((Danger::Reads, "only looks"), |change| {
                (change.danger, change.effect)
            })
    }

    /// Returns the action that undoes this one, or `None` if there is none. It is known before this action runs.
    ///
    /// Each inverse accepts that there is nothing to undo, so the session can register it as soon as the attempt has
    /// started.
    pub fn inverse(&self) -> Option<Self> {
        self.change()?.inverse
    }

    /// Returns the check that tells whether this action happened, for an attempt without a result. `None` if only a
    /// person can tell.
    pub fn happened_check(&self) -> Option<Self> {
        self.change()?.happened_check
    }

    /// True if Firstlight can continue an interrupted attempt from the program and output that the host kept.
    pub fn can_reattach(&self) -> bool {
        self.change().is_some_and(|change| change.can_reattach)
    }

    /// True if the action can leave something behind although it did not happen. Its undo removes that, too.
    pub fn may_leave_partial(&self) -> bool {
        self.change().is_some_and(|change| change.may_leave_partial)
    }

    /// Returns the predicted outputs with the values that a check observed instead, or `None` if none differs.
    pub fn observed_outputs(&self, observed: &Value) -> Option<Value> {
        let predicted = self.predicted_outputs();
        let mut outputs = predicted.clone();
        for (name, value) in outputs.as_object_mut()? {
            if let Some(observed) = observed.get(name) {
                value.clone_from(observed);
            }
        }
        (outputs != predicted).then_some(outputs)
    }

    /// Fills in the names that depend only on the attempt, such as the new path of a renamed file or the path of a
    /// saved original. The record that is written before the action then has every path that the action uses.
    pub fn assign_attempt_names(&mut self, tag: &str) {
        self.make_mut().assign_attempt_names(tag);
    }

    pub fn clear_read_texts(&mut self) {
        self.make_mut().clear_read_texts();
    }

    /// True if it starts a service.
    pub fn starts_service(&self) -> bool {
        matches!(self.role(), Some(Role::Starts(_)))
    }

    pub fn blocks_start(&self) -> bool {
        matches!(
            self.role(),
            Some(Role::Blocks {
                is_release: false,
                ..
            })
        )
    }

    /// Returns the service that it stops.
    pub fn stopped_service(&self) -> Option<&Text> {
        match self.role()? {
            Role::Stops(service) => Some(service),
            _ => None,
        }
    }

    /// True if it undoes the changes of the session.
    pub fn is_undo(&self) -> bool {
        self.role() == Some(Role::Undoes)
    }

    /// True if it can change what later actions on files find.
    pub fn changes_files(&self) -> bool {
        self.change().is_some_and(|change| change.changes_files)
    }

    /// The services that it names.
    pub(crate) fn services(&self) -> Vec<String> {
        let mut services = Vec::new();
        self.visit_references(&mut |_, reference| {
            if let Reference::Service(service) = reference {
                services.push(service.to_string());
            }
        });
        services
    }
}
