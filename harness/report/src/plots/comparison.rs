//! Plots that compare the runs of one seed: one line for each side, over the same time and the same faults.

use ordalia_history::FaultWindow;
use plotters::prelude::*;

use super::frame::{Axis, Chart, Drawn, Frame, LegendSymbol, legend};
use super::latency_over_time::broken_line;
use super::raw_latency::{LogSpan, logarithm, span};
use crate::palette::{self, ThemeColour};
use crate::quantiles::{Basis, Quantiles, extremes, window_ns};
use crate::statistics::Statistics;
use crate::throughput::Rates;
use crate::{ReportError, format};

/// The heights of the plotting areas.
const LATENCY_HEIGHT: f64 = 190.0;
const THROUGHPUT_HEIGHT: f64 = 170.0;

/// The run of one side.
pub(crate) struct SideRun {
    /// The name of the side.
    pub name: String,
    /// The colour of the side.
    pub ink: ThemeColour,
    latencies: Vec<Option<Quantiles>>,
    rates: Vec<Rates>,
}

impl SideRun {
    /// The statistics of all sides must have the same end, so that they have the same windows.
    pub(crate) fn new(name: String, ink: ThemeColour, statistics: &Statistics) -> Self {
        let latencies = statistics.windows[Basis::Invocation as usize].quantiles();
        Self { name, ink, latencies, rates: statistics.completions.rates() }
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
pub(crate) fn ink(side: usize) -> ThemeColour {
    const INKS: [ThemeColour; 6] =
        [palette::BLUE, palette::ORANGE, palette::TEAL, palette::VIOLET, palette::PINK, palette::DELAY];
    INKS[side % INKS.len()]
}

/// The plots: throughput, median latency, and the 99th percentile of latency.
pub(crate) fn pictures(
    side_runs: &[SideRun],
    faults: &[FaultWindow],
    end_ns: u64,
) -> Result<Vec<Picture>, ReportError> {
    let width = window_ns(end_ns);
    let mut pictures = vec![rates(side_runs, faults, end_ns)?];
    if let Some(y) = span(side_runs.iter().flat_map(|side_run| extremes(&side_run.latencies))) {
        pictures.push(latency(side_runs, faults, end_ns, width, &y, ("p50 latency", |window| window.p50))?);
        pictures.push(latency(side_runs, faults, end_ns, width, &y, ("p99 latency", |window| window.p99))?);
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
    let lines: Vec<(ThemeColour, Broken)> = side_runs
        .iter()
        .map(|side_run| {
            let point = |(at, window): (usize, &Option<Quantiles>)| {
                let middle = (at as f64 + 0.5) * width as f64;
                window.as_ref().map(|window| (middle, logarithm(metric(window))))
            };
            (side_run.ink, side_run.latencies.iter().enumerate().map(point).collect())
        })
        .collect();
    let draw =
        |chart: &mut Chart<'_>| lines.iter().try_for_each(|(ink, points)| broken_line(chart, *ink, points));
    let svg = frame.compose("comparison", y.axis(), draw, &legend(&entries(side_runs)))?;
    Ok(Picture { title, svg: palette::with_variables(&svg) })
}

/// The points of a line, in order; `None` for a window without a value.
type Broken = Vec<Option<(f64, f64)>>;

fn rates(side_runs: &[SideRun], faults: &[FaultWindow], end_ns: u64) -> Result<Picture, ReportError> {
    let of = |side_run: &SideRun| -> Vec<(f64, f64)> {
        side_run.rates.iter().map(|rates| (rates.at_ns, rates.ok)).collect()
    };
    let lines: Vec<(ThemeColour, Vec<(f64, f64)>)> =
        side_runs.iter().map(|side_run| (side_run.ink, of(side_run))).collect();
    let top = lines.iter().flat_map(|(_, points)| points).map(|point| point.1).fold(1.0, f64::max) * 1.05;
    let frame = Frame::new(0, end_ns, THROUGHPUT_HEIGHT, faults);
    let y = Axis::round(0.0, top, 4.0, |rate| format!("{}/s", format::count(rate.round().max(0.0) as u64)));
    let draw = |chart: &mut Chart<'_>| -> Drawn {
        for (ink, points) in &lines {
            chart.draw_series(LineSeries::new(points.iter().copied(), ink.rgb().stroke_width(2)))?;
        }
        Ok(())
    };
    let svg = frame.compose("comparison", y, draw, &legend(&entries(side_runs)))?;
    Ok(Picture { title: "throughput of successful operations", svg: palette::with_variables(&svg) })
}

fn entries(side_runs: &[SideRun]) -> Vec<(String, ThemeColour, LegendSymbol)> {
    side_runs
        .iter()
        .map(|side_run| (format::shorten(&side_run.name, 40), side_run.ink, LegendSymbol::Line))
        .collect()
}
