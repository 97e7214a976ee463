//! The page of a comparison over the values of a setting: a plot and a table for each metric.

use maud::{Markup, PreEscaped, html};
use ordalia_history::verdict::MetricDirection;
use ordalia_store::metrics::comparison::MetricSummary;
use ordalia_store::metrics::curves::{Curve, CurveRun, MetricCurves, MetricSeries};
use ordalia_store::record::ConfinedPath;

use super::page::{command, document};
use super::table::swatch;
use crate::markup::scrolling;
use crate::plots::comparison::colour;
use crate::plots::curve::{self, Point, Scale, Series};
use crate::{ReportError, format};

/// Writes the page that plots a comparison's curves.
///
/// # Errors
/// Fails if the page cannot be written or a plot cannot be rendered.
pub fn render_curves(curves: &MetricCurves, path: &ConfinedPath) -> Result<(), ReportError> {
    let title = format!("{}, by {}", format::shorten(&curves.sides.join(" vs "), 160), curves.setting);
    let body = html! {
        header {
            p.kicker { "Ordalia · comparison" }
            h1 { (title) }
            p.under {
                (curves.workload) " · " (format::many(curves.runs.len(), "run")) " · "
                @if curves.simulated { "simulated" } @else { "real processes" } " · " (curves.made)
            }
        }
        (verdicts(curves))
        @for note in &curves.notes { p.warning { (note) } }
        (trade_off(curves)?)
        @for curve in &curves.curves { (section(curves, curve)?) }
        (command(&curves.command))
    };
    crate::error::write(path, &document(&format!("{} · {title}", curves.verdict), &body, "").into_string())
}

/// The verdict, and the first run of each side that is not valid.
fn verdicts(curves: &MetricCurves) -> Markup {
    let of_side = |side: usize| -> Vec<&CurveRun> {
        curves.runs.iter().filter(|run| run.side == side && run.is_problem()).collect()
    };
    html! {
        p.outcome {
            span class={ "pill " (curves.verdict) } { (curves.verdict) }
            " For each seed and value, all sides saw the same faults. Each dot is the median across \
             seeds, and its bar "
            "spans the minimum to the maximum. Dashed lines show theoretical values."
        }
        @for (side, name) in curves.sides.iter().enumerate() {
            @let runs = of_side(side);
            @if let Some(worst) = runs.iter().rev().max_by_key(|run| run.verdict) {
                p.warning {
                    (swatch(side)) strong { (name) } " is not valid in " (format::many(runs.len(), "run")) ". "
                    a href={ (worst.directory) "/report/index.html" } {
                        "Seed " (worst.seed) " with " (curves.setting) " " (worst.value) " is " (worst.verdict)
                    }
                    ": " (format::shorten(&worst.why, 360))
                }
            }
        }
    }
}

fn section(curves: &MetricCurves, curve: &Curve) -> Result<Markup, ReportError> {
    let values: Vec<f64> = curves.values.iter().map(|value| *value as f64).collect();
    let lines = curve.lines.iter().enumerate();
    let series: Vec<Series> = lines.flat_map(|(side, line)| series(side, line, &values)).collect();
    let svg = curve::render(&series, &Scale::at(&values), curve.unit)?;
    let better = match curve.better {
        MetricDirection::Higher => " Higher is better.",
        MetricDirection::Lower => " Lower is better.",
        MetricDirection::Neither => "",
    };
    let caption = format!(
        "Horizontal axis: {}.{better} Metric name for --trade-off: “{}”.",
        curves.setting, curve.metric
    );
    Ok(html! {
        section id=(curve.metric) {
            (figure(curves, &curve.title, &svg, &caption))
            (scrolling(&table(&curves.table(curve))))
        }
    })
}

/// The measured line of a side, and the predicted one.
fn series(side: usize, line: &MetricSeries, values: &[f64]) -> [Series; 2] {
    let measured = values.iter().zip(&line.measured).filter_map(|(x, middle)| {
        Some(Point { x: *x, y: middle.median?, range: middle.least.zip(middle.greatest), label: None })
    });
    let predicted = values.iter().zip(line.theory.iter().flat_map(|theory| &theory.values));
    let predicted = predicted.map(|(x, y)| Point { x: *x, y: *y, range: None, label: None });
    [
        Series { colour: colour(side), is_theory: false, points: measured.collect() },
        Series { colour: colour(side), is_theory: true, points: predicted.collect() },
    ]
}

/// One metric against another, with a point for each value of the setting.
fn trade_off(curves: &MetricCurves) -> Result<Markup, ReportError> {
    let Some((x, y)) = curves.trade_off.as_ref().and_then(|[x, y]| curves.curve(x).zip(curves.curve(y)))
    else {
        return Ok(html! {});
    };
    let point = |(value, (x, y)): (&u64, (&MetricSummary, &MetricSummary))| {
        Some(Point { x: x.median?, y: y.median?, range: None, label: Some(value.to_string()) })
    };
    let of_side = |(side, (x, y)): (usize, (&MetricSeries, &MetricSeries))| {
        let mut points: Vec<Point> =
            curves.values.iter().zip(x.measured.iter().zip(&y.measured)).filter_map(point).collect();
        points.dedup_by_key(|point| (point.x, point.y));
        Series { colour: colour(side), is_theory: false, points }
    };
    let series: Vec<Series> = x.lines.iter().zip(&y.lines).enumerate().map(of_side).collect();
    let across: Vec<f64> = series.iter().flat_map(|series| &series.points).map(|point| point.x).collect();
    let svg = curve::render(&series, &Scale::around(&across, x.unit), y.unit)?;
    let caption = format!(
        "Horizontal axis: {}. Vertical axis: {}. Each dot is labelled with its {} value.",
        x.title, y.title, curves.setting
    );
    Ok(
        html! { section #trade-off { (figure(curves, &format!("{} against {}", y.title, x.title), &svg, &caption)) } },
    )
}

fn figure(curves: &MetricCurves, title: &str, svg: &str, caption: &str) -> Markup {
    html! {
        h2.curve { (title) }
        figure {
            p.legend { @for (side, name) in curves.sides.iter().enumerate() { span { (swatch(side)) (name) } } }
            // The plots wrote this element, and they escape all text.
            div.plot role="region" tabindex="0" aria-label=(title) { (PreEscaped(svg)) }
            figcaption { (caption) }
        }
    }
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
