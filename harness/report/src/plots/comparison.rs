//! Plots that compare the runs of one seed: one line for each side, over the same time and the same faults.

use ordalia_history::FaultWindow;
use ordalia_history::verdict::OperationSource;
use plotters::prelude::*;

use super::frame::{Axis, Chart, DrawResult, Frame, LegendSymbol, legend};
use super::latency_over_time::broken_line;
use super::raw_latency::{LogSpan, logarithm, span};
use crate::palette::{self, ThemeColour};
use crate::quantiles::{Basis, LatencyWindows, Quantiles};
use crate::throughput::{Completions, Rates};
use crate::{ReportError, format};

/// The heights of the plotting areas.
const LATENCY_HEIGHT: f64 = 190.0;
const THROUGHPUT_HEIGHT: f64 = 170.0;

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
    /// The colour of the side.
    pub colour: ThemeColour,
    latencies: Vec<Option<Quantiles>>,
    rates: Vec<Rates>,
}

impl SideRun {
    /// Measures the complete windows within the first `load_ns`. The final phase is left out, because it is not rate-limited
    /// and would dwarf the load.
    pub(crate) fn new(
        name: String,
        colour: ThemeColour,
        history: &dyn OperationSource,
        load_ns: u64,
        width_ns: u64,
    ) -> Self {
        let mut latencies =
            LatencyWindows::with_width(Basis::Invocation, load_ns, width_ns, history.operation_count());
        let mut completions = Completions::with_width(load_ns, width_ns);
        history.each_of_clients(&mut |operation| {
            latencies.add(operation);
            completions.add(operation);
        });
        let windows = (load_ns / width_ns) as usize;
        let mut side_run =
            Self { name, colour, latencies: latencies.quantiles(), rates: completions.rates() };
        side_run.latencies.truncate(windows);
        side_run.rates.truncate(windows);
        side_run
    }
}

/// A plot of all sides.
pub(crate) struct Picture {
    /// The heading of the plot.
    pub title: &'static str,
    /// The element for the page.
    pub svg: String,
}

/// The colours of the sides, in their order.
pub(crate) fn colour(side: usize) -> ThemeColour {
    const SIDE_COLOURS: [ThemeColour; 6] =
        [palette::BLUE, palette::ORANGE, palette::TEAL, palette::VIOLET, palette::PINK, palette::DELAY];
    SIDE_COLOURS[side % SIDE_COLOURS.len()]
}

/// The plots: throughput, median latency, and the 99th percentile of latency.
pub(crate) fn pictures(
    side_runs: &[SideRun],
    faults: &[FaultWindow],
    end_ns: u64,
    width_ns: u64,
) -> Result<Vec<Picture>, ReportError> {
    let mut pictures = vec![rates(side_runs, faults, end_ns)?];
    let metrics: [Metric; 2] = [("p50 latency", |window| window.p50), ("p99 latency", |window| window.p99)];
    for metric in metrics {
        // Each quantile has its own axis, so that outliers do not flatten the median.
        let windows = side_runs.iter().flat_map(|side_run| side_run.latencies.iter().flatten());
        if let Some(y) = span(windows.map(metric.1)) {
            pictures.push(latency(side_runs, faults, end_ns, width_ns, &y.with_two_ticks(), metric)?);
        }
    }
    Ok(pictures)
}

/// A quantile with its heading.
type Metric = (&'static str, fn(&Quantiles) -> u64);

fn latency(
    side_runs: &[SideRun],
    faults: &[FaultWindow],
    end_ns: u64,
    width: u64,
    y: &LogSpan,
    (title, metric): Metric,
) -> Result<Picture, ReportError> {
    let frame = Frame::new(0, end_ns, LATENCY_HEIGHT, faults);
    let lines: Vec<(ThemeColour, LinePoints)> = side_runs
        .iter()
        .map(|side_run| {
            let point = |(at, window): (usize, &Option<Quantiles>)| {
                let middle = (at as f64 + 0.5) * width as f64;
                window.as_ref().map(|window| (middle, logarithm(metric(window))))
            };
            (side_run.colour, side_run.latencies.iter().enumerate().map(point).collect())
        })
        .collect();
    let draw = |chart: &mut Chart<'_>| {
        lines.iter().try_for_each(|(colour, points)| broken_line(chart, *colour, points))
    };
    let svg = frame.compose("comparison", y.axis(), draw, &legend(&entries(side_runs)))?;
    Ok(Picture { title, svg: palette::with_variables(&svg) })
}

/// The points of a line, in order; `None` for a window without a value.
type LinePoints = Vec<Option<(f64, f64)>>;

fn rates(side_runs: &[SideRun], faults: &[FaultWindow], end_ns: u64) -> Result<Picture, ReportError> {
    let of = |side_run: &SideRun| -> Vec<(f64, f64)> {
        side_run.rates.iter().map(|rates| (rates.at_ns, rates.ok)).collect()
    };
    let lines: Vec<(ThemeColour, Vec<(f64, f64)>)> =
        side_runs.iter().map(|side_run| (side_run.colour, of(side_run))).collect();
    let top = lines.iter().flat_map(|(_, points)| points).map(|point| point.1).fold(1.0, f64::max) * 1.05;
    let frame = Frame::new(0, end_ns, THROUGHPUT_HEIGHT, faults);
    let y = Axis::round(0.0, top, 4.0, |rate| format!("{}/s", format::count(rate.round().max(0.0) as u64)));
    let draw = |chart: &mut Chart<'_>| -> DrawResult {
        for (colour, points) in &lines {
            chart.draw_series(LineSeries::new(points.iter().copied(), colour.rgb().stroke_width(2)))?;
        }
        Ok(())
    };
    let svg = frame.compose("comparison", y, draw, &legend(&entries(side_runs)))?;
    Ok(Picture { title: "throughput of successful operations", svg: palette::with_variables(&svg) })
}

fn entries(side_runs: &[SideRun]) -> Vec<(String, ThemeColour, LegendSymbol)> {
    side_runs
        .iter()
        .map(|side_run| (format::shorten(&side_run.name, 40), side_run.colour, LegendSymbol::Line))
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
            colour(0),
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
