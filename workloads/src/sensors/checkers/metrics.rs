//! The metrics of the rounds that began during the load.
//!
//! A round ends when its first sensor passes the barrier. The time since the previous round has ended is its sampling period plus
//! a *stall*, which is a few milliseconds in a healthy system.

use std::collections::BTreeMap;

use ordalia_history::verdict::MetricUnit::{Count, Milliseconds};
use ordalia_history::verdict::{Metric, MetricInputs, quantile};
use ordalia_history::{Operation, Outcome};

use super::node_events::sensor;
use crate::sensors::plan::PERIOD;
use crate::shared::operations::{number, text};

/// The successful steps of all sensors in one round.
#[derive(Default)]
struct Round<'a> {
    measures: Vec<&'a Operation>,
    waits: Vec<&'a Operation>,
}

fn length_ns(operation: &Operation) -> u64 {
    operation.completed_ns.unwrap_or(0).saturating_sub(operation.invoked_ns)
}

/// The periods that each sensor has applied, with their times, in nanoseconds.
type Periods<'a> = BTreeMap<&'a str, Vec<(u64, u64)>>;

impl Round<'_> {
    /// Returns when the first sensor arrived at the barrier, and when the first and the last one passed it.
    fn times(&self) -> Option<[u64; 3]> {
        let passes = self.waits.iter().filter_map(|wait| wait.completed_ns);
        Some([self.waits.iter().map(|wait| wait.invoked_ns).min()?, passes.clone().min()?, passes.max()?])
    }

    /// Returns the longest time for which a sensor had to sample. A fault can stretch a measurement, so that is the period which
    /// the sensor has applied, or else the round's shortest measurement.
    fn period_ns(&self, periods: &Periods<'_>) -> Option<u64> {
        let shortest_ns = self.measures.iter().map(|measure| length_ns(measure)).min()?;
        let needed_ns = |measure: &&Operation| {
            let applied = sensor(measure).and_then(|name| periods.get(name)).map_or(&[][..], Vec::as_slice);
            let [first, last] = [measure.invoked_ns, measure.completed_ns.unwrap_or(0)]
                .map(|time| applied.partition_point(|(applied_ns, _)| *applied_ns <= time));
            let in_force =
                applied[first.saturating_sub(1)..last.max(first)].iter().map(|(_, period_ns)| *period_ns);
            let default_ns = (first == 0).then_some(shortest_ns);
            in_force.chain(default_ns).max().unwrap_or(shortest_ns).min(length_ns(measure))
        };
        self.measures.iter().map(needed_ns).max()
    }
}

pub(super) fn metrics(run: &MetricInputs<'_>) -> Vec<Metric> {
    let mut rounds = BTreeMap::<u64, Round<'_>>::new();
    let mut periods = Periods::new();
    for operation in run.history.operations.iter().filter(|operation| operation.outcome == Outcome::Ok) {
        match (operation.f.as_str(), number(operation, "round"), sensor(operation)) {
            ("measure", Some(round), _) => rounds.entry(round).or_default().measures.push(operation),
            ("wait", Some(round), _) => rounds.entry(round).or_default().waits.push(operation),
            ("configured", _, Some(name)) if text(operation, "name") == Some(PERIOD) => {
                let period =
                    number(operation, "value").map(|ms| (operation.invoked_ns, ms.saturating_mul(1_000_000)));
                periods.entry(name).or_default().extend(period);
            }
            _ => {}
        }
    }

    let (mut latencies_ns, mut spreads_ns, mut waits_ns) = (Vec::new(), Vec::new(), Vec::new());
    let (mut missed, mut longest_stall_ns) = (0, 0);
    let mut add_gap = |from_ns: u64, until_ns: u64, period_ns: u64| {
        let stall_ns = until_ns.min(run.load_ns).saturating_sub(from_ns).saturating_sub(period_ns);
        longest_stall_ns = stall_ns.max(longest_stall_ns);
        missed += stall_ns.checked_div(period_ns).unwrap_or(0);
    };
    let mut previous_ns = run.load("measure").next().map_or(0, |first| first.invoked_ns);
    let mut period_ns = rounds.values().find_map(|round| round.period_ns(&periods)).unwrap_or(0);
    for round in rounds.values() {
        let Some([arrived_ns, ended_ns, left_ns]) = round.times() else { continue };
        period_ns = round.period_ns(&periods).unwrap_or(period_ns);
        add_gap(previous_ns, ended_ns, period_ns);
        previous_ns = ended_ns.max(previous_ns);
        if arrived_ns < run.load_ns {
            latencies_ns.push(left_ns.saturating_sub(arrived_ns));
            spreads_ns.push(left_ns - ended_ns);
            waits_ns.extend(
                round.waits.iter().filter(|wait| wait.invoked_ns < run.load_ns).map(|wait| length_ns(wait)),
            );
        }
    }
    // The sensors may have stopped for good.
    add_gap(previous_ns, run.load_ns, period_ns);

    for values in [&mut latencies_ns, &mut spreads_ns, &mut waits_ns] {
        values.sort_unstable();
    }
    // The load may be shorter than one period.
    let if_measured =
        |value: u64| if latencies_ns.is_empty() && longest_stall_ns == 0 { f64::NAN } else { value as f64 };
    let duration = |name, title, values_ns: &[u64], share| {
        Metric::cost(
            name,
            title,
            Milliseconds,
            quantile(values_ns, share).map_or(f64::NAN, |ns| ns as f64 / 1e6),
        )
    };
    vec![
        duration("round_latency_p50_ms", "median round latency", &latencies_ns, 0.5),
        Metric::cost(
            "missed_rounds",
            "missed rounds",
            Count,
            if period_ns > 0 { if_measured(missed) } else { f64::NAN },
        ),
        Metric::cost("longest_stall_ms", "longest stall", Milliseconds, if_measured(longest_stall_ns) / 1e6),
        duration("sensor_spread_p50_ms", "median spread between sensors", &spreads_ns, 0.5),
        duration("round_latency_p99_ms", "p99 round latency", &latencies_ns, 0.99),
        duration("sensor_spread_p99_ms", "p99 spread between sensors", &spreads_ns, 0.99),
        Metric::quality("rounds", "rounds under load", Count, latencies_ns.len() as f64),
        Metric::quality("barrier_waits", "waits at the barrier", Count, waits_ns.len() as f64),
        duration("barrier_wait_p50_ms", "median wait at the barrier", &waits_ns, 0.5),
        duration("barrier_wait_p99_ms", "p99 wait at the barrier", &waits_ns, 0.99),
    ]
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::History;
    use serde_json::json;

    use super::*;

    /// Measures two sensors with a period of 100 ms, whose rounds end at these times. The second passes 2 ms after the first.
    fn headlines(ends_ms: &[u64], load_ms: u64) -> Vec<f64> {
        let mut steps = Vec::new();
        for (round, (start, end)) in [&0].into_iter().chain(ends_ms).zip(ends_ms).enumerate() {
            for process in 0..2 {
                let start = start + 2 * process;
                let value = json!({"sensor": format!("n{process}"), "round": round});
                let times = [
                    (start, "measure", "invoke"),
                    (start + 100, "measure", "ok"),
                    (start + 100, "wait", "invoke"),
                    (end + 2 * process, "wait", "ok"),
                ];
                steps.extend(times.map(|(ms, f, kind)| (ms, json!({"time": ms * 1_000_000, "process": process, "type": kind, "f": f, "value": value}))));
            }
        }
        steps.sort_by_key(|(ms, _)| *ms);
        let events = steps.into_iter().enumerate().map(|(index, (_, mut event))| {
            event["index"] = json!(index);
            serde_json::from_value(event).unwrap()
        });
        let history = History::new(events.collect()).unwrap();
        let measured = metrics(&MetricInputs {
            history: &history,
            nodes: 2,
            load_ns: load_ms * 1_000_000,
            messages: None,
        });
        measured[..4].iter().map(|metric| metric.value).collect()
    }

    #[test]
    fn a_stall_counts_beyond_the_sampling_period_and_until_the_end_of_the_load() {
        assert_eq!(headlines(&[110, 220, 330], 340), [12.0, 0.0, 10.0, 2.0]);
        assert_eq!(headlines(&[110, 2_920, 3_030], 3_040), [12.0, 27.0, 2_710.0, 2.0]);
        assert_eq!(headlines(&[110, 220, 330], 1_000), [12.0, 5.0, 570.0, 2.0]);
    }
}
