//! Plots that compare the runs of one seed: one line for each side, over the same time and the same faults.

use ordalia_history::FaultWindow;
use ordalia_history::verdict::{MetricUnit, OperationSource};

use super::figure::{Axis, Figure, Line, Panel, Point};
use super::picture::Picture;
use crate::palette::{self, ThemeColour};
use crate::quantiles::{Basis, LatencyWindows, Quantiles};
use crate::throughput::{Completions, Rates};

/// The average number of successful operations per window. With fewer, the lines would mostly show noise and gaps.
const OPERATIONS_PER_WINDOW: u64 = 25;

/// Returns the window width for a load of `load_ns` in which the slowest side completed `operations`. The load is divided into
/// 10 to 100 equal windows.
pub(crate) fn window_width_ns(load_ns: u64, operations: u64) -> u64 {
    (load_ns / (operations / OPERATIONS_PER_WINDOW).clamp(10, 100)).max(1)
}

/// The load phase of one side's run.
pub(crate) struct SideRun {
    /// The name of the side.
    pub name: String,
    /// The position of the side.
    pub side: usize,
    latencies: Vec<Option<Quantiles>>,
    rates: Vec<Rates>,
}

impl SideRun {
    /// Measures the complete windows within the first `load_ns`. The final phase is left out, because it is not rate-limited
    /// and would dwarf the load.
    pub(crate) fn new(
        name: String,
        side: usize,
        basis: Basis,
        history: &dyn OperationSource,
        load_ns: u64,
        width_ns: u64,
    ) -> Self {
        let mut latencies = LatencyWindows::with_width(basis, load_ns, width_ns, history.operation_count());
        let mut completions = Completions::with_width(load_ns, width_ns);
        history.each_of_clients(&mut |operation| {
            latencies.add(operation);
            completions.add(operation);
        });
        let windows = (load_ns / width_ns) as usize;
        let mut side_run = Self { name, side, latencies: latencies.quantiles(), rates: completions.rates() };
        side_run.latencies.truncate(windows);
        side_run.rates.truncate(windows);
        side_run
    }
}

/// The colours of the sides, in their order.
pub(crate) fn colour(side: usize) -> ThemeColour {
    const SIDE_COLOURS: [ThemeColour; 6] =
        [palette::BLUE, palette::ORANGE, palette::TEAL, palette::VIOLET, palette::PINK, palette::DELAY];
    SIDE_COLOURS[side % SIDE_COLOURS.len()]
}

/// Plots the throughput, the median latency and the p99 latency of a seed's runs.
pub(crate) fn pictures(
    seed: u64,
    side_runs: &[SideRun],
    faults: &[FaultWindow],
    basis: Basis,
    end_ns: u64,
    width_ns: u64,
) -> Vec<Picture> {
    let ms = |ns: u64| ns as f64 / 1e6;
    let picture = |name: &str, title: &str, unit, values: &dyn Fn(&SideRun) -> Vec<Option<f64>>| {
        let point = |(window, value): (usize, Option<f64>)| {
            Some(Point { x: (window as f64 + 0.5) * ms(width_ns), y: value?, ..Point::default() })
        };
        let line = |run: &SideRun| Line {
            label: run.name.clone(),
            style: run.side,
            is_theory: false,
            points: values(run).into_iter().enumerate().map(point).collect(),
        };
        let span = |fault: &FaultWindow| {
            (ms(fault.start_ns), ms(fault.end_ns.unwrap_or(end_ns)), fault.label.clone())
        };
        let spans = faults.iter().filter(|fault| fault.start_ns < end_ns).map(span).collect();
        let panel = Panel { title: String::new(), lines: side_runs.iter().map(line).collect(), spans };
        let x = Axis::around("time", [0.0, ms(end_ns)].into_iter(), MetricUnit::Milliseconds);
        let svg = Figure { x, y_title: title.to_owned(), unit, panels: vec![panel] }.render()?;
        Some(Picture::new(&format!("seed-{seed}-{name}"), title, "", svg))
    };
    let latency = |name: &str, quantile: fn(&Quantiles) -> u64| {
        let title = format!(
            "{name} latency{}",
            if basis == Basis::Intended { " from the intended start" } else { "" }
        );
        let values = |run: &SideRun| {
            run.latencies.iter().map(|window| Some(quantile(window.as_ref()?) as f64 / 1e3)).collect()
        };
        picture(name, &title, MetricUnit::Microseconds, &values)
    };
    let rates = |run: &SideRun| run.rates.iter().map(|rates| Some(rates.ok)).collect();
    let throughput =
        picture("throughput", "throughput of successful operations", MetricUnit::PerSecond, &rates);
    [throughput, latency("p50", |window| window.p50), latency("p99", |window| window.p99)]
        .into_iter()
        .flatten()
        .collect()
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::History;
    use serde_json::json;

    use super::*;

    const LOAD_NS: u64 = 5_000_000_000;

    /// A load of 20 reads per second, followed by a burst of final reads.
    fn slow_run() -> SideRun {
        let load = (0..100).map(|number| number * LOAD_NS / 100);
        let burst = (0..500).map(|number| LOAD_NS + 10 * number);
        let mut events = Vec::new();
        for start_ns in load.chain(burst) {
            for (time, kind) in [(start_ns, "invoke"), (start_ns + 5, "ok")] {
                let event = json!({"index": events.len(), "time": time, "process": 0, "type": kind, "f": "read", "value": null});
                events.push(serde_json::from_value(event).unwrap());
            }
        }
        SideRun::new(
            String::new(),
            0,
            Basis::Invocation,
            &History::new(events).unwrap(),
            LOAD_NS,
            window_width_ns(LOAD_NS, 100),
        )
    }

    #[test]
    fn the_final_reads_do_not_appear_in_the_throughput() {
        assert_eq!(Vec::from_iter(slow_run().rates.iter().map(|rates| rates.ok)), [20.0; 10]);
    }

    #[test]
    fn a_low_rate_leaves_no_gaps_in_the_latency() {
        assert_eq!(Vec::from_iter(slow_run().latencies.iter().map(Option::is_some)), [true; 10]);
    }
}
