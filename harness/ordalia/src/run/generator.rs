//! Turns the fault selection of a real test into its schedule. The selection is parsed here, and the schedule carries the result.

use std::time::Duration;

use ordalia_nemesis::{AllowedFaults, ClusterUnderTest, FaultKind, Profile, ProfileError, Schedule};
use ordalia_node::{NodeGroup, NodeId};
use ordalia_runner::target::Target;
use ordalia_store::plan::{FailoverExpectation, TestPlan};

use super::{fitting, random_schedule, wrong_faults};
use crate::Error;

/// The election timeout of a system that neither declares one nor has been calibrated.
const ASSUMED_ELECTION_TIMEOUT: Duration = Duration::from_millis(300);

/// Generates schedules for one cluster.
pub(super) struct Generator<'a> {
    pub target: &'a dyn Target,
    pub scope: &'a AllowedFaults,
    pub nodes: u16,
    /// True if the seed has chosen the fault kinds in the plan.
    pub is_sampled: bool,
}

impl Generator<'_> {
    /// Fills in the faults and the time limit of a plan, and generates its schedule. `explain` amends an error about the faults.
    pub fn fit_and_generate(
        &self,
        plan: &mut TestPlan,
        seed: u64,
        explain: impl Fn(Error) -> Error,
    ) -> Result<Schedule, Error> {
        let subject = self.subject(plan);
        if plan.faults.is_none() {
            plan.faults = Some(self.default_faults(plan, &subject));
        }
        let profile = self.profile(plan, &subject).map_err(&explain)?;
        fitting::check_time_limit(plan, &subject, &profile)?;

        let has_explicit_limit = plan.time_limit.is_some();
        plan.time_limit = Some(fitting::time_limit(plan, &subject, &profile));
        let mut schedule = self.scope.fit(random_schedule(plan, seed, &subject, &profile).map_err(&explain)?);
        if !has_explicit_limit {
            schedule.tail_ms = Some(fitting::tail_ms(plan, &schedule));
        }
        Ok(schedule)
    }

    /// Generates the schedule of a seed with the faults of a plan.
    pub fn generate(&self, plan: &TestPlan, seed: u64) -> Result<Schedule, Error> {
        let subject = self.subject(plan);
        let profile = self.profile(plan, &subject)?;
        Ok(self.scope.fit(random_schedule(plan, seed, &subject, &profile)?))
    }

    /// The faults of a test without `--faults`. Each is required, so those that are not possible in this cluster are left out.
    fn default_faults(&self, plan: &TestPlan, subject: &ClusterUnderTest) -> String {
        let mut scope = self.scope.clone();
        scope.claimed.retain(|kind| {
            let alone = Profile::parse_for(kind.name(), self.scope);
            !(plan.direct && kind.is_of_links())
                && alone.is_ok_and(|profile| profile.is_possible(*kind, subject))
        });
        Profile::usual(&scope)
    }

    /// Parses the faults of the plan, and checks that the target supports them.
    fn profile(&self, plan: &TestPlan, subject: &ClusterUnderTest) -> Result<Profile, Error> {
        let usage = |error: ProfileError| match error {
            ProfileError::Scope(_) => {
                let names: Vec<_> = self.scope.claimed.iter().map(|kind| kind.name()).collect();
                Error::setting("faults", format!("{error}; {} supports: {}", plan.target, names.join(", ")))
            }
            _ => wrong_faults(&error),
        };
        let mut profile =
            Profile::parse_for(plan.faults.as_deref().unwrap_or("none"), self.scope).map_err(usage)?;
        if let Some(scope) = &mut profile.mix_scope {
            scope.claimed.retain(|kind| !(plan.direct && kind.is_of_links()));
        }

        // If the leader is not known, each node must be removed in turn, which makes a test much longer. A search needs that
        // evidence only once, so it leaves it to the tests with partitions, if the target has any.
        let is_left_to_others = self.is_sampled
            && self.scope.claimed.contains(&FaultKind::Partition)
            && !plan.direct
            && !profile.kinds.contains_key(&FaultKind::Partition);
        let has_leader = !NodeGroup::electing(&subject.groups).is_empty();
        let needs_failover = plan.failover_time != Some(FailoverExpectation::Never)
            && fitting::is_replicated(&subject.groups, self.target.probes().is_some())
            && (has_leader || !is_left_to_others);
        Ok(fitting::timed_profile(Profile { is_sampled: self.is_sampled, needs_failover, ..profile }, plan))
    }

    /// The cluster of a plan, as the generator of faults sees it.
    fn subject(&self, plan: &TestPlan) -> ClusterUnderTest {
        let groups = self.target.layout().groups(self.nodes);
        let model = self.target.info().fault_model;
        // Presets are checked before the calibration has measured the real timeout.
        let is_uncalibrated = self.target.probes().is_some() && plan.failover_time.is_none();
        let assumed_timeout = is_uncalibrated.then_some(ASSUMED_ELECTION_TIMEOUT);
        ClusterUnderTest {
            within_first: self.has_inner_links(&groups),
            groups,
            triggers: self.target.info().triggers(),
            election_timeout: plan.election_timeout(model.election_timeout).or(assumed_timeout),
            byzantine_nodes: plan.byzantine_nodes.unwrap_or(self.scope.byzantine_nodes(self.nodes)),
        }
    }

    /// Whether the nodes of the first group are connected to each other.
    fn has_inner_links(&self, groups: &[NodeGroup]) -> bool {
        let node_ids = NodeId::all(self.nodes);
        let sets = NodeGroup::replica_sets(groups);
        let first = sets.first().map_or(&[][..], |group| &group.nodes);
        let is_linked = |node: &NodeId| {
            self.target.layout().neighbours(*node, &node_ids).iter().any(|peer| first.contains(peer))
        };
        first.iter().any(is_linked)
    }
}
