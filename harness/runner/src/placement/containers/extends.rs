//! Applies `extends` within one file, which some Compose implementations leave in a resolved project.

use serde_json::{Map, Value};

use super::environment::as_mapping;
use crate::target::TargetError;

/// The keys that may be written as a list or as a mapping, and whose entries are merged by name.
const MAPPINGS: [&str; 6] = ["environment", "depends_on", "networks", "labels", "sysctls", "args"];

/// The lists that replace the inherited ones. Other lists are appended to them.
const REPLACED: [&str; 4] = ["command", "entrypoint", "test", "profiles"];

/// Returns the services with everything that they inherit.
///
/// # Errors
/// Fails if a service extends itself or one that does not exist.
pub(super) fn apply(services: &Map<String, Value>) -> Result<Map<String, Value>, TargetError> {
    let mut complete = Map::new();
    for (name, service) in services {
        let mut service = service.clone();
        let mut ancestors = 0;
        while let Some(extends) = service.as_object_mut().and_then(|keys| keys.remove("extends")) {
            ancestors += 1;
            let base = extends.as_str().or(extends["service"].as_str()).and_then(|base| services.get(base));
            let base = base.filter(|_| ancestors < services.len()).ok_or_else(|| {
                TargetError::Config(format!(
                    "expected the {name} service to extend another one, found {extends}"
                ))
            })?;
            service = merge("", base.clone(), service);
        }
        complete.insert(name.clone(), service);
    }
    Ok(complete)
}

/// Merges the values of `key` by the rules of the Compose specification.
fn merge(key: &str, base: Value, own: Value) -> Value {
    match (base, own) {
        (Value::Object(mut base), Value::Object(own)) => {
            for (key, value) in own {
                let merged = merge(&key, base.remove(&key).unwrap_or_default(), value);
                base.insert(key, merged);
            }
            base.into()
        }
        (Value::Null, own) => own,
        (base, own) if MAPPINGS.contains(&key) => {
            merge(key, as_mapping(&base).into(), as_mapping(&own).into())
        }
        (base, own) if key == "env_file" && !(base.is_array() && own.is_array()) => {
            let as_list = |value: Value| if value.is_array() { value } else { vec![value].into() };
            merge(key, as_list(base), as_list(own))
        }
        (Value::Array(mut base), Value::Array(own)) if !REPLACED.contains(&key) => {
            base.retain(|old| {
                !own.iter().any(|new| old == new || key == "volumes" && target(old) == target(new))
            });
            base.extend(own);
            base.into()
        }
        (_, own) => own,
    }
}

/// Returns the path in the container of an entry of `volumes`.
fn target(mount: &Value) -> Option<&str> {
    mount["target"]
        .as_str()
        .or_else(|| mount.as_str()?.split(':').take(2).filter(|part| part.starts_with('/')).last())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn inherited_keys_are_merged() {
        let services = json!({
            "root": {"networks": ["sealed"], "command": ["a"], "volumes": ["./a:/data", "./b:/conf:ro"]},
            "base": {"extends": "root", "environment": ["A=1", "B=1"], "env_file": "one"},
            "db": {"extends": {"service": "base"}, "environment": {"B": "2"}, "env_file": ["two"], "command": ["b"], "volumes": ["own:/data"]},
        });
        let expected = json!({
            "networks": ["sealed"],
            "command": ["b"],
            "volumes": ["./b:/conf:ro", "own:/data"],
            "environment": {"A": "1", "B": "2"},
            "env_file": ["one", "two"],
        });
        assert_eq!(apply(services.as_object().unwrap()).unwrap()["db"], expected);
    }

    #[test]
    fn cycle_is_rejected() {
        assert!(apply(json!({"a": {"extends": "b"}, "b": {"extends": "a"}}).as_object().unwrap()).is_err());
    }
}
