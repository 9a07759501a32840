//! The registers that a kind reads, each with the type as which it reads them.

use super::{Output, Shape, Value};

#[derive(Debug, Clone, Copy)]
pub struct NeededRegister<'a> {
    pub name: &'a str,
    /// Finds a required member that an output lacks.
    pub missing: fn(&Value) -> Option<String>,
    /// Finds a member that the reader needs, and that outputs of this shape never have.
    pub(crate) never_has: fn(&Shape) -> Option<String>,
}

/// Declares that a kind reads these registers as `T`. `Value` stands for any type.
pub fn read_as<'a, T: Output + Default>(
    names: impl IntoIterator<Item = &'a String>,
) -> Vec<NeededRegister<'a>> {
    let needed = names.into_iter().map(|name| NeededRegister {
        name,
        missing: T::missing,
        never_has: never_has::<T>,
    });
    needed.collect()
}

/// Types are compared by their members, because several kinds can write what one reader needs.
fn never_has<T: Output + Default>(written: &Shape) -> Option<String> {
    let mut example = T::default().to_json();
    example
        .as_object_mut()?
        .retain(|name, _| written.member(name).is_some());
    if let Some(required) = T::missing(&example) {
        return Some(required);
    }
    // A type whose members are all optional needs at least one of them.
    let members = T::shape().into_members();
    if members
        .iter()
        .any(|(name, _)| written.member(name).is_some())
    {
        return None;
    }
    members.into_iter().next().map(|(name, _)| name)
}
