//! The settings that a seed may randomize: target options and the load shape.
//!
//! Each has its own random stream, so adding one does not affect the others.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_generator::Bursts;
use ordalia_node::{OptionDistribution, OptionInfo};
use ordalia_store::plan::{TestPlan, ValueSize, span};

use super::{SampledSettings, Swarm};
use crate::rng::Rng;

/// The probability that a seed randomizes none of these settings, so that the default configuration is still
/// tested.
const USUAL: f64 = 0.125;

/// The probability that any other seed randomizes a given setting.
const DRAWN: f64 = 0.5;

/// The probability that an option has an extreme, in a test that allows it.
const EXTREME: f64 = 0.35;

impl Swarm {
    /// Returns the target's specified and randomized options, and the names of the randomized ones.
    ///
    /// With `has_extremes`, an option may also take an extreme value, which exercises rare code paths but is
    /// too slow under heavy load. Only lightly loaded tests allow this.
    pub(super) fn target_options(
        &self,
        seed: u64,
        nodes: u16,
        has_extremes: bool,
    ) -> (BTreeMap<String, String>, BTreeSet<String>) {
        let mut options = self.plan.options.clone();
        let mut drawn = BTreeSet::new();
        for option in self.options.iter().filter(|option| !self.plan.options.contains_key(option.name)) {
            let mut sampled = if has_extremes { extreme(seed, option) } else { None };
            if sampled.is_none()
                && let Some(draw) = option.distribution
                && let Some(mut rng) = setting_rng(seed, option.name)
            {
                sampled = Some(value(draw, &mut rng));
            }
            let Some(value) = sampled else { continue };

            // Try the value, and take it back if it does not fit the given settings.
            options.insert(option.name.to_owned(), value);
            if self.fits(nodes, &options) {
                drawn.insert(option.name.to_owned());
            } else {
                options.remove(option.name);
            }
        }
        (options, drawn)
    }

    /// Whether the randomized options are compatible with the specified settings: the cluster keeps all its
    /// node groups, none shrinks to a single node, and the target still claims to tolerate the specified
    /// faults.
    fn fits(&self, nodes: u16, options: &BTreeMap<String, String>) -> bool {
        let given = &self.plan.options;
        let groups = |options| (self.groups)(nodes, options).into_iter().map(|group| group.nodes.len() > 1);
        let assumes = |options| (self.fault_model)(options).assumes;
        let has_given_faults = self.selection.is_some() || self.schedule.is_some();
        groups(options).eq(groups(given)) && (!has_given_faults || assumes(options) == assumes(given))
    }

    /// Samples the load bursts. There are none if the user specified a rate.
    pub(super) fn bursts(
        &self,
        seed: u64,
        draws: &SampledSettings,
        election_timeout: Option<Duration>,
    ) -> Option<Bursts> {
        let mut bursts = None;
        if self.plan.rate.is_none()
            && draws.keys.is_none()
            && let Some(mut rng) = setting_rng(seed, "bursts")
        {
            let every_ms = rng.log_between(500, 10_000);
            bursts = Some(Bursts { every_ms, for_ms: every_ms * rng.between(5, 50) / 100 });
        }
        if self.plan.rate.is_none()
            && let Some((timeouts, timeout)) = draws.burst_period.zip(election_timeout)
        {
            let every_ms = span::in_ms(timeout.saturating_mul(timeouts)).clamp(30, 10_000);
            bursts = Some(Bursts { every_ms, for_ms: every_ms / 3 });
        }
        bursts
    }
}

/// Samples the key and value settings that `plan` leaves unset.
pub(super) fn randomize_data(plan: &mut TestPlan, seed: u64, draws: &SampledSettings) {
    let sample = |name, min, max| Some(setting_rng(seed, name)?.log_between(min, max));
    plan.keys = plan.keys.or(draws.keys).or_else(|| sample("keys", 4, 48));
    plan.max_writes_per_key = plan.max_writes_per_key.or(draws.writes_per_key);
    if plan.value_size.is_none() {
        plan.value_size = sample("value-bytes", 16, 512).map(|max| ValueSize { min: None, max });
    }
}

/// Returns a setting's random number generator, if the seed randomizes that setting.
fn setting_rng(seed: u64, name: &str) -> Option<Rng> {
    if Rng::for_setting(seed, "usual").chance(USUAL) {
        return None;
    }
    let mut rng = Rng::for_setting(seed, name);
    rng.chance(DRAWN).then_some(rng)
}

fn extreme(seed: u64, option: &OptionInfo) -> Option<String> {
    let mut rng = Rng::for_setting(seed, &format!("extreme {}", option.name));
    (!option.extremes.is_empty() && rng.chance(EXTREME)).then(|| (*rng.pick(option.extremes)).to_owned())
}

fn value(draw: OptionDistribution, rng: &mut Rng) -> String {
    match draw {
        OptionDistribution::OneOf(values) => (*rng.pick(values)).to_owned(),
        OptionDistribution::Uniform(min, max) => rng.between(min, max).to_string(),
        OptionDistribution::LogUniform(min, max) => rng.log_between(min, max).to_string(),
    }
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{FaultKind, FaultSelection};
    use ordalia_node::{FaultModel, SystemAssumptions, TimingModel};
    use ordalia_store::plan::{Rate, TestPlan};

    use super::super::tests::free;
    use super::*;

    const EVERY: OptionInfo = OptionInfo {
        distribution: Some(OptionDistribution::LogUniform(3, 300)),
        ..OptionInfo::new("every", "1000", "how rarely")
    };
    const CLOCKS: OptionInfo = OptionInfo {
        values: &["free", "trusted"],
        distribution: Some(OptionDistribution::OneOf(&["trusted"])),
        ..OptionInfo::new("clocks", "free", "whether clocks are trusted")
    };
    const FIXED: OptionInfo = OptionInfo::new("fixed", "1", "never drawn");

    /// A target whose guarantees depend on clocks if it trusts them.
    fn swarm(options: &'static [OptionInfo]) -> Swarm {
        let fault_model = |options: &BTreeMap<String, String>| {
            let clocks =
                if CLOCKS.text(options) == "trusted" { TimingModel::Bounded } else { TimingModel::Any };
            FaultModel {
                assumes: SystemAssumptions { clocks, ..SystemAssumptions::ASYNCHRONOUS },
                ..FaultModel::default()
            }
        };
        Swarm { options, fault_model, ..free() }
    }

    /// The drawn values of an option over many seeds.
    fn drawn(swarm: &Swarm, name: &str) -> Vec<Option<String>> {
        (0..400).map(|seed| swarm.test(seed).plan.options.get(name).cloned()).collect()
    }

    #[test]
    fn options_have_their_default_or_a_value_of_their_range() {
        let values = drawn(&swarm(&[EVERY, FIXED]), "every");
        let numbers: Vec<u64> = values.iter().flatten().map(|value| value.parse().unwrap()).collect();
        assert!((130..220).contains(&numbers.len()), "{}", numbers.len());
        assert!(numbers.iter().all(|number| (3..=300).contains(number)), "{numbers:?}");
        let small = numbers.iter().filter(|number| **number < 32).count();
        assert!(small > numbers.len() / 3, "{small} of {}", numbers.len());
        assert!(drawn(&swarm(&[EVERY, FIXED]), "fixed").iter().all(Option::is_none));
    }

    #[test]
    fn a_new_option_does_not_change_what_is_drawn_for_others() {
        assert_eq!(drawn(&swarm(&[EVERY]), "every"), drawn(&swarm(&[CLOCKS, EVERY]), "every"));
    }

    #[test]
    fn given_settings_are_never_drawn() {
        let options = BTreeMap::from([("every".to_owned(), "7".to_owned())]);
        let plan = TestPlan { options, keys: Some(2), rate: Some(Rate(None)), ..TestPlan::default() };
        let given = Swarm { plan, ..swarm(&[EVERY]) };
        for seed in 0..50 {
            let test = given.test(seed);
            assert_eq!((test.plan.options["every"].as_str(), test.randomized_options.len()), ("7", 0));
            assert_eq!((test.shape().keys, test.shape().bursts), (Some(2), None));
        }
    }

    #[test]
    fn drawn_options_and_faults_fit_together() {
        let clocks = swarm(&[CLOCKS]);
        let tests: Vec<_> = (0..400).map(|seed| clocks.test(seed)).collect();
        let (trusting, others): (Vec<_>, Vec<_>) =
            tests.iter().partition(|test| test.plan.options.contains_key("clocks"));
        let jump = |test: &&&crate::SimSettings| {
            test.schedule.faults.iter().any(|fault| fault.fault.kind() == FaultKind::Clock)
        };
        assert_eq!((trusting.iter().filter(jump).count(), others.iter().any(|test| jump(&test))), (0, true));
        let selection = Some(FaultSelection::new([FaultKind::Clock]));
        assert!(drawn(&Swarm { selection, ..clocks }, "clocks").iter().all(Option::is_none));
    }
}
