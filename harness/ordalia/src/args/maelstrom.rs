//! `run --maelstrom PROGRAM` takes the flags of `maelstrom test`. Here they become ours.

use std::ffi::OsString;

/// The flags that name the program.
const PROGRAM: [&str; 2] = ["--maelstrom", "--bin"];
/// Flags without a meaning here: the logs and the messages are always kept.
const NEEDLESS: [&str; 3] = ["--log-stderr", "--log-net-send", "--log-net-recv"];
/// Flags whose values are seconds without a unit.
const SECONDS: [&str; 3] = ["--time-limit", "-t", "--nemesis-interval"];

/// The same command with the target `maelstrom`. Other commands stay as they are.
pub(super) fn translate(words: Vec<OsString>) -> Vec<OsString> {
    let split = |word: &OsString| match word
        .to_str()
        .filter(|word| word.starts_with("--"))
        .and_then(|word| word.split_once('='))
    {
        Some((flag, value)) => vec![flag.into(), value.into()],
        None => vec![word.clone()],
    };
    let single: Vec<OsString> = words.iter().flat_map(split).collect();
    if !single.iter().any(|word| PROGRAM.iter().any(|flag| word == flag)) {
        return words;
    }
    let (mut ours, mut before) = (Vec::new(), "");
    for word in &single {
        let text = word.to_str().unwrap_or_default();
        match text {
            _ if PROGRAM.contains(&text) => ours.extend(["maelstrom".into(), "--program".into()]),
            "--consistency-models" => ours.push("--level".into()),
            _ if NEEDLESS.contains(&text) => {}
            _ if SECONDS.contains(&before) && text.parse::<f64>().is_ok() => {
                ours.push(format!("{text}s").into())
            }
            _ if before == "--nodes" && text.starts_with('n') => {
                ours.push(text.split(',').count().to_string().into())
            }
            _ => ours.push(word.clone()),
        }
        before = text;
    }
    ours
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_command_with_a_program_is_translated() {
        let words = |text: &str| text.split(' ').map(OsString::from).collect::<Vec<_>>();
        let theirs = words("run --bin=./a --time-limit 10 --nodes n1,n2 --log-stderr --rate 5");
        assert_eq!(
            translate(theirs),
            words("run maelstrom --program ./a --time-limit 10s --nodes 2 --rate 5")
        );
        assert_eq!(translate(words("run --time-limit=10")), words("run --time-limit=10"));
    }
}
