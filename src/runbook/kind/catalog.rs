//! The kinds that this program has.
//!
//! Runbooks and journals are read in many places, through serde, and all of them need the same kinds. Each package with
//! kinds therefore registers its list at link time.

use std::{
    any::TypeId,
    sync::{Arc, LazyLock},
};

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{Kind, RetiredKind, Spec};
use crate::text::Text;
use text::table::Table;

/// All kinds: first the general ones, then those of each system.
pub struct Catalog {
    pub kinds: Vec<&'static KindType>,
    pub built_in: &'static BuiltInChecks,
}

/// The kinds of one package.
pub struct KindTypes(pub &'static [KindType]);

/// The checks that a session runs without a step.
pub struct BuiltInChecks {
    /// Creates a check that passes on every host that answers.
    pub host_answers: fn() -> Kind,
    /// Creates a check that passes if no process of this service runs.
    pub has_no_process: fn(Text) -> Kind,
    /// Creates a check that passes if the status command of this service says that it runs.
    pub service_runs: fn(Text) -> Kind,
    /// Creates an action that stops this service.
    pub stop_service: fn(Text) -> Kind,
}

/// Prepares a system's saved tables for the screen, and returns other tables as they are.
pub struct TableLabels(pub fn(Table) -> Table);

impl TableLabels {
    pub fn apply_all(table: Table) -> Table {
        inventory_registry::iter::<Self>
            .into_iter()
            .fold(table, |table, labels| labels.0(table))
    }
}

/// A system's words for the members of its lists whose names do not say what they are.
pub struct MemberLabels(pub &'static [(&'static str, &'static str)]);

impl MemberLabels {
    pub fn all() -> impl Iterator<Item = &'static (&'static str, &'static str)> {
        inventory_registry::iter::<Self>
            .into_iter()
            .flat_map(|labels| labels.0)
    }
}

inventory_registry::collect!(MemberLabels);
inventory_registry::collect!(TableLabels);
inventory_registry::collect!(KindTypes);
inventory_registry::collect!(BuiltInChecks);

/// One entry of the catalog.
pub struct KindType {
    /// The word for it in a runbook.
    pub name: &'static str,
    /// The system that it is made for, or `None` for a general kind.
    pub system: Option<&'static str>,
    id: TypeId,
    pub(super) from_json: fn(Value) -> serde_json::Result<Arc<dyn Spec>>,
}

/// The type of every retired kind. It is in no catalog.
pub(super) static RETIRED: KindType = KindType {
    name: "retired",
    system: None,
    id: TypeId::of::<RetiredKind>(),
    from_json: |_| unreachable!("no name leads to this type"),
};

impl KindType {
    pub const fn new<S: Spec + DeserializeOwned>(
        name: &'static str,
        system: Option<&'static str>,
    ) -> Self {
        Self {
            name,
            system,
            id: TypeId::of::<S>(),
            from_json: |fields| Ok(Arc::new(serde_json::from_value::<S>(fields)?)),
        }
    }
}

/// Returns the registered catalog.
pub fn catalog() -> &'static Catalog {
    static CATALOG: LazyLock<Catalog> = LazyLock::new(|| {
        let lists = inventory_registry::iter::<KindTypes>.into_iter();
        let mut kinds: Vec<_> = lists.flat_map(|list| list.0).collect();
        kinds.sort_by_key(|kind| kind.system);
        let built_in = inventory_registry::iter::<BuiltInChecks>.into_iter().next();
        let built_in = built_in
            .unwrap_or_else(|| unreachable!("no kinds are linked: add `use actions as _;`"));
        Catalog { kinds, built_in }
    });
    &CATALOG
}

impl Catalog {
    pub fn by_name(&self, name: &str) -> Option<&'static KindType> {
        self.kinds.iter().copied().find(|kind| kind.name == name)
    }

    pub(super) fn type_of<S: Spec>(&self) -> &'static KindType {
        let kind_type = self
            .kinds
            .iter()
            .copied()
            .find(|kind| kind.id == TypeId::of::<S>());
        kind_type.unwrap_or_else(|| {
            let name = std::any::type_name::<S>();
            unreachable!("add {name} to the list `kinds!` of its package")
        })
    }
}
