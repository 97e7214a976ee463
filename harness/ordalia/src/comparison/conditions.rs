//! The conditions that all sides share. They are fixed before the first run.

use ordalia_nemesis::{
    AllowedFaults, ClusterUnderTest, GuaranteedFaults, Profile, ProfileError, Schedule, UnsupportedFaultError,
};
use ordalia_node::NodeGroup;
use ordalia_store::plan::{FailoverExpectation, Mode, TestPlan, span};
use ordalia_store::record::{UNOPTIMISED_NOTE, is_optimised};

use super::side::Side;
use crate::Catalog;
use crate::Error;
use crate::catalog::RunnableTarget;
use crate::run::fitting;
use crate::run::{check_schedule, random_schedule, resolve, wrong_faults};

/// The conditions that all sides share.
pub struct Conditions {
    /// The settings of all sides, without the target.
    pub plan: TestPlan,
    /// Notes for the reader of the comparison.
    pub notes: Vec<String>,
    profile: Profile,
    subject: ClusterUnderTest,
    scope: AllowedFaults,
    given: Option<Schedule>,
}

impl Conditions {
    /// Finds the workload, the number of nodes and the faults that all sides support.
    pub fn new(
        catalog: &Catalog,
        mut plan: TestPlan,
        sides: &[Side],
        mut notes: Vec<String>,
    ) -> Result<Self, Error> {
        plan.workload.get_or_insert_with(|| sides[0].entry.workload().to_owned());
        let given = resolve(catalog, &sides[0].plan(&plan))?.1.schedule;
        let own = sides.iter().map(|side| side.entry.nodes()).min().unwrap_or(1);
        let nodes = plan.nodes.or(given.as_ref().map(|schedule| schedule.nodes)).unwrap_or(own);
        plan.nodes = Some(nodes);
        for side in sides {
            resolve(catalog, &side.plan(&plan)).map(|_| ())?;
        }
        if plan.deterministic {
            notes.push(
                "all times are virtual and computation is instantaneous, so latency and throughput do \
                 not reflect real performance"
                    .to_owned(),
            );
        }
        let groups = common_groups(sides, nodes, &mut notes);
        if let Some(schedule) = &given {
            check_all_sides(schedule, sides)?;
        }
        let is_external = sides.iter().any(|side| matches!(side.entry, RunnableTarget::System(_)));
        let needs_failover = plan.failover_time != Some(FailoverExpectation::Never)
            && fitting::is_replicated(&groups, is_external);
        let profile = Profile { needs_failover, ..profile(&plan, sides, &mut notes)? };
        let direct = sides.iter().any(|side| !side.scope.possible.iter().any(|kind| kind.is_of_links()));
        // If one side cannot use proxies, no side does.
        plan.direct |= direct && plan.mode == Mode::Real;
        let mut subject = sides[0].subject(groups.clone(), plan.mode);
        subject.byzantine_nodes = plan
            .byzantine_nodes
            .or(sides.iter().map(|side| side.scope.byzantine_nodes(nodes)).min())
            .unwrap_or(1);
        let others: Vec<ClusterUnderTest> =
            sides[1..].iter().map(|side| side.subject(groups.clone(), plan.mode)).collect();
        subject.triggers.retain(|trigger| others.iter().all(|other| other.triggers.contains(trigger)));
        if plan.mode == Mode::Real && plan.failover_time.is_some() {
            let given_plan = plan.clone();
            subject.election_timeout = plan.election_timeout(subject.election_timeout);
            if given.is_none() {
                fitting::check_time_limit(&plan, &subject, &profile)?;
                plan.time_limit = Some(fitting::time_limit(&plan, &subject, &profile));
            }
            plan = crate::run::with_default_rate(
                plan.clone(),
                &*catalog.find_workload(plan.workload.as_deref().unwrap_or_default())?,
            );
            fitting::fit_load(&mut plan, &given_plan, false);
        }
        if plan.mode == Mode::Real && !is_optimised() {
            notes.push(format!("Latency and throughput were {UNOPTIMISED_NOTE}."));
        }
        Ok(Self { plan, notes, profile, subject, scope: common_scope(sides), given })
    }

    /// The faults that all sides get, as for `--faults`.
    pub fn faults(&self) -> String {
        self.profile.to_string()
    }

    /// The fault schedule of a seed.
    pub fn schedule(&self, seed: u64) -> Result<Schedule, Error> {
        if let Some(schedule) = &self.given {
            return Ok(schedule.clone());
        }
        random_schedule(&self.plan, seed, &self.subject, &self.profile).map(|drawn| self.scope.fit(drawn))
    }
}

/// Returns the groups used to generate faults. If the sides' groups differ, all nodes form one group.
fn common_groups(sides: &[Side], nodes: u16, notes: &mut Vec<String>) -> Vec<NodeGroup> {
    let groups_by_side: Vec<Vec<NodeGroup>> = sides.iter().map(|side| side.groups(nodes)).collect();
    if groups_by_side.iter().all(|groups| *groups == groups_by_side[0]) {
        return groups_by_side[0].clone();
    }
    if groups_by_side.iter().any(|groups| groups.len() > 1) {
        notes.push(
            "The sides have different node groups, so the same fault may affect nodes with different \
             roles."
                .to_owned(),
        );
    }
    let have_leaders = groups_by_side.iter().all(|groups| !NodeGroup::electing(groups).is_empty());
    if have_leaders { NodeGroup::all_electing(nodes) } else { NodeGroup::all_leaderless(nodes) }
}

/// The faults that all sides support.
fn common_scope(sides: &[Side]) -> AllowedFaults {
    AllowedFaults::common(&Vec::from_iter(sides.iter().map(|side| &side.scope)))
}

/// Checks that every side supports the given schedule.
fn check_all_sides(schedule: &Schedule, sides: &[Side]) -> Result<(), Error> {
    sides.iter().try_for_each(|side| {
        let about = |failure: Error| Error::usage(format!("{}: {failure}", side.name));
        check_schedule(&side.scope, schedule).map_err(about)
    })
}

/// The selected faults. Each must be supported by all sides, except that a default fault is left out with a note.
fn profile(plan: &TestPlan, sides: &[Side], notes: &mut Vec<String>) -> Result<Profile, Error> {
    let mut left: Vec<String> = Vec::new();
    let mut kept: Vec<&str> = Vec::new();
    let requested = plan.faults.clone().unwrap_or_else(|| Profile::default().to_string());
    for name in requested.split(',').map(str::trim).filter(|name| !name.is_empty()) {
        let refused = |side: &Side| Some((side.name.clone(), Profile::parse_for(name, &side.scope).err()?));
        match sides.iter().find_map(refused) {
            None => kept.push(name),
            Some((
                side,
                ProfileError::Scope(
                    UnsupportedFaultError::Beyond { .. } | UnsupportedFaultError::TooMany { .. },
                ),
            )) => {
                left.push(format!("{name} (violates the assumptions of {side}; see --beyond-assumptions)"));
            }
            Some((side, ProfileError::Scope(_))) => left.push(format!("{name} (not supported by {side})")),
            // Another side defines a fault of this name.
            Some((side, _)) if sides.iter().any(|side| refused(side).is_none()) => {
                left.push(format!("{name} (not supported by {side})"));
            }
            Some((_, error)) => return Err(wrong_faults(&error)),
        }
    }
    let common = common_scope(sides);
    if plan.faults.is_some() && !left.is_empty() {
        let names: Vec<&str> = common.claimed.iter().map(|kind| kind.name()).collect();
        return Err(Error::usage(format!(
            "--faults: expected faults that all sides support, found {}; supported by all: {}",
            left.join(", "),
            if names.is_empty() { "none".to_owned() } else { names.join(", ") }
        )));
    }
    if !left.is_empty() {
        notes.push(format!("These faults are omitted for all sides: {}.", left.join(", ")));
    }
    let interval_ms = span::in_ms(plan.real_fault_interval());
    let kept = if kept.is_empty() && !left.is_empty() { "none".to_owned() } else { kept.join(",") };
    let profile = Profile::parse_for(&kept, &common).map_err(|error| wrong_faults(&error))?;
    if plan.mode == Mode::Real {
        return Ok(fitting::timed_profile(profile, plan));
    }
    Ok(Profile {
        agenda: GuaranteedFaults::Required,
        interval_ms,
        fixed_ms: plan.fault_duration.map(span::in_ms),
        ..profile
    })
}
