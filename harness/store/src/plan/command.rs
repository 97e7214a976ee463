//! Builds a command line that a shell can parse.

use std::fmt;

use shlex::Quoter;

/// The words of a command. `Display` quotes each word if the shell requires it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command(Vec<String>);

impl Command {
    /// Creates a command that starts with these words.
    pub fn new<'a>(words: impl IntoIterator<Item = &'a str>) -> Self {
        Self(words.into_iter().map(ToOwned::to_owned).collect())
    }

    /// Adds a word.
    pub fn word(&mut self, word: impl fmt::Display) {
        self.0.push(word.to_string());
    }

    /// Adds a flag with its value.
    pub fn flag(&mut self, flag: &str, value: impl fmt::Display) {
        self.0.extend([flag.to_owned(), value.to_string()]);
    }

    /// Adds a flag if it has a value.
    pub fn flag_if(&mut self, flag: &str, value: Option<impl fmt::Display>) {
        if let Some(value) = value {
            self.flag(flag, value);
        }
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words: Vec<String> = self.0.iter().map(|word| quoted(word)).collect();
        f.write_str(&words.join(" "))
    }
}

/// Quotes a word for the shell. Lists are quoted item by item, because commas need no quoting outside braces.
fn quoted(word: &str) -> String {
    let quoter = Quoter::new().allow_nul(true);
    let pieces = word.split(',').map(|piece| quoter.quote(piece).unwrap_or_default());
    pieces.collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn only_words_that_need_quotes_are_quoted() {
        let mut command = Command::new(["ordalia", "run", "raft-kv"]);
        command.flag("--faults", "kill,partition:one-way");
        command.flag("--results", "my runs");
        command.flag_if("--seed", None::<u64>);
        assert_eq!(
            command.to_string(),
            "ordalia run raft-kv --faults kill,partition:one-way --results 'my runs'"
        );
    }

    proptest! {
        #[test]
        fn a_shell_parses_the_same_words(words in prop::collection::vec("[ -~é]{0,12}", 1..5)) {
            let written = Command(words.clone()).to_string();
            prop_assert_eq!(shlex::split(&written), Some(words));
        }
    }
}
