//! Resolves a Compose project the way `compose up` would.

use std::path::{Path, PathBuf};

use ordalia_runner::placement::{Compose, ProjectSettings};
use ordalia_runner::target::TargetError;
use serde_json::Value;

use super::{SECTION, read, yaml};

/// The file names that Compose discovers automatically. Override files apply only to these.
const DEFAULT_FILES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/// The override files, in the order in which Compose looks for them.
const OVERRIDE_FILES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

/// Returns the override file that `compose up` would merge into `file`, if any.
pub(crate) fn override_file(file: &Path) -> Option<PathBuf> {
    let name = file.file_name()?.to_str()?;
    if !DEFAULT_FILES.contains(&name) {
        return None;
    }
    OVERRIDE_FILES.iter().map(|name| file.with_file_name(name)).find(|path| path.is_file())
}

/// Returns the project as one document without variables, in which a literal `$` is written as `$$`.
///
/// Resolution is delegated to Compose. That step is skipped if there is nothing to resolve, so that dry runs work
/// without a container engine.
pub(crate) fn resolve(settings: &ProjectSettings) -> Result<Value, TargetError> {
    let mut written = read(&settings.file)?.value;
    if let Some(keys) = written.as_object_mut() {
        keys.remove(SECTION);
    }
    if settings.override_file.is_none() && !needs_resolution(&written) {
        return Ok(written);
    }
    let with_context = |why| {
        TargetError::caused(
            format!(
                "{}: cannot resolve its variables and referenced files with Compose: {why}",
                settings.file.display()
            ),
            why,
        )
    };
    let mut files = vec![settings.file.clone()];
    files.extend(settings.override_file.clone());
    let compose = Compose::find(settings.engine).map_err(with_context)?;
    // Compose omits a service with profiles unless one of them is active. It reports errors in the override file itself.
    let overriding = settings.override_file.as_ref().and_then(|file| read(file).ok());
    let documents = [&written].into_iter().chain(overriding.as_ref().map(|document| &document.value));
    let services = documents.filter_map(|document| document["services"].as_object()).flatten();
    let profiles = Vec::from_iter(settings.active_profiles(services));
    let resolved = compose.resolve(&files, &profiles).map_err(with_context)?;
    let parsed = yaml::parse(&resolved.text);
    let mut document = parsed
        .map_err(|(line, why)| {
            with_context(TargetError::Protocol(format!("line {line} of its output: {why}")))
        })?
        .value;
    if !resolved.is_escaped {
        escape_dollars(&mut document);
    }
    Ok(document)
}

fn needs_resolution(document: &Value) -> bool {
    let mut services = document["services"].as_object().into_iter().flat_map(|services| services.values());
    let has_variable = document.to_string().replace("$$", "").contains('$');
    has_variable
        || document.get("include").is_some()
        || services.any(|service| service.get("extends").is_some())
}

fn escape_dollars(value: &mut Value) {
    match value {
        Value::String(text) => *text = text.replace('$', "$$"),
        Value::Array(items) => items.iter_mut().for_each(escape_dollars),
        Value::Object(members) => members.values_mut().for_each(escape_dollars),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn override_file_applies_only_to_default_file_names() {
        let directory = tempfile::tempdir().unwrap();
        let overriding = directory.path().join("compose.override.yaml");
        std::fs::write(&overriding, "").unwrap();
        assert_eq!(override_file(&directory.path().join("compose.yaml")), Some(overriding));
        assert_eq!(override_file(&directory.path().join("test.yaml")), None);
    }

    #[test]
    fn variables_and_extends_require_resolution() {
        let needs = |service: Value| needs_resolution(&json!({"services": {"db": service}}));
        assert!(needs(json!({"volumes": ["$DATA:/data"]})));
        assert!(needs(json!({"extends": "base"})));
        assert!(!needs(json!({"command": "echo $$HOME"})));
    }
}
