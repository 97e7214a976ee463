//! How a campaign is divided into shards, and what they must agree on.

use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::shard::Shard;
use crate::{Cell, Job, Plan};
use ordalia_store::plan::{Seeds, TestPlan, ValueError};

/// Assigns each job in a plan to a shard.
#[derive(Clone, Debug)]
pub struct ShardAllocation {
    cells: Vec<DividedCell>,
}

#[derive(Clone, Debug)]
struct DividedCell {
    /// The position of the cell's first job among the turns of the shards.
    first: u64,
    seeds: Vec<u64>,
    is_whole: bool,
}

impl ShardAllocation {
    /// Assigns each cell's seeds to shards round-robin, so that slow cells are spread evenly.
    pub fn for_campaign(plan: &Plan) -> Self {
        Self::new(plan, |_| false)
    }

    /// Like [`ShardAllocation::for_campaign`], but keeps all of a cell's real runs in one shard, so that the shard
    /// can detect a regression in their metrics and rerun them on the same machine.
    pub fn for_gate(plan: &Plan) -> Self {
        Self::new(plan, |cell| !cell.plan.is_simulated())
    }

    fn new(plan: &Plan, is_whole: fn(&Cell) -> bool) -> Self {
        // Whole cells are counted apart, so that they go to different shards whatever lies between them.
        let mut whole_cells = 0;
        let mut jobs = 0;
        let divided = |cell: &Cell| {
            let seeds = Vec::from_iter(cell.plan.seeds.iter());
            let is_whole = is_whole(cell);
            let (next, turns) =
                if is_whole { (&mut whole_cells, 1) } else { (&mut jobs, seeds.len() as u64) };
            *next += turns;
            DividedCell { first: *next - turns, seeds, is_whole }
        };
        Self { cells: plan.cells.iter().map(divided).collect() }
    }

    /// Returns true if the job is part of the plan and belongs to the shard.
    pub fn has(&self, shard: Shard, job: Job) -> bool {
        let Some(cell) = self.cells.get(job.cell) else { return false };
        let Ok(turn) = cell.seeds.binary_search(&job.seed) else { return false };
        shard.has(cell.first + if cell.is_whole { 0 } else { turn as u64 })
    }
}

/// Everything that determines a campaign's tests and their verdicts. Time and parallelism limits may differ
/// between shards.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CampaignSettings {
    name: String,
    require_coverage: bool,
    check_time: Option<Duration>,
    check_memory: Option<u64>,
    /// Each cell without its seeds, and their ranges. A list of a million seeds would have megabytes.
    cells: Vec<(Cell, Vec<Range<u64>>)>,
}

fn with_seeds(cell: &Cell, seeds: Seeds) -> Cell {
    Cell { plan: TestPlan { seeds, ..cell.plan.clone() }, ..cell.clone() }
}

impl CampaignSettings {
    /// Captures a plan's settings and any checker limits that override them. `check_memory` is in bytes.
    pub fn new(plan: &Plan, check_time: Option<Duration>, check_memory: Option<u64>) -> Self {
        let compact = |cell: &Cell| (with_seeds(cell, Seeds::default()), cell.plan.seeds.ranges().to_vec());
        let name = plan.name.clone();
        let cells = plan.cells.iter().map(compact).collect();
        Self { name, require_coverage: plan.require_coverage, check_time, check_memory, cells }
    }

    /// Returns the campaign name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the campaign plan with default limits.
    ///
    /// # Errors
    /// Fails if these settings could not have come from a valid campaign file.
    pub fn plan(&self) -> Result<Plan, ValueError> {
        Plan::check_name(&self.name)?;
        let ranges = self.cells.iter().flat_map(|(_, ranges)| ranges);
        let jobs = ranges.map(|range| range.end.saturating_sub(range.start)).fold(0, u64::saturating_add);
        if !(1..=Plan::MAX_JOBS).contains(&jobs) {
            return Err(ValueError::OutOfRange(format!(
                "expected 1 to {} jobs, found {jobs}",
                Plan::MAX_JOBS
            )));
        }
        let cells = self.cells.iter();
        let cells = cells.map(|(cell, ranges)| with_seeds(cell, ranges.iter().cloned().flatten().collect()));
        Ok(Plan { require_coverage: self.require_coverage, ..Plan::new(&self.name, cells.collect()) })
    }
}

#[cfg(test)]
mod tests {
    use ordalia_store::plan::Engine;

    use super::*;

    fn plan() -> Plan {
        let cell = |engine, seeds: Range<u64>| {
            let name = format!("{seeds:?}");
            Cell::new(&name, TestPlan { engine: Some(engine), seeds: seeds.into(), ..TestPlan::default() })
        };
        let cells =
            [(Engine::Native, 0..4), (Engine::Sim, 5..7), (Engine::Native, 1..3), (Engine::Sim, 10..17)];
        Plan::new("p", cells.map(|(engine, seeds)| cell(engine, seeds)).into())
    }

    /// The cells of the jobs of each of three shards.
    fn cells(allocation: &ShardAllocation) -> [Vec<usize>; 3] {
        ["1/3", "2/3", "3/3"].map(|shard| {
            let own =
                plan().jobs_in_order().into_iter().filter(|job| allocation.has(shard.parse().unwrap(), *job));
            let mut cells = Vec::from_iter(own.map(|job| job.cell));
            cells.sort_unstable();
            cells
        })
    }

    #[test]
    fn shards_share_each_cell_but_a_gate_keeps_real_cells_whole() {
        let allocation = ShardAllocation::for_campaign(&plan());
        assert_eq!(cells(&allocation), [vec![0, 0, 2, 3, 3], vec![0, 1, 2, 3, 3], vec![0, 1, 3, 3, 3]]);
        let for_gate = cells(&ShardAllocation::for_gate(&plan()));
        assert_eq!(for_gate, [vec![0, 0, 0, 0, 1, 3, 3], vec![1, 2, 2, 3, 3], vec![3, 3, 3]]);
        for foreign in [Job::new(0, 4), Job::new(4, 0)] {
            assert!(!allocation.has(Shard::WHOLE, foreign));
        }
    }

    #[test]
    fn settings_give_the_plan_back_unless_they_are_impossible() {
        let mut settings = CampaignSettings::new(&plan(), None, None);
        assert_eq!(settings.plan(), Ok(plan()));
        settings.cells[0].1.push(0..u64::MAX);
        assert!(settings.plan().unwrap_err().to_string().contains("expected 1 to 2000000 jobs"));
        settings.name = "../elsewhere".to_owned();
        assert!(settings.plan().unwrap_err().to_string().contains("expected letters"));
    }
}
