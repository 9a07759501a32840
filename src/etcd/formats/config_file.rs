//! Reads the file of `--config-file`. With it, etcd ignores all flags and variables.

use std::collections::BTreeMap;

use serde_yaml::Value;

/// Returns its settings by the names of their flags.
pub fn parse(text: &str) -> Result<BTreeMap<String, String>, serde_yaml::Error> {
    let mut settings = BTreeMap::new();
    for (key, value) in serde_yaml::from_str::<BTreeMap<String, Value>>(text)? {
        let prefix = match key.as_str() {
            "client-transport-security" => "",
            "peer-transport-security" => "peer-",
            _ => {
                settings.extend(flag_value(&value).map(|value| (key, value)));
                continue;
            }
        };
        for (key, value) in value.as_mapping().into_iter().flatten() {
            settings.extend(
                key.as_str()
                    .map(|key| format!("{prefix}{key}"))
                    .zip(flag_value(value)),
            );
        }
    }
    Ok(settings)
}

fn flag_value(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        Value::Bool(is_on) => Some(is_on.to_string()),
        Value::Sequence(items) => Some(
            items
                .iter()
                .filter_map(flag_value)
                .collect::<Vec<_>>()
                .join(","),
        ),
        Value::Null | Value::Mapping(_) | Value::Tagged(_) => None,
    }
}
