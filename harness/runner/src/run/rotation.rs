//! In the final phase, each node leads in turn and answers the final reads.
//!
//! Usually only the leader answers from its state. So a follower can have a wrong one for the whole test, and no client sees it.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use ordalia_history::FaultPhase;
use ordalia_history::verdict::text::many;
use ordalia_nemesis::{CutMode, FaultKind, FaultRecord, Link, LinkChange};
use ordalia_node::NodeId;
use serde_json::Value;

use super::{Test, recording};
use crate::RunError;
use crate::load::Load;
use crate::load::final_reads::FinalReads;
use crate::target::Target;
use crate::world::{POLL_INTERVAL, World};

/// The longest wait for an election.
const ELECTION_LIMIT: Duration = Duration::from_secs(15);

/// The longest wait in election timeouts, if the target says how long they are.
const ELECTION_TIMEOUTS: u32 = 100;

/// The most elections for each node. Among three nodes, the other follower wins half of them.
const ELECTIONS_PER_NODE: usize = 3;

/// Checks that the nodes of a cluster of this size can lead in turn.
///
/// # Errors
/// Fails if there is no single leader among at least three nodes, or links cannot be cut. The text says what was expected.
pub fn check_leaders_in_turn(target: &dyn Target, nodes: u16) -> Result<(), String> {
    let groups = target.layout().groups(nodes);
    match groups.iter().filter(|group| group.elects).map(|group| group.nodes.len()).sum() {
        0 => Err("expected a target with a leader, such as a target file with [leader]".to_owned()),
        found @ 1..3 => Err(format!("expected at least 3 nodes that elect a leader, found {found}")),
        _ if !target.info().faults.contains(&FaultKind::Partition) => {
            Err("expected a target that supports partitions".to_owned())
        }
        _ => Ok(()),
    }
}

impl Test<'_> {
    /// Replaces the leader and repeats the final reads, until each node has led. The final operations must have run once,
    /// after a load of `invoked` operations.
    pub(super) async fn lead_in_turn(
        &mut self,
        world: &World<'_>,
        load: &mut Load<'_>,
        invoked: u64,
    ) -> Result<(), RunError> {
        if !load.final_reads.as_ref().is_some_and(FinalReads::can_be_repeated) {
            self.observer
                .note("the nodes do not lead in turn: that needs a workload that ends with reads alone");
            return Ok(());
        }
        let mut waiting = BTreeSet::from_iter(world.electing.keys().copied());
        let first_id = self.schedule.faults.len() as u64;
        let most = (ELECTIONS_PER_NODE * waiting.len()) as u64;
        for elections in 0.. {
            let leader = leader(world).await.filter(|_| self.has_recovered());
            // A follower may answer by itself, so only reads that go to the leader show its state.
            load.routing.prefer(leader);
            self.run_final_phase(load, invoked).await?;
            load.routing.prefer(None);
            let Some(leader) = leader else { break };
            // The next leader would answer them, and hide that this one does not.
            if let unread @ 1.. = load.final_reads.as_ref().map_or(0, FinalReads::unread) {
                let why = format!("while {leader} led, no final read of {} succeeded", many(unread, "key"));
                self.info.ended_early.get_or_insert(why);
                break;
            }
            if waiting.remove(&leader) {
                self.info.final_leaders.push(leader);
            }
            let Some(&hub) = waiting.first().filter(|_| elections < most) else { break };
            if self.is_interrupted() {
                break;
            }
            self.replace(world, load, first_id + elections, (leader, hub)).await?;
            let healed = self.heal(world).await?;
            if !healed.problems.is_empty() || !healed.network_problems.is_empty() {
                self.info.heal = Some(healed);
            }
        }
        if self.is_interrupted() && !waiting.is_empty() {
            self.info.ended_early.get_or_insert_with(|| "it was interrupted".to_owned());
        }
        if let ([only], true) = (&self.info.final_leaders[..], self.has_recovered()) {
            let why = format!("{only} stayed the leader, so no other node has shown its state");
            self.info.ended_early.get_or_insert(why);
        }
        Ok(())
    }

    fn is_interrupted(&self) -> bool {
        *self.interrupt.borrow()
    }

    /// Until there is a new leader, cuts all links but those between `hub` and the other followers. The history has the cut,
    /// because it may be the cause of a finding. The schedule does not, because a repetition makes its own.
    async fn replace(
        &self,
        world: &World<'_>,
        load: &Load<'_>,
        id: u64,
        (old, hub): (NodeId, NodeId),
    ) -> Result<(), RunError> {
        let label = format!("partition to replace the leader {old}");
        self.observer.phase(&label);
        let record = |phase| {
            let event = cut_record(id, phase, &label, load.recorder.now_ns()).event();
            load.recorder.record(event).map_err(recording(self.directory.history().path()))
        };
        let links = Link::for_succession(&Vec::from_iter(world.electing.keys().copied()), old, hub);
        record(FaultPhase::Start)?;
        world.network.change_links(id, &links, LinkChange::Cut(CutMode::Reject)).await;
        let timeout = world.target.info().fault_model.election_timeout;
        let limit = timeout.map_or(ELECTION_LIMIT, |timeout| ELECTION_LIMIT.min(timeout * ELECTION_TIMEOUTS));
        let begun = Instant::now();
        let may_wait = || begun.elapsed() < limit && !self.is_interrupted();
        while may_wait() && leader(world).await.is_none_or(|now| now == old) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        world.network.end(id).await;
        record(FaultPhase::Healed).map(drop)
    }
}

async fn leader(world: &World<'_>) -> Option<NodeId> {
    world.cluster_view().await.roles().leader
}

fn cut_record(fault: u64, phase: FaultPhase, label: &str, time: u64) -> FaultRecord {
    let kind = FaultKind::Partition;
    FaultRecord {
        time,
        fault,
        kind: kind.name().to_owned(),
        phase,
        label: label.to_owned(),
        effects: if phase == FaultPhase::Start { kind.effects().to_vec() } else { Vec::new() },
        resolved: Value::Null,
        effective: None,
        evidence: Value::Null,
        error: None,
    }
}
