//! The JSON Schema of settings, which target files and campaign files share.

use serde_json::{Map, Value, json};

use super::Setting;

/// Returns the schema for a single value of a setting.
pub fn setting(setting: &Setting) -> Value {
    // A file may also give a number or a switch as its text.
    let mut types = json!(["string", "number"]);
    if setting.spec.value_name.is_none() {
        types = json!(["boolean", "string"]);
    }
    json!({"description": setting.help(), "type": types})
}

/// Returns the schema for a table with these keys. Underscores may replace hyphens, so keys containing an
/// underscore are left for the parser to validate.
pub fn settings_table(properties: Map<String, Value>) -> Value {
    let mut table = json!({"type": "object", "patternProperties": {"_": {}}, "additionalProperties": false});
    table["properties"] = Value::Object(properties);
    table
}
