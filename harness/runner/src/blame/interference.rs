//! Checks whether the harness interfered with a node: that is, whether the node's supervisor exposed it to behaviour
//! that is impossible on a real machine.

use std::collections::BTreeMap;

use crate::placement::{MachineRequest, MachineResponse};
use crate::world::World;

impl World<'_> {
    /// Returns a description of the interference for each affected node, keyed by node name.
    pub(crate) async fn interference(&self) -> BTreeMap<String, String> {
        let mut reasons = BTreeMap::new();
        if !self.is_supervised {
            return reasons;
        }
        for &node in &self.nodes {
            // Errors are ignored: an unreachable machine aborts the run without a verdict anyway.
            if let Ok(MachineResponse::Interference(why)) =
                self.placement.send_request(node, MachineRequest::AskInterference).await
            {
                reasons.insert(node.to_string(), why);
            }
        }
        reasons
    }
}
