//! The files that are certain to be part of a system: its target file, and the programs and scripts that its commands run.
//!
//! A change to one of them shows that the system has changed. The converse does not hold, because a program may depend on any
//! other file or variable.

use std::collections::BTreeSet;
use std::path::Path;

use ordalia_runner::placement::SHELLS;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{Fingerprint, Portability};

use crate::file::{TargetFile, Words};
use crate::system::ExternalSystem;
use crate::template::Values;

/// Adds a plan's target file, and the files that its commands run under the plan's options.
pub(crate) fn add(system: &ExternalSystem, plan: &TestPlan, fingerprint: &mut Fingerprint) {
    if TestPlan::is_file(&plan.target) {
        fingerprint.add_file(&plan.target, Path::new(&plan.target), Portability::Portable);
    }
    // A build replaces programs after the fingerprint was taken.
    let Some(file) = system.source.read(&plan.options).ok().filter(|file| file.build.is_none()) else {
        return;
    };
    let values = known_values(&file, plan);
    let judges = judge_commands(&file).flat_map(|command| executed_words(command, &values));
    let compose_file = file.compose.iter().map(|compose| compose.file.clone());

    // Names are relative to the target's path as the user gave it, so shards in different checkouts have the same names.
    let shown_directory = Path::new(&plan.target).with_file_name(file.directory.clone().unwrap_or_default());
    for word in system_words(&file, &values).into_iter().chain(judges).chain(compose_file) {
        let path = Path::new(word.trim_start_matches("./"));
        let portability = if path.is_absolute() { Portability::Local } else { Portability::Portable };
        let name = shown_directory.join(path);
        fingerprint.add_file(&name.to_string_lossy(), &system.directory.join(path), portability);
    }
}

/// Returns the placeholders that are known before a run: the options, and a relative `{directory}`.
pub(crate) fn known_values(file: &TargetFile, plan: &TestPlan) -> Values {
    let mut values = Values::from([("directory".to_owned(), ".".to_owned())]);
    for (name, option) in &file.options {
        let value = plan.options.get(name).or(option.default_value());
        values.extend(value.map(|value| (name.clone(), value.clone())));
    }
    values
}

/// Returns the commands of the custom workload, model and checkers.
pub(crate) fn judge_commands(file: &TargetFile) -> impl Iterator<Item = &Words> {
    let judges = file.model.iter().chain(file.checkers.values()).map(|judge| &judge.command);
    judges.chain(file.workload.iter().map(|workload| &workload.command))
}

/// Returns the [executed words](executed_words) of the nodes and the client program.
pub(crate) fn system_words(file: &TargetFile, values: &Values) -> BTreeSet<String> {
    let commands = file.roles.iter().filter_map(|role| role.command.as_ref()).chain(&file.client.command);
    commands.flat_map(|command| executed_words(command, values)).collect()
}

/// Returns the words that may name a file which a command runs: its program, and the script in `python3 -u server.py`. Any other
/// word may name an output.
pub(crate) fn executed_words(command: &Words, values: &Values) -> Vec<String> {
    executed(&command.render(values))
}

fn executed(words: &[String]) -> Vec<String> {
    let is_prefix = |word: &&String| ["exec", "env"].contains(&word.as_str()) || word.contains('=');
    let mut words = words.iter().skip_while(is_prefix);
    let Some(program) = words.next() else { return Vec::new() };
    let is_short_option = |word: &&String| word.starts_with('-') && !word.starts_with("--");
    let has_inline_script = SHELLS.iter().any(|shell| Path::new(program).ends_with(shell))
        && words.clone().take_while(is_short_option).any(|option| option.contains('c'));
    let script = words.find(|word| !is_short_option(word)).filter(|word| !word.starts_with("--"));
    match script {
        Some(script) if has_inline_script => {
            let commands = script.split([';', '&', '|', '\n']).filter_map(shlex::split);
            commands.flat_map(|words| executed(&words)).collect()
        }
        _ => program.contains('/').then_some(program).into_iter().chain(script).cloned().collect(),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Returns which of these files change the fingerprint of a target file.
    fn included<'a>(target: &str, names: &[&'a str]) -> Vec<&'a str> {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("system.toml");
        fs::write(&file, format!("client = {{ protocol = 'exec', command = './client' }}\n{target}"))
            .unwrap();
        let fingerprint = || {
            let plan = TestPlan { target: file.display().to_string(), ..TestPlan::default() };
            let mut fingerprint = Fingerprint::default();
            crate::load(&file).unwrap().add_to_fingerprint(&plan, &mut fingerprint);
            fingerprint
        };
        let changes_it = |name: &&str| {
            let before = fingerprint();
            fs::write(directory.path().join(name), "import storage").unwrap();
            fingerprint() != before
        };
        names.iter().copied().filter(changes_it).collect()
    }

    #[test]
    fn only_the_files_that_commands_run_are_read() {
        let target = r#"options.script = { default = "server.py" }
            node.command = "python3 -u {directory}/{script} {listen} --log out.txt"
            checkers.order.command = ["python3", "my checker.py"]"#;
        let names = ["client", "server.py", "my checker.py", "storage.py", "out.txt", "python3"];
        assert_eq!(included(target, &names), names[..3]);
    }

    #[test]
    fn a_program_that_is_built_is_left_out() {
        let target = "build = 'make'\nnode.command = './server {listen}'";
        assert_eq!(included(target, &["server"]), [""; 0]);
    }
}
