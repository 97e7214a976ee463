//! Migrates the plans and commands that were stored before the `engine` setting existed.
//!
//! Such a plan has a `mode`. That is the only sign of its age, because the formats kept their versions when it changed.

use serde_json::Value;

use crate::plan::Command;

/// The flags with a value that became `--set NAME=VALUE`.
const SET_VALUES: [&str; 10] = [
    "burst-period",
    "byzantine-nodes",
    "first-write-time",
    "long-timeout",
    "max-txn-length",
    "max-writes-per-key",
    "recovery-time",
    "sustained-rate",
    "timeouts",
    "write-once",
];

/// The switches that became `--set NAME=true`.
const SET_SWITCHES: [&str; 3] = ["direct", "rotate-leaders", "targeted-reads"];

/// The values of the `engine` option of targets with containers, which became `container-engine`.
const CONTAINER_ENGINES: [&str; 3] = ["auto", "docker", "podman"];

/// Returns true if a plan was stored before the `engine` setting existed.
pub fn has_mode(plan: &Value) -> bool {
    plan.get("mode").is_some()
}

/// Migrates a plan that [has a mode](has_mode), and leaves any other plan unchanged.
pub fn migrate_plan(plan: &mut Value) {
    let Some(settings) = plan.as_object_mut() else { return };
    let Some(mode) = settings.remove("mode") else { return };
    let engine = match settings.remove("deterministic") {
        Some(Value::Bool(true)) => "deterministic".into(),
        _ if mode == "real" => "native".into(),
        _ => mode,
    };
    settings.insert("engine".to_owned(), engine);
    if let Some(Value::String(faults)) = settings.get_mut("faults") {
        *faults = migrate_faults(faults);
    }
    if let Some(options) = settings.get_mut("options") {
        migrate_options(options);
    }
}

/// Migrates the options of a target.
pub(super) fn migrate_options(options: &mut Value) {
    if CONTAINER_ENGINES.iter().any(|name| options["engine"] == *name) {
        super::rename(options, "engine", "container-engine");
    }
}

/// Migrates a fault selection, in which `rounds` was the name of today's `mixed`.
pub fn migrate_faults(faults: &str) -> String {
    Vec::from_iter(faults.split(',').map(|name| if name == "rounds" { "mixed" } else { name })).join(",")
}

/// Migrates the command that reproduces a test, so that this build accepts it.
pub fn migrate_command(command: &mut Value) {
    let Some(words) = command.as_str().and_then(shlex::split) else { return };
    let mut migrated = Command::new([]);
    let mut words = words.into_iter().peekable();
    while let Some(word) = words.next() {
        let name = word.strip_prefix("--").unwrap_or_default();
        if name == "deterministic" {
            migrated.flag("--engine", name);
        } else if SET_SWITCHES.contains(&name) {
            migrated.flag("--set", format!("{name}=true"));
        } else if let Some(value) = words.next_if(|_| SET_VALUES.contains(&name)) {
            migrated.flag("--set", format!("{name}={value}"));
        } else if let Some(faults) = words.next_if(|_| name == "faults") {
            migrated.flag("--faults", migrate_faults(&faults));
        } else if let Some(engine) =
            words.next_if(|value| name == "engine" && CONTAINER_ENGINES.contains(&value.as_str()))
        {
            migrated.flag("--container-engine", engine);
        } else {
            migrated.word(word);
        }
    }
    *command = migrated.to_string().into();
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_mode_becomes_an_engine() {
        for (mut plan, expected) in [
            (
                json!({"mode": "sim", "faults": "kill,rounds"}),
                json!({"engine": "sim", "faults": "kill,mixed"}),
            ),
            (json!({"mode": "real", "deterministic": true}), json!({"engine": "deterministic"})),
            (
                json!({"mode": "real", "options": {"engine": "podman"}}),
                json!({"engine": "native", "options": {"container-engine": "podman"}}),
            ),
            (json!({"faults": "rounds"}), json!({"faults": "rounds"})),
        ] {
            migrate_plan(&mut plan);
            assert_eq!(plan, expected);
        }
    }

    #[test]
    fn a_command_gets_the_current_flags() {
        let mut command = json!(
            "ordalia run 'my db.yaml' --engine docker --write-once 25 --faults rounds --deterministic --direct --seed 1"
        );
        migrate_command(&mut command);
        assert_eq!(
            command,
            "ordalia run 'my db.yaml' --container-engine docker --set write-once=25 --faults mixed \
             --engine deterministic --set direct=true --seed 1"
        );
    }
}
