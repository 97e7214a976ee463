//! The page of a comparison: verdicts, performance, plots of each seed, recoveries, and the list of runs.

mod curves;
mod page;
mod recoveries;
mod table;

use std::collections::BTreeMap;

pub use curves::draw_curves;
use ordalia_store::metrics::comparison::Comparison;
use ordalia_store::record::{ConfinedPath, RunDirectory};

use crate::ReportError;
use crate::load::Loaded;
use crate::plots::comparison::{Picture, SideRun, ink, pictures};

/// Writes the page of a comparison. Each run is given with the position of its side and its seed. Runs that cannot be
/// read are left out of the plots.
///
/// # Errors
/// Fails if the page cannot be written, or if a plot cannot be drawn.
pub fn draw(
    comparison: &Comparison,
    runs: &[((usize, u64), RunDirectory)],
    path: &ConfinedPath,
) -> Result<(), ReportError> {
    let mut seeds: BTreeMap<u64, Vec<Picture>> = BTreeMap::new();
    for seed in &comparison.conditions.seeds {
        seeds.insert(*seed, of_seed(comparison, runs, *seed)?);
    }
    crate::error::write(path, &page::render(comparison, &seeds).into_string())
}

/// The plots of one seed. The bands show the faults of the first side. Roles are resolved when a fault starts, so `kill
/// leader` may have killed another node on another side.
fn of_seed(
    comparison: &Comparison,
    runs: &[((usize, u64), RunDirectory)],
    seed: u64,
) -> Result<Vec<Picture>, ReportError> {
    let mut own: Vec<_> = runs.iter().filter(|((_, of), _)| *of == seed).collect();
    own.sort_by_key(|((side, _), _)| *side);
    let (mut side_runs, mut faults, mut end_ns) = (Vec::new(), Vec::new(), 1);
    for ((side, _), directory) in own {
        let loaded = Loaded::read(directory);
        end_ns = end_ns.max(loaded.end_ns);
        let name = comparison.sides.get(*side).map(|side| side.name.clone()).unwrap_or_default();
        side_runs.push(SideRun { name, ink: ink(*side), operations: loaded.clients().to_vec() });
        if faults.is_empty() {
            faults = loaded.windows;
        }
    }
    pictures(&side_runs, &faults, end_ns)
}
