//! Declares the fields of a kind. `kinds/wait.rs` is a short example, and `runbook::outputs!` declares its outputs.

use runbook::kind::Reference;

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

pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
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
