//! Removes and adds nodes using a [`MembershipAdmin`]'s commands.
//!
//! A node's data is wiped only after every member confirms that the node has been removed. Otherwise it could
//! vote after forgetting its earlier promises, and a correct system would be blamed for the result.

use std::cell::Cell;
use std::io;

use futures_util::future::join_all;
use ordalia_node::NodeId;

use crate::RunError;
use crate::faults::processes::Processes;
use crate::faults::retry::RetryTimer;
use crate::placement::{LaunchSpec, MachineRequest};
use crate::target::{MembershipAdmin, NodeEnvironment, TargetError};
use crate::world::World;
use crate::world::holds::ADMINISTRATOR;

/// Checks that every node is listed as a member before the first fault. Otherwise, a node's absence from the list would
/// not prove that it was removed.
pub(in crate::faults) async fn check_members(world: &World<'_>) -> Result<(), RunError> {
    let (Some(administrator), nodes) = (world.target.administrator(), super::candidates(world)) else {
        return Ok(());
    };
    let mut retry_timer = RetryTimer::new(world.info.timing.start, &|| false);
    for (&node, &via) in nodes.iter().zip(nodes.iter().cycle().skip(1)) {
        let listed =
            retry_timer.retry(async |_| expect_membership(administrator, node, &[via], true).await).await;
        listed.map_err(|why| {
            RunError::Target(TargetError::caused(format!("[membership]: before the first fault, {why}"), why))
        })?;
    }
    Ok(())
}

/// Checks that all of `members` list `node` as a member or, if `expected` is false, that none does.
async fn expect_membership(
    administrator: &dyn MembershipAdmin,
    node: NodeId,
    members: &[NodeId],
    expected: bool,
) -> Result<(), TargetError> {
    let check = async |via: NodeId| match administrator.is_member(node, via).await {
        Ok(found) if found == expected => Ok(()),
        Ok(true) => Err(TargetError::Command(format!("{via} still lists {node} as a member"))),
        Ok(false) => Err(TargetError::Command(format!("{via} does not list {node} as a member"))),
        Err(why) => Err(TargetError::caused(format!("cannot get the member list from {via}: {why}"), why)),
    };
    join_all(members.iter().map(|via| check(*via))).await.into_iter().collect()
}

pub(super) struct MembershipCommands<'a> {
    processes: Processes<'a>,
    administrator: &'a dyn MembershipAdmin,
    retry_timer: RetryTimer<'a>,
    /// Whether any removal has succeeded, which shows that the command is correct. `has_added` is the same for
    /// additions.
    has_removed: bool,
    has_added: bool,
}

impl<'a> MembershipCommands<'a> {
    pub(super) fn new(
        world: &'a World<'a>,
        administrator: &'a dyn MembershipAdmin,
        retry_timer: RetryTimer<'a>,
    ) -> Self {
        Self {
            processes: Processes::new(world),
            administrator,
            retry_timer,
            has_removed: false,
            has_added: false,
        }
    }

    /// Removes a node from the cluster and keeps it down. `members` are the remaining nodes.
    ///
    /// Fails if the removal is not confirmed in time. This also aborts the run if no removal has ever succeeded.
    pub(super) async fn remove(&mut self, node: NodeId, members: &[NodeId]) -> Result<(), TargetError> {
        let world = self.processes.world;
        let administrator = self.administrator;
        // Many programs exit when they are removed, so allow the node to exit, though not to crash with a signal such
        // as SIGSEGV. If it has already exited, record that first, or the exit would be excused too.
        world.note_death(node).await;
        world.holds.excuse(ADMINISTRATOR, &[node]);
        let removed =
            self.change(node, members, false, async |via| administrator.remove(node, via).await).await;
        removed.map_err(|why| {
            self.failure(self.has_removed, TargetError::caused(format!("cannot remove {node}: {why}"), why))
        })?;
        self.has_removed = true;
        self.processes.kill(ADMINISTRATOR, &[node]).await;
        Ok(())
    }

    /// Adds a removed node back to the cluster with an empty data directory, as if it were a new machine.
    pub(super) async fn add(&mut self, node: NodeId, members: &[NodeId]) -> Result<(), TargetError> {
        let joined = self.join(node, members).await;
        joined.map_err(|why| {
            self.failure(self.has_added, TargetError::caused(format!("cannot add {node}: {why}"), why))
        })?;
        self.has_added = true;
        self.processes.world.holds.end_excuse(ADMINISTRATOR, &[node]);
        Ok(())
    }

    async fn join(&mut self, node: NodeId, members: &[NodeId]) -> Result<(), TargetError> {
        let world = self.processes.world;
        let administrator = self.administrator;
        self.retry_timer
            .retry(async |_| expect_membership(administrator, node, members, false).await)
            .await?;
        let mut joined = [members, &[node]].concat();
        joined.sort_unstable();
        world.set_environment(NodeEnvironment { joined: Some(joined), ..world.environment(node) });
        clear_data(world, node)
            .await
            .map_err(|error| TargetError::caused(format!("cannot remove its data: {error}"), error))?;
        let add = async |via| {
            if administrator.starts_first() {
                keep_running(world, node).await?;
            }
            administrator.add(node, via).await
        };
        self.change(node, members, true, add).await?;
        // Keep restarting the node until it stays up, because it may exit while it cannot reach the other members.
        let start = async |_| {
            keep_running(world, node).await?;
            expect_membership(administrator, node, &[node], true).await?;
            if world.dies_soon(node).await {
                Err(TargetError::Unavailable(describe_exit(world, node).await))
            } else {
                Ok(())
            }
        };
        self.retry_timer.retry(start).await?;

        // As at the start of the test, treat the node's initial directories as durable even if it has not synced them.
        // Errors are ignored: if another fault has just killed the node, there is no supervisor to notify.
        if world.is_supervised {
            let _ = world.placement.send_request(node, MachineRequest::DeclareDurable).await;
        }
        Ok(())
    }

    /// Runs `command` on each member in turn until the node's membership matches `is_member`. If the command succeeds,
    /// one member's confirmation is enough. If it fails, all members must confirm, because one view may be stale.
    async fn change(
        &mut self,
        node: NodeId,
        members: &[NodeId],
        is_member: bool,
        command: impl AsyncFn(NodeId) -> Result<(), TargetError>,
    ) -> Result<(), TargetError> {
        let administrator = self.administrator;
        let has_succeeded = Cell::new(false);
        let attempt = async |number: usize| {
            let via = members[number % members.len()];
            if has_succeeded.get() && expect_membership(administrator, node, &[via], is_member).await.is_ok()
            {
                return Ok(());
            }
            match command(via).await {
                Ok(()) => {
                    has_succeeded.set(true);
                    expect_membership(administrator, node, &[via], is_member).await
                }
                Err(why) => expect_membership(administrator, node, members, is_member).await.map_err(|_| why),
            }
        };
        self.retry_timer.retry(attempt).await
    }

    /// Aborts the run if this kind of change has never succeeded, because its command may be incorrect.
    fn failure(&self, has_worked: bool, why: TargetError) -> TargetError {
        if !has_worked {
            let error = format!(
                "[membership]: no change of this kind has succeeded, so the commands may be \
                     incorrect; {why}"
            );
            self.processes.world.config_error.get_or_init(|| error);
        }
        why
    }
}

/// Starts a joining node, unless it is already running or another fault keeps it down. Fails if it is not ready yet.
async fn keep_running(world: &World<'_>, node: NodeId) -> Result<(), TargetError> {
    let processes = Processes::new(world);
    let was_removed = world.holds.change(node, |hold| hold.killed_by.contains(&ADMINISTRATOR));
    let started = match was_removed {
        true => processes.restart(ADMINISTRATOR, &[node]).await,
        false if world.has_died(node) => processes.restart_now(ADMINISTRATOR, &[node]).await,
        false => ordalia_nemesis::Outcome::default(),
    };
    world.is_ready(node).await.map_err(|why| started.error.map_or(why, TargetError::Unavailable))
}

async fn describe_exit(world: &World<'_>, node: NodeId) -> String {
    format!("it exited; the last lines of its log:\n    {}", world.log_tail(node).await.join("\n    "))
}

/// Empties a stopped node's data directory and writes the files for its next launch.
async fn clear_data(world: &World<'_>, node: NodeId) -> io::Result<()> {
    let LaunchSpec { data_directory: data, files, .. } = world.launch(node);
    world.placement.send_request(node, MachineRequest::ClearData { data, files }).await?;
    world.damages.forget(node);
    Ok(())
}
