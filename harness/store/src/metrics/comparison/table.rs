//! The rows of the table.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::{Better, Figure};

use super::{Entry, Middle, Row, Unit};
use crate::metrics::faults::Mark;
use crate::metrics::statistics::{median, paired_difference};
use crate::metrics::{AfterFault, Figures, Quantiles};

/// A figure with a row in the comparison.
#[derive(Clone, Copy, Debug)]
pub struct FigureInfo {
    /// Its name in `compare.json`.
    pub name: &'static str,
    /// Its title.
    pub title: &'static str,
    /// Its unit.
    pub unit: Unit,
    /// Which way is better.
    pub better: Better,
    /// The figure of a run; `None` if the run has none.
    pub of: fn(&Figures) -> Option<f64>,
}

const fn info(
    name: &'static str,
    title: &'static str,
    unit: Unit,
    better: Better,
    of: fn(&Figures) -> Option<f64>,
) -> FigureInfo {
    FigureInfo { name, title, unit, better, of }
}

fn latency(figures: &Figures, of: fn(&Quantiles) -> f64) -> Option<f64> {
    figures.latency.map(|latency| of(&latency.invocation))
}

/// The median recovery time after all starts, or after all heals, of a run.
fn recovery(figures: &Figures, mark: Mark) -> Option<f64> {
    let marks = figures.after.iter().filter(|after| after.phase == mark);
    median(&marks.filter_map(|after| after.recovery_ms).collect::<Vec<_>>())
}

use Better::{Higher, Lower, Neither};
use Unit::{BytesPerOperation, Count, Fraction, Microseconds, Milliseconds, PerOperation, PerSecond};

/// The figures of a run as a whole, in the order of the table.
pub const FIGURES: [FigureInfo; 19] = [
    info("ok_per_s", "throughput", PerSecond, Higher, |run| Some(run.ok_per_s)),
    info("p50_us", "p50 latency", Microseconds, Lower, |run| latency(run, |all| all.p50_us)),
    info("p99_us", "p99 latency", Microseconds, Lower, |run| latency(run, |all| all.p99_us)),
    info("p999_us", "p99.9 latency", Microseconds, Lower, |run| latency(run, |all| all.p999_us)),
    info("max_us", "maximum latency", Microseconds, Lower, |run| latency(run, |all| all.max_us)),
    info("intended_p99_us", "p99 latency from the intended start", Microseconds, Lower, |run| {
        run.latency?.intended.map(|all| all.p99_us)
    }),
    info("availability", "availability", Fraction, Higher, |run| Some(run.availability)),
    info("unavailable_ms", "unavailable in total", Milliseconds, Lower, |run| {
        Some(run.unavailable_ms as f64)
    }),
    info("longest_outage_ms", "longest outage", Milliseconds, Lower, |run| {
        Some(run.longest_outage_ms as f64)
    }),
    info("recovery_start_ms", "recovery after a fault", Milliseconds, Lower, |run| {
        recovery(run, Mark::Start)
    }),
    info("recovery_heal_ms", "recovery after a heal", Milliseconds, Lower, |run| recovery(run, Mark::Heal)),
    info("heal_ms", "recovery at the end", Milliseconds, Lower, |run| run.heal_ms.map(|ms| ms as f64)),
    info("messages_per_op", "messages per operation", PerOperation, Lower, |run| run.messages_per_op),
    info("bytes_per_op", "bytes per operation", BytesPerOperation, Lower, |run| run.bytes_per_op),
    info("fsyncs_per_op", "fsyncs per operation", PerOperation, Lower, |run| run.fsyncs_per_op),
    info("elections", "elections", Count, Neither, |run| run.elections.map(|number| number as f64)),
    info("ok", "ok", Count, Higher, |run| Some(run.ok as f64)),
    info("fail", "fail", Count, Neither, |run| Some(run.fail as f64)),
    info("info", "info (unknown outcome)", Count, Lower, |run| Some(run.info as f64)),
];

/// The rows of whole runs, and those after faults.
pub(super) fn rows(sides: usize, entries: &[Entry]) -> (Vec<Row>, Vec<Row>) {
    let whole = FIGURES.iter().map(|figure| {
        let head = (figure.name.to_owned(), figure.title.to_owned(), figure.unit, figure.better);
        row(sides, entries, head, |entry| (figure.of)(&entry.figures))
    });
    let kinds: BTreeSet<(&str, Mark)> = entries
        .iter()
        .flat_map(|entry| entry.figures.after.iter().map(|after| (after.kind.as_str(), after.phase)))
        .collect();
    let after = kinds.into_iter().flat_map(|(kind, mark)| after_rows(sides, entries, kind, mark));
    (workload_rows(sides, entries).into_iter().chain(whole).collect(), after.collect())
}

/// The rows of the figures that the checkers have measured.
fn workload_rows(sides: usize, entries: &[Entry]) -> Vec<Row> {
    let mut seen = BTreeSet::new();
    let figures =
        entries.iter().flat_map(|entry| &entry.verdict.figures).filter(|figure| seen.insert(&figure.name));
    let of_figure = |Figure { name, title, unit, better, .. }: &Figure| {
        let value = |entry: &Entry| Some(entry.verdict.figures.iter().find(|own| own.name == *name)?.value);
        row(sides, entries, (name.clone(), title.clone(), *unit, *better), value)
    };
    figures.map(of_figure).collect()
}

/// The two rows for the time after one kind of fault, or after its heals.
fn after_rows(sides: usize, entries: &[Entry], kind: &str, mark: Mark) -> [Row; 2] {
    let (name, word) = match mark {
        Mark::Start => ("start", "after it began"),
        Mark::Heal => ("heal", "after its heal"),
    };
    let of = |entry: &Entry, value: fn(&AfterFault) -> Option<f64>| {
        let marks = entry.figures.after.iter().filter(|after| after.kind == kind && after.phase == mark);
        marks.filter_map(value).collect::<Vec<f64>>()
    };
    let head = |figure: &str, title: &str| {
        (format!("{figure}/{kind}/{name}"), format!("{kind}: {title} {word}"), Milliseconds, Lower)
    };
    let unavailable = |entry: &Entry| {
        let all = of(entry, |after| Some(after.unavailable_ms));
        (!all.is_empty()).then(|| all.iter().sum::<f64>() / all.len() as f64)
    };
    [
        row(sides, entries, head("unavailable_ms", "unavailable"), unavailable),
        row(sides, entries, head("recovery_ms", "recovery"), |entry| {
            median(&of(entry, |after| after.recovery_ms))
        }),
    ]
}

fn row(
    sides: usize,
    entries: &[Entry],
    (figure, title, unit, better): (String, String, Unit, Better),
    of: impl Fn(&Entry) -> Option<f64>,
) -> Row {
    let by_side: Vec<BTreeMap<u64, f64>> = (0..sides)
        .map(|side| {
            let own = entries.iter().filter(|entry| entry.side == side);
            own.filter_map(|entry| Some((entry.info.seed, of(entry)?))).collect()
        })
        .collect();
    let seed = bootstrap_seed(&figure);
    let difference = |other: &BTreeMap<u64, f64>| {
        let first = by_side.first().into_iter().flatten();
        let pairs = first.filter_map(|(seed, value)| Some((*value, *other.get(seed)?)));
        paired_difference(&pairs.collect::<Vec<_>>(), seed)
    };
    Row {
        differences: by_side.iter().skip(1).map(difference).collect(),
        sides: by_side.iter().map(|values| Middle::of(values.values().copied())).collect(),
        figure,
        title,
        unit,
        better,
    }
}

/// A different bootstrap seed for each figure, so that the intervals are independent (FNV-1a).
fn bootstrap_seed(figure: &str) -> u64 {
    figure.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
    })
}
