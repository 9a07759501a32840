//! The body of a request as a tree. Its texts get their values before they are encoded, so no value can break it.

use std::{borrow::Cow, collections::BTreeMap};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value};

use crate::context::Context;
use runbook::{
    kind::KindField,
    text::{Text, TextSlot},
};

/// The only key of a map whose text is JSON already.
const RAW_KEY: &str = "$json";

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum JsonBody {
    Bool(bool),
    Number(Number),
    Text(Text),
    List(Vec<JsonBody>),
    Map(BTreeMap<String, JsonBody>),
}

impl JsonBody {
    /// Also inserts the secrets.
    pub fn to_value(&self, context: &Context<'_>) -> Result<Value, String> {
        match self {
            Self::Bool(value) => Ok((*value).into()),
            Self::Number(number) => Ok(number.clone().into()),
            Self::Text(text) => Ok(context.reveal(text)?.into()),
            Self::List(items) => items.iter().map(|item| item.to_value(context)).collect(),
            Self::Map(members) => match members.get(RAW_KEY) {
                Some(Self::Text(text)) if members.len() == 1 => {
                    serde_json::from_str(&context.reveal(text)?)
                        .map_err(|error| format!("the text of `{RAW_KEY}` is not JSON: {error}"))
                }
                _ => members
                    .iter()
                    .map(|(name, member)| Ok((name, member.to_value(context)?)))
                    .collect(),
            },
        }
    }
}

impl KindField for JsonBody {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        match self {
            Self::Bool(_) | Self::Number(_) => {}
            Self::Text(text) => text.visit_texts(visit),
            Self::List(items) => items.visit_texts(visit),
            Self::Map(members) => members.visit_texts(visit),
        }
    }
}

/// All scalars share one branch, so that the loader keeps the type that the author wrote.
impl JsonSchema for JsonBody {
    fn schema_name() -> Cow<'static, str> {
        "JsonBody".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let part = generator.subschema_for::<Self>();
        json_schema!({ "anyOf": [
            { "type": ["string", "number", "boolean"] },
            { "type": "array", "items": part },
            { "type": "object", "additionalProperties": part },
        ] })
    }
}
