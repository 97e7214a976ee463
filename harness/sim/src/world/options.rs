//! Asks a node whether it accepts its options, before any test runs.

use ordalia_nemesis::Schedule;
use ordalia_node::process::{Effects, Program, program};
use ordalia_node::{Env, Node, NodeId, RecoveredState, StartError};
use ordalia_store::record::TargetSettings;

use super::external::API_URL;
use crate::SimSettings;
use crate::panics::guarded;

/// Starts each node of a cluster once, on an empty disk.
///
/// # Errors
/// Fails with the node's message if it refuses its configuration. Other failures are left to the test, which records them.
pub fn check_options<N: Node>(target: TargetSettings, nodes: u16) -> Result<(), StartError> {
    check_program_options(program::<N>(), target, nodes)
}

fn check_program_options(
    program: &dyn Program,
    target: TargetSettings,
    nodes: u16,
) -> Result<(), StartError> {
    let mut settings = SimSettings::under(Schedule::empty(nodes));
    settings.plan.target = target.name;
    settings.plan.options = target.options;
    settings.plan.bugs = target.bugs;
    let node_ids = NodeId::all(nodes);
    node_ids.iter().try_for_each(|id| {
        let config = super::config(*id, &node_ids, &settings, Some(API_URL));
        match guarded(|| {
            program.start(&config, &RecoveredState::default(), &mut Env::new(0), &mut Effects::new())
        }) {
            Ok(Err(error @ StartError::Config(_))) => Err(error),
            _ => Ok(()),
        }
    })
}
