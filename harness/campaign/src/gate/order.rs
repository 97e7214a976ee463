//! The order of the jobs if time is limited.

use std::cmp::Reverse;

use crate::gate::baseline::Baseline;
use crate::{Job, Plan};

/// Orders a plan's jobs for a limited time budget. Simulated jobs come first because they are fast and
/// reproducible. Within each mode, every cell gets one run, followed by the cells with the most findings.
pub fn order(plan: &Plan, baseline: &Baseline) -> Vec<Job> {
    let mut jobs: Vec<(bool, bool, Reverse<u64>, usize, Job)> = Vec::new();
    for (at, cell) in plan.cells.iter().enumerate() {
        let frequency = frequency(baseline, &cell.name);
        let job_for_seed = |(turn, seed): (usize, u64)| {
            let job = Job { cell: at, seed };
            (!cell.plan.is_simulated(), turn > 0, Reverse(frequency), turn, job)
        };
        jobs.extend(cell.plan.seeds.iter().enumerate().map(job_for_seed));
    }
    jobs.sort();
    jobs.into_iter().map(|(.., job)| job).collect()
}

/// How many of a thousand runs of a cell were not valid, smoothed. 500 for a cell that has no runs.
fn frequency(baseline: &Baseline, cell: &str) -> u64 {
    let (ran, failed) = baseline.cells.get(cell).map_or((0, 0), |cell| (cell.ran, cell.failed));
    (failed.saturating_add(1)).saturating_mul(1000) / (ran.saturating_add(2))
}

#[cfg(test)]
mod tests {
    use ordalia_store::plan::Engine;

    use super::*;
    use crate::gate::fixtures::{baseline, cell, plan};

    #[test]
    fn simulated_jobs_come_first_then_one_run_of_each_cell_then_cells_with_findings() {
        let plan = plan(vec![
            cell("quiet", Engine::Sim, &[1, 2, 3]),
            cell("real", Engine::Native, &[1, 2]),
            cell("loud", Engine::Sim, &[1, 2, 3]),
        ]);
        let mut baseline = baseline();
        baseline.cells.entry("quiet".into()).or_default().ran = 30;
        let loud = baseline.cells.entry("loud".into()).or_default();
        loud.ran = 30;
        loud.failed = 20;
        let order: Vec<(usize, u64)> =
            order(&plan, &baseline).iter().map(|job| (job.cell, job.seed)).collect();
        assert_eq!(order, [(2, 1), (0, 1), (2, 2), (2, 3), (0, 2), (0, 3), (1, 1), (1, 2)]);
    }
}
