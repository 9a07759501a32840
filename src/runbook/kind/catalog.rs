//! The kinds that this program has.
//!
//! Runbooks and journals are read in many places, and all of them need the same kinds. The package `actions` therefore
//! registers its list once, at link time, instead of passing it to every reader.

use std::{
    any::TypeId,
    sync::{Arc, LazyLock},
};

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{Kind, Spec};
use crate::text::Text;

/// All kinds, and the checks that a session runs without a step.
pub struct Catalog {
    pub kinds: &'static [KindType],
    /// Creates a check that passes on every host that answers.
    pub host_answers: fn() -> Kind,
    /// Creates a check that passes if no process of this service runs.
    pub has_no_process: fn(Text) -> Kind,
}

inventory_registry::collect!(Catalog);

/// One entry of the catalog.
pub struct KindType {
    /// The word for it in a runbook.
    pub name: &'static str,
    /// The system that it is made for, or `None` for a general kind.
    pub system: Option<&'static str>,
    id: TypeId,
    pub(super) from_json: fn(Value) -> serde_json::Result<Arc<dyn Spec>>,
}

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
    static CATALOG: LazyLock<&Catalog> = LazyLock::new(|| {
        let first = inventory_registry::iter::<Catalog>.into_iter().next();
        first.unwrap_or_else(|| unreachable!("no kinds are linked: add `use actions as _;`"))
    });
    &CATALOG
}

impl Catalog {
    pub fn by_name(&self, name: &str) -> Option<&'static KindType> {
        self.kinds.iter().find(|kind| kind.name == name)
    }

    pub(super) fn type_of<S: Spec>(&self) -> &'static KindType {
        let kind_type = self.kinds.iter().find(|kind| kind.id == TypeId::of::<S>());
        kind_type.unwrap_or_else(|| {
            let name = std::any::type_name::<S>();
            unreachable!("add {name} to the list in src/actions/kinds/mod.rs")
        })
    }
}
