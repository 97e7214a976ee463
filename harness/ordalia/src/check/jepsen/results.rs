//! What `results.edn` shows about a test. It is read as text, because it may have objects that are not EDN, and may be cut off.

/// The entries of one map, without the maps inside it.
struct Entries {
    text: String,
    is_outermost: bool,
}

impl Entries {
    /// The word after a key.
    fn get(&self, key: &str) -> Option<&str> {
        let mut words = self.text.split([' ', '\n', '\r', '\t', ',']).filter(|word| !word.is_empty());
        words.find(|word| *word == key)?;
        words.next()
    }

    fn is_positive(&self, key: &str) -> bool {
        self.get(key).is_some_and(|count| count != "0")
    }

    fn is_invalid(&self) -> bool {
        self.get(":valid?") == Some("false")
    }
}

/// The maps of a file with results.
pub(super) struct Results(Vec<Entries>);

impl Results {
    pub fn new(text: &str) -> Self {
        let mut open: Vec<String> = Vec::new();
        let mut maps = Vec::new();
        let mut letters = text.chars();
        let mut is_in_string = false;
        while let Some(letter) = letters.next() {
            match letter {
                '\\' => _ = letters.next(),
                '"' => is_in_string = !is_in_string,
                _ if is_in_string => {}
                '{' => open.push(String::new()),
                '}' => maps.extend(open.pop().map(|text| Entries { text, is_outermost: open.is_empty() })),
                _ => {
                    if let Some(text) = open.last_mut() {
                        text.push(letter);
                    }
                }
            }
        }
        Self(maps)
    }

    /// Whether the whole test is invalid.
    pub fn is_invalid(&self) -> bool {
        self.0.iter().any(|map| map.is_outermost && map.is_invalid())
    }

    /// Whether `set-full` has failed only for stale reads. It does so only with `:linearizable? true`, which no file records.
    pub fn has_failed_for_stale_reads(&self) -> bool {
        self.0.iter().any(|map| {
            map.is_invalid()
                && map.is_positive(":stale-count")
                && !map.is_positive(":lost-count")
                && !map.is_positive(":duplicated-count")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_outermost_map_has_the_verdict_of_the_test() {
        assert!(Results::new("{:perf {:valid? true :note \"}\"},\n :valid? false}").is_invalid());
        assert!(!Results::new("{:perf {:valid? false}, :valid? true}").is_invalid());
    }

    #[test]
    fn stale_reads_are_forbidden_only_if_nothing_else_explains_the_failure() {
        let forbids = |text| Results::new(text).has_failed_for_stale_reads();
        assert!(forbids("{:set {:stale-count 1, :lost-count 0, :valid? false}}"));
        assert!(!forbids("{:set {:stale-count 1, :lost-count 2, :valid? false}}"));
        assert!(!forbids("{:set {:stale-count 1, :lost-count 0, :valid? true}, :valid? false}"));
    }
}
