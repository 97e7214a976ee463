//! The rounds and sensors with violations, from the details of a verdict.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::details::ViolationLocations;
use ordalia_history::verdict::{TestVerdict, Verdict};
use serde_json::Value;

/// The maximum number of findings marked per checker.
const MAX: usize = 200;

/// The marks, by round.
#[derive(Debug, Default)]
pub(crate) struct Marks {
    /// The violations of each round.
    pub rounds: BTreeMap<u64, Mark>,
}

/// The checkers that found a violation in a round, and the sensors that they name.
#[derive(Debug, Default)]
pub(crate) struct Mark {
    pub properties: BTreeSet<String>,
    pub sensors: BTreeSet<String>,
}

impl Marks {
    /// The marks of all invalid judgements. Each of their [`ViolationLocations`] has the form `{round, sensor?}`.
    pub(crate) fn new(verdict: &TestVerdict) -> Self {
        let mut marks = Self::default();
        for (name, judgement) in &verdict.checkers {
            if judgement.valid != Verdict::Invalid {
                continue;
            }
            let Some(ViolationLocations { locations }) = judgement.get() else { continue };
            for location in locations.iter().take(MAX) {
                marks.add(name, location.get("round").and_then(Value::as_u64), location.get("sensor"));
            }
        }
        marks
    }

    fn add(&mut self, property: &str, round: Option<u64>, sensor: Option<&Value>) {
        let Some(round) = round else { return };
        let mark = self.rounds.entry(round).or_default();
        mark.properties.insert(property.to_owned());
        mark.sensors.extend(sensor.and_then(Value::as_str).map(str::to_owned));
    }

    /// Whether a sensor has a violation in a round.
    pub(crate) fn names(&self, round: u64, sensor: &str) -> bool {
        self.rounds.get(&round).is_some_and(|mark| mark.sensors.contains(sensor))
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::Judgement;
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_details_of_invalid_judgements_are_marked() {
        let judgement = |valid, details: Value| {
            let mut judgement = Judgement::new(valid);
            judgement.add(ordalia_history::verdict::Finding::new(valid, "early-pass", "round 99: n9 passed"));
            for (name, value) in details.as_object().into_iter().flatten() {
                judgement.detail(name, value);
            }
            judgement
        };
        let broken = json!({"locations": [{"round": 3, "sensor": "n2"}, {"round": "x"}, 7, {"round": 5}]});
        let verdict = TestVerdict::compose(
            [
                ("barrier-safety".to_owned(), judgement(Verdict::Invalid, broken)),
                ("means".to_owned(), judgement(Verdict::Invalid, json!({"locations": 4}))),
                ("progress".to_owned(), judgement(Verdict::Valid, json!({"locations": [{"round": 8}]}))),
            ]
            .into(),
        );
        let marks = Marks::new(&verdict);
        assert_eq!(marks.rounds.keys().copied().collect::<Vec<_>>(), [3, 5]);
        assert!(marks.names(3, "n2") && !marks.names(3, "n1") && !marks.names(5, "n2"));
    }
}
