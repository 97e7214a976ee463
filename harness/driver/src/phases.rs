//! The order of the phases, and their time limits.

use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use ordalia_generator::{AimedReads, FinalReads, Probe, SuspendedLoad, Workload, generators};
use ordalia_history::nanos;
use ordalia_nemesis::Schedule;
use ordalia_node::Group;
use ordalia_store::record::{HealInfo, Phase};

use crate::Engine;

/// The shortest wait for the recovery. It is longer than the usual liveness limit, so that a verdict can say how late the cluster
/// has recovered.
const MIN_HEAL_LIMIT: Duration = Duration::from_secs(15);

/// The shortest time limit of one round of final operations.
const MIN_FINAL_LIMIT: Duration = Duration::from_secs(20);

/// Runs the phases of one test on an engine.
pub struct Driver<'a, 'e, E> {
    pub(crate) engine: &'e mut E,
    workload: &'a dyn Workload,
    pub(crate) groups: Vec<Group>,
    pub(crate) election_timeout: Option<Duration>,
    /// The number for the next fault that the driver makes itself.
    pub(crate) next_fault: u64,
    /// The number of operations of the load. The final operations may depend on it.
    invoked_in_load: u64,
    /// How long the load has lasted.
    load_duration: Duration,
}

impl<'a, 'e, E: Engine<'a>> Driver<'a, 'e, E> {
    /// Prepares a test of a cluster that has started. `groups` are the groups of its nodes, and `election_timeout` is the one
    /// that its target declares.
    pub fn new(
        engine: &'e mut E,
        workload: &'a dyn Workload,
        schedule: &Schedule,
        groups: Vec<Group>,
        election_timeout: Option<Duration>,
    ) -> Self {
        let next_fault = schedule.faults.iter().map(|fault| fault.id.saturating_add(1)).max().unwrap_or(0);
        Self {
            engine,
            workload,
            groups,
            election_timeout,
            next_fault,
            invoked_in_load: 0,
            load_duration: Duration::ZERO,
        }
    }

    /// Runs all phases, and records their outcomes in [`Engine::info`].
    ///
    /// # Errors
    /// Fails with the first error of the engine.
    pub async fn run(mut self) -> Result<(), E::Error> {
        let load = self.run_load().await?;
        if self.engine.has_found_violation() {
            return Ok(());
        }

        let heal = self.run_heal().await?;
        if self.engine.has_found_violation() {
            // The violation has cut the recovery short, so the run says nothing about liveness.
            return Ok(());
        }
        self.engine.info().heal = Some(heal);
        if self.engine.ends_after_heal() {
            return self.engine.close_history().await;
        }

        self.run_final_phase().await?;
        self.engine.close_history().await?;

        if let Some(load) = load {
            self.run_probe(load).await?;
        }
        self.engine.retry_timeouts().await
    }

    /// Runs all phases like [`Driver::run`], on an engine that never suspends.
    ///
    /// # Errors
    /// Fails with the first error of the engine.
    pub fn run_simulated(self) -> Result<(), E::Error> {
        let mut phases = pin!(self.run());
        let mut context = Context::from_waker(Waker::noop());
        loop {
            if let Poll::Ready(result) = phases.as_mut().poll(&mut context) {
                return result;
            }
        }
    }

    /// Runs the load under faults. Returns its generator, from which the probe takes more operations.
    async fn run_load(&mut self) -> Result<Option<SuspendedLoad<'a>>, E::Error> {
        self.engine.show_activity("load and faults");
        let now_ns = self.engine.now_ns();
        self.engine.interpreter().begin(self.workload.load(), now_ns);
        if self.engine.info().plan.aimed_reads {
            let reads = AimedReads::new(Group::for_clients(&self.groups), self.engine.last_known_leader());
            self.engine.interpreter().aim(reads);
        }
        self.engine.run_load().await?;
        self.record_phase("load", 0);

        self.invoked_in_load = self.engine.invoked();
        let now_ns = self.engine.now_ns();
        self.load_duration = Duration::from_nanos(now_ns);
        Ok(self.engine.interpreter().suspend(now_ns))
    }

    /// Runs the heal phase. The replicas of a workload that converges also get time to settle.
    async fn run_heal(&mut self) -> Result<HealInfo, E::Error> {
        self.engine.show_activity("healing");
        let start_ns = self.engine.now_ns();
        let heal = self.heal().await?;
        if self.workload.converges() {
            self.engine.settle().await;
        }
        self.record_phase("heal", start_ns);
        Ok(heal)
    }

    /// Ends all faults, and waits for the cluster to recover.
    pub(crate) async fn heal(&mut self) -> Result<HealInfo, E::Error> {
        let limit = self.liveness().max(MIN_HEAL_LIMIT);
        let heal = self.engine.heal(limit).await?;
        for problem in heal.problems.iter().chain(&heal.network_problems) {
            self.engine.show_note(&format!("after all faults were healed: {problem}"));
        }
        Ok(heal)
    }

    /// Runs the final operations, and repeats them under each leader if the plan asks for that.
    async fn run_final_phase(&mut self) -> Result<(), E::Error> {
        self.engine.show_activity("final phase");
        // The time that a workload program needs must not count as time in which the cluster has failed to answer.
        while !self.workload.poll_final_phase() {
            self.engine.tick().await?;
        }

        let start_ns = self.engine.now_ns();
        let reads = self.run_final_operations().await?;
        if self.engine.info().plan.leaders_in_turn && self.has_recovered() {
            self.rotate_leaders(&reads).await?;
        }
        self.record_phase(Phase::FINAL, start_ns);
        Ok(())
    }

    /// Runs the final operations of the workload once, and returns what they have read.
    pub(crate) async fn run_final_operations(&mut self) -> Result<FinalReads, E::Error> {
        // A cluster that has recovered must answer within the liveness limit, so failed operations are retried for that long.
        let liveness = self.liveness();
        let retry_ns = if self.has_recovered() { nanos(liveness) } else { 0 };
        let operations = generators::final_phase(self.workload, self.invoked_in_load, retry_ns);

        let now_ns = self.engine.now_ns();
        self.engine.interpreter().begin(Box::new(operations), now_ns);
        if self.engine.info().plan.leaders_in_turn {
            self.engine.interpreter().track_reads();
        }

        // To read everything that the load has written can take as long as the load.
        let mut limit = liveness.max(MIN_FINAL_LIMIT);
        if self.has_recovered() {
            limit = limit.saturating_add(self.load_duration);
        }
        self.engine.run_operations(limit).await?;
        let reads = self.engine.interpreter().take_reads();

        // The limit has cut off the follow-ups. What is missing may only have been late, so it is asked for once more.
        let end_ns = self.engine.now_ns();
        let was_cut_off = end_ns.saturating_sub(now_ns) >= nanos(limit);
        if was_cut_off
            && self.has_recovered()
            && !self.engine.is_stopping()
            && let Some(follow_up) = self.workload.follow_up()
        {
            self.engine.interpreter().begin(follow_up, end_ns);
            self.engine.run_operations(limit).await?;
        }
        Ok(reads)
    }

    /// Asks each node for each kind of operation, unless the run cannot be valid anyway.
    async fn run_probe(&mut self, load: SuspendedLoad<'a>) -> Result<(), E::Error> {
        let has_ended_early = self.engine.is_stopping() || self.engine.info().ended_early.is_some();
        if has_ended_early || !self.has_recovered() || self.engine.interpreter().got_no_answer() {
            return Ok(());
        }
        let limit_ns = nanos(self.liveness());
        let can_run = |node| self.engine.can_run(node);
        let Some(probe) = Probe::new(self.workload, load, &self.groups, can_run, limit_ns) else {
            return Ok(());
        };

        self.engine.show_activity("asking each node");
        let now_ns = self.engine.now_ns();
        self.engine.interpreter().begin_probe(probe, now_ns);
        self.engine.run_probe().await?;
        self.engine.info().probe = self.engine.interpreter().end_probe();
        Ok(())
    }

    /// The time within which a healed cluster must answer.
    fn liveness(&mut self) -> Duration {
        self.engine.info().plan.liveness()
    }

    /// True if the record has a heal, and that heal has left no problems with the nodes.
    pub(crate) fn has_recovered(&mut self) -> bool {
        self.engine.info().heal.as_ref().is_some_and(|heal| heal.problems.is_empty())
    }

    /// Records a phase that ends now.
    fn record_phase(&mut self, name: &str, start_ns: u64) {
        let end_ns = self.engine.now_ns();
        self.engine.info().phases.push(Phase { name: name.to_owned(), start_ns, end_ns });
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{FakeEngine, phase_names};

    #[test]
    fn a_test_has_a_load_a_heal_a_final_phase_and_a_probe() {
        let engine = FakeEngine::new().run();
        assert_eq!(phase_names(&engine), ["load", "heal", "final"]);
        assert!(engine.info.probe.is_some());
    }

    #[test]
    fn a_violation_in_the_load_ends_the_test() {
        let engine = FakeEngine { has_violation: true, ..FakeEngine::new() }.run();
        assert_eq!(phase_names(&engine), ["load"]);
        assert_eq!(engine.info.heal, None);
    }

    #[test]
    fn a_cluster_that_has_not_recovered_is_read_but_not_probed() {
        let engine = FakeEngine { recoveries: 0, ..FakeEngine::new() }.run();
        assert_eq!(phase_names(&engine), ["load", "heal", "final"]);
        assert_eq!(engine.info.probe, None);
    }
}
