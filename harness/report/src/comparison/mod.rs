//! The page of a comparison: verdicts, performance, plots of each seed, recoveries, and the list of runs.

mod curves;
mod page;
mod recoveries;
mod table;

use std::collections::BTreeMap;

pub use curves::render_curves;
use ordalia_store::metrics::comparison::{ComparedRun, Comparison};
use ordalia_store::record::{ConfinedPath, RunDirectory};

use crate::ReportError;
use crate::load::LoadedRun;
use crate::plots::comparison::{Picture, SideRun, colour, pictures, window_width_ns};

/// The plots of further seeds would only make the page slow.
const MAX_PLOTTED_SEEDS: usize = 10;

/// Writes a comparison page. Each run is passed with its side's index and its seed. Unreadable runs are
/// omitted from the plots.
///
/// # Errors
/// Fails if the page cannot be written or a plot cannot be rendered.
pub fn render(
    comparison: &Comparison,
    runs: &[((usize, u64), RunDirectory)],
    path: &ConfinedPath,
) -> Result<(), ReportError> {
    let mut seeds: BTreeMap<u64, Vec<Picture>> = BTreeMap::new();
    for seed in comparison.conditions.seeds.iter().take(MAX_PLOTTED_SEEDS) {
        seeds.insert(*seed, render_seed(comparison, runs, *seed)?);
    }
    crate::error::write(path, &page::render(comparison, &seeds).into_string())
}

/// The plots of one seed. The bands show the faults of the first side. Roles are resolved when a fault starts, so `kill
/// leader` may have killed another node on another side.
fn render_seed(
    comparison: &Comparison,
    runs: &[((usize, u64), RunDirectory)],
    seed: u64,
) -> Result<Vec<Picture>, ReportError> {
    let compared = Vec::from_iter(comparison.runs.iter().filter(|run| run.seed == seed));
    let load_ns = |run: &ComparedRun| (run.metrics.load_s * 1e9).round() as u64;
    let end_ns = compared.iter().map(|run| load_ns(run)).max().unwrap_or(1);
    let width_ns = window_width_ns(end_ns, compared.iter().map(|run| run.metrics.ok).min().unwrap_or(0));

    let mut side_runs = Vec::new();
    let mut faults = Vec::new();
    for run in compared {
        let Some((_, directory)) = runs.iter().find(|(key, _)| *key == (run.side, seed)) else { continue };
        let loaded = LoadedRun::read(directory);
        let name = comparison.sides.get(run.side).map(|side| side.name.clone()).unwrap_or_default();
        side_runs.push(SideRun::new(name, colour(run.side), &loaded.history, load_ns(run), width_ns));
        if faults.is_empty() {
            faults = loaded.windows;
        }
    }
    pictures(&side_runs, &faults, end_ns, width_ns)
}
