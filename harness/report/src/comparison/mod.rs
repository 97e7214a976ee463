//! The page of a comparison: verdicts, performance, plots of each seed, recoveries, and the list of runs.

mod curves;
mod page;
mod recoveries;
mod table;

use std::collections::BTreeMap;

pub use curves::render_curves;
use ordalia_store::metrics::comparison::Comparison;
use ordalia_store::record::{ConfinedPath, RunDirectory};

use crate::ReportError;
use crate::load::Loaded;
use crate::plots::comparison::{Picture, SideRun, ink, pictures};
use crate::statistics::Statistics;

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
    let mut own: Vec<_> = runs.iter().filter(|((_, of), _)| *of == seed).collect();
    own.sort_by_key(|((side, _), _)| *side);
    let own: Vec<_> =
        own.into_iter().map(|((side, _), directory)| (*side, Loaded::read(directory))).collect();
    let end_ns = own.iter().map(|(_, loaded)| loaded.end_ns).max().unwrap_or(1);
    let side_run = |(side, loaded): &(usize, Loaded)| {
        let name = comparison.sides.get(*side).map(|side| side.name.clone()).unwrap_or_default();
        SideRun::new(
            name,
            ink(*side),
            &Statistics::from_history(&loaded.history, end_ns, loaded.names().concurrency),
        )
    };
    let faults = own.iter().map(|(_, loaded)| loaded.windows.as_slice()).find(|faults| !faults.is_empty());
    pictures(&own.iter().map(side_run).collect::<Vec<_>>(), faults.unwrap_or_default(), end_ns)
}
