//! What a directory says about the settings of its test.
//!
//! The log begins with the map of the test, as Clojure prints it. That is not EDN, since it has objects and functions. But
//! each of its keys begins a line, with one character before it. The entries of `results.edn` show which checkers have run,
//! and some of their options.

use std::io::Read;
use std::path::Path;

use ordalia_history::Value;

use super::Requirements;
use super::directory::{LOG, find};
use super::results::Results;
use crate::check::levels;

/// The maximum number of bytes read from the log and from the results.
const MAX_BYTES: u64 = 1 << 20;

/// The keys of a test that name the levels that it expects. `:isolation` is not one: it is what the clients ask for.
const LEVEL_KEYS: [&str; 3] = [":expected-consistency-model", ":consistency-models", ":consistency-model"];

/// Maelstrom's workloads for counters, for a directory that has nothing but a history.
const COUNTERS: [&str; 2] = ["g-counter", "pn-counter"];

#[derive(Debug, Default, PartialEq)]
pub(super) struct Settings {
    pub is_of_maelstrom: bool,
    pub uses_knossos: bool,
    /// The names of the isolation levels that must hold, and where they were found.
    pub levels: Option<(Vec<String>, String)>,
    /// The initial value of a register, if the log has it.
    pub initial: Option<Value>,
    /// The sum of the balances of a bank.
    pub total: Option<i64>,
    pub allows_negative_balances: bool,
    /// Whether a stale read of a set fails the test.
    pub forbids_stale_reads: bool,
    /// Whether the test is invalid according to its own results.
    pub has_failed: bool,
    pub requirements: Requirements,
}

impl Settings {
    /// Reads the settings of the test with this name. A file that is missing or cannot be read has none.
    pub fn read(directory: &Path, name: &str) -> Self {
        Self::parse(&head(directory, LOG), &head(directory, "results.edn"), name)
    }

    fn parse(log: &str, results: &str, name: &str) -> Self {
        let map = log.split_once("Running test:").map_or("", |(_, map)| map);
        let word = |key| words(map, key).into_iter().next();
        let name = if name.is_empty() { word(":name").unwrap_or(name) } else { name };
        let is_of_maelstrom = map.contains("#object[maelstrom.")
            || results.contains(":msgs-per-op")
            || COUNTERS.contains(&name);
        let levels_from_key = |key: &&str| {
            let names: Vec<String> =
                words(map, key).into_iter().filter(|name| *name != "nil").map(str::to_owned).collect();
            (!names.is_empty()).then(|| (names, format!("{key} in {LOG}")))
        };
        let levels_from_name =
            || Some((vec![levels::named_in(name)?.to_owned()], "the test name".to_owned()));
        let availability = match word(":availability") {
            _ if !is_of_maelstrom => None,
            Some("total") => Some(1.0),
            Some(share) => share.parse().ok(),
            None => None,
        };
        let verdicts = Results::new(results);
        Self {
            is_of_maelstrom,
            forbids_stale_reads: word(":linearizable?") == Some("true")
                || verdicts.has_failed_for_stale_reads(),
            has_failed: verdicts.is_invalid(),
            uses_knossos: ["#knossos.model.", ":configs", ":final-paths", ":analyzer"]
                .iter()
                .any(|sign| results.contains(sign)),
            levels: LEVEL_KEYS.iter().find_map(levels_from_key).or_else(levels_from_name),
            initial: match words(map, ":model")[..] {
                ["value", "nil"] | [_, "value", "nil"] => Some(Value::Null),
                ["value", value] | [_, "value", value] => value.parse().ok().filter(Value::is_number),
                _ => None,
            },
            total: word(":total-amount").and_then(|total| total.parse().ok()),
            allows_negative_balances: word(":negative-balances?") == Some("true"),
            requirements: Requirements {
                each_succeeds: is_of_maelstrom || results.contains(":by-f"),
                availability,
            },
        }
    }
}

fn head(directory: &Path, name: &str) -> String {
    let mut bytes = Vec::new();
    if let Some(file) = find(directory, name).and_then(|file| ordalia_history::open(&file).ok()) {
        // What was read before an error is still of use.
        let _ = file.take(MAX_BYTES).read_to_end(&mut bytes);
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

/// The words in the value of a key of the test, without brackets, quotes and colons.
fn words<'a>(map: &'a str, key: &str) -> Vec<&'a str> {
    // The next message of the log begins with its date.
    let mut lines = map.lines().skip(1).take_while(|line| line.starts_with([' ', '{']));
    let entry = |line: &'a str| {
        [" {", "{", " "]
            .iter()
            .find_map(|before| line.strip_prefix(before))
            .filter(|rest| rest.starts_with(':'))
    };
    let value = |line| entry(line)?.strip_prefix(key).filter(|rest| rest.is_empty() || rest.starts_with(' '));
    let Some(first) = lines.find_map(value) else { return Vec::new() };
    let further = lines.take_while(|line| !line.starts_with(" :"));
    let words = std::iter::once(first)
        .chain(further)
        .flat_map(|line| line.split(|letter| " ,()[]{}#\":".contains(letter)));
    words.filter(|word| !word.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_map(map: &str) -> Settings {
        let log =
            format!("12:00 INFO jepsen.core: Running test:\n{map}\n\n12:01 INFO results\n :total-amount 7\n");
        Settings::parse(&log, "", "bank")
    }

    #[test]
    fn only_keys_of_the_test_itself_count() {
        assert_eq!(
            parse_map("{:check []\n :db\n {:kind 1\n  :total-amount 5}\n :total-amounts 3}"),
            Settings::default()
        );
        assert_eq!(parse_map("{:total-amount 100\n :rate 5}").total, Some(100));
        assert_eq!(parse_map(" {:rate 5,\n :model {:value 0}}").initial, Some(0.into()));
        assert_eq!(parse_map("{:model #knossos.model.CASRegister{:value 3}}").initial, Some(3.into()));
        assert_eq!(parse_map("{:model {:value nil}}").initial, Some(Value::Null));
    }

    #[test]
    fn levels_come_from_the_log_or_else_from_the_name() {
        let names = |settings: Settings| settings.levels.map(|(names, _)| names.join(" "));
        let map =
            "{:expected-consistency-model nil\n :consistency-models\n (:causal\n  :read-atomic)\n :rate 5}";
        assert_eq!(names(parse_map(map)).unwrap(), "causal read-atomic");
        let levels_from_name = |name| names(Settings::parse("", "", name));
        assert_eq!(
            levels_from_name("db 1.2 append strong-session-serializable kill").unwrap(),
            "strong-session-serializable"
        );
        assert_eq!(levels_from_name("db Read_Committed").unwrap(), "read-committed");
        assert_eq!(
            (levels_from_name("prefixes"), levels_from_name("serializable (read-committed)")),
            (None, None)
        );
    }
}
