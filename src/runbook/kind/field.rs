//! The fields of a kind. The type of a field says whether it contains texts, so no text can be forgotten.

use std::collections::BTreeMap;

use super::{CaptureMode, Kind};
use crate::text::{ShellText, Text, TextSlot};

/// Lists the fields of a kind. The macro `fields!` of the package `actions` implements it.
pub trait Fields {
    /// Returns each field with its name, in the order of the declaration.
    fn fields(&mut self) -> Vec<(&'static str, &mut dyn KindField)>;
}

/// A type that a field can have.
pub trait KindField {
    /// Passes its texts to the function. A type without texts keeps this default.
    fn visit_texts<'a>(&'a mut self, _: &mut dyn FnMut(TextSlot<'a>)) {}
}

impl KindField for String {}
impl KindField for bool {}
impl KindField for u16 {}
impl KindField for u64 {}
impl KindField for CaptureMode {}

impl KindField for Text {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        visit(TextSlot::Plain(self));
    }
}

impl KindField for ShellText {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        visit(TextSlot::Shell(self));
    }
}

impl KindField for Kind {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        Kind::visit_texts(self, visit);
    }
}

impl<F: KindField> KindField for Option<F> {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        self.iter_mut().for_each(|field| field.visit_texts(visit));
    }
}

impl<F: KindField> KindField for Vec<F> {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        self.iter_mut().for_each(|field| field.visit_texts(visit));
    }
}

impl<F: KindField> KindField for BTreeMap<String, F> {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        self.values_mut().for_each(|field| field.visit_texts(visit));
    }
}
