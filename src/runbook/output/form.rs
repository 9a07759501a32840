//! The ways in which a field of [`outputs!`](crate::outputs) appears in JSON. Releases have fixed the form of each one.

use serde::{Serialize, de::DeserializeOwned};

use super::{Map, Output, Shape, Value, path_below};

type Members = Map<String, Value>;
type Shapes = Vec<(String, Shape)>;

pub trait Form<T> {
    fn declare(name: &str, members: &mut Shapes);
    fn write(field: &T, name: &str, to: &mut Members);
    fn read(name: &str, from: &Value) -> T;

    /// As [`Output::missing`]. An optional member needs no check, because it is read as `None`.
    fn missing(_name: &str, _from: &Value) -> Option<String> {
        None
    }
}

/// A member with the field's name, unless it is `None`.
pub struct Plain;

impl<T: Output + Default> Form<T> for Plain {
    fn declare(name: &str, members: &mut Shapes) {
        members.push((name.to_owned(), T::shape()));
    }

    fn write(field: &T, name: &str, to: &mut Members) {
        to.insert(name.to_owned(), field.to_json());
    }

    fn read(name: &str, from: &Value) -> T {
        from.get(name).and_then(T::from_json).unwrap_or_default()
    }

    fn missing(name: &str, from: &Value) -> Option<String> {
        match from.get(name) {
            Some(member) => Some(path_below(name, &T::missing(member)?)),
            None => Some(name.to_owned()),
        }
    }
}

impl<T: Output> Form<Option<T>> for Plain {
    fn declare(name: &str, members: &mut Shapes) {
        members.push((name.to_owned(), T::shape()));
    }

    fn write(field: &Option<T>, name: &str, to: &mut Members) {
        if let Some(field) = field {
            to.insert(name.to_owned(), field.to_json());
        }
    }

    fn read(name: &str, from: &Value) -> Option<T> {
        T::from_json(from.get(name)?)
    }

    fn missing(name: &str, from: &Value) -> Option<String> {
        let within = T::missing(from.get(name)?)?;
        (!within.is_empty()).then(|| path_below(name, &within))
    }
}

macro_rules! none_as {
    ($($(#[$meta:meta])* $Form:ident = $word:expr;)*) => {$(
        $(#[$meta])*
        pub struct $Form;

        impl<T: Output> Form<Option<T>> for $Form {
            fn declare(name: &str, members: &mut Shapes) {
                members.push((name.to_owned(), T::shape().or($word)));
            }

            fn write(field: &Option<T>, name: &str, to: &mut Members) {
                to.insert(name.to_owned(), field.as_ref().map_or_else(|| $word.into(), T::to_json));
            }

            fn read(name: &str, from: &Value) -> Option<T> {
                T::from_json(from.get(name).filter(|value| $word.is_none_or(|word| *value != word))?)
            }
        }
    )*};
}

none_as! {
    /// `None` is the word `unknown`.
    OrUnknown = Some("unknown");
    /// `None` is the word `none`.
    OrNone = Some("none");
    /// `None` is an empty text.
    OrEmpty = Some("");
    /// `None` is `null`.
    OrNull = None::<&str>;
}

/// `true` or `false`.
pub struct Flag;

impl Form<Option<bool>> for Flag {
    fn declare(name: &str, members: &mut Shapes) {
        members.push((name.to_owned(), Shape::words(["true", "false"])));
    }

    fn write(field: &Option<bool>, name: &str, to: &mut Members) {
        to.extend(field.map(|flag| (name.to_owned(), flag.into())));
    }

    fn read(name: &str, from: &Value) -> Option<bool> {
        from.get(name)?.as_bool()
    }
}

impl Form<bool> for Flag {
    fn declare(name: &str, members: &mut Shapes) {
        <Self as Form<Option<bool>>>::declare(name, members);
    }

    fn write(field: &bool, name: &str, to: &mut Members) {
        to.insert(name.to_owned(), (*field).into());
    }

    fn read(name: &str, from: &Value) -> bool {
        from.get(name) == Some(&Value::Bool(true))
    }

    fn missing(name: &str, from: &Value) -> Option<String> {
        (!from.get(name).is_some_and(Value::is_boolean)).then(|| name.to_owned())
    }
}

/// The members of a struct stand next to the other fields. It is `None` if all of them are missing.
pub struct Flat;

impl<T: Output + Default> Form<T> for Flat {
    fn declare(_: &str, members: &mut Shapes) {
        members.extend(T::shape().into_members());
    }

    fn write(field: &T, _: &str, to: &mut Members) {
        if let Value::Object(members) = field.to_json() {
            to.extend(members);
        }
    }

    fn read(_: &str, from: &Value) -> T {
        T::read(from)
    }

    fn missing(_: &str, from: &Value) -> Option<String> {
        T::missing(from)
    }
}

impl<T: Output + Default> Form<Option<T>> for Flat {
    fn declare(name: &str, members: &mut Shapes) {
        <Self as Form<T>>::declare(name, members);
    }

    fn write(field: &Option<T>, name: &str, to: &mut Members) {
        if let Some(field) = field {
            <Self as Form<T>>::write(field, name, to);
        }
    }

    fn read(_: &str, from: &Value) -> Option<T> {
        let members = T::shape().into_members();
        members
            .iter()
            .any(|(name, _)| from.get(name).is_some())
            .then(|| T::read(from))
    }

    fn missing(name: &str, from: &Value) -> Option<String> {
        <Self as Form<Option<T>>>::read(name, from)?;
        T::missing(from)
    }
}

/// As serde writes it. This is for the types of decoders, which kinds pass to each other. `lint` does not look inside.
pub struct Serde;

impl<T: Serialize + DeserializeOwned + Default> Form<T> for Serde {
    fn declare(name: &str, members: &mut Shapes) {
        members.push((name.to_owned(), Shape::Any));
    }

    fn write(field: &T, name: &str, to: &mut Members) {
        to.insert(name.to_owned(), serde_json::json!(field));
    }

    fn read(name: &str, from: &Value) -> T {
        from.get(name)
            .and_then(|value| T::deserialize(value).ok())
            .unwrap_or_default()
    }

    fn missing(name: &str, from: &Value) -> Option<String> {
        let is_readable = from
            .get(name)
            .is_some_and(|value| T::deserialize(value).is_ok());
        (!is_readable).then(|| name.to_owned())
    }
}
