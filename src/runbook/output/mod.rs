//! The outputs of kinds as Rust types.
//!
//! Journals and templates have them as JSON. One declaration with [`outputs!`](crate::outputs) writes that JSON, reads it
//! again, and tells `lint` its [`Shape`].

pub mod form;
pub(crate) mod lint;
mod needed;
mod shape;

pub use needed::{NeededRegister, read_as};
pub use serde_json::{Map, Value};
pub use shape::{OutputType, Shape};

use crate::model::HostName;

/// A type that is an output, or a part of one.
pub trait Output: Sized {
    fn shape() -> Shape;

    fn to_json(&self) -> Value;

    /// `None` for a value of another type.
    fn from_json(value: &Value) -> Option<Self>;

    /// Finds a required member that is missing or unreadable, and returns its path, such as `backups.0.fit`. The path is
    /// empty if the whole value has another type.
    fn missing(value: &Value) -> Option<String> {
        Self::from_json(value).is_none().then(String::new)
    }

    fn read(value: &Value) -> Self
    where
        Self: Default,
    {
        Self::from_json(value).unwrap_or_default()
    }

    /// Sets its members in a map, and keeps the others.
    fn add_to(&self, outputs: &mut Value) {
        if let (Value::Object(all), Value::Object(own)) = (outputs, self.to_json()) {
            all.extend(own);
        }
    }
}

/// Declares a struct as an [`Output`]. A `bool` is `yes` or `no`, and `None` has no member. `as` names another
/// [form](crate::output::form) for a field.
///
/// A member that is no `Option` is required: a kind that declares the type with [`read_as`] does not run without it. Only
/// in the journal of another release is it read as its default, so make a new member an `Option` if code decides on it.
#[macro_export]
macro_rules! outputs {
    (@form) => { $crate::output::form::Plain };
    (@form $Form:ty) => { $Form };
    ($(
        $(#[$meta:meta])*
        $vis:vis struct $Name:ident { $($(#[$field_meta:meta])* $field:ident: $Type:ty $(as $Form:ty)?,)* }
    )+) => {$(
        $(#[$meta])*
        #[derive(Debug, Clone, Default)]
        $vis struct $Name { $($(#[$field_meta])* $vis $field: $Type,)* }

        const _: () = {
            use $crate::output::{Map, Output, Shape, Value, form::*};

            impl Output for $Name {
                fn shape() -> Shape {
                    let mut members = Vec::new();
                    $(<$crate::outputs!(@form $($Form)?) as Form<$Type>>::declare(stringify!($field), &mut members);)*
                    Shape::Map(members)
                }

                fn to_json(&self) -> Value {
                    let mut members = Map::new();
                    $(<$crate::outputs!(@form $($Form)?) as Form<$Type>>::write(&self.$field, stringify!($field), &mut members);)*
                    members.into()
                }

                fn from_json(value: &Value) -> Option<Self> {
                    value.is_object().then(|| Self {
                        $($field: <$crate::outputs!(@form $($Form)?) as Form<$Type>>::read(stringify!($field), value),)*
                    })
                }

                fn missing(value: &Value) -> Option<String> {
                    [$(<$crate::outputs!(@form $($Form)?) as Form<$Type>>::missing(stringify!($field), value),)*]
                        .into_iter()
                        .flatten()
                        .next()
                }
            }

            impl From<$Name> for Value {
                fn from(outputs: $Name) -> Self {
                    outputs.to_json()
                }
            }
        };
    )+};
}

/// Declares an enum as an [`Output`], with the word of each variant. `NAME for TYPE` declares a
/// [form](crate::output::form) for an optional enum of another package.
#[macro_export]
macro_rules! output_words {
    ($Name:ident for $Type:ident { $($Variant:ident = $word:literal,)* }) => {
        struct $Name;

        impl $crate::output::form::Form<Option<$Type>> for $Name {
            fn declare(name: &str, members: &mut Vec<(String, $crate::output::Shape)>) {
                members.push((name.to_owned(), $crate::output::Shape::words([$($word),*])));
            }

            fn write(field: &Option<$Type>, name: &str, to: &mut $crate::output::Map<String, $crate::output::Value>) {
                to.extend(field.map(|field| (name.to_owned(), match field { $($Type::$Variant => $word.into(),)* })));
            }

            fn read(name: &str, from: &$crate::output::Value) -> Option<$Type> {
                match from.get(name)?.as_str()? {
                    $($word => Some($Type::$Variant),)*
                    _ => None,
                }
            }
        }
    };
    ($(
        $(#[$meta:meta])*
        $vis:vis enum $Name:ident { $($(#[$variant_meta:meta])* $Variant:ident = $word:literal,)* }
    )+) => {$(
        $(#[$meta])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        $vis enum $Name { $($(#[$variant_meta])* $Variant,)* }

        impl $crate::output::Output for $Name {
            fn shape() -> $crate::output::Shape {
                $crate::output::Shape::words([$($word),*])
            }

            fn to_json(&self) -> $crate::output::Value {
                match self { $(Self::$Variant => $word.into(),)* }
            }

            fn from_json(value: &$crate::output::Value) -> Option<Self> {
                match value.as_str()? {
                    $($word => Some(Self::$Variant),)*
                    _ => None,
                }
            }
        }
    )+};
}

outputs! {
    /// A file in the session's directory, for a result that is too large for the journal.
    #[derive(PartialEq, Eq)]
    pub struct EvidenceFile {
        /// Relative to that directory.
        file: String,
        /// Where it was saved.
        path: String,
        sha256: String,
        bytes: u64,
    }
}

macro_rules! scalars {
    ($($($Type:ty),+ => $shape:expr;)*) => {$($(
        impl Output for $Type {
            fn shape() -> Shape {
                $shape
            }

            fn to_json(&self) -> Value {
                serde_json::json!(self)
            }

            fn from_json(value: &Value) -> Option<Self> {
                serde::Deserialize::deserialize(value).ok()
            }
        }
    )+)*};
}

scalars! {
    String, HostName => Shape::Text;
    u32, u64, usize, i32, i64 => Shape::NUMBER;
    Value => Shape::Any;
}

impl Output for bool {
    fn shape() -> Shape {
        Shape::words(["yes", "no"])
    }

    fn to_json(&self) -> Value {
        if *self { "yes" } else { "no" }.into()
    }

    fn from_json(value: &Value) -> Option<Self> {
        match value.as_str() {
            Some("yes") => Some(true),
            Some("no") => Some(false),
            _ => value.as_bool(),
        }
    }
}

impl<T: Output> Output for Vec<T> {
    fn shape() -> Shape {
        Shape::List(T::shape().into())
    }

    fn to_json(&self) -> Value {
        self.iter().map(T::to_json).collect()
    }

    fn from_json(value: &Value) -> Option<Self> {
        Some(value.as_array()?.iter().filter_map(T::from_json).collect())
    }

    fn missing(value: &Value) -> Option<String> {
        let Some(entries) = value.as_array() else {
            return Some(String::new());
        };
        entries
            .iter()
            .enumerate()
            .find_map(|(index, entry)| Some(path_below(index, &T::missing(entry)?)))
    }
}

impl<T: Output> Output for std::collections::BTreeMap<String, T> {
    fn shape() -> Shape {
        Shape::Any
    }

    fn to_json(&self) -> Value {
        self.iter()
            .map(|(name, one)| (name.clone(), one.to_json()))
            .collect()
    }

    fn from_json(value: &Value) -> Option<Self> {
        let members = value.as_object()?.iter();
        Some(
            members
                .filter_map(|(name, one)| Some((name.clone(), T::from_json(one)?)))
                .collect(),
        )
    }
}

/// A number that is written as a text.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Digits(pub u64);

impl Output for Digits {
    fn shape() -> Shape {
        Shape::NUMBER
    }

    fn to_json(&self) -> Value {
        self.0.to_string().into()
    }

    fn from_json(value: &Value) -> Option<Self> {
        value
            .as_u64()
            .or_else(|| value.as_str()?.parse().ok())
            .map(Self)
    }
}

/// A text, a number or a truth value that a user's command has printed, as a template shows it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Scalar(pub String);

impl Output for Scalar {
    fn shape() -> Shape {
        Shape::Text
    }

    fn to_json(&self) -> Value {
        self.0.to_json()
    }

    fn from_json(value: &Value) -> Option<Self> {
        match value {
            Value::String(text) => Some(Self(text.clone())),
            Value::Number(_) | Value::Bool(_) => Some(Self(value.to_string())),
            Value::Null | Value::Array(_) | Value::Object(_) => None,
        }
    }
}

fn path_below(name: impl std::fmt::Display, rest: &str) -> String {
    if rest.is_empty() {
        name.to_string()
    } else {
        format!("{name}.{rest}")
    }
}
