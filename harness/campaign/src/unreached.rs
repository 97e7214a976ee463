//! The coverage points that a campaign has missed.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{CampaignOutcome, Plan};

/// The required coverage points that no run reached, by target. Targets without runs are omitted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnreachedCoveragePoints(BTreeMap<String, Vec<String>>);

impl UnreachedCoveragePoints {
    /// Collects the coverage points that no finished job reached.
    pub fn new(plan: &Plan, outcome: &CampaignOutcome) -> Self {
        let mut merged = Self::default();
        for (job, row) in &outcome.done {
            if let Some((cell, points)) = plan.cell(*job).zip(row.not_reached.as_ref()) {
                merged.add(&cell.plan.target, points);
            }
        }
        merged
    }

    /// Keeps the points that the runs of another shard have not reached either.
    pub fn merge(&mut self, other: &Self) {
        for (target, points) in &other.0 {
            self.add(target, points);
        }
    }

    fn add(&mut self, target: &str, points: &[String]) {
        let known = self.0.entry(target.to_owned()).or_insert_with(|| points.to_vec());
        known.retain(|point| points.contains(point));
    }

    /// Each point as `TARGET: POINT`.
    pub(super) fn lines(&self) -> Vec<String> {
        let of_target = |(target, points): (&String, &Vec<String>)| {
            points.iter().map(|point| format!("{target}: {point}")).collect::<Vec<_>>()
        };
        self.0.iter().flat_map(of_target).collect()
    }
}
