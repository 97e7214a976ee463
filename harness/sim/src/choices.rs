//! A test's sampled settings by name, for display and for comparing seeds.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_store::plan::span;

use crate::{Latency, SimSettings};

/// Maps each of a test's settings to its value, or to several values, as with fault kinds.
pub type SampledSettings = BTreeMap<String, BTreeSet<String>>;

impl SimSettings {
    /// Lists all settings that a seed can randomize. Settings with their default value may be omitted.
    pub fn choices(&self) -> SampledSettings {
        let shape = self.shape();
        let environment = &self.environment;
        let number = |number: Option<u64>| number.map(|number| number.to_string());
        let own = [
            ("nodes", Some(self.nodes().to_string())),
            ("clients", Some(self.concurrency().to_string())),
            ("rate", Some(self.rate().map_or("max".to_owned(), |rate| rate.to_string()))),
            ("keys", number(shape.keys)),
            ("max-writes-per-key", number(shape.max_writes_per_key)),
            ("rotate-leaders", self.plan.rotate_leaders.then(|| "yes".to_owned())),
            ("targeted-reads", self.plan.targeted_reads.then(|| "yes".to_owned())),
            ("value-size", number(shape.value_bytes)),
            ("burst-every-ms", number(shape.bursts.map(|bursts| bursts.every_ms))),
            ("burst-ms", number(shape.bursts.map(|bursts| bursts.for_ms))),
            ("client-timeout-ms", Some(span::in_ms(self.client_timeout()).to_string())),
            ("link-us", Some(range(&environment.link))),
            ("disk-us", Some(range(&environment.sync))),
            ("drift-ppm", Some(environment.drift_ppm.to_string())),
        ];
        let own = own.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));
        let options = self.plan.options.clone().into_iter();
        let kinds = self.schedule.faults.iter().map(|fault| fault.fault.kind().name().to_owned());
        let kinds = kinds.map(|kind| ("faults".to_owned(), kind));
        let mut choices = SampledSettings::new();
        for (name, value) in own.chain(options).chain(kinds) {
            choices.entry(name).or_default().insert(value);
        }
        choices
    }

    /// Formats the sampled settings on one line: `clients=8 faults=kill,pause nodes=4 …`.
    pub fn described(&self) -> String {
        let choice = |(name, values): (String, BTreeSet<String>)| {
            format!("{name}={}", values.into_iter().collect::<Vec<_>>().join(","))
        };
        self.choices().into_iter().map(choice).collect::<Vec<_>>().join(" ")
    }
}

/// The usual latencies, without the rare long ones, in microseconds.
fn range(latency: &Latency) -> String {
    let Latency { min_ns, spread_ns, .. } = latency;
    format!("{}-{}", min_ns / 1_000, min_ns.saturating_add(*spread_ns) / 1_000)
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{Kill, Role, Schedule, Targets, TimedFault};

    use super::*;

    #[test]
    fn choices_are_listed_by_name() {
        let kill = TimedFault::new(100, 100, Kill { targets: Targets::Role(Role::Leader) });
        let mut test = SimSettings::under(Schedule::new(3, None, vec![kill]));
        test.plan.options.insert("snapshot-every".to_owned(), "4".to_owned());
        test.plan.keys = Some(7);
        let expected = "client-timeout-ms=500 clients=3 disk-us=200-1000 drift-ppm=50 faults=kill keys=7 \
                        link-us=100-300 nodes=3 rate=max snapshot-every=4";
        assert_eq!(test.described(), expected);
    }
}
