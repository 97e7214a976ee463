//! The JSON Schema of a campaign file, from the lists of keys that the parser uses.

use ordalia_store::plan::{Mode, SETTINGS, schema};
use serde_json::{Map, Value, json};

use super::scheduled::{KUBERNETES_KEYS, SLURM_KEYS, WORKER_KEYS};
use super::setting::Key;
use super::{KEYS, MAX_PARALLEL_JOBS, VERSION};
use crate::FailFast;

/// The JSON Schema of a campaign file, for editors. The parser checks more, such as the names of targets and faults.
pub fn file_schema() -> Value {
    let mut schema = table(&KEYS, top_level);
    schema["$schema"] = "http://json-schema.org/draft-07/schema#".into();
    schema["title"] = "A campaign file of Ordalia".into();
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
        "version" => described("The version of the format", json!({"const": VERSION})),
        "name" => described("The name of the campaign. The default is the name of the file", text),
        "jobs" => described("How many simulated tests run at a time", jobs),
        "real-jobs" => described("How many tests with real processes run at a time", jobs),
        "budget" => described("The time after which no more tests start, such as 1h", text),
        "fail-fast" => {
            let values = json!({"anyOf": [{"type": "boolean"}, {"enum": FailFast::ALL.map(FailFast::name)}]});
            described("Which verdict stops the campaign", values)
        }
        "require-coverage" => described(
            "Whether a coverage point that no run reaches makes the result unknown",
            json!({"type": "boolean"}),
        ),
        "defaults" => json!({"$ref": "#/definitions/defaults"}),
        "matrix" => json!({"$ref": "#/definitions/matrix"}),
        "exclude" => described("Leaves out the cells that have all of these values", matrices),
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
        Key::Mode => {
            described("The simulator, or real processes", json!({"enum": Mode::ALL.map(Mode::name)}))
        }
        Key::Target => described("A target with its options, as on the command line", text),
        Key::Options => described("Further options of the target", json!({"type": "object"})),
        Key::Setting(position) => schema::setting(&SETTINGS[position]),
        Key::Expect => {
            described("The verdict that the cell must have", json!({"enum": ["valid", "invalid"]}))
        }
        Key::ExpectChecker => described("The checker that must find the violation", text),
        Key::ExpectRate => described(
            "The least share of the seeds that must find the violation",
            json!({"type": ["number", "string"]}),
        ),
        Key::Seeds => described(
            "A range such as 0..20, which excludes its end, or one seed",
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
