//! Converts the Ordalia section of a Compose file to a target file, so that the same code parses and
//! validates both.

use std::path::Path;

use ordalia_runner::placement::replica_names;
use ordalia_runner::target::TargetError;
use serde_json::{Value, json};

use super::{Document, SECTION, read};
use crate::file::Source;

/// Converts a Compose file's section to target file source. Errors refer to line numbers in the Compose file.
pub(crate) fn source(path: &Path) -> Result<Source, TargetError> {
    let document = read(path)?;
    let name = path.display().to_string();
    let Some(Value::Object(mut section)) = document.value.get(SECTION).cloned() else {
        return Err(TargetError::Config(format!(
            "{name}: expected an {SECTION} section; run `ordalia target new --from {name}` to add one"
        )));
    };
    let mut source = Source { name, text: String::new(), lines: Vec::new() };
    let file = path.file_name().unwrap_or_default().to_string_lossy();
    let nodes = with_replicas(section.remove("nodes").unwrap_or(json!([])), &document.value);
    let mut compose = json!({"file": file, "nodes": nodes});
    for key in ["jobs", "outbound"] {
        if let Some(value) = section.remove(key) {
            compose[key] = value;
        }
    }
    let line = document.line(&[SECTION, "nodes"].map(str::to_owned));
    add(&mut source, &["compose".to_owned()], &compose, line)?;
    for (key, value) in &section {
        flatten(&mut source, &document, &[SECTION.to_owned(), key.clone()], value)?;
    }
    Ok(source)
}

/// Expands each replicated service into its replicas. Invalid entries are left for validation to report.
fn with_replicas(nodes: Value, document: &Value) -> Value {
    let Value::Array(written) = nodes else { return nodes };
    let mut expanded = Vec::new();
    for node in written {
        let text = node.as_str().unwrap_or_default();
        let (name, port) = text.split_at(text.find(':').unwrap_or(text.len()));
        match replica_names(name, &document["services"][name]) {
            Ok(names) if names.len() > 1 => {
                expanded.extend(names.iter().map(|name| json!(format!("{name}{port}"))))
            }
            _ => expanded.push(node),
        }
    }
    expanded.into()
}

/// Appends one dotted-key TOML line per leaf value.
fn flatten(
    source: &mut Source,
    document: &Document,
    keys: &[String],
    value: &Value,
) -> Result<(), TargetError> {
    match value.as_object().filter(|table| !table.is_empty()) {
        Some(table) => table.iter().try_for_each(|(key, value)| {
            flatten(source, document, &[keys, std::slice::from_ref(key)].concat(), value)
        }),
        None => add(source, &keys[1..], value, document.line(keys)),
    }
}

fn add(source: &mut Source, keys: &[String], value: &Value, line: usize) -> Result<(), TargetError> {
    let missing = || {
        TargetError::Config(format!(
            "{}:{line}: expected a value for {}; a string that starts with {{ must be quoted",
            source.name,
            keys.join(".")
        ))
    };
    let value = inline(value).ok_or_else(missing)?;
    let keys = Vec::from_iter(keys.iter().map(|key| json!(key).to_string()));
    source.text += &format!("{} = {value}\n", keys.join("."));
    source.lines.push(line);
    Ok(())
}

/// Formats a value as inline TOML, using JSON syntax for scalars. Returns `None` if it contains a null.
fn inline(value: &Value) -> Option<String> {
    let joined = |parts: Option<Vec<String>>| parts.map(|parts| parts.join(", "));
    Some(match value {
        Value::Null => return None,
        Value::Array(items) => format!("[{}]", joined(items.iter().map(inline).collect())?),
        Value::Object(table) => {
            let pairs = table.iter().map(|(key, value)| Some(format!("{} = {}", json!(key), inline(value)?)));
            format!("{{{}}}", joined(pairs.collect())?)
        }
        scalar => scalar.to_string(),
    })
}

#[cfg(test)]
mod tests {
    fn error(section: &str) -> String {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("compose.yaml");
        std::fs::write(
            &file,
            format!("services:\n  db: {{image: db}}\nx-ordalia:\n  nodes: [db]\n{section}"),
        )
        .unwrap();
        let made = crate::load(&file).and_then(|system| system.target(&Default::default()).map(drop));
        made.err().map(|error| error.to_string()).unwrap_or_default().replace(&file.display().to_string(), "")
    }

    #[test]
    fn replicated_service_expands_to_one_node_per_replica() {
        let document = serde_json::json!({"services": {"db": {"scale": 2}, "web": {}}});
        let nodes = super::with_replicas(serde_json::json!(["db:81", "web"]), &document);
        assert_eq!(nodes, serde_json::json!(["db-1:81", "db-2:81", "web"]));
    }

    #[test]
    fn errors_report_compose_file_line_numbers() {
        assert_eq!(error("  port: 1\n  client:\n    protocol: etcd\n"), "");
        assert!(error("  port: 1\n  client:\n    protocol: etdc\n").starts_with(":7: "));
        assert!(error("  client: {protocol: etcd}\n").starts_with(":4: expected `port`"));
        assert!(
            error("  port: 1\n  client: {protocol: etcd}\n  durable: true\n")
                .starts_with(":7: durable does not apply")
        );
        assert!(error("  port:\n").starts_with(":5: expected a value for port"));
    }
}
