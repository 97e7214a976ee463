//! The parts of a system's description that decide how strictly it is tested.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The rules of a test, as pairs of a name and a value.
///
/// A rule whose effect may go either way is in both sets, so any change to it counts as a weaker test.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestRules {
    /// The rules whose removal may weaken the test, such as a checker.
    pub demands: BTreeSet<(String, String)>,
    /// The rules whose addition may weaken the test.
    pub allowances: BTreeSet<(String, String)>,
}

impl TestRules {
    /// Returns the names of the rules whose change since `before` may have weakened the test.
    pub fn weakened_since(&self, before: &Self) -> BTreeSet<String> {
        let removed = before.demands.difference(&self.demands);
        let added = self.allowances.difference(&before.allowances);
        removed.chain(added).map(|(name, _)| name.clone()).collect()
    }
}
