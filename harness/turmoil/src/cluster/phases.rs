//! The phases of a test, which are those of any other test.

use std::time::Duration;

use ordalia::generator::{AimedReads, Probe, SuspendedLoad, generators};
use ordalia::history::nanos;
use ordalia::history::verdict::{Probed, only_reads};
use ordalia::node::NodeId;
use ordalia_sim::SimRun;
use ordalia_store::record::{HealInfo, Phase};

use super::{Cluster, Result};

/// The longest wait for the cluster before the load.
const READY_LIMIT: Duration = Duration::from_secs(60);

/// The shortest wait for the recovery. It is longer than the usual liveness limit, so that a verdict can say how late it was.
const HEAL_LIMIT: Duration = Duration::from_secs(15);

/// The shortest time limit of the final phase.
const FINAL_LIMIT: Duration = Duration::from_secs(20);

impl<'a> Cluster<'a> {
    pub(super) fn run(&mut self) -> Result<SimRun> {
        self.boot()?;
        self.phase("load", Self::load)?;
        let load = self.clients.interpreter.suspend(self.log.load_ns());
        let heal = self.phase("heal", Self::heal)?;
        let has_recovered = self.log.run.info.heal.insert(heal).problems.is_empty();
        self.phase(Phase::FINAL, |cluster| cluster.final_phase(has_recovered))?;
        self.blame.check_client(!self.log.run.info.deaths.is_empty() || !has_recovered)?;
        // The history and the measurements end before the probe.
        let events = self.log.run.events.len();
        let samples = self.log.run.status.len();
        let links = self.network.totals();
        if let Some(load) = load.filter(|_| has_recovered) {
            self.log.run.info.probe = self.probe(load)?;
        }
        self.log.run.info.retries = self.retry_timeouts()?;
        self.log.run.events.truncate(events);
        self.log.run.status.truncate(samples);
        Ok(SimRun { links, ..self.log.take() })
    }

    fn phase<T>(&mut self, name: &str, run: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let start_ns = self.log.load_ns();
        let result = run(self)?;
        self.log.run.info.phases.push(Phase { name: name.to_owned(), start_ns, end_ns: self.log.load_ns() });
        Ok(result)
    }

    /// A cluster that does not start without faults is more likely described wrongly than broken, so it gets no verdict.
    fn boot(&mut self) -> Result {
        self.start_all();
        self.wait_until(READY_LIMIT, Self::is_ready)?;
        if !self.is_ready() {
            let problems = self.problems().join("; ");
            return Err(format!(
                "the cluster was not ready after {READY_LIMIT:?} of virtual time, without any fault: {problems}"
            ));
        }
        self.log.run.load_start_ns = self.log.now_ns();
        self.log.has_load_begun = true;
        Ok(())
    }

    fn start_all(&mut self) {
        for node in NodeId::all(self.settings.nodes) {
            self.start(node);
        }
    }

    fn load(&mut self) -> Result {
        self.sample_status();
        self.start_faults();
        self.clients.interpreter.begin(self.workload.load(), 0);
        if self.settings.aimed_reads {
            self.clients.interpreter.aim(AimedReads::new(NodeId::all(self.settings.nodes), self.leader()));
        }
        self.run_operations(self.settings.time_limit, self.settings.max_operations.unwrap_or(u64::MAX))
    }

    fn heal(&mut self) -> Result<HealInfo> {
        self.stop_faults()?;
        self.start_all();
        let begun_ns = self.log.now_ns();
        self.wait_until(self.settings.liveness.max(HEAL_LIMIT), Self::is_ready)?;
        let took_ms = (self.log.now_ns() - begun_ns) / 1_000_000;
        Ok(HealInfo { took_ms, problems: self.problems(), network_problems: Vec::new() })
    }

    /// Runs the final operations. A cluster that has recovered must answer them within the liveness limit.
    fn final_phase(&mut self, has_recovered: bool) -> Result {
        let liveness = self.settings.liveness;
        let invoked = self.log.run.effort.operations;
        let before = self.log.run.events.len();
        let run = |cluster: &mut Self| {
            let operations = generators::final_phase(
                cluster.workload,
                invoked,
                if has_recovered { nanos(liveness) } else { 0 },
            );
            cluster.clients.interpreter.begin(Box::new(operations), cluster.log.load_ns());
            cluster.run_operations(liveness.max(FINAL_LIMIT), u64::MAX)
        };
        run(self)?;
        // Other final operations, such as those that drain a queue, cannot be repeated.
        let finals = &self.log.run.events[before..];
        let are_reads = !finals.is_empty() && finals.iter().all(|event| only_reads(&event.f, &event.value));
        if self.settings.leaders_in_turn && has_recovered && are_reads {
            self.lead_in_turn(run)
        } else {
            Ok(())
        }
    }

    /// Asks each node for each kind of operation. `None` if the cluster answers nothing anyway.
    fn probe(&mut self, load: SuspendedLoad<'a>) -> Result<Option<Probed>> {
        let liveness = self.settings.liveness;
        let probe = Probe::new(self.workload, load, &self.groups, |_| true, nanos(liveness));
        let Some(probe) = probe.filter(|_| !self.clients.interpreter.got_no_answer()) else {
            return Ok(None);
        };
        self.clients.timeout = self.clients.timeout.max(liveness / 10);
        self.clients.interpreter.begin_probe(probe, self.log.load_ns());
        // It has time limits of its own.
        self.run_operations(Duration::MAX, u64::MAX)?;
        Ok(self.clients.interpreter.end_probe())
    }
}
