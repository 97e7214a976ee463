//! The cells of a matrix, and their jobs.

use serde::{Deserialize, Serialize};

use ordalia_store::plan::TestPlan;

/// One cell of the matrix.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cell {
    /// A unique and readable name: `sim kv --reads lease · register · kill,partition · n3`. The same cell has the
    /// same name in every campaign.
    pub name: String,
    /// The plan of the cell's tests, with their seeds.
    #[serde(flatten)]
    pub plan: TestPlan,
}

/// One test of a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Job {
    /// The position of the cell in the plan.
    pub cell: usize,
    /// The seed of the test.
    pub seed: u64,
}
