//! Separates the keys of a target file that describe the system from those that decide how strictly it is tested.
//!
//! A fix may change the former. A key that is not listed here belongs to the test, and any change to it may weaken that.

use std::path::Path;

use ordalia_runner::placement::uses_shell;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{Fingerprint, Portability, TestRules};
use serde_json::Value;

use crate::file::TargetFile;
use crate::fingerprint::{executed_words, judge_commands, known_values, system_words};
use crate::template::{Values, placeholders};

/// How a key affects the test.
enum Effect {
    /// It has none: the key describes the system, or how to talk to it.
    None,
    /// The key adds a check or a fault.
    Demands,
    /// Each element of the list adds a request or a fault.
    DemandsEach,
    /// Like `DemandsEach`, but the list also excludes what it omits.
    DemandsOnly,
    /// Any value may be weaker than another, or than none.
    Unknown,
}

fn effect(keys: &[&str], value: &Value) -> Effect {
    match keys {
        ["name" | "about" | "directory" | "requires" | "install" | "upload" | "build" | "setup" | "port"]
        | ["not_as_root"]
        | ["options" | "lists" | "secrets", ..]
        // A stored run has its own settings.
        | ["defaults", ..]
        | ["compose", "file"]
        | ["running", "addresses"]
        | ["upgrade", "command" | "program"]
        | ["client", "protocol" | "command" | "stdio" | "headers" | "local_reads" | "unfenced_locks", ..]
        | ["client", "user" | "password" | "token" | "database" | "tls", ..]
        | ["requests", _, "method" | "path" | "body" | "command" | "confirm", ..]
        | ["requests", _, "value" | "version" | "base64"] => Effect::None,

        ["node", key, ..] | ["roles", _, key, ..] => match *key {
            "command" | "reset" | "env" | "files" | "working_directory" | "log" | "ready" | "stop_signal" => Effect::None,
            "healthy" | "leader" => Effect::Demands,
            _ => Effect::Unknown,
        },

        // These values are the defaults.
        ["durable"] if value == false => Effect::None,
        ["power_loss", "directories"] if value == true => Effect::None,

        ["faults"] | ["faults", "kinds"] | ["client", "operations"] => Effect::DemandsOnly,
        ["faults", "add"] => Effect::DemandsEach,
        ["durable" | "checkers" | "faults" | "triggers" | "leader" | "state" | "membership" | "upgrade", ..] => {
            Effect::Demands
        }
        _ => Effect::Unknown,
    }
}

/// Returns the rules of a target file under a plan's options. `directory` is the base of its paths.
pub(crate) fn collect(file: &TargetFile, plan: &TestPlan, directory: &Path) -> TestRules {
    let values = known_values(file, plan);
    let mut rules = TestRules::default();
    add(&mut rules, &[], &file.table, &values);

    // A checker is weakened as easily in its script as in the target file. A script that the nodes run too may contain the fix.
    let of_system = system_words(file, &values);
    let mut scripts = Fingerprint::default();
    for word in judge_commands(file).flat_map(|command| executed_words(command, &values)) {
        // An installed interpreter differs between machines.
        let is_installed = ["/usr", "/bin"].iter().any(|system| Path::new(&word).starts_with(system));
        if !of_system.contains(&word) && !is_installed {
            scripts.add_file(&word, &directory.join(&word), Portability::Portable);
        }
    }
    rules.demands.extend(scripts.portable().clone());

    // The first startup of a node is not crashed if it goes through a shell.
    for (number, role) in (1..).zip(&file.roles) {
        let words = role.command.as_ref().map(|command| command.render(&values)).unwrap_or_default();
        if let [program, arguments @ ..] = &words[..]
            && uses_shell(Path::new(program), arguments, directory)
        {
            rules
                .allowances
                .insert((format!("the command of role {number} (it uses a shell)"), String::new()));
        }
    }
    rules
}

/// Adds the rules at and below `keys`.
fn add(rules: &mut TestRules, keys: &[&str], value: &Value, values: &Values) {
    match (keys, value) {
        (_, Value::Object(table)) => {
            for (key, value) in table {
                add(rules, &[keys, &[key]].concat(), value, values);
            }
        }
        (["roles"], Value::Array(roles)) => {
            for (number, role) in (1..).zip(roles) {
                add(rules, &["roles", &format!("{number}")], role, values);
            }
        }
        _ => add_leaf(rules, keys, value, values),
    }
}

fn add_leaf(rules: &mut TestRules, keys: &[&str], value: &Value, values: &Values) {
    // An option changes every value in which it is a placeholder.
    let rule = |value: &Value| {
        let text = value.to_string();
        let used = Vec::from_iter(placeholders(&text).into_iter().filter_map(|(name, _)| values.get(name)));
        (keys.join("."), format!("{text} {used:?}"))
    };
    let elements = || value.as_array().into_iter().flatten().map(rule);
    match effect(keys, value) {
        Effect::None => {}
        Effect::Demands => rules.demands.extend([rule(value)]),
        Effect::DemandsEach => rules.demands.extend(elements()),
        Effect::DemandsOnly => {
            rules.demands.extend(elements());
            rules.allowances.insert(rule(&Value::Null));
        }
        Effect::Unknown => {
            rules.demands.insert(rule(value));
            rules.allowances.insert(rule(value));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const SYSTEM: &str = r#"
        client.protocol = "http"
        requests.read = { method = "GET", path = "/{key}" }
        options.mode.values = ["strict", "lax"]
        node.command = "python3 server.py {listen} {mode}"
    "#;

    fn rules(directory: &Path, text: &str, mode: &str) -> TestRules {
        let file = directory.join("system.toml");
        fs::write(&file, text).unwrap();
        let plan = TestPlan { options: [("mode".to_owned(), mode.to_owned())].into(), ..TestPlan::default() };
        crate::load(&file).unwrap().with_options(&plan.options).unwrap().unwrap().test_rules(&plan)
    }

    /// The rules that are weakened if the target file goes from these further lines and this option to the others.
    fn weakened(before: (&str, &str), now: (&str, &str)) -> Vec<String> {
        let directory = tempfile::tempdir().unwrap();
        let [before, now] =
            [before, now].map(|(lines, mode)| rules(directory.path(), &format!("{SYSTEM}{lines}"), mode));
        Vec::from_iter(now.weakened_since(&before))
    }

    #[test]
    fn a_weaker_test_names_its_key() {
        for (before, now, key) in [
            ("", "power_loss.directories = false", "power_loss.directories"),
            ("durable = true", "", "durable"),
            ("", "watchdog = true", "watchdog"),
            ("", "node.data = '/srv/data'", "node.data"),
            ("", "faults = ['kill']", "faults"),
            ("faults = ['kill', 'pause']", "faults = ['kill']", "faults"),
            ("errors.definite = [503]", "", "errors.definite"),
            ("", "errors.unknown = [500]", "errors.unknown"),
            ("checkers.order.command = 'order'", "", "checkers.order.command"),
            ("checkers.order.command = 'order'", "checkers.order.command = 'true'", "checkers.order.command"),
        ] {
            assert_eq!(weakened((before, "strict"), (now, "strict")), [key]);
        }
    }

    #[test]
    fn a_fix_or_a_stricter_test_weakens_nothing() {
        for (before, now) in [
            ("", "node.env.SYNC = 'always' # a comment"),
            ("", "durable = true"),
            ("power_loss.directories = true", ""),
            ("faults = ['kill']", "faults = ['pause', 'kill']"),
            ("", "checkers.order.command = 'order'"),
        ] {
            assert_eq!(weakened((before, "strict"), (now, "lax")), [""; 0], "{now}");
        }
    }

    #[test]
    fn an_option_can_weaken_the_test() {
        for (lines, key) in [
            ("when.mode.lax.power_loss.directories = false", "power_loss.directories"),
            ("checkers.order.command = 'order --{mode}'", "checkers.order.command"),
        ] {
            assert_eq!(weakened((lines, "strict"), (lines, "lax")), [key]);
        }
    }

    #[test]
    fn the_script_of_a_checker_is_part_of_the_test_but_that_of_a_node_is_not() {
        let directory = tempfile::tempdir().unwrap();
        let text =
            format!("{SYSTEM}checkers.a.command = 'python3 a.py'\ncheckers.b.command = 'python3 server.py'");
        let [before, now] = ["old", "new"].map(|content| {
            for name in ["a.py", "server.py"] {
                fs::write(directory.path().join(name), content).unwrap();
            }
            rules(directory.path(), &text, "strict")
        });
        assert_eq!(Vec::from_iter(now.weakened_since(&before)), ["a.py"]);
    }

    #[test]
    fn a_checkers_script_is_found_by_an_absolute_path_and_within_a_shell_command() {
        let directory = tempfile::tempdir().unwrap();
        let absolute = directory.path().join("a.py").display().to_string();
        for command in
            [format!("'python3 {absolute}'"), "['sh', '-ec', 'cd . && A=1 exec python3 a.py']".to_owned()]
        {
            let [before, now] = ["old", "new"].map(|content| {
                fs::write(&absolute, content).unwrap();
                rules(directory.path(), &format!("{SYSTEM}checkers.a.command = {command}"), "strict")
            });
            assert_eq!(now.weakened_since(&before).len(), 1, "{command}");
        }
    }

    #[test]
    fn a_shell_around_a_node_weakens_the_test() {
        let directory = tempfile::tempdir().unwrap();
        let wrapped = SYSTEM.replace("python3 server.py", "sh start.sh");
        let [plain, wrapped] = [SYSTEM, &wrapped].map(|text| rules(directory.path(), text, "strict"));
        assert_eq!((wrapped.weakened_since(&plain).len(), plain.weakened_since(&wrapped).len()), (1, 0));
    }
}
