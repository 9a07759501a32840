//! Builds and reads Thrift trees. The numbers are the ids of fields in Aurora's `api.thrift` and `storage.thrift`.

use aurora::value::{Map, Seq, Struct, TType, Value};

/// Creates a struct with its first field.
pub fn field(id: i16, value: impl Into<Value>) -> Struct {
    Struct::new().with(id, value)
}

/// Returns a struct in which a field has another value, in its old place.
pub fn with_field(record: &Struct, id: i16, value: impl Into<Value>) -> Struct {
    let mut fields = record.fields.clone();
    match fields.iter_mut().find(|(field_id, _)| *field_id == id) {
        Some(slot) => slot.1 = value.into(),
        None => fields.push((id, value.into())),
    }
    Struct { fields }
}

pub fn set_of(elem: TType, items: Vec<Value>) -> Value {
    Value::Set(Seq { elem, items })
}

/// Creates a set of structs.
pub fn set(items: Vec<Struct>) -> Value {
    set_of(
        TType::Struct,
        items.into_iter().map(Value::Struct).collect(),
    )
}

/// Creates a list of structs.
pub fn list(items: Vec<Struct>) -> Value {
    Value::List(Seq {
        elem: TType::Struct,
        items: items.into_iter().map(Value::Struct).collect(),
    })
}

pub fn string_map(entries: &[(&str, &str)]) -> Value {
    Value::Map(Map {
        key: TType::String,
        value: TType::String,
        entries: entries
            .iter()
            .map(|&(key, value)| (key.into(), value.into()))
            .collect(),
    })
}

/// Returns the items of a set or list; empty if it is missing.
pub fn items_of(record: &Struct, id: i16) -> &[Value] {
    record.get(id).and_then(Value::as_items).unwrap_or_default()
}

/// Returns the structs in a set or list.
pub fn structs(record: &Struct, id: i16) -> impl Iterator<Item = &Struct> {
    items_of(record, id).iter().filter_map(Value::as_struct)
}

/// Returns a copy of a struct field; empty if it is missing.
pub fn struct_of(record: &Struct, id: i16) -> Struct {
    record.get_struct(id).cloned().unwrap_or_default()
}

/// Returns a text field; blank if it is missing.
pub fn text(record: &Struct, id: i16) -> String {
    record.str(id).unwrap_or_default().to_owned()
}

pub fn i32_of(record: &Struct, id: i16) -> Option<i32> {
    record.get(id)?.as_i32()
}

/// Returns a number field; 0 if it is missing.
pub fn i64_of(record: &Struct, id: i16) -> i64 {
    record.get(id).and_then(Value::as_i64).unwrap_or(0)
}
