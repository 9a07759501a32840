//! Decodes and encodes `TJSONProtocol`, which every Aurora release since 0.5 uses at `/api`.
//!
//! A message is `[1,"name",kind,seqid,{..}]`. A struct is an object from field id to `{"tag":value}`. Lists and sets
//! are `["tag",count,e1,..]`. Maps are `["ktag","vtag",count,{"k":v}]`, and keys that are not text are quoted. Bools
//! are 0 and 1. Binary data is base64 with the tag `str`. A double that JSON cannot write is one of three strings.
//!
//! It accepts any bytes: the JSON reader stops at 128 levels and this code at [`DEPTH_MAX`], and memory is never
//! allocated from a count in the data. The tree is built while the text is read, without a JSON document in between.
//!
//! Base64 and text look the same without the method's declaration, so every `str` is decoded to text.
//! [`base64_decode`] is for fields that are known to be binary.

use super::value::{
    DEPTH_MAX, Map, MessageKind, NAME_BYTES_MAX, Seq, Struct, TType, ThriftMessage, Value,
};
use base64::{
    Engine as _, alphabet,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use std::{fmt, io::Write as _};
use thiserror::Error;

/// The largest number of elements for which memory is reserved before they are read.
const RESERVE_MAX: usize = 1024;
/// TJSON's own version.
const VERSION: i64 = 1;

/// The reason why bytes are not a TJSON message.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("not a TJSON message: {what}")]
pub struct TJsonError {
    /// The error of the JSON reader, with line and column.
    pub what: String,
    /// True if the text is not JSON at all, such as an HTML page.
    pub not_json: bool,
}

/// The reason why a tree cannot be written as TJSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum TJsonEncodeError {
    /// JSON has no keys of this type.
    #[error("a map key of type {0:?} cannot be written as TJSON")]
    Key(TType),
    /// An element differs from the declared type of its container.
    #[error("an element of type {found:?} in a container of {declared:?}")]
    Element {
        /// Declared type.
        declared: TType,
        /// Type of the element.
        found: TType,
    },
}

/// Decodes one message. Only white space may come after it.
pub fn decode_message(bytes: &[u8]) -> Result<ThriftMessage, TJsonError> {
    let mut reader = serde_json::Deserializer::from_slice(bytes);
    let message = reader
        .deserialize_seq(MessageVisitor)
        .and_then(|message| reader.end().map(|()| message));
    Ok(message?)
}

/// Decodes one struct on its own.
pub fn decode_struct(bytes: &[u8]) -> Result<Struct, TJsonError> {
    Ok(serde_json::Deserializer::from_slice(bytes).deserialize_map(StructVisitor { depth: 1 })?)
}

impl From<serde_json::Error> for TJsonError {
    fn from(error: serde_json::Error) -> Self {
        Self {
            not_json: error.is_syntax() || error.is_eof(),
            what: error.to_string(),
        }
    }
}

struct MessageVisitor;

impl<'de> Visitor<'de> for MessageVisitor {
    type Value = ThriftMessage;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array of version, name, kind, sequence number and body")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<ThriftMessage, A::Error> {
        let version: i64 = next_element(&mut seq, "version")?;
        if version != VERSION {
            return fail(format_args!("unknown protocol version {version}"));
        }
        let name: String = next_element(&mut seq, "name")?;
        if name.len() > NAME_BYTES_MAX {
            return fail("a method name that is too long");
        }
        let kind: u8 = next_element(&mut seq, "kind")?;
        let kind = MessageKind::from_code(kind)
            .ok_or_else(|| de::Error::custom(format_args!("unknown message type {kind}")))?;
        let seqid: i32 = next_element(&mut seq, "sequence number")?;
        let Some(Value::Struct(body)) = seq.next_element_seed(TypedSeed::new(TType::Struct, 0))?
        else {
            return fail("no body");
        };
        expect_end(&mut seq)?;
        Ok(ThriftMessage {
            name,
            kind,
            seqid,
            body,
        })
    }
}

fn fail<T, E: de::Error>(why: impl fmt::Display) -> Result<T, E> {
    Err(E::custom(why))
}

fn next_element<'de, A: SeqAccess<'de>, T: de::Deserialize<'de>>(
    seq: &mut A,
    what: &str,
) -> Result<T, A::Error> {
    seq.next_element()?
        .ok_or_else(|| de::Error::custom(format_args!("no {what}")))
}

fn expect_end<'de, A: SeqAccess<'de>>(seq: &mut A) -> Result<(), A::Error> {
    match seq.next_element::<de::IgnoredAny>()? {
        None => Ok(()),
        Some(_) => fail("more elements than announced"),
    }
}

fn parse_tag<E: de::Error>(tag: &str) -> Result<TType, E> {
    TType::from_tag(tag).ok_or_else(|| E::custom(format_args!("unknown type tag {tag:?}")))
}

fn parse_field_id<E: de::Error>(key: &str) -> Result<i16, E> {
    key.parse()
        .or_else(|_| fail(format_args!("field id {key:?} is not a number")))
}

/// Parses a key without copying it. A long list of tasks has millions.
struct KeySeed<T>(fn(&str) -> Result<T, de::value::Error>);

impl<'de, T> DeserializeSeed<'de> for KeySeed<T> {
    type Value = T;

    fn deserialize<D: Deserializer<'de>>(self, d: D) -> Result<T, D::Error> {
        d.deserialize_str(self)
    }
}

impl<T> Visitor<'_> for KeySeed<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a key")
    }

    fn visit_str<E: de::Error>(self, key: &str) -> Result<T, E> {
        self.0(key).map_err(E::custom)
    }
}

/// A value whose type is known.
#[derive(Clone, Copy)]
struct TypedSeed {
    ttype: TType,
    /// The depth of its container.
    depth: usize,
}

impl TypedSeed {
    const fn new(ttype: TType, depth: usize) -> Self {
        Self { ttype, depth }
    }
}

impl<'de> DeserializeSeed<'de> for TypedSeed {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, d: D) -> Result<Value, D::Error> {
        let depth = self.depth + 1;
        match self.ttype {
            TType::Struct | TType::List | TType::Set | TType::Map if depth > DEPTH_MAX => {
                fail(format_args!("nested deeper than {DEPTH_MAX} levels"))
            }
            TType::Struct => d
                .deserialize_map(StructVisitor { depth })
                .map(Value::Struct),
            TType::List => d.deserialize_seq(SeqVisitor { depth }).map(Value::List),
            TType::Set => d.deserialize_seq(SeqVisitor { depth }).map(Value::Set),
            TType::Map => d.deserialize_seq(MapVisitor { depth }).map(Value::Map),
            ttype => d.deserialize_any(ScalarVisitor { ttype }),
        }
    }
}

/// Reads a JSON object with this visitor.
struct ObjectSeed<V>(V);

impl<'de, V: Visitor<'de>> DeserializeSeed<'de> for ObjectSeed<V> {
    type Value = V::Value;

    fn deserialize<D: Deserializer<'de>>(self, d: D) -> Result<V::Value, D::Error> {
        d.deserialize_map(self.0)
    }
}

struct StructVisitor {
    depth: usize,
}

impl<'de> Visitor<'de> for StructVisitor {
    type Value = Struct;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object from field ids to tagged values")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Struct, A::Error> {
        let mut fields = Vec::new();
        while let Some(id) = map.next_key_seed(KeySeed(parse_field_id))? {
            fields.push((
                id,
                map.next_value_seed(ObjectSeed(FieldVisitor { depth: self.depth }))?,
            ));
        }
        Ok(Struct { fields })
    }
}

/// `{"tag":value}`.
struct FieldVisitor {
    depth: usize,
}

impl<'de> Visitor<'de> for FieldVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object with one type tag")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Value, A::Error> {
        let Some(ttype) = map.next_key_seed(KeySeed(parse_tag))? else {
            return fail("a field without a type tag");
        };
        let value = map.next_value_seed(TypedSeed::new(ttype, self.depth))?;
        match map.next_key::<de::IgnoredAny>()? {
            None => Ok(value),
            Some(_) => fail("a field with two type tags"),
        }
    }
}

/// A number, bool or text.
struct ScalarVisitor {
    ttype: TType,
}

impl ScalarVisitor {
    fn integer<E: de::Error>(&self, number: i64) -> Result<Value, E> {
        let value = match self.ttype {
            TType::Bool => matches!(number, 0 | 1).then_some(Value::Bool(number == 1)),
            TType::Byte => i8::try_from(number).ok().map(Value::Byte),
            TType::I16 => i16::try_from(number).ok().map(Value::I16),
            TType::I32 => i32::try_from(number).ok().map(Value::I32),
            TType::I64 => Some(Value::I64(number)),
            TType::Double => Some(Value::Double(number as f64)),
            other => return fail(format_args!("a number where {other:?} is declared")),
        };
        value.ok_or_else(|| E::custom(format_args!("{number} does not fit {:?}", self.ttype)))
    }
}

impl Visitor<'_> for ScalarVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a value of type {:?}", self.ttype)
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<Value, E> {
        self.integer(number)
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Value, E> {
        if self.ttype == TType::Double {
            return Ok(Value::Double(number as f64));
        }
        let number = i64::try_from(number)
            .map_err(|_| E::custom(format_args!("{number} does not fit {:?}", self.ttype)))?;
        self.integer(number)
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<Value, E> {
        match self.ttype {
            TType::Double => Ok(Value::Double(number)),
            other => fail(format_args!("a fraction where {other:?} is declared")),
        }
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Value, E> {
        self.visit_string(text.to_owned())
    }

    fn visit_string<E: de::Error>(self, text: String) -> Result<Value, E> {
        match (self.ttype, text.as_str()) {
            (TType::String, _) => Ok(Value::Str(text)),
            (TType::Double, "NaN") => Ok(Value::Double(f64::NAN)),
            (TType::Double, "Infinity") => Ok(Value::Double(f64::INFINITY)),
            (TType::Double, "-Infinity") => Ok(Value::Double(f64::NEG_INFINITY)),
            (other, _) => fail(format_args!("text where {other:?} is declared")),
        }
    }
}

/// `["tag",count,..]`.
struct SeqVisitor {
    depth: usize,
}

impl<'de> Visitor<'de> for SeqVisitor {
    type Value = Seq;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array of type tag, count and elements")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Seq, A::Error> {
        let elem = parse_tag(&next_element::<_, String>(&mut seq, "element type")?)?;
        let count: u32 = next_element(&mut seq, "count")?;
        let mut items = Vec::with_capacity((count as usize).min(RESERVE_MAX));
        for _ in 0..count {
            let item = seq.next_element_seed(TypedSeed::new(elem, self.depth))?;
            items.push(item.ok_or_else(|| de::Error::custom("fewer elements than announced"))?);
        }
        expect_end(&mut seq)?;
        Ok(Seq { elem, items })
    }
}

/// `["ktag","vtag",count,{..}]`.
struct MapVisitor {
    depth: usize,
}

impl<'de> Visitor<'de> for MapVisitor {
    type Value = Map;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array of key type, value type, count and an object")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Map, A::Error> {
        let key = parse_tag(&next_element::<_, String>(&mut seq, "key type")?)?;
        let value = parse_tag(&next_element::<_, String>(&mut seq, "value type")?)?;
        let count: u32 = next_element(&mut seq, "count")?;
        let entries = seq
            .next_element_seed(ObjectSeed(EntriesVisitor {
                key,
                value: TypedSeed::new(value, self.depth),
            }))?
            .ok_or_else(|| de::Error::custom("a map without its object"))?;
        expect_end(&mut seq)?;
        if entries.len() != count as usize {
            return fail(format_args!(
                "a map of {} entries that announces {count}",
                entries.len()
            ));
        }
        Ok(Map {
            key,
            value,
            entries,
        })
    }
}

struct EntriesVisitor {
    key: TType,
    value: TypedSeed,
}

impl<'de> Visitor<'de> for EntriesVisitor {
    type Value = Vec<(Value, Value)>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object from keys to values")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut entries = Vec::new();
        while let Some(text) = map.next_key::<String>()? {
            let key = parse_key(self.key, text)?;
            entries.push((key, map.next_value_seed(self.value)?));
        }
        Ok(entries)
    }
}

fn parse_key<E: de::Error>(ttype: TType, text: String) -> Result<Value, E> {
    let scalar = ScalarVisitor { ttype };
    match ttype {
        TType::String => Ok(Value::Str(text)),
        TType::Double => match text.parse() {
            Ok(number) => Ok(Value::Double(number)),
            Err(_) => scalar.visit_string(text),
        },
        TType::Bool | TType::Byte | TType::I16 | TType::I32 | TType::I64 => match text.parse() {
            Ok(number) => scalar.integer(number),
            Err(_) => fail(format_args!("map key {text:?} is not a number")),
        },
        _ => fail("a map key that is not a scalar"),
    }
}

/// Encodes a message.
pub fn encode_message(message: &ThriftMessage) -> Result<Vec<u8>, TJsonEncodeError> {
    let mut out = b"[1,".to_vec();
    put_text(&mut out, &message.name);
    put(
        &mut out,
        format_args!(",{},{},", message.kind as u8, message.seqid),
    );
    put_struct(&mut out, &message.body)?;
    out.push(b']');
    Ok(out)
}

fn put(out: &mut Vec<u8>, value: impl fmt::Display) {
    // Writing to memory cannot fail.
    let _ = write!(out, "{value}");
}

fn put_struct(out: &mut Vec<u8>, fields: &Struct) -> Result<(), TJsonEncodeError> {
    out.push(b'{');
    for (index, (id, value)) in fields.fields.iter().enumerate() {
        if index > 0 {
            out.push(b',');
        }
        put(out, format_args!("\"{id}\":{{\"{}\":", value.ttype().tag()));
        put_value(out, value)?;
        out.push(b'}');
    }
    out.push(b'}');
    Ok(())
}

fn put_value(out: &mut Vec<u8>, value: &Value) -> Result<(), TJsonEncodeError> {
    match value {
        Value::Bool(flag) => put(out, u8::from(*flag)),
        Value::Byte(number) => put(out, number),
        Value::I16(number) => put(out, number),
        Value::I32(number) => put(out, number),
        Value::I64(number) => put(out, number),
        Value::Double(number) if number.is_nan() => put_text(out, "NaN"),
        Value::Double(f64::INFINITY) => put_text(out, "Infinity"),
        Value::Double(f64::NEG_INFINITY) => put_text(out, "-Infinity"),
        // The shortest form that gives the same bits again, with a point or an exponent as in Java.
        Value::Double(number) => put(out, format_args!("{number:?}")),
        Value::Str(text) => put_text(out, text),
        Value::Binary(bytes) => put_text(out, &BASE64.encode(bytes)),
        Value::Struct(fields) => put_struct(out, fields)?,
        Value::Set(seq) | Value::List(seq) => put_seq(out, seq)?,
        Value::Map(map) => put_map(out, map)?,
    }
    Ok(())
}

fn put_seq(out: &mut Vec<u8>, seq: &Seq) -> Result<(), TJsonEncodeError> {
    put(
        out,
        format_args!("[\"{}\",{}", seq.elem.tag(), seq.items.len()),
    );
    for item in &seq.items {
        check_type(seq.elem, item)?;
        out.push(b',');
        put_value(out, item)?;
    }
    out.push(b']');
    Ok(())
}

fn put_map(out: &mut Vec<u8>, map: &Map) -> Result<(), TJsonEncodeError> {
    let (keys, values, count) = (map.key.tag(), map.value.tag(), map.entries.len());
    put(out, format_args!("[\"{keys}\",\"{values}\",{count},{{"));
    for (index, (key, value)) in map.entries.iter().enumerate() {
        check_type(map.key, key)?;
        check_type(map.value, value)?;
        if index > 0 {
            out.push(b',');
        }
        put_key(out, key)?;
        out.push(b':');
        put_value(out, value)?;
    }
    out.extend(b"}]");
    Ok(())
}

fn put_key(out: &mut Vec<u8>, key: &Value) -> Result<(), TJsonEncodeError> {
    match key {
        Value::Str(_) | Value::Binary(_) => put_value(out, key),
        Value::Double(number) if !number.is_finite() => put_value(out, key),
        Value::Struct(_) | Value::Map(_) | Value::Set(_) | Value::List(_) => {
            Err(TJsonEncodeError::Key(key.ttype()))
        }
        _ => {
            out.push(b'"');
            put_value(out, key)?;
            out.push(b'"');
            Ok(())
        }
    }
}

fn check_type(declared: TType, value: &Value) -> Result<(), TJsonEncodeError> {
    let found = value.ttype();
    if found == declared {
        Ok(())
    } else {
        Err(TJsonEncodeError::Element { declared, found })
    }
}

/// Writes a JSON text. `serde_json` has the same escapes as Thrift's writers: short forms and `\u00XX` for control
/// characters, and everything else unchanged.
fn put_text(out: &mut Vec<u8>, text: &str) {
    let _ = serde_json::to_writer(out, text);
}

/// Written without padding, as Thrift's Java writer does, and read with or without it.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new()
        .with_encode_padding(false)
        .with_decode_allow_trailing_bits(true)
        .with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Decodes base64 with or without padding. Returns `None` for anything else.
pub fn base64_decode(text: &str) -> Option<Vec<u8>> {
    BASE64.decode(text).ok()
}
