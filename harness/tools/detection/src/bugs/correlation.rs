//! Finds the sampled settings that matter for a bug: those that are much more common among failing seeds than
//! overall.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use ordalia_sim::SampledSettings;
use serde::Serialize;

/// The highest probability that a setting is as frequent among the failing seeds by chance. It is low because many
/// settings are compared.
const MAX_P_VALUE: f64 = 0.001;

/// How many settings are named for each bug.
const MAX_NAMED: usize = 3;

/// A sampled setting that correlates with finding a bug.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct SettingCorrelation {
    /// The setting: `faults=kill`, or a range such as `snapshot-every<=16`.
    pub setting: String,
    /// The number of failing seeds that have this setting.
    pub failing_with: usize,
    /// The number of failing seeds.
    pub failing: usize,
    /// The share of all seeds that have this setting, 0 to 1.
    pub share: f64,
    /// The probability that at least as many failing seeds have this setting by chance, 0 to 1.
    pub p_value: f64,
}

impl fmt::Display for SettingCorrelation {
    /// `snapshot-every=4 (12 of 13 failing seeds, 30 % of all)`
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { setting, failing_with, failing, share, .. } = self;
        write!(f, "{setting} ({failing_with} of {failing} failing seeds, {:.0} % of all)", share * 100.0)
    }
}

/// The settings that matter, the most certain first. `seeds` has the choices of each seed, and whether it failed.
pub(super) fn correlations(seeds: &[(SampledSettings, bool)]) -> Vec<SettingCorrelation> {
    // With repetition, so that each quarter of the seeds is a quarter of the values.
    let mut values: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (name, own) in seeds.iter().flat_map(|(choices, _)| choices) {
        values.entry(name).or_default().extend(own.iter().map(String::as_str));
    }
    let strongest = |(name, values): (&str, Vec<&str>)| {
        let comparisons = conditions(&values).into_iter().map(|condition| compare(name, &condition, seeds));
        comparisons.min_by(|a, b| a.p_value.total_cmp(&b.p_value))
    };
    let mut found: Vec<SettingCorrelation> = values.into_iter().filter_map(strongest).collect();
    found.retain(|correlation| correlation.p_value < MAX_P_VALUE);
    found.sort_by(|a, b| a.p_value.total_cmp(&b.p_value));
    found.truncate(MAX_NAMED);
    found
}

/// A condition on the values of a setting.
enum Condition<'a> {
    Has(&'a str),
    AtMost(u64),
    AtLeast(u64),
}

impl Condition<'_> {
    fn is_met(&self, values: &BTreeSet<String>) -> bool {
        let number = || values.first().and_then(|value| value.parse::<u64>().ok());
        match self {
            Condition::Has(value) => values.contains(*value),
            Condition::AtMost(most) => number().is_some_and(|number| number <= *most),
            Condition::AtLeast(least) => number().is_some_and(|number| number >= *least),
        }
    }
}

impl fmt::Display for Condition<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Condition::Has(value) => write!(f, "={value}"),
            Condition::AtMost(most) => write!(f, "<={most}"),
            Condition::AtLeast(least) => write!(f, ">={least}"),
        }
    }
}

/// Each value, and for numbers also the ranges below and above each quartile.
fn conditions<'a>(values: &[&'a str]) -> Vec<Condition<'a>> {
    let distinct: BTreeSet<&'a str> = values.iter().copied().collect();
    let mut conditions: Vec<Condition<'a>> = distinct.into_iter().map(Condition::Has).collect();
    let numbers: Option<Vec<u64>> = values.iter().map(|value| value.parse().ok()).collect();
    let mut numbers = numbers.unwrap_or_default();
    numbers.sort_unstable();
    for quarter in 1..4 {
        let (below, above) = numbers.split_at(numbers.len() * quarter / 4);
        conditions.extend(below.last().map(|max_value| Condition::AtMost(*max_value)));
        conditions.extend(above.first().map(|min_value| Condition::AtLeast(*min_value)));
    }
    conditions
}

/// Compares how many of the failing seeds and of all seeds meet a condition.
fn compare(name: &str, condition: &Condition<'_>, seeds: &[(SampledSettings, bool)]) -> SettingCorrelation {
    let is_met = |choices: &SampledSettings| choices.get(name).is_some_and(|values| condition.is_met(values));
    let with: Vec<bool> =
        seeds.iter().filter(|(choices, _)| is_met(choices)).map(|(_, fails)| *fails).collect();
    let failing = seeds.iter().filter(|(_, fails)| *fails).count();
    let failing_with = with.iter().filter(|fails| **fails).count();
    SettingCorrelation {
        setting: format!("{name}{condition}"),
        failing_with,
        failing,
        share: with.len() as f64 / seeds.len() as f64,
        p_value: p_value(failing_with, failing, with.len(), seeds.len()),
    }
}

/// The probability that at least `failing_with` of `failing` seeds are among the `with` seeds of `total` that have a
/// setting, if it does not matter: Fisher's exact test, one-sided.
fn p_value(failing_with: usize, failing: usize, with: usize, total: usize) -> f64 {
    // The logarithm of the number of ways to choose some of several.
    let ways = |some: usize, several: usize| -> f64 {
        (0..some).map(|at| ((several - at) as f64 / (at + 1) as f64).ln()).sum()
    };
    let exactly = |number: usize| {
        (ways(number, with) + ways(failing - number, total - with) - ways(failing, total)).exp()
    };
    (failing_with..=failing.min(with)).map(exactly).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A hundred seeds. Each fourth has few entries between snapshots.
    fn seeds(fails: impl Fn(u64) -> bool) -> Vec<(SampledSettings, bool)> {
        let seed = |seed: u64| {
            let every = if seed.is_multiple_of(4) { 4 + seed % 3 } else { 100 + seed };
            let choices = [("every", every), ("nodes", 3 + seed % 5)];
            let choices = choices.map(|(name, value)| (name.to_owned(), BTreeSet::from([value.to_string()])));
            (SampledSettings::from(choices), fails(seed))
        };
        (0..100).map(seed).collect()
    }

    #[test]
    fn a_setting_that_most_failing_seeds_share_is_named() {
        // 13 failing seeds, 12 of them with few entries.
        let found = correlations(&seeds(|seed| seed.is_multiple_of(8) && seed < 96 || seed == 99));
        let words: Vec<String> = found.iter().map(ToString::to_string).collect();
        assert_eq!(words, ["every<=6 (12 of 13 failing seeds, 25 % of all)"]);
    }

    #[test]
    fn nothing_is_named_if_it_can_be_chance() {
        let fails: [fn(u64) -> bool; 4] = [|seed| seed % 9 == 1, |seed| seed == 4, |_| false, |_| true];
        for fails in fails {
            assert!(correlations(&seeds(fails)).is_empty());
        }
        assert!(correlations(&[]).is_empty());
    }

    #[test]
    fn the_probability_is_that_of_fisher() {
        // The lady tasting tea: all four of four cups by chance.
        assert!((p_value(4, 4, 4, 8) - 1.0 / 70.0).abs() < 1e-12);
        assert!((p_value(3, 4, 4, 8) - 17.0 / 70.0).abs() < 1e-12);
        assert!((p_value(0, 4, 4, 8) - 1.0).abs() < 1e-12);
    }
}
