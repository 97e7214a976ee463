//! Translates the flags of `maelstrom test`, which `run --maelstrom PROGRAM` accepts, to ours.

use std::ffi::OsString;
use std::path::Path;

use clap::CommandFactory;
use ordalia_store::plan::Command;

use super::Cli;

/// The flags that name the program.
const PROGRAM: [&str; 2] = ["--maelstrom", "--bin"];
/// Flags without a meaning here: the logs and the messages are always kept.
const NEEDLESS: [&str; 3] = ["--log-stderr", "--log-net-send", "--log-net-recv"];
/// Flags that have another name here.
const RENAMED: [(&str, &str); 7] = [
    ("--consistency-models", "--claim"),
    ("--key-count", "--keys"),
    ("--nemesis", "--faults"),
    ("--nemesis-interval", "--fault-interval"),
    ("--node-count", "--nodes"),
    ("--nodes-file", "--hosts-file"),
    ("--test-count", "--seeds"),
];
/// Flags that are keys of `--set` here.
const KEYS: [&str; 2] = ["--max-txn-length", "--max-writes-per-key"];
/// Flags whose values are seconds without a unit.
const SECONDS: [&str; 3] = ["--time-limit", "-t", "--nemesis-interval"];

/// The same command with the target `maelstrom`. Other commands stay as they are.
///
/// As in Maelstrom, words that belong to no flag, and all words after `--`, are arguments of the program.
pub(super) fn translate(words: Vec<OsString>) -> Vec<OsString> {
    let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
    let mut single: Vec<OsString> = words[..end].iter().flat_map(split).collect();
    let Some(at) = single.iter().position(|word| PROGRAM.iter().any(|flag| word == flag)) else {
        return words;
    };
    let program = single.drain(at..single.len().min(at + 2)).nth(1);
    let cli = Cli::command();
    let (command, depth) = subcommand(&cli, &single);
    let (flags, mut arguments) = separate(command, single.split_off(depth.min(single.len())));
    arguments.extend(words.into_iter().skip(end + 1));
    single.extend(["maelstrom".into()].into_iter().chain(flags).chain(["--program".into()]));
    single.extend(program.map(|program| with_arguments(program, &arguments)));
    single
}

/// `--flag=value` as two words.
fn split(word: &OsString) -> Vec<OsString> {
    match word.to_str().filter(|word| word.starts_with("--")).and_then(|word| word.split_once('=')) {
        Some((flag, value)) => vec![flag.into(), value.into()],
        None => vec![word.clone()],
    }
}

/// The subcommand that the words begin with, and the number of words up to its name.
fn subcommand<'a>(mut command: &'a clap::Command, words: &[OsString]) -> (&'a clap::Command, usize) {
    let mut depth = 1;
    while let Some(inner) = words.get(depth).and_then(|word| command.find_subcommand(word)) {
        command = inner;
        depth += 1;
    }
    (command, depth)
}

/// Separates the flags, in our spelling and with their values, from all other words.
fn separate(command: &clap::Command, words: Vec<OsString>) -> (Vec<OsString>, Vec<OsString>) {
    let mut flags = Vec::new();
    let mut others = Vec::new();
    let mut words = words.into_iter();
    while let Some(word) = words.next() {
        match word.to_str().filter(|word| word.starts_with('-')) {
            None => others.push(word),
            Some(flag) if NEEDLESS.contains(&flag) => {}
            Some(flag) if KEYS.contains(&flag) => {
                let mut assignment = OsString::from(format!("{}=", flag.trim_start_matches('-')));
                assignment.push(words.next().unwrap_or_default());
                flags.extend(["--set".into(), assignment]);
            }
            Some(flag) => {
                let renamed = RENAMED.iter().find(|(theirs, _)| *theirs == flag);
                flags.push(renamed.map_or(flag, |(_, ours)| ours).into());
                if takes_next(command, flag) {
                    flags.extend(words.next().map(|value| our_value(flag, value)));
                }
            }
        }
    }
    (flags, others)
}

/// Whether the next word is the value of this flag. Options of targets are not in `command`, and all have values.
fn takes_next(command: &clap::Command, flag: &str) -> bool {
    let mut switches = command.get_arguments().filter(|arg| !arg.get_action().takes_values());
    match flag.strip_prefix("--") {
        Some(long) => long != "help" && !switches.any(|arg| arg.get_long() == Some(long)),
        // A longer word, such as -n3, has its value already.
        None => flag.len() == 2 && flag != "-h",
    }
}

fn our_value(flag: &str, value: OsString) -> OsString {
    match value.to_str() {
        Some(text) if SECONDS.contains(&flag) && text.parse::<f64>().is_ok() => format!("{text}s").into(),
        Some(text) if flag == "--nodes" && text.starts_with('n') => {
            text.split(',').count().to_string().into()
        }
        Some(count) if flag == "--test-count" => format!("0..{count}").into(),
        _ => value,
    }
}

/// The value of `--program`. With arguments it is a command of the shell.
fn with_arguments(program: OsString, arguments: &[OsString]) -> OsString {
    if arguments.is_empty() {
        return program;
    }
    let quoted = |words: &[OsString]| {
        let words: Vec<_> = words.iter().map(|word| word.to_string_lossy()).collect();
        Command::new(words.iter().map(AsRef::as_ref)).to_string()
    };
    // Without a directory, the shell would search for the file in PATH.
    let file = Path::new(".").join(&program);
    let mut command = if file.is_file() { quoted(&[file.into()]).into() } else { program };
    command.push(format!(" {}", quoted(arguments)));
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<OsString> {
        text.split(' ').map(OsString::from).collect()
    }

    #[test]
    fn only_a_command_with_a_program_is_translated() {
        let theirs =
            words("ordalia run --bin=./a --time-limit 10 --nodes n1,n2 --log-stderr --max-txn-length 5");
        let ours =
            words("ordalia run maelstrom --time-limit 10s --nodes 2 --set max-txn-length=5 --program ./a");
        assert_eq!(translate(theirs), ours);
        assert_eq!(translate(words("ordalia run --time-limit=10")), words("ordalia run --time-limit=10"));
    }

    #[test]
    fn words_that_belong_to_no_flag_go_to_the_program() {
        let theirs = words("ordalia run one -w echo --bin ./a --plain two -n3 $x --latency 5 -- --rate=2 -t");
        let mut ours = words("ordalia run maelstrom -w echo --plain -n3 --latency 5 --program");
        ours.push("./a one two '$x' --rate=2 -t".into());
        assert_eq!(translate(theirs), ours);
    }
}
