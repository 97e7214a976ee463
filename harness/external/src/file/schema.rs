//! Generates `target.schema.json` from the target file types. This module is test-only, so the binary does not depend
//! on `schemars`.

use std::borrow::Cow;

use ordalia_nemesis::FaultKind;
use ordalia_store::plan::{SETTINGS, schema};
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Map, Value, json};

use super::{CustomSpec, Faults, TargetFile};

pub(super) fn settings(_: &mut SchemaGenerator) -> Schema {
    let mut properties = Map::new();
    for setting in SETTINGS {
        properties.insert(setting.spec.name.to_owned(), schema::setting(setting));
    }
    Schema::try_from(schema::settings_table(properties)).unwrap()
}

pub(super) fn selection(_: &mut SchemaGenerator) -> Schema {
    json_schema!({"enum": ["one", "minority", "majority", "all", "leader"]})
}

impl JsonSchema for Faults {
    fn schema_name() -> Cow<'static, str> {
        "Faults".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let names = Vec::from_iter(FaultKind::ALL.iter().map(|kind| kind.name()));
        let kinds = json!({"type": "array", "items": {"enum": names}});
        let custom = generator.subschema_for::<CustomSpec>();
        let table = json!({"type": "object", "properties": {"kinds": kinds, "add": kinds}, "additionalProperties": custom});
        json_schema!({"anyOf": [kinds, table]})
    }
}

#[test]
fn published_schema_is_up_to_date() {
    let generator = SchemaSettings::draft07().into_generator();
    let mut schema = Value::from(generator.into_root_schema_for::<TargetFile>());
    schema["title"] = "Ordalia target file".into();
    schema["description"] = "Describes how Ordalia starts a system and sends requests to it.".into();
    // `[when]` tables are merged before deserialization, so no type describes them.
    schema["properties"]["when"] = json!({
        "description": "Overrides that apply when an option has a given value, written as [when.OPTION.VALUE] \
             tables.",
        "type": "object",
        "additionalProperties": {"type": "object", "additionalProperties": {"type": "object"}},
    });

    let text = format!("{schema:#}\n");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(concat!(env!("CARGO_MANIFEST_DIR"), "/target.schema.json"), text).unwrap();
    } else {
        assert!(text == crate::SCHEMA, "set UPDATE_GOLDEN=1 to regenerate the schema");
    }
}
