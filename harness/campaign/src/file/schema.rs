//! The JSON Schema of a campaign file, from the lists of keys that the parser uses.

use ordalia_store::plan::{SETTINGS, schema};
use serde_json::{Map, Value, json};

use super::scheduled::{KUBERNETES_KEYS, SLURM_KEYS, WORKER_KEYS};
use super::setting::Key;
use super::{KEYS, MAX_PARALLEL_JOBS, VERSION};
use crate::FailFast;

/// Returns the JSON Schema for campaign files, for use in editors. The parser performs additional checks,
/// such as validating target and fault names.
pub fn file_schema() -> Value {
    let mut schema = table(&KEYS, top_level);
    schema["$schema"] = "http://json-schema.org/draft-07/schema#".into();
    schema["title"] = "Ordalia campaign file".into();
    schema["definitions"] = json!({"defaults": cell_table(false), "matrix": cell_table(true)});
    schema
}

fn table(keys: &[&str], schema_of: fn(&str) -> Value) -> Value {
    let mut properties = Map::new();
    for key in keys {
        properties.insert((*key).to_owned(), schema_of(key));
    }
    json!({"type": "object", "properties": properties, "additionalProperties": false})
}

fn described(description: &str, mut schema: Value) -> Value {
    schema["description"] = description.into();
    schema
}

fn top_level(key: &str) -> Value {
    let text = json!({"type": "string"});
    let jobs = json!({"type": "integer", "minimum": 1, "maximum": MAX_PARALLEL_JOBS});
    let matrices = json!({"type": "array", "items": {"$ref": "#/definitions/matrix"}});
    match key {
        "version" => described("The file format version", json!({"const": VERSION})),
        "name" => described("The campaign name. Defaults to the file name", text),
        "jobs" => described("Number of simulated tests to run in parallel", jobs),
        "real-jobs" => described("Number of real-process tests to run in parallel", jobs),
        "budget" => described("Time budget, such as 1h. No new tests start once it has elapsed", text),
        "fail-fast" => {
            let values = json!({"anyOf": [{"type": "boolean"}, {"enum": FailFast::ALL.map(FailFast::name)}]});
            described("Which verdict stops the campaign", values)
        }
        "require-coverage" => described(
            "Whether to report an unknown verdict if a coverage point is never reached",
            json!({"type": "boolean"}),
        ),
        "defaults" => json!({"$ref": "#/definitions/defaults"}),
        "matrix" => json!({"$ref": "#/definitions/matrix"}),
        "exclude" => described("Excludes the cells that match all of these values", matrices),
        "include" => described("Adds cells. Each table is a small matrix", matrices),
        "slurm" => table(&[&WORKER_KEYS[..], &SLURM_KEYS].concat(), scheduler_key),
        "kubernetes" => table(&[&WORKER_KEYS[..], &KUBERNETES_KEYS].concat(), scheduler_key),
        _ => json!({}),
    }
}

fn scheduler_key(key: &str) -> Value {
    match key {
        "shards" | "parallel" | "cpus" => json!({"type": "integer", "minimum": 1}),
        "options" => json!({"type": "array", "items": {"type": "string"}}),
        _ => json!({"type": "string"}),
    }
}

/// A table with the keys of a cell. In a matrix, each key may have a list of values.
fn cell_table(is_matrix: bool) -> Value {
    let mut properties = Map::new();
    for key in Key::all() {
        let mut value = cell_value(key);
        if is_matrix || key == Key::Seeds {
            let list = json!({"type": "array", "items": value, "minItems": 1});
            value = json!({"description": value["description"], "anyOf": [value, list]});
        }
        properties.insert(key.name().to_owned(), value);
    }
    schema::settings_table(properties)
}

fn cell_value(key: Key) -> Value {
    let text = json!({"type": "string"});
    match key {
        Key::Target => described("A target with its options, as on the command line", text),
        Key::Options => described("Additional target options", json!({"type": "object"})),
        Key::Setting(position) => schema::setting(&SETTINGS[position]),
        Key::Expect => described("The expected verdict for the cell", json!({"enum": ["valid", "invalid"]})),
        Key::ExpectChecker => described("The checker that must find the violation", text),
        Key::ExpectRate => described(
            "The minimum fraction of seeds that must find the violation",
            json!({"type": ["number", "string"]}),
        ),
        Key::Seeds => described(
            "A single seed, or a half-open range such as 0..20",
            json!({"type": ["string", "integer"]}),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_of_the_parser_has_a_schema() {
        for key in KEYS {
            assert_ne!(top_level(key), json!({}), "{key}");
        }
    }
}
