//! The parts of a test that its target defines.
//!
//! A campaign's checksum does not cover its target files, because changes to a system's command or options are what a gate
//! exists to test. A target file can also change the test itself, though. A shorter `lock-ttl` or a deleted checker would let a
//! broken system pass with the same coverage as before.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_store::plan::TestPlan;
use ordalia_store::record::{Programs, TestRules};
use serde::{Deserialize, Serialize};

/// The settings and custom checks that a cell gets from its target.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Declarations {
    /// The value of each default setting that the cell does not override, keyed by the setting's name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    settings: BTreeMap<String, String>,
    /// The names of the custom checkers.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    checkers: BTreeSet<String>,
    /// Whether linearizability is checked against a custom model.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    has_model: bool,
    /// The other keys and scripts that decide how strict the test is. Absent in older baselines.
    #[serde(skip_serializing_if = "Option::is_none")]
    rules: Option<TestRules>,
}

impl Declarations {
    /// Collects the custom checks among `programs`, and the settings that `with_defaults` adds to a cell's `own` plan.
    pub fn new(own: &TestPlan, with_defaults: &TestPlan, programs: &Programs) -> Self {
        // The directory of a schedule differs between checkouts.
        let schedule = with_defaults.schedule.as_ref().and_then(|path| path.file_name()).map(Into::into);
        let mut settings = BTreeMap::new();
        for (setting, value) in (TestPlan { schedule, ..with_defaults.clone() }).given() {
            if setting.get(own).is_none() {
                settings.insert(setting.spec.name.to_owned(), value);
            }
        }
        Self {
            settings,
            checkers: programs.checkers.keys().cloned().collect(),
            has_model: programs.model.is_some(),
            rules: None,
        }
    }

    /// Adds the rules of the cell's target.
    #[must_use]
    pub fn with_rules(self, rules: TestRules) -> Self {
        Self { rules: Some(rules), ..self }
    }

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Describes each changed setting, each removed check and each weaker rule. An added checker only strengthens a test.
    pub(super) fn differences_from(&self, baseline: &Self) -> Vec<String> {
        let mut differences = setting_differences(&baseline.settings, &self.settings);
        for name in baseline.checkers.difference(&self.checkers) {
            differences.push(format!("the {name} checker was removed"));
        }
        if self.has_model != baseline.has_model {
            differences
                .push(format!("a custom model was {}", if self.has_model { "added" } else { "removed" }));
        }
        if let (Some(now), Some(before)) = (&self.rules, &baseline.rules) {
            differences.extend(now.weakened_since(before).iter().map(|name| format!("{name} has changed")));
        }
        differences
    }
}

/// Describes each setting whose value has changed.
pub(super) fn setting_differences(
    before: &BTreeMap<String, String>,
    now: &BTreeMap<String, String>,
) -> Vec<String> {
    let mut differences = Vec::new();
    for name in BTreeSet::from_iter(before.keys().chain(now.keys())) {
        let [before, now] = [before, now].map(|settings| settings.get(name).map_or("unset", String::as_str));
        if before != now {
            differences.push(format!("{name} was {before} and is now {now}"));
        }
    }
    differences
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(name: &str, value: &str) -> TestPlan {
        let mut plan = TestPlan::default();
        plan.set(name, value).unwrap();
        plan
    }

    fn with_default(name: &str, value: &str) -> Declarations {
        Declarations::new(&TestPlan::default(), &plan(name, value), &Programs::default())
    }

    fn with_checker() -> Declarations {
        let programs =
            Programs { checkers: [("mine".to_owned(), Default::default())].into(), ..Programs::default() };
        Declarations::new(&TestPlan::default(), &TestPlan::default(), &programs)
    }

    #[test]
    fn a_changed_default_is_a_difference() {
        let differences = with_default("lock-ttl", "1ms").differences_from(&with_default("lock-ttl", "2s"));
        assert_eq!(differences, ["lock-ttl was 2s and is now 1ms"]);
    }

    #[test]
    fn a_setting_of_the_cell_is_not_declared_by_its_target() {
        let own = plan("rate", "50");
        assert!(Declarations::new(&own, &own, &Programs::default()).is_empty());
    }

    #[test]
    fn a_schedule_in_another_checkout_is_no_difference() {
        assert_eq!(with_default("schedule", "/a/kill.toml"), with_default("schedule", "/b/kill.toml"));
    }

    #[test]
    fn a_more_lenient_rule_is_a_difference_unless_the_baseline_has_no_rules() {
        let allowances = [("errors.unknown".to_owned(), "500".to_owned())].into();
        let lenient = Declarations::default().with_rules(TestRules { allowances, ..TestRules::default() });
        let strict = Declarations::default().with_rules(TestRules::default());
        assert_eq!(lenient.differences_from(&strict), ["errors.unknown has changed"]);
        assert!(lenient.differences_from(&Declarations::default()).is_empty());
    }

    #[test]
    fn a_removed_checker_is_a_difference_but_an_added_one_is_not() {
        assert_eq!(
            Declarations::default().differences_from(&with_checker()),
            ["the mine checker was removed"]
        );
        assert!(with_checker().differences_from(&Declarations::default()).is_empty());
    }
}
