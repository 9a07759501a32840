//! The fields of a kind. The type of a field says whether it contains texts, so no text can be forgotten.

use std::collections::BTreeMap;

use super::{Capture, Kind};
use crate::text::{ShellText, Slot, Text};

/// Lists the fields of a kind. The macro `fields!` of the package `actions` implements it.
pub trait Fields {
    /// Returns each field with its name, in the order of the declaration.
    fn fields(&mut self) -> Vec<(&'static str, &mut dyn Field)>;
}

/// A type that a field can have.
pub trait Field {
    /// Passes its texts to the function. A type without texts keeps this default.
    fn texts<'a>(&'a mut self, _: &mut dyn FnMut(Slot<'a>)) {}
}

impl Field for String {}
impl Field for bool {}
impl Field for u16 {}
impl Field for u64 {}
impl Field for Capture {}

impl Field for Text {
    fn texts<'a>(&'a mut self, visit: &mut dyn FnMut(Slot<'a>)) {
        visit(Slot::Plain(self));
    }
}

impl Field for ShellText {
    fn texts<'a>(&'a mut self, visit: &mut dyn FnMut(Slot<'a>)) {
        visit(Slot::Shell(self));
    }
}

impl Field for Kind {
    fn texts<'a>(&'a mut self, visit: &mut dyn FnMut(Slot<'a>)) {
        Kind::texts(self, visit);
    }
}

impl<F: Field> Field for Option<F> {
    fn texts<'a>(&'a mut self, visit: &mut dyn FnMut(Slot<'a>)) {
        self.iter_mut().for_each(|field| field.texts(visit));
    }
}

impl<F: Field> Field for Vec<F> {
    fn texts<'a>(&'a mut self, visit: &mut dyn FnMut(Slot<'a>)) {
        self.iter_mut().for_each(|field| field.texts(visit));
    }
}

impl<F: Field> Field for BTreeMap<String, F> {
    fn texts<'a>(&'a mut self, visit: &mut dyn FnMut(Slot<'a>)) {
        self.values_mut().for_each(|field| field.texts(visit));
    }
}
