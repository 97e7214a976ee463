//! Removes and adds nodes using a [`MembershipAdmin`]'s commands.
//!
//! A node's data is wiped only after every member confirms that the node has been removed. Otherwise it could
//! vote after forgetting its earlier promises, and a correct system would be blamed for the result.

use std::cell::Cell;
use std::io;

use futures_util::future::join_all;
use ordalia_node::NodeId;

use crate::RunError;
use crate::faults::patience::Patience;
use crate::faults::processes::Processes;
use crate::placement::{LaunchSpec, MachineRequest};
use crate::target::{MembershipAdmin, NodeEnvironment, TargetError};
use crate::world::World;
use crate::world::holds::ADMINISTRATOR;

/// Checks that each node is listed as a member before the first fault. Otherwise a list without it would prove nothing.
pub(in crate::faults) async fn check_members(world: &World<'_>) -> Result<(), RunError> {
    let (Some(administrator), nodes) = (world.target.administrator(), super::candidates(world)) else {
        return Ok(());
    };
    let mut patience = Patience::new(world.info.timing.start, &|| false);
    for (&node, &via) in nodes.iter().zip(nodes.iter().cycle().skip(1)) {
        let listed = patience.retry(async |_| demand(administrator, node, &[via], true).await).await;
        listed.map_err(|why| {
            RunError::Target(TargetError::caused(format!("[membership]: before the first fault, {why}"), why))
        })?;
    }
    Ok(())
}

/// Checks that all these members list a node, or that none does.
async fn demand(
    administrator: &dyn MembershipAdmin,
    node: NodeId,
    members: &[NodeId],
    is: bool,
) -> Result<(), TargetError> {
    let ask = async |via: NodeId| match administrator.is_member(node, via).await {
        Ok(found) if found == is => Ok(()),
        Ok(true) => Err(TargetError::Command(format!("{via} still lists {node} as a member"))),
        Ok(false) => Err(TargetError::Command(format!("{via} does not list {node} as a member"))),
        Err(why) => Err(TargetError::caused(format!("cannot get the member list from {via}: {why}"), why)),
    };
    join_all(members.iter().map(|via| ask(*via))).await.into_iter().collect()
}

pub(super) struct Commands<'a> {
    processes: Processes<'a>,
    administrator: &'a dyn MembershipAdmin,
    patience: Patience<'a>,
    /// Whether any node has left, and whether any has joined. From then on, the commands for that are known to be right.
    has_removed: bool,
    has_added: bool,
}

impl<'a> Commands<'a> {
    pub(super) fn new(
        world: &'a World<'a>,
        administrator: &'a dyn MembershipAdmin,
        patience: Patience<'a>,
    ) -> Self {
        Self {
            processes: Processes::new(world),
            administrator,
            patience,
            has_removed: false,
            has_added: false,
        }
    }

    /// Removes a node, and keeps it down. `members` are those that stay. Many programs end when they learn of their removal.
    ///
    /// Fails if the removal is not confirmed in time. If no removal has worked before, that also ends the run.
    pub(super) async fn remove(&mut self, node: NodeId, members: &[NodeId]) -> Result<(), TargetError> {
        let world = self.processes.world;
        let administrator = self.administrator;
        // If the node has died already, record that now, because the excuse would hide it. While it is excused, the node may
        // exit without being reported, unless it crashes, for example with a segmentation fault.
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

    /// Lets a node that was removed join these members, as a new machine would.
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
        self.patience.retry(async |_| demand(administrator, node, members, false).await).await?;
        let mut joined = [members, &[node]].concat();
        joined.sort_unstable();
        world.set_place(NodeEnvironment { joined: Some(joined), ..world.place(node) });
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
        // It may end again and again while it cannot reach the members.
        let start = async |_| {
            keep_running(world, node).await?;
            demand(administrator, node, &[node], true).await?;
            if world.dies_soon(node).await {
                Err(TargetError::Unavailable(ended(world, node).await))
            } else {
                Ok(())
            }
        };
        self.patience.retry(start).await?;

        // Like each node at the start of the test, a new one keeps the directories that it has created without a sync. If another
        // fault has just ended the node, there is no supervisor to tell.
        if world.is_supervised {
            let _ = world.placement.order(node, MachineRequest::DeclareDurable).await;
        }
        Ok(())
    }

    /// Runs a command at one member after the other, until the node is listed as wanted. One member may be out of date. So it
    /// is believed only after a command has succeeded; otherwise all must agree.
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
            if has_succeeded.get() && demand(administrator, node, &[via], is_member).await.is_ok() {
                return Ok(());
            }
            match command(via).await {
                Ok(()) => {
                    has_succeeded.set(true);
                    demand(administrator, node, &[via], is_member).await
                }
                Err(why) => demand(administrator, node, members, is_member).await.map_err(|_| why),
            }
        };
        self.patience.retry(attempt).await
    }

    /// Ends the run if such a change has never worked, because its command may be wrong.
    fn failure(&self, has_worked: bool, why: TargetError) -> TargetError {
        if !has_worked {
            let error = format!(
                "[membership]: no change of this kind has succeeded, so the commands may be \
                     incorrect; {why}"
            );
            self.processes.world.client_error.get_or_init(|| error);
        }
        why
    }
}

/// Starts a node that is joining, unless it runs or another fault keeps it down. Fails until it is ready.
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

async fn ended(world: &World<'_>, node: NodeId) -> String {
    format!("it exited; the last lines of its log:\n    {}", world.log_tail(node).await.join("\n    "))
}

/// Empties the data directory of a node that is down, and writes the files of its next launch.
async fn clear_data(world: &World<'_>, node: NodeId) -> io::Result<()> {
    let LaunchSpec { data_directory: data, files, .. } = world.launch(node);
    world.placement.order(node, MachineRequest::ClearData { data, files }).await?;
    world.damages.forget(node);
    Ok(())
}
