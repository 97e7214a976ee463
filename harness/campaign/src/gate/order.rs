//! The order of a gate's jobs.

use std::cmp::Reverse;

use crate::gate::baseline::Baseline;
use crate::{Job, Plan};

/// Orders a plan's jobs for a limited time budget. Simulated jobs come first because they are fast and
/// reproducible. Within each mode, every cell gets one run, followed by the cells with the most findings.
///
/// Only the cells that `is_wanted` accepts have jobs. Each is adjacent to its job in the base commit's cell, if there is one.
/// Which of the two comes first alternates, also from round to round, so that a drift in the machine's speed favours neither.
pub fn order(plan: &Plan, baseline: &Baseline, round: u32, is_wanted: impl Fn(&str) -> bool) -> Vec<Job> {
    let mut jobs: Vec<(bool, bool, Reverse<u64>, usize, Job)> = Vec::new();
    for (at, cell) in
        plan.cells.iter().enumerate().filter(|(_, cell)| cell.base_of.is_none() && is_wanted(&cell.name))
    {
        let frequency = frequency(baseline, &cell.name);
        let job_for_seed = |(turn, seed): (usize, u64)| {
            let job = Job::new(at, seed);
            (!cell.plan.is_simulated(), turn > 0, Reverse(frequency), turn, job)
        };
        jobs.extend(cell.plan.seeds.iter().enumerate().map(job_for_seed));
    }
    jobs.sort();

    let mut ordered = Vec::new();
    for (.., turn, job) in jobs {
        let base =
            plan.cells.iter().position(|cell| cell.base_of.as_ref() == Some(&plan.cells[job.cell].name));
        let mut pair = [base.map(|cell| Job { cell, ..job }), Some(job)];
        pair.rotate_left((turn + round as usize) % 2);
        ordered.extend(pair.into_iter().flatten());
    }
    ordered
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
            order(&plan, &baseline, 0, |_| true).iter().map(|job| (job.cell, job.seed)).collect();
        assert_eq!(order, [(2, 1), (0, 1), (2, 2), (2, 3), (0, 2), (0, 3), (1, 1), (1, 2)]);
    }

    #[test]
    fn the_base_and_the_head_take_turns_to_run_first() {
        let base = crate::Cell { base_of: Some("head".to_owned()), ..cell("base", Engine::Native, &[1, 2]) };
        let plan = plan(vec![cell("head", Engine::Native, &[1, 2]), base]);
        let cells =
            |round| Vec::from_iter(order(&plan, &baseline(), round, |_| true).iter().map(|job| job.cell));
        assert_eq!([cells(0), cells(1)], [[1, 0, 0, 1], [0, 1, 1, 0]]);
    }
}
