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
        let mut words = Vec::new();
        for word in &self.0 {
            // Before the program's name, a bare `=` would make the word an assignment.
            let plain: &[char] = if words.is_empty() { &[','] } else { &[',', '='] };
            words.push(quoted(word, plain));
        }
        f.write_str(&words.join(" "))
    }
}

/// Quotes a word for the shell. The `plain` separators need no quoting, so only the pieces between them are quoted.
fn quoted(word: &str, plain: &[char]) -> String {
    let quoter = Quoter::new().allow_nul(true);
    let mut separators = word.matches(plain);
    let mut text = String::new();
    for piece in word.split(plain) {
        text += &quoter.quote(piece).expect("only NUL cannot be quoted, and it is allowed");
        text.extend(separators.next());
    }
    text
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
        command.flag("--set", "timeouts=1s,2s");
        command.flag_if("--seed", None::<u64>);
        assert_eq!(
            command.to_string(),
            "ordalia run raft-kv --faults kill,partition:one-way --results 'my runs' --set timeouts=1s,2s"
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
