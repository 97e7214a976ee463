//! Implements the driver's [`Engine`] trait for real processes.

use std::time::Duration;

use ordalia_driver::{Engine, FollowerCapabilities};
use ordalia_generator::{ClientRouting, Interpreter};
use ordalia_history::Event;
use ordalia_history::verdict::History;
use ordalia_nemesis::{CutMode, Link, LinkChange};
use ordalia_node::NodeId;
use ordalia_store::record::{HealInfo, RunInfo, StoredHistory};
use tokio::sync::watch;
use tokio::task::spawn_blocking;

use super::{Test, recording};
use crate::load::Load;
use crate::world::POLL_INTERVAL;
use crate::world::heal::heal;
use crate::{RunError, lock};

/// An effectively infinite time limit that does not overflow when added to an instant.
const NO_LIMIT: Duration = Duration::from_secs(u32::MAX as u64);

/// Executes the driver's phases against a running cluster.
pub(super) struct ProcessEngine<'e, 't, 'a> {
    test: &'e mut Test<'t>,
    load: Load<'a>,
}

impl<'e, 't, 'a> ProcessEngine<'e, 't, 'a> {
    pub(super) fn new(test: &'e mut Test<'t>, load: Load<'a>) -> Self {
        Self { test, load }
    }

    /// Shortens a calibration's liveness limit, now that the system has shown how quickly it recovers. Otherwise,
    /// waiting for missing data would use a limit intended for the slowest systems.
    fn shorten_liveness(&mut self) {
        let Some(shortest) = self.test.settings.min_liveness else { return };
        // The elapsed time bounds every failover and recovery so far, so three times that is a generous limit.
        let elapsed = Duration::from_secs(self.now_ns().div_ceil(1_000_000_000));
        let plan = &mut self.test.info.plan;
        plan.set_default_liveness(plan.liveness().min(shortest.max(3 * elapsed)));
    }

    /// Records the violations that the target detected itself.
    fn take_findings(&mut self) {
        self.test.info.findings.extend(self.test.target.inspector().findings());
    }
}

impl<'a> Engine<'a> for ProcessEngine<'_, '_, 'a> {
    type Error = RunError;

    fn info(&mut self) -> &mut RunInfo {
        &mut self.test.info
    }

    fn interpreter(&mut self) -> &mut Interpreter<'a> {
        &mut self.load.interpreter
    }

    fn routing(&mut self) -> &mut ClientRouting {
        &mut self.load.routing
    }

    fn now_ns(&self) -> u64 {
        self.load.recorder.now_ns()
    }

    fn invoked(&self) -> u64 {
        self.load.invoked
    }

    fn last_known_leader(&self) -> Option<NodeId> {
        self.load.leader()
    }

    async fn leader(&mut self) -> Option<NodeId> {
        self.load.world.cluster_view().await.roles().leader
    }

    fn follower_service(&self) -> FollowerCapabilities {
        self.load.world.follower_service()
    }

    fn has_found_violation(&self) -> bool {
        // Never stop the driver early. After a violation, the phases continue until `Test::wrap_up_deadline`.
        false
    }

    fn is_stopping(&self) -> bool {
        *self.test.interrupt.borrow()
    }

    async fn run_load(&mut self) -> Result<(), RunError> {
        let Load { world, view, .. } = self.load;
        Box::pin(self.test.load_under_faults(world, &mut self.load, view)).await?;
        self.test.has_healed.send_replace(true);
        self.test.invoked = self.load.invoked;
        self.test.note_interrupt();
        self.test.info.targeted_read_count = self.test.info.plan.targeted_reads.then_some(self.load.targeted);
        self.test.info.largest_value_bytes = Some(self.load.largest_value_bytes);
        self.load.audit.end_load();
        lock(&world.followers).freeze();
        world.check_target()
    }

    async fn run_operations(&mut self, limit: Duration) -> Result<(), RunError> {
        // Ignore interrupts here, because the history is of little use without the final operations.
        let (_sender, mut never) = watch::channel(false);
        let outcome = self.load.run(limit, &mut never).await;
        outcome.map_err(recording(self.test.directory.history().path()))
    }

    async fn run_final_reads(&mut self, limit: Duration) -> Result<(), RunError> {
        if self.is_stopping() {
            return self.run_operations(limit).await;
        }
        // Waiting for convergence can take minutes, so a new interrupt cancels it.
        let mut interrupt = self.test.interrupt.clone();
        let outcome = self.load.run(limit, &mut interrupt).await;
        outcome.map_err(recording(self.test.directory.history().path()))
    }

    async fn run_probe(&mut self) -> Result<(), RunError> {
        self.run_operations(NO_LIMIT).await
    }

    async fn heal(&mut self, limit: Duration) -> Result<HealInfo, RunError> {
        let heal = Box::pin(heal(self.load.world, limit)).await?;
        if heal.problems.is_empty() {
            self.shorten_liveness();
        }
        Ok(heal)
    }

    async fn tick(&mut self) -> Result<(), RunError> {
        tokio::time::sleep(POLL_INTERVAL).await;
        Ok(())
    }

    async fn cut(&mut self, fault: u64, links: &[Link]) {
        self.load.world.network.change_links(fault, links, LinkChange::Cut(CutMode::Reject)).await;
    }

    async fn restore(&mut self, fault: u64, _: &[Link]) {
        self.load.world.network.end(fault).await;
    }

    fn record(&mut self, event: Event) -> Result<(), RunError> {
        self.load.recorder.record(event).map_err(recording(self.test.directory.history().path()))?;
        Ok(())
    }

    async fn inspect_history<T: Send + 'static>(
        &mut self,
        inspect: impl FnOnce(&History) -> T + Send + 'static,
    ) -> Option<T> {
        let file = self.test.directory.history();
        // Read the history on another thread, because the proxies and the monitor share this one and must keep running.
        let inspected = spawn_blocking(move || Some(inspect(StoredHistory::open(&file).ok()?.whole())));
        inspected.await.ok()?
    }

    async fn close_history(&mut self) -> Result<(), RunError> {
        let world = self.load.world;
        self.test.note_interrupt();
        self.load.audit.end_final_phase();
        world.check_target()?;
        // Collect the target's findings now. They may depend on request counts, which must not include the later probe
        // or retries.
        self.take_findings();
        self.test.end_records(world, self.load.recorder).await?;

        let (states, error) = world.states().await;
        if let Some(error) = &error {
            self.show_note(error);
        }
        self.test.info.states = states;
        self.test.info.state_error = error;
        // Record an interrupt that arrived during the state queries, so that the driver skips the probe phase.
        self.test.note_interrupt();
        Ok(())
    }

    async fn retry_timeouts(&mut self) -> Result<(), RunError> {
        let world = self.load.world;
        let info = &mut self.test.info;
        // Skip built-in nodes, because their node events could add a retry's effects to the history.
        if world.is_external() && info.ended_early.is_none() {
            info.retries = self.load.timeouts.retry(world, info.plan.liveness()).await;
        }
        if info.probe.is_some() && info.ended_early.is_none() {
            match Box::pin(self.load.find_stuck_session(info.plan.liveness())).await {
                Some(stuck) => info.findings.push(stuck),
                None if self.load.availability.borrow().sessions.has_stopped_faults => {
                    let why = "a session hung for longer than --liveness before it recovered, so later faults were left out";
                    info.ended_early = Some(why.to_owned());
                }
                None => {}
            }
        }
        let patience = info.plan.liveness();
        if let Some(probe) = info
            .probe
            .as_ref()
            .filter(|_| world.is_external() && info.ended_early.is_none() && info.findings.is_empty())
        {
            let stuck = Box::pin(self.load.find_stuck_key(probe, patience)).await;
            info.findings.extend(stuck);
        }
        if !*self.test.interrupt.borrow() && info.live_violation.is_none() && info.deaths.is_empty() {
            let served = &self.test.legacy.served;
            let lost = Box::pin(self.load.find_lost_service(served, info.probe.as_ref(), patience)).await;
            info.findings.extend(lost);
        }
        self.test.sample = self.load.bequeath(&mut self.test.legacy);
        if !self.load.timeouts.has_responses {
            info.unresponsive = world.unresponsive_to(&info.retries).await;
        }
        Ok(())
    }

    fn show_activity(&self, activity: &str) {
        self.test.observer.phase(activity);
    }

    fn show_note(&self, note: &str) {
        self.test.observer.note(note);
    }
}
