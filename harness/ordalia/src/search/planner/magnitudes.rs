//! Chooses what is larger than usual in a test. The more tests a lead has had, the larger it becomes.

use std::time::Duration;

use ordalia_judge::Requirement;

use super::{MAX_EARLY_ATTEMPTS, Magnitude, Planner};
use crate::run::fitting::RANDOMIZED_TIME_LIMIT;
use crate::run::{Focus, Lead};
use crate::search::SearchTestResult;

/// The value sizes, in bytes. They span several pages, exceed a 16-bit length, and come close to common request limits.
const VALUE_BYTES: [u64; 3] = [16_000, 100_000, 500_000];
/// The data volumes, in bytes. Many stores compact their logs at 4 MB or at 64 MB.
const VOLUME_BYTES: [u64; 2] = [8_000_000, 80_000_000];
/// How long small keys are written before the load, in seconds. The system's speed decides how many rows and log entries that makes.
const KEY_SECONDS: [u64; 3] = [3, 10, 30];
/// The number of keys whose writing shows that speed.
const FIRST_KEYS: u64 = 500;
/// The process ages and the outages, in seconds.
const AGE_SECONDS: [u64; 4] = [20, 60, 180, 600];
const OUTAGE_SECONDS: [u64; 4] = [10, 30, 90, 300];

/// The tests of a lead take this many turns before their magnitudes grow.
const TURNS: usize = 3;

impl Planner<'_> {
    /// Returns the magnitude for the next test of a lead.
    pub(super) fn magnitude(&self, lead: &Lead) -> Option<Magnitude> {
        let count = self.attempts_of(lead).count();
        let level = count / TURNS;
        match (lead.focus, count % TURNS) {
            (Focus::Contention, 0) if level > 0 && self.limits.may_choose_times => {
                self.age(level).or_else(|| self.values(0))
            }
            (Focus::Storage, _)
                if count > 0
                    && let Some(volume) = self.volume_to_compact() =>
            {
                Some(volume)
            }
            (Focus::Outage, _) => Some(Magnitude::Outage(self.affordable(&OUTAGE_SECONDS, count / 2))),
            (Focus::DiskErrors, 0 | 1) | (Focus::Contention, 1 | 2) => self.values(0),
            (Focus::Storage, 1) | (Focus::DiskErrors | Focus::Protocol, 2) => self.values(level + 1),
            (Focus::Maintenance, _) => self.keys(if count % 2 == 1 { KEY_SECONDS.len() } else { 0 }),
            (Focus::Storage, 2) if level % 2 == 1 => self.keys(level / 2).or_else(|| self.volume(level)),
            (Focus::Storage, 2) => self.volume(level),
            (Focus::Protocol, 1) if level % 2 == 1 => self.volume(level - 1),
            (Focus::Protocol, 1) if level > 0 => self.keys(level / 2 - 1),
            _ => None,
        }
    }

    /// Whether so many seconds leave most of the remaining budget to other tests.
    fn can_afford(&self, seconds: u64) -> bool {
        3 * seconds <= self.limits.remaining.as_secs()
    }

    /// The longest affordable time up to `level`, but at least the first one.
    fn affordable(&self, seconds: &[u64], level: usize) -> u64 {
        let fitting = seconds.iter().take(level + 1).rfind(|time| self.can_afford(**time));
        *fitting.unwrap_or(&seconds[0])
    }

    /// Whether the system has compacted no file so far, although the tests would have shown it.
    fn lacks_compaction(&self) -> bool {
        let results = self.attempts.iter().filter_map(|attempt| attempt.result);
        let entries = results.flat_map(|tested| &tested.coverage).flat_map(|coverage| &coverage.requirements);
        let compactions = entries.filter(|entry| entry.requirement == Requirement::Compaction);
        compactions.map(|entry| entry.observed).max() == Some(0)
    }

    /// The largest volume, if only that can make the system compact its files, and no test has had one.
    fn volume_to_compact(&self) -> Option<Magnitude> {
        let has_had_volume = self.count(|choice| matches!(choice.magnitude, Some(Magnitude::Volume(_)))) > 0;
        if has_had_volume || !self.lacks_compaction() {
            return None;
        }
        self.volume(VOLUME_BYTES.len())
    }

    /// The next process age, unless other tests have come close to it anyway.
    fn age(&self, level: usize) -> Option<Magnitude> {
        let seconds = self.affordable(&AGE_SECONDS, level);
        let mut results = self.attempts.iter().filter_map(|attempt| attempt.result);
        let is_reached = results.any(|tested| tested.process_age() * 10 >= Duration::from_secs(seconds) * 9);
        (!is_reached).then_some(Magnitude::Age(seconds))
    }

    /// Values of at most the size with this index, or a probe if the system has not yet shown that it accepts them.
    fn values(&self, index: usize) -> Option<Magnitude> {
        let has_workload = self.space.workloads.iter().any(|workload| workload.takes_large_values);
        if !self.space.takes_large_data || !has_workload || self.space.plan.value_size.is_some() {
            return None;
        }
        let is_exceeded = |size: u64| {
            self.has_exceeded(
                |past| matches!(past, Magnitude::Values(own) | Magnitude::ValueProbe(own) if own <= size),
            )
        };
        let size = *VALUE_BYTES.iter().take(index + 1).rfind(|size| !is_exceeded(**size))?;

        let probe = Some(Magnitude::ValueProbe(size));
        let probes = Vec::from_iter(self.attempts.iter().filter(|attempt| attempt.choice.magnitude == probe));
        if self.attempts.iter().filter_map(|attempt| attempt.result).any(|tested| tested.has_written(size)) {
            return Some(Magnitude::Values(size));
        }
        let is_pending = probes.iter().any(|attempt| attempt.result.is_none());
        if is_pending || probes.len() >= MAX_EARLY_ATTEMPTS { None } else { probe }
    }

    /// The largest volume up to `level` for which there is enough time and disk space.
    fn volume(&self, level: usize) -> Option<Magnitude> {
        let has_workload = self.space.workloads.iter().any(|workload| workload.takes_preload());
        if !self.space.takes_large_data || !has_workload || !self.limits.may_choose_volume {
            return None;
        }
        // Until a preload has shown how fast the system is, only the smallest volume is safe.
        let rate = self.median_rate(|tested| tested.preload_rate);
        let is_possible = |size: u64| {
            let seconds = rate.map_or(0, |rate| size / rate.max(1));
            (rate.is_some() || size == VOLUME_BYTES[0])
                && self.can_afford(seconds)
                && (self.limits.has_room_for)(size * u64::from(self.limits.nodes))
                && !self.has_exceeded(|past| matches!(past, Magnitude::Volume(own) if own <= size))
        };
        VOLUME_BYTES.into_iter().take(level + 1).rfind(|size| is_possible(*size)).map(Magnitude::Volume)
    }

    /// As many small keys as the system accepts in the affordable time up to `level`.
    fn keys(&self, level: usize) -> Option<Magnitude> {
        let is_open = self.limits.may_choose_volume && self.space.plan.preload_keys.is_none();
        if !self.space.takes_keys || !is_open || self.has_exceeded(|past| matches!(past, Magnitude::Keys(_)))
        {
            return None;
        }
        let rate = self.median_rate(|tested| tested.key_rate);
        // The load may take as long again.
        let seconds = self.affordable(&KEY_SECONDS.map(|seconds| 2 * seconds), level) / 2;
        let keys = rate.map_or(FIRST_KEYS, |rate| rate.max(1) * seconds);
        Some(Magnitude::Keys(keys.next_multiple_of(100)))
    }

    /// Returns the length of a load that is worth its preload, if that is longer than usual. Other leads have the length of their
    /// episodes, but administrative operations can be repeated for any time.
    pub(super) fn load_seconds(&self, lead: &Lead, magnitude: Option<Magnitude>) -> Option<u64> {
        let Some(Magnitude::Keys(keys)) = magnitude else { return None };
        let seconds = keys / self.median_rate(|tested| tested.key_rate)?.max(1);
        let is_open = lead.focus == Focus::Maintenance && self.limits.may_choose_times;
        (is_open && seconds > RANDOMIZED_TIME_LIMIT.as_secs()).then_some(seconds)
    }

    /// The median rate of the preloads so far. Most of them are brief, so their rates vary widely.
    fn median_rate(&self, rate: impl Fn(&SearchTestResult) -> Option<u64>) -> Option<u64> {
        let mut rates = Vec::from_iter(self.attempts.iter().filter_map(|attempt| rate(attempt.result?)));
        rates.sort_unstable();
        rates.get(rates.len() / 2).copied()
    }

    /// Whether a test with a matching magnitude has exceeded a limit of the system.
    fn has_exceeded(&self, is_matching: impl Fn(Magnitude) -> bool) -> bool {
        let mut results = self.attempts.iter().filter_map(|attempt| attempt.result);
        results.any(|tested| tested.exceeds_limit && tested.choice.magnitude.is_some_and(&is_matching))
    }
}
