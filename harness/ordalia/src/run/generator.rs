//! Resolves a plan into a test: its faults, its schedule and its load.
//!
//! Runs, searches, campaigns, gates and comparisons all use [`Generator::complete`], so no command has defaults of its own. The
//! requirements of a test follow from the plan and the schedule that it returns.

use std::time::Duration;

use ordalia_nemesis::{
    ClusterUnderTest, FaultKind, FaultRequest, FaultSelection, FaultSelectionError, RequestedFault, Schedule,
};
use ordalia_node::NodeGroup;
use ordalia_store::plan::{Concurrency, FailoverExpectation, TestPlan};

use super::cluster::Cluster;
use super::rate::with_default_rate;
use super::{check_length, check_schedule, convergence, fitting, random_schedule, wrong_faults};
use crate::Error;
use crate::catalog::WorkloadDescriptor;
use crate::script::Script;

/// The election timeout of a system that neither declares one nor has been calibrated.
const ASSUMED_ELECTION_TIMEOUT: Duration = Duration::from_millis(300);

/// Generates tests for one cluster.
pub(crate) struct Generator<'a> {
    pub cluster: &'a Cluster,
    /// True if the seed has chosen the fault kinds in the plan.
    pub is_sampled: bool,
}

impl Generator<'_> {
    /// Fills in the settings that `plan` leaves open, and returns it with the schedule of its first seed. `declared` is the
    /// plan before any setting was sampled, and `recorded` is the content of its schedule file.
    ///
    /// # Errors
    /// Fails if the cluster does not support the faults, or if they do not fit into the time limit.
    pub fn complete(
        &self,
        plan: TestPlan,
        declared: &TestPlan,
        workload: &WorkloadDescriptor,
        recorded: Option<Schedule>,
    ) -> Result<(TestPlan, Schedule), Error> {
        let nodes = plan.nodes.expect("the caller has chosen the size of the cluster");
        let mut plan = with_default_rate(plan, workload);
        plan.concurrency = Some(Concurrency::Total(plan.real_concurrency().total(nodes)));
        plan.workload = Some(workload.name.clone());
        // Without link faults there is no need for proxies.
        plan.direct |=
            !plan.is_simulated() && !self.cluster.scope.possible.iter().any(|kind| kind.is_of_links());

        let schedule = match recorded {
            Some(schedule) => self.fit_recorded(&mut plan, schedule)?,
            None => {
                let mut schedule = self.fit_and_generate(&mut plan)?;
                if !plan.is_simulated() && convergence::is_awaited(workload, &plan) {
                    convergence::end_with_partition(&mut schedule);
                }
                schedule
            }
        };

        // Write the remaining defaults into the plan, so that the stored plan and the command name them explicitly.
        let example = workload.example();
        fitting::fit_load(&mut plan, declared, example.as_ref(), self.cluster.has_programs);
        plan.value_size.take_if(|_| !workload.supports_value_size());
        let mut plan = plan.with_real_defaults();
        if declared.keys.is_none() && !self.cluster.has_programs {
            fitting::add_write_once_keys(&mut plan, example.as_ref(), &schedule);
        }
        Ok((plan, schedule))
    }

    /// Checks a recorded schedule or a script. A script also determines the default time limit.
    fn fit_recorded(&self, plan: &mut TestPlan, mut schedule: Schedule) -> Result<Schedule, Error> {
        check_schedule(&self.cluster.scope, &schedule).map_err(|error| self.with_note(error))?;
        if plan.time_limit.is_none() && plan.schedule.as_deref().is_some_and(Script::is_script) {
            plan.time_limit = Some(fitting::fit_script(plan, &mut schedule));
        }
        Ok(schedule)
    }

    /// Adds the target's note to an error about the faults.
    fn with_note(&self, error: Error) -> Error {
        match &self.cluster.note {
            Some(note) => Error::setting("faults", format!("{error}; {note}")),
            None => error,
        }
    }

    /// Fills in the faults and the time limit of a plan, and generates its schedule.
    fn fit_and_generate(&self, plan: &mut TestPlan) -> Result<Schedule, Error> {
        let seed = plan.seeds.get(0).unwrap_or_default();
        let cluster = self.under_test(plan);
        if plan.faults.is_none() {
            plan.faults = Some(self.default_faults(plan));
        }
        let selection = self.selection(plan, &cluster).map_err(|error| self.with_note(error))?;
        fitting::check_time_limit(plan, &cluster, &selection)?;

        let has_explicit_limit = plan.time_limit.is_some();
        plan.time_limit = Some(fitting::time_limit(plan, &cluster, &selection));
        let nodes = plan.nodes.expect("the caller has chosen the size of the cluster");
        let mut schedule = match self.generate(plan, seed) {
            // Whether a short test has room for a sampled fault depends on the seed, and one seed must not end a batch.
            Err(_) if self.is_sampled && has_explicit_limit => {
                check_length(plan, nodes.into(), &selection)?;
                unmet_schedule(nodes, seed, &selection)
            }
            generated => generated.map_err(|error| self.with_note(error))?,
        };
        if !has_explicit_limit {
            schedule.tail_ms = Some(fitting::tail_ms(plan, &schedule));
        }
        Ok(schedule)
    }

    /// Generates the schedule of a seed with the faults of a plan.
    pub fn generate(&self, plan: &TestPlan, seed: u64) -> Result<Schedule, Error> {
        let cluster = self.under_test(plan);
        let selection = self.selection(plan, &cluster)?;
        Ok(self.cluster.scope.fit(random_schedule(plan, seed, &cluster, &selection)?))
    }

    /// The faults of a test without `--faults`. Each is required, so those that are not possible in this cluster are left out.
    pub fn default_faults(&self, plan: &TestPlan) -> String {
        let cluster = &self.under_test(plan);
        let mut scope = self.cluster.scope.clone();
        scope.claimed.retain(|kind| {
            let alone = FaultSelection::parse_for(kind.name(), &self.cluster.scope);
            !(plan.direct && kind.is_of_links())
                && alone.is_ok_and(|selection| selection.is_possible(*kind, cluster))
        });
        FaultSelection::usual(&scope)
    }

    /// Parses the faults of the plan, and checks that the target supports them.
    fn selection(&self, plan: &TestPlan, cluster: &ClusterUnderTest) -> Result<FaultSelection, Error> {
        let usage = |error: FaultSelectionError| match error {
            FaultSelectionError::Scope(_) => {
                let names: Vec<_> = self.cluster.scope.claimed.iter().map(|kind| kind.name()).collect();
                Error::setting("faults", format!("{error}; {} supports: {}", plan.target, names.join(", ")))
            }
            _ => wrong_faults(&error),
        };
        let mut selection =
            FaultSelection::parse_for(plan.faults.as_deref().unwrap_or("none"), &self.cluster.scope)
                .map_err(usage)?;
        if let Some(scope) = &mut selection.allowed_in_presets {
            scope.claimed.retain(|kind| !(plan.direct && kind.is_of_links()));
        }

        // If the leader is not known, each node must be removed in turn, which makes a test much longer. A search needs that
        // evidence only once, so it leaves it to the tests with partitions, if the target has any.
        let is_left_to_others = self.is_sampled
            && self.cluster.scope.claimed.contains(&FaultKind::Partition)
            && !plan.direct
            && !selection.kinds.contains_key(&FaultKind::Partition);
        let has_leader = !NodeGroup::electing(&cluster.groups).is_empty();
        let needs_failover = plan.failover_time != Some(FailoverExpectation::Never)
            && fitting::expects_failover(&cluster.groups, self.cluster.is_external)
            && (has_leader || !is_left_to_others);
        Ok(fitting::timed_selection(
            FaultSelection { is_sampled: self.is_sampled, needs_failover, ..selection },
            plan,
        ))
    }

    /// The cluster of a plan, as the generator of faults sees it.
    fn under_test(&self, plan: &TestPlan) -> ClusterUnderTest {
        let declared = self.cluster.under_test.clone();
        // Presets are checked before the calibration has measured the real timeout.
        let is_uncalibrated = self.cluster.is_external && plan.failover_time.is_none();
        let assumed_timeout = is_uncalibrated.then_some(ASSUMED_ELECTION_TIMEOUT);
        ClusterUnderTest {
            election_timeout: plan.election_timeout(declared.election_timeout).or(assumed_timeout),
            byzantine_nodes: plan.byzantine_nodes.unwrap_or(declared.byzantine_nodes),
            ..declared
        }
    }
}

/// Returns a schedule that requests the selected kinds but has no fault, so that its test cannot pass by itself.
fn unmet_schedule(nodes: u16, seed: u64, selection: &FaultSelection) -> Schedule {
    let faults = selection.kinds.keys().copied().map(RequestedFault::new).collect();
    let request = Some(FaultRequest { faults, ..FaultRequest::default() });
    Schedule { request, ..Schedule::new(nodes, Some(seed), Vec::new()) }
}
