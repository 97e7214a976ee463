//! The page of a comparison over the values of one or two settings: a figure and a table for each metric.

use std::collections::BTreeMap;

use maud::{Markup, html};
use ordalia_campaign::Row;
use ordalia_history::verdict::MetricDirection;
use ordalia_store::metrics::MetricSummary;
use ordalia_store::metrics::curves::{AxisValue, Curve, CurveRun, MetricCurves, MetricSeries};
use ordalia_store::record::ConfinedPath;

use super::page::{command, document};
use super::table::swatch;
use crate::markup::scrolling;
use crate::plots::comparison::colour;
use crate::plots::figure::{Axis, DISTINCT_LINES, Figure, Line, Panel, Point};
use crate::plots::metrics::{self, Series};
use crate::plots::picture::{Picture, publish_all};
use crate::table::squares;
use crate::{ReportError, RunTable, format};

/// The latency by percentile is plotted for at most this many combinations of values.
const MAX_PERCENTILE_PANELS: usize = 12;

/// Writes the page that plots a comparison's curves, with its CSV files and its figures.
///
/// # Errors
/// Fails if a file cannot be written.
pub fn render_curves(
    curves: &MetricCurves,
    runs: &RunTable<'_>,
    path: &ConfinedPath,
) -> Result<(), ReportError> {
    let settings = curves
        .second
        .iter()
        .fold(curves.axis.setting.clone(), |first, second| format!("{first} and {}", second.setting));
    let title = format!("{}, by {settings}", format::shorten(&curves.sides.join(" vs "), 160));
    let others =
        curves.curves.iter().filter(|curve| !curves.main_curves().any(|main| main.kind == curve.kind));
    let section = |curve: &Curve| {
        let figure = publish_all(picture(curves, curve), path)?;
        Ok::<_, ReportError>(
            html! { section id=(curve.kind.metric) { (figure) (scrolling(&table(&curves.table(curve)))) } },
        )
    };
    let body = html! {
        header {
            p.kicker { "Ordalia · comparison" }
            h1 { (title) }
            p.under {
                (curves.workload) " · " (format::many(curves.runs.len(), "run")) " · "
                @if curves.simulated { "simulated" } @else { "real processes" } " · " (curves.made)
                @if let Some(commit) = &curves.commit { " · commit " code { (commit) } }
            }
        }
        (verdicts(curves, runs))
        @for note in &curves.notes { p.warning { (note) } }
        section #trade-off { (publish_all(trade_off(curves), path)?) }
        @for curve in curves.main_curves() { (section(curve)?) }
        section #percentiles { (publish_all(percentiles(curves, runs), path)?) }
        (run_section(curves, runs))
        (runs.fault_section())
        h2 { "Other metrics" }
        @for curve in others { (section(curve)?) }
        (command(&curves.command, &runs.export(path)?))
    };
    crate::error::write(path, &document(&format!("{} · {title}", curves.verdict), &body, "").into_string())
}

/// The verdict, and the worst stored run of each side that is not valid.
fn verdicts(curves: &MetricCurves, table: &RunTable<'_>) -> Markup {
    let of_side = |side: usize| -> Vec<&CurveRun> {
        curves.runs.iter().filter(|run| run.side == side && run.is_problem()).collect()
    };
    html! {
        p.outcome {
            span class={ "pill " (curves.verdict) } { (curves.verdict) }
            @if table.cells.iter().all(|cell| cell.schedule == 0) { " Each seed has one fault schedule for all sides and values." }
            @else { " Each seed has one fault schedule for all runs with the same fault settings and at least three nodes." }
            " Each point is the median across seeds, with its 95 % confidence interval. With fewer than six seeds, the interval \
             spans all runs and has less confidence."
        }
        @for (side, name) in curves.sides.iter().enumerate() {
            @let runs = of_side(side);
            @if let Some(worst) = runs.iter().rev().max_by_key(|run| (run.verdict, !run.directory.is_empty())) {
                p.warning {
                    (swatch(side)) strong { (name) } " is not valid in " (format::many(runs.len(), "run")) ". "
                    a href={ (worst.directory) "/report/index.html" } {
                        "Seed " (worst.seed) " with " (curves.point_label(worst)) " is " (worst.verdict)
                    }
                    ": " (format::shorten(&worst.why, 360))
                }
            }
        }
    }
}

/// A square for each run.
fn run_section(curves: &MetricCurves, runs: &RunTable<'_>) -> Markup {
    // A row names its run relative to the results, and the curves name it relative to this page.
    let stored = curves.runs.iter().map(|run| run.directory.as_str()).filter(|run| !run.is_empty());
    let reports = BTreeMap::from_iter(stored.map(|run| (run.trim_start_matches("../"), run)));
    let report = |row: &Row| Some(format!("{}/report/index.html", reports.get(row.directory.as_deref()?)?));
    let table = html! {
        table {
            @for (cell, rows) in runs.by_cell() {
                tr {
                    th { (format::shorten(&cell.name, 100)) }
                    td { div.squares { @for row in rows { (squares::square(row, report(row))) } } }
                }
            }
        }
    };
    html! { section #runs { h2 { "Runs" } (scrolling(&table)) (squares::legend()) } }
}

/// Arranges the lines of a curve. Each value of the second setting gets a panel or, if there is only one side, a line. `draw` gets
/// the position of a line, its label and its style.
fn panels(
    curves: &MetricCurves,
    curve: &Curve,
    draw: impl Fn(usize, String, usize) -> Vec<Line>,
) -> Vec<Panel> {
    let sides = curves.sides.len();
    let second = |line: &MetricSeries| curves.second_label(line.second.as_ref());
    let lines = Vec::from_iter(curve.lines.iter().enumerate());
    if sides == 1 && lines.len() <= DISTINCT_LINES {
        let label = |line| second(line).unwrap_or_else(|| curves.side_label(0));
        let lines = lines.into_iter().flat_map(|(position, line)| draw(position, label(line), position));
        return vec![Panel { lines: lines.collect(), ..Panel::default() }];
    }
    let panel = |lines: &[(usize, &MetricSeries)]| Panel {
        title: second(lines[0].1).unwrap_or_default(),
        lines: lines
            .iter()
            .flat_map(|(position, line)| draw(*position, curves.side_label(line.side), line.side))
            .collect(),
        spans: Vec::new(),
    };
    lines.chunks(sides).map(panel).collect()
}

fn picture(curves: &MetricCurves, Curve { kind, lines }: &Curve) -> Option<Picture> {
    let values = &curves.axis.values;
    let labels = values.iter().map(AxisValue::to_string);
    let x = match Option::<Vec<f64>>::from_iter(values.iter().map(AxisValue::number)) {
        Some(numbers) => Axis::at(&curves.axis.setting, numbers.into_iter().zip(labels).collect()),
        None => Axis::categories(&curves.axis.setting, labels),
    };
    let draw = |position: usize, label: String, style| {
        let MetricSeries { measured, theory, .. } = &lines[position];
        let predicted = theory.as_ref().map(|theory| {
            let points = x
                .ticks
                .iter()
                .zip(&theory.values)
                .map(|((x, _), y)| Some(Point { x: *x, y: *y, ..Point::default() }));
            Line {
                label: format!("{label}, theory: {}", theory.formula),
                style,
                is_theory: true,
                points: points.collect(),
            }
        });
        let points =
            x.ticks.iter().zip(measured).map(|((x, _), summary)| metrics::point(*x, summary)).collect();
        [Line { label, style, is_theory: false, points }].into_iter().chain(predicted).collect()
    };
    let panels = panels(curves, curves.curve(&kind.metric)?, draw);
    let svg = Figure { x, y_title: kind.title.clone(), unit: kind.unit, panels }.render()?;
    let better = match kind.better {
        MetricDirection::Higher => "Higher is better. ",
        MetricDirection::Lower => "Lower is better. ",
        MetricDirection::Neither => "",
    };
    let caption =
        format!("{better}The metric's name in the CSV files and for --trade-off is “{}”.", kind.metric);
    Some(Picture::new(&kind.metric, &kind.title, &caption, svg))
}

/// One metric against another, with a point for each value of the first setting.
fn trade_off(curves: &MetricCurves) -> Option<Picture> {
    let [x, y] = curves.trade_off.as_ref()?.each_ref().map(|name| curves.curve(name));
    let (x, y) = x.zip(y)?;
    let draw = |position: usize, label, style| {
        let point = |(value, (x, y)): (&AxisValue, (&MetricSummary, &MetricSummary))| {
            Some(Point { label: Some(value.to_string()), ..metrics::point(x.median?, y)? })
        };
        let summaries = x.lines[position].measured.iter().zip(&y.lines[position].measured);
        let mut points = Vec::from_iter(curves.axis.values.iter().zip(summaries).filter_map(point));
        points.dedup_by_key(|point| (point.x, point.y));
        vec![Line { label, style, is_theory: false, points: points.into_iter().map(Some).collect() }]
    };
    let across = x.lines.iter().flat_map(|line| &line.measured).filter_map(|summary| summary.median);
    let figure = Figure {
        x: Axis::around(&x.kind.title, across, x.kind.unit),
        y_title: y.kind.title.clone(),
        unit: y.kind.unit,
        panels: panels(curves, y, draw),
    };
    let caption = format!("Each point is labelled with its {} value.", curves.axis.setting);
    Some(Picture::new(
        "trade-off",
        &format!("{} against {}", y.kind.title, x.kind.title),
        &caption,
        figure.render()?,
    ))
}

/// Latency by percentile, with a panel for each combination of values. A single side has a line for each value of the first setting.
fn percentiles(curves: &MetricCurves, table: &RunTable<'_>) -> Option<Picture> {
    let sides = curves.sides.len();
    let seconds = curves.second.as_ref().map_or(1, |axis| axis.values.len());
    let has_value_lines = sides == 1 && curves.axis.values.len() <= DISTINCT_LINES;
    let mut panels: Vec<(String, Vec<Series<'_>>)> = Vec::new();
    for (position, (_, rows)) in table.by_cell().into_iter().enumerate() {
        let (point, side) = (position / sides, position % sides);
        let first = format!("{} {}", curves.axis.setting, curves.axis.values[point / seconds]);
        let second = curves.second_label(curves.second.as_ref().map(|axis| &axis.values[point % seconds]));
        let (title, label) = match second {
            second if has_value_lines => (second.unwrap_or_default(), first),
            Some(second) => (format!("{first}, {second}"), curves.side_label(side)),
            None => (first, curves.side_label(side)),
        };
        let series = Series { label, colour: colour(side), rows };
        match panels.iter_mut().find(|(other, _)| *other == title) {
            Some((_, all)) => all.push(series),
            None => panels.push((title, vec![series])),
        }
    }
    panels.truncate(MAX_PERCENTILE_PANELS);
    metrics::percentiles(metrics::BY_PERCENTILE, &panels)
}

/// A table whose first row and first column are headers.
fn table(rows: &[Vec<String>]) -> Markup {
    html! {
        table {
            @for (row, cells) in rows.iter().enumerate() {
                tr {
                    @for (column, cell) in cells.iter().enumerate() {
                        @if column == 0 { th { (cell) } }
                        @else if row == 0 { th.number { (cell) } }
                        @else { td.number { (cell) } }
                    }
                }
            }
        }
    }
}
