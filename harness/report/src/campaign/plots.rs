//! Plots of each cell's latency and availability. They show individual runs, because a median hides intermittent problems.

use std::collections::BTreeMap;

use maud::{Markup, html};
use ordalia_campaign::{CellLabels, Run, Summary};
use ordalia_store::metrics::comparison::{METRICS, MetricInfo, MetricUnit};

use crate::palette;
use crate::plots::strips::{self, Group, Strip};

/// The approximate maximum number of dots per metric. More would make the page slow.
const MAX_DOTS: usize = 1_000;

/// The plots for which the campaign has data.
pub(super) fn figures(summary: &Summary, labels: &CellLabels) -> Markup {
    let figure = |title: &str, names: &[&str], unit| {
        let metrics = METRICS.iter().filter(|metric| names.contains(&metric.name));
        let groups = Vec::from_iter(metrics.map(|metric| group(summary, labels, metric)));
        html! {
            @if let Some(plot) = strips::render(&groups, unit) {
                figure {
                    h3 { (title) }
                    div.plot role="region" tabindex="0" aria-label=(title) { (plot) }
                    figcaption { "Each dot is a run, and the bar is the cell's median. Cells with a violation are red." }
                }
            }
        }
    };
    html! {
        (figure("Latency per cell", &["p50_us", "p99_us"], MetricUnit::Microseconds))
        (figure("Availability per cell", &["availability"], MetricUnit::Fraction))
    }
}

/// One metric, with a row per cell.
fn group(summary: &Summary, labels: &CellLabels, metric: &MetricInfo) -> Group {
    let mut runs_by_cell = BTreeMap::<&str, Vec<&Run>>::new();
    for run in &summary.runs {
        runs_by_cell.entry(&run.cell).or_default().push(run);
    }
    let mut strips = Vec::new();
    for cell in &summary.cells {
        let runs = runs_by_cell.remove(cell.cell.name.as_str()).unwrap_or_default();
        let mut dots = Vec::new();
        for run in &runs {
            if let Some(value) = run.result.metrics.as_ref().and_then(metric.of) {
                dots.push((value, format!("seed {}: {}", run.seed, metric.unit.text(value))));
            }
        }
        strips.push(Strip {
            label: labels.label(&cell.cell.name).to_owned(),
            colour: if cell.invalid > 0 { palette::BAD } else { palette::BLUE },
            median: cell.metrics.get(metric.name).map(|estimate| estimate.median),
            missing: runs.len() - dots.len(),
            dots: downsample(dots, (MAX_DOTS / summary.cells.len()).max(2)),
        });
    }
    Group { title: metric.title.to_owned(), strips }
}

/// Keeps at most `limit` dots at evenly spaced ranks, including both extremes. The limit must be at least 2.
fn downsample(mut dots: Vec<(f64, String)>, limit: usize) -> Vec<(f64, String)> {
    if dots.len() <= limit {
        return dots;
    }
    dots.sort_by(|left, right| left.0.total_cmp(&right.0));
    (0..limit).map(|rank| dots[rank * (dots.len() - 1) / (limit - 1)].clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn downsampling_keeps_the_outliers() {
        let dots = [5.0, 900.0, 4.0, 0.1, 6.0].map(|value| (value, String::new()));
        assert_eq!(Vec::from_iter(downsample(dots.into(), 3).iter().map(|dot| dot.0)), [0.1, 5.0, 900.0]);
    }
}
