//! Two macros that declare the fields and the outputs of a kind. `kinds/wait.rs` is a short example.

use std::collections::BTreeMap;

use runbook::kind::Reference;
use serde::Serialize;
use serde_json::{Map, Value, json};

use crate::wording::yes_no;

/// Declares the fields of a kind: a struct, or an enum with one variant for each thing that it can do.
///
/// - The comments become the schema of runbooks.
/// - Each `Text` is checked and rendered, also in an `Option`, a `Vec` or a map.
/// - A field with `= default` may be missing, and the journal omits it if it has the default of its type.
#[macro_export]
macro_rules! fields {
    (
        $(#[$meta:meta])*
        pub struct $Kind:ident {
            $($(#[$field_meta:meta])* pub $field:ident: $Type:ty $(= $default:ident)?,)*
        }
    ) => {
        $(#[$meta])*
        #[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[serde(deny_unknown_fields)]
        pub struct $Kind {$(
            $(#[$field_meta])*
            $(#[serde($default, skip_serializing_if = "is_default")])?
            pub $field: $Type,
        )*}

        impl runbook::kind::Fields for $Kind {
            fn fields(&mut self) -> Vec<(&'static str, &mut dyn runbook::kind::KindField)> {
                vec![$((stringify!($field), &mut self.$field)),*]
            }
        }
    };
    (
        $(#[$meta:meta])*
        pub enum $Kind:ident {$(
            $(#[$variant_meta:meta])*
            $Variant:ident
            $(($Only:ty))?
            $({ $($(#[$field_meta:meta])* $field:ident: $Type:ty $(= $default:ident)?,)* })?,
        )*}
    ) => {
        $(#[$meta])*
        #[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[serde(rename_all = "snake_case", deny_unknown_fields)]
        pub enum $Kind {$(
            $(#[$variant_meta])*
            $Variant
            $(($Only))?
            $({$(
                $(#[$field_meta])*
                $(#[serde($default, skip_serializing_if = "is_default")])?
                $field: $Type,
            )*})?,
        )*}

        impl runbook::kind::Fields for $Kind {
            fn fields(&mut self) -> Vec<(&'static str, &mut dyn runbook::kind::KindField)> {
                match self {$(
                    $(Self::$Variant(only) => vec![(stringify!($Only), only)],)?
                    $(Self::$Variant { $($field),* } => vec![$((stringify!($field), $field)),*],)?
                )*}
            }
        }
    };
}

/// Declares the outputs of a kind as a struct. `names()` lists them for `Spec::outputs`, and `into()` makes the JSON
/// object, with its members in the order of the fields.
///
/// - A `bool` becomes `yes` or `no`.
/// - `None` has no member.
/// - Another struct of outputs adds its own members.
#[macro_export]
macro_rules! outputs {
    (
        $(#[$meta:meta])*
        $vis:vis struct $Name:ident { $($(#[$field_meta:meta])* $field:ident: $Type:ty,)* }
    ) => {
        $(#[$meta])*
        #[derive(Default)]
        $vis struct $Name { $($(#[$field_meta])* $vis $field: $Type,)* }

        impl $Name {
            $vis fn names() -> Vec<String> {
                [$(<$Type as $crate::declare::OutputField>::members(stringify!($field))),*].concat()
            }
        }

        impl $crate::declare::OutputField for $Name {
            fn members(_: &str) -> Vec<String> {
                Self::names()
            }

            fn write(self, _: &str, to: &mut Map<String, Value>) {
                $($crate::declare::OutputField::write(self.$field, stringify!($field), to);)*
            }
        }

        impl From<$Name> for Value {
            fn from(outputs: $Name) -> Self {
                let mut members = Map::new();
                $crate::declare::OutputField::write(outputs, "", &mut members);
                members.into()
            }
        }
    };
}

pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// A type that a field in `outputs!` can have.
pub trait OutputField {
    /// Returns the names of the members that a field with this name can add.
    fn members(name: &str) -> Vec<String> {
        vec![name.to_owned()]
    }

    fn write(self, name: &str, to: &mut Map<String, Value>);
}

/// An output that is written as it is.
trait PlainOutput: Serialize {}

impl PlainOutput for Value {}
impl PlainOutput for String {}
impl PlainOutput for &str {}
impl PlainOutput for u32 {}
impl PlainOutput for u64 {}
impl PlainOutput for usize {}
impl<T: Serialize> PlainOutput for Vec<T> {}
impl PlainOutput for BTreeMap<String, u64> {}

impl<T: PlainOutput> OutputField for T {
    fn write(self, name: &str, to: &mut Map<String, Value>) {
        to.insert(name.to_owned(), json!(self));
    }
}

impl OutputField for bool {
    fn write(self, name: &str, to: &mut Map<String, Value>) {
        yes_no(self).write(name, to);
    }
}

impl<T: OutputField> OutputField for Option<T> {
    fn members(name: &str) -> Vec<String> {
        T::members(name)
    }

    fn write(self, name: &str, to: &mut Map<String, Value>) {
        if let Some(value) = self {
            value.write(name, to);
        }
    }
}

/// Adds a member to a JSON object, for outputs that have no fixed list.
pub fn add_member(object: &mut Value, name: &str, value: Value) {
    if let Some(members) = object.as_object_mut() {
        members.insert(name.to_owned(), value);
    }
}

/// Lists a required register and the optional ones that are given, for `Spec::registers`.
pub fn register_names<'a>(required: &'a str, optional: &[&'a Option<String>]) -> Vec<&'a str> {
    let present = optional.iter().filter_map(|name| name.as_deref());
    std::iter::once(required).chain(present).collect()
}

/// Passes on the group in the field `among`, and the variable of its hosts in the field `key`, for `Spec::references`.
pub fn visit_group_references<'a>(
    group: &'a str,
    (key, var): (&str, &'a str),
    visit: &mut dyn FnMut(&[&str], Reference<'a>),
) {
    visit(&["among"], Reference::Group(group));
    visit(&[key], Reference::GroupVar { group, var });
}
