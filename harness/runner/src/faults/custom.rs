//! Custom faults, which a target defines using commands.
//!
//! A successful command does not show that the fault took effect, so a fault also defines a probe, called its *proof*.
//! The proof must fail before the fault starts and pass afterwards. There are two exceptions:
//! - For a one-off event, the proof may still pass because of the previous occurrence. Its response must then be stable
//!   before the fault starts, and different afterwards.
//! - For a failpoint that terminates its node, the exit itself is the evidence.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use ordalia_history::verdict::text::shorten;
use ordalia_nemesis::{EvidenceItem, Outcome};
use ordalia_node::NodeId;
use tokio::time::sleep;

use super::processes::{Processes, superseded};
use super::retry::RetryTimer;
use crate::lock;
use crate::placement::MachineRequest;
use crate::target::{CustomFaultEffect, CustomFaults, FaultProbeResult, TargetError};
use crate::world::World;

/// How long a fault may take to show its effect.
const EFFECT_LIMIT: Duration = Duration::from_secs(3);

/// If a proof already passes before its fault starts, its response must stay the same for this long beforehand, and
/// change within this long afterwards. This exceeds one second because a response may contain a time in seconds.
const STABILITY_WINDOW: Duration = Duration::from_millis(1100);

/// How often to poll the proof probe.
const PERIOD: Duration = Duration::from_millis(200);

/// The delay between events in a burst.
const REPEAT_DELAY: Duration = Duration::from_millis(40);

/// A burst is cut short after this long, so that a slow command does not delay the schedule.
const BURST_LIMIT: Duration = Duration::from_millis(500);

/// The maximum length of a response quoted as evidence, in characters.
const MAX_QUOTED_CHARS: usize = 200;

/// The state of a test's custom faults.
#[derive(Debug, Default)]
pub(super) struct CustomFaultInjector {
    /// The ID of each active fault, keyed by fault name and node.
    active: Mutex<BTreeMap<(String, NodeId), u64>>,
    /// The names of the faults whose proof is known to return an unchanging response while the fault is inactive.
    stable_proofs: Mutex<BTreeSet<String>>,
}

/// A custom fault on one node.
struct FaultInstance<'a> {
    world: &'a World<'a>,
    faults: &'a dyn CustomFaults,
    name: &'a str,
    node: NodeId,
}

impl CustomFaultInjector {
    pub(super) async fn begin(
        &self,
        world: &World<'_>,
        (fault, name, nodes): (u64, &str, &[NodeId]),
        repeats: u64,
    ) -> Outcome {
        let Some(faults) = world.target.custom_faults() else {
            return Outcome::failed("this target defines no faults");
        };
        // Skip this burst of events if an earlier one is still running, because it could alter this burst's proof.
        if repeats > 0 && lock(&self.active).keys().any(|(active, _)| active == name) {
            return Outcome::gather(
                nodes.iter().map(|node| superseded(*node, "an earlier burst is in progress")).collect(),
            );
        }
        let begin = async |node: NodeId| {
            if world.placement.pid(node).is_none() {
                return superseded(node, "is down");
            }
            match lock(&self.active).entry((name.to_owned(), node)) {
                Entry::Vacant(free) => free.insert(fault),
                Entry::Occupied(_) => return superseded(node, "already has this fault"),
            };
            // If the fault has no visible effect, record why but do not fail, because another fault may have
            // interfered. If no fault with this name ever takes effect, the verdict is unknown.
            let missed = |why| Outcome { error: Some(format!("{node}: {why}")), ..Outcome::default() };
            let instance = FaultInstance { world, faults, name, node };
            if faults.shape(name) == CustomFaultEffect::Exit {
                world.note_death(node).await;
                world.holds.excuse(fault, &[node]);
                // Do not fail on an error, because the command may report one simply because it terminated the node.
                return instance.run_start().await.map_or_else(missed, |()| Outcome::default());
            }
            match instance.before(&self.stable_proofs).await {
                Ok(before) => {
                    let started = instance.start(before).await;
                    if started.is_ok() && faults.shape(name) == CustomFaultEffect::Event {
                        instance.repeat(repeats).await;
                    }
                    started.unwrap_or_else(missed)
                }
                Err(why) => {
                    lock(&self.active).remove(&(name.to_owned(), node));
                    missed(why)
                }
            }
        };
        Outcome::gather(join_all(nodes.iter().map(|node| begin(*node))).await)
    }

    pub(super) async fn end(
        &self,
        world: &World<'_>,
        (fault, name, nodes): (u64, &str, &[NodeId]),
        is_disturbed: &dyn Fn() -> bool,
    ) -> Outcome {
        let Some(faults) = world.target.custom_faults() else { return Outcome::default() };
        let end = async |node: NodeId| {
            let key = (name.to_owned(), node);
            if lock(&self.active).get(&key) != Some(&fault) {
                return Outcome::default();
            }
            let retry_timer = RetryTimer::new(world.info.timing.start, is_disturbed);
            let instance = FaultInstance { world, faults, name, node };
            let stopped = match faults.shape(name) {
                CustomFaultEffect::Event => Ok(Outcome::default()),
                CustomFaultEffect::State => instance.stop(retry_timer).await,
                CustomFaultEffect::Exit => Ok(instance.restart(fault).await),
            };
            lock(&self.active).remove(&key);
            stopped.unwrap_or_else(|why| {
                // Abort the run. Otherwise the system would be blamed for the fault's lingering effects.
                Outcome::failed(
                    world.config_error.get_or_init(|| format!("cannot stop {name} on {node}: {why}")),
                )
            })
        };
        Outcome::gather(join_all(nodes.iter().map(|node| end(*node))).await)
    }
}

impl FaultInstance<'_> {
    async fn run_start(&self) -> Result<(), TargetError> {
        let started = self.faults.start(self.name, self.node).await;
        self.declare_durable().await?;
        started
    }

    async fn run_stop(&self) -> Result<(), TargetError> {
        let stopped = self.faults.stop(self.name, self.node).await;
        self.declare_durable().await?;
        stopped
    }

    /// Marks the node's data as durable. The supervisor cannot see a command's syncs, so a power loss would otherwise
    /// discard the files that the command created.
    async fn declare_durable(&self) -> Result<(), TargetError> {
        if self.world.is_supervised {
            let declared = self.world.placement.send_request(self.node, MachineRequest::DeclareDurable).await;
            declared.map_err(|error| {
                TargetError::caused(format!("cannot reach its supervisor: {error}"), error)
            })?;
        }
        Ok(())
    }

    async fn prove(&self) -> Result<FaultProbeResult, TargetError> {
        self.faults
            .prove(self.name, self.node)
            .await
            .map_err(|why| TargetError::caused(format!("proof: {why}"), why))
    }

    /// Runs the proof before the fault starts, as a baseline. Fails if the proof cannot detect the fault's effect.
    async fn before(&self, stable_proofs: &Mutex<BTreeSet<String>>) -> Result<FaultProbeResult, TargetError> {
        // Require the node to be ready. A starting node fails every proof, which would be a misleading baseline.
        self.world
            .is_ready(self.node)
            .await
            .map_err(|why| TargetError::caused(format!("it is not ready: {why}"), why))?;
        let before = self.prove().await?;
        if before.passes && self.faults.shape(self.name) == CustomFaultEffect::State {
            return Err(TargetError::Command(
                "the proof passes before the fault starts; it must pass only while the fault is active"
                    .to_owned(),
            ));
        }
        if before.passes && !lock(stable_proofs).contains(self.name) {
            sleep(STABILITY_WINDOW).await;
            if self.prove().await? != before {
                return Err(TargetError::Command(
                    "the proof's response changes even without the fault".to_owned(),
                ));
            }
            lock(stable_proofs).insert(self.name.to_owned());
        }
        Ok(before)
    }

    async fn start(&self, before: FaultProbeResult) -> Result<Outcome, TargetError> {
        let limit = if before.passes { STABILITY_WINDOW - PERIOD } else { EFFECT_LIMIT };
        let started = self.run_start().await;
        let begun = Instant::now();
        loop {
            let after = self.prove().await;
            match after {
                Ok(after) if after.passes && after != before && (started.is_ok() || !before.passes) => {
                    let before = shorten(&before.response, MAX_QUOTED_CHARS);
                    let after = shorten(&after.response, MAX_QUOTED_CHARS);
                    let proof = EvidenceItem::CustomStarted { node: self.node, before, after };
                    return Ok(Outcome::observed(true, proof));
                }
                _ if started.is_ok() && begun.elapsed() < limit => sleep(PERIOD).await,
                after => {
                    started.map_err(|why| TargetError::caused(format!("start: {why}"), why))?;
                    return Err(TargetError::Command(format!(
                        "the proof shows no effect; its response was {:?}",
                        shorten(&after?.response, MAX_QUOTED_CHARS)
                    )));
                }
            }
        }
    }

    /// Reruns the start command up to `repeats` times. Only the first occurrence needs a proof.
    async fn repeat(&self, repeats: u64) {
        let begun = Instant::now();
        for _ in 0..repeats {
            sleep(REPEAT_DELAY).await;
            if begun.elapsed() > BURST_LIMIT || self.world.placement.pid(self.node).is_none() {
                return;
            }
            // Ignore errors, because the system may reject an operation while the previous one is in progress.
            let _ = self.run_start().await;
        }
    }

    async fn stop(&self, mut retry_timer: RetryTimer<'_>) -> Result<Outcome, TargetError> {
        retry_timer.retry(async |_| self.try_to_stop().await).await?;
        Ok(Outcome::observed(false, EvidenceItem::CustomStopped { node: self.node, stopped: true }))
    }

    /// Runs the stop command once, and checks that the proof no longer passes. The command itself may fail, because a
    /// restart may already have ended the fault. A failing proof counts only if the node is ready.
    async fn try_to_stop(&self) -> Result<(), TargetError> {
        let Self { world, node, .. } = *self;
        let will_start = world.info.has_watchdog || world.holds.is_down(node) || world.holds.is_excused(node);
        let pid = world.placement.pid(node);
        if pid.is_none() && will_start {
            return Err(TargetError::Unavailable("it is down".to_owned()));
        }
        let stopped = self.run_stop().await.map_err(|why| TargetError::caused(format!("stop: {why}"), why));
        if pid.is_none() {
            // Nothing will restart the node before the heal phase, so treat the fault as ended. The judge considers the
            // node's exit separately.
            return Ok(());
        }
        let ready = world.is_ready(node).await;
        match self.prove().await?.passes {
            true => stopped.and(Err(TargetError::Command("the proof still passes".to_owned()))),
            false if world.placement.pid(node) != pid => {
                Err(TargetError::Command("its process has exited".to_owned()))
            }
            false => ready.map_err(|why| {
                stopped.err().unwrap_or(TargetError::caused(format!("it is not ready: {why}"), why))
            }),
        }
    }

    /// Restarts the node even if it never reached its failpoint. Otherwise it could exit after the fault has ended,
    /// which would be reported as a crash.
    async fn restart(&self, fault: u64) -> Outcome {
        let processes = Processes::new(self.world);
        let node = self.node;
        let exit = self.world.placement.try_exit(node).filter(|exit| !exit.asked);
        // Ignore errors, because the command may fail if the node has already exited.
        let _ = self.run_stop().await;
        let restarted = processes.restart_now(fault, &[node]).await;
        let exited = Outcome::observed(exit.is_some(), EvidenceItem::CustomExit { node, exit });
        Outcome::gather(vec![exited, restarted])
    }
}
