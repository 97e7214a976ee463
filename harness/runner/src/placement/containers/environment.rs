//! Determines the environment that Compose gives a service, from `environment`, `env_file`, `.env` and the shell.
//!
//! Not every Compose implementation includes these sources when it resolves a project. The result is used only to
//! examine the service; Compose itself still sets the variables.

use std::collections::BTreeMap;
use std::env;
use std::path::Path;

use ordalia_store::record::{RecordError, read_text};
use serde_json::Value;

use super::mounts::Mount;

/// Variables by name. One without a value takes it from the project's [`Variables`].
type Assignments = BTreeMap<String, Option<String>>;

/// The variables that are available to a project: this process's environment and the project's `.env` file.
pub(super) struct Variables(BTreeMap<String, String>);

impl Variables {
    /// `directory` is the Compose file's directory.
    pub(super) fn of_project(directory: &Path) -> Self {
        let text = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
        let shell = Self(env::vars_os().map(|(name, value)| (text(name), text(value))).collect());
        let mut variables = Self(shell.0.clone());
        for file in shell.get("COMPOSE_ENV_FILES").unwrap_or(".env").split(',') {
            // Compose reports a file that it needs and cannot read.
            for (name, value) in parse(&read_text(&directory.join(file)).unwrap_or_default()) {
                if let Some(value) = value.filter(|_| shell.get(&name).is_none()) {
                    let value = variables.with_references(&value);
                    variables.0.insert(name, value);
                }
            }
        }
        variables
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// Appends the values of the variables that `text` refers to. The result thus contains whatever interpolation could
    /// produce, including default values.
    fn with_references(&self, text: &str) -> String {
        let mut values = vec![text];
        for rest in text.split('$').skip(1) {
            let name = rest.trim_start_matches('{').split(|c: char| !c.is_alphanumeric() && c != '_').next();
            values.extend(name.and_then(|name| self.get(name)));
        }
        values.join(" ")
    }

    /// Returns a service's environment.
    ///
    /// # Errors
    /// Fails if an `env_file` exists but cannot be read.
    pub(super) fn environment(&self, service: &Value, directory: &Path) -> Result<Assignments, RecordError> {
        let mut environment = Assignments::new();
        let files = match &service["env_file"] {
            Value::Array(entries) => entries.as_slice(),
            single => std::slice::from_ref(single),
        };
        for source in files.iter().filter_map(|entry| entry.as_str().or(entry["path"].as_str())) {
            let path = Mount { source, is_bind: true, is_read_only: true }.path(directory);
            // Compose reports a missing file, unless it is optional.
            if path.exists() {
                let assignments = parse(&read_text(&path)?).into_iter();
                environment.extend(
                    assignments.map(|(name, value)| (name, value.map(|value| self.with_references(&value)))),
                );
            }
        }
        for (name, value) in as_mapping(&service["environment"]) {
            let value =
                (!value.is_null()).then(|| value.as_str().map_or_else(|| value.to_string(), str::to_owned));
            environment.insert(name, value);
        }
        for (name, value) in &mut environment {
            *value = value.take().or_else(|| self.get(name).map(str::to_owned));
        }
        Ok(environment)
    }
}

/// Returns the entries of a key that may be written as a mapping, or as a list of `NAME=VALUE` and `NAME`.
pub(super) fn as_mapping(value: &Value) -> serde_json::Map<String, Value> {
    let Value::Array(entries) = value else { return value.as_object().cloned().unwrap_or_default() };
    let entry = |text: &str| match text.split_once('=') {
        Some((name, value)) => (name.to_owned(), value.into()),
        None => (text.to_owned(), Value::Null),
    };
    entries.iter().filter_map(Value::as_str).map(entry).collect()
}

/// Parses the `env_file` format of the Compose specification, without interpolating values or expanding escapes.
fn parse(text: &str) -> Vec<(String, Option<String>)> {
    let mut assignments = Vec::new();
    let mut rest = text.trim_start_matches('\u{feff}').trim_start();
    while let Some(line) = rest.lines().next() {
        let mut length = line.len();
        if !line.starts_with('#') {
            let name = line.split(['=', ':']).next().unwrap_or_default();
            let value = line.get(name.len() + 1..).map(str::trim_start).map(|value| {
                let start = line.len() - value.len();
                match quoted(&rest[start..]) {
                    // A quoted value may span several lines.
                    Some(inside) => {
                        length = length.max(start + inside.len() + 2);
                        inside
                    }
                    None => value.split(" #").next().unwrap_or_default().trim_end(),
                }
            });
            let name = name.strip_prefix("export ").unwrap_or(name).trim();
            assignments.push((name.to_owned(), value.map(str::to_owned)));
        }
        rest = rest[length..].trim_start();
    }
    assignments
}

/// Returns the contents of the quoted string at the start of `text`, if there is one.
fn quoted(text: &str) -> Option<&str> {
    let quote = text.chars().next().filter(|first| ['"', '\''].contains(first))?;
    let inside = &text[1..];
    let (end, _) = inside.match_indices(quote).find(|(at, _)| !inside[..*at].ends_with('\\'))?;
    Some(&inside[..end])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn env_file_is_parsed_as_in_the_specification() {
        let text =
            "\u{feff}# A=0\r\nA=1 # one\r\nexport B = 'x # y'\nC: \"first\nD=\\\"\" # two\n\nE\nF=a#b\nG=";
        let expected = [
            ("A", Some("1")),
            ("B", Some("x # y")),
            ("C", Some("first\nD=\\\"")),
            ("E", None),
            ("F", Some("a#b")),
            ("G", Some("")),
        ];
        assert_eq!(parse(text), expected.map(|(name, value)| (name.to_owned(), value.map(str::to_owned))));
    }

    #[test]
    fn environment_combines_all_sources_in_order_of_precedence() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join(".env"), "ORDALIA_A=dot\nORDALIA_B=passed").unwrap();
        std::fs::write(directory.path().join("one"), "X=1\nY=1\nZ=1\nREFERS=${ORDALIA_A:-d}").unwrap();
        std::fs::write(directory.path().join("two"), "Y=2\nZ=2").unwrap();
        let files = json!(["one", {"path": "two"}, {"path": "absent", "required": false}]);
        let service = json!({"env_file": files, "environment": ["Z=3", "ORDALIA_B"]});
        let found = Variables::of_project(directory.path()).environment(&service, directory.path()).unwrap();
        let expected =
            json!({"X": "1", "Y": "2", "Z": "3", "REFERS": "${ORDALIA_A:-d} dot", "ORDALIA_B": "passed"});
        assert_eq!(json!(found), expected);
    }
}
