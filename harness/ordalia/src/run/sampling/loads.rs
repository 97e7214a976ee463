//! The load that suits the faults of a randomized test. Its rates are low, so that a small machine runs several tests at a time.

use std::time::Duration;

use ordalia_history::FaultEffect;
use ordalia_nemesis::{AllowedFaults, FaultKind, FaultSelection, Preset};
use ordalia_store::plan::{Concurrency, DEFAULT_LOAD, HOT_LOAD, LoadProfile, TestPlan, ValueSize, span};

use super::allowed::ToleratedFaults;
use super::leads::STALLS;
use super::sampler::SettingSampler;
use crate::catalog::WorkloadDescriptor;

/// The maximum number of clients. Many servers accept only a hundred connections by default.
const MAX_CLIENTS: usize = 90;
/// The maximum number of clients per node, if each client is a process.
const MAX_PROGRAMS_PER_NODE: usize = 6;
/// A transaction touches up to this many keys by default.
const KEYS_PER_TRANSACTION: u64 = 4;
/// So many keys keep most concurrent transactions apart, and each key is still read soon after it was written.
const MAX_TRANSACTION_KEYS: u64 = 16;
/// Values above this length, in bytes, need the default client timeout.
const MAX_QUICK_VALUE_BYTES: u64 = 4_000;
/// The client timeout of a calibration. A longer time until the first write is due to an election, rather than to one request.
const MAX_FIRST_RESPONSE: Duration = Duration::from_secs(2);

/// So many clients that some are always free, although most wait at a node that is cut off. They wait until it responds.
const CROWD_LOAD: LoadProfile = LoadProfile {
    nodes: &[3, 3, 5],
    clients_per_node: &[16, 24],
    keys: &[2, 4],
    client_timeouts_ms: &[1_000, 2_000],
    rates: &[300],
    burst_periods: &[0, 0, 6],
    ..HOT_LOAD
};

/// Enough writes for several snapshots.
const STORAGE_LOAD: LoadProfile =
    LoadProfile { clients_per_node: &[4], keys: &[4], rates: &[500], ..HOT_LOAD };

/// A round adds the requests that it needs, and must find a free client for each of them. Only at the high rate does an excluded
/// node fall behind a snapshot.
const ROUNDS_LOAD: LoadProfile = LoadProfile {
    clients_per_node: &[30],
    keys: &[2],
    client_timeouts_ms: &[500],
    rates: &[40, 40, 300],
    burst_periods: &[],
    ..CROWD_LOAD
};

/// A write can be torn only if it spans two sectors.
const BLACKOUT_LOAD: LoadProfile =
    LoadProfile { value_size: Some(ValueSize { min: Some(500), max: 1_000 }), ..STORAGE_LOAD };

/// Races need no fault, but operations that overlap.
const CONTENTION_LOAD: LoadProfile = LoadProfile { rates: &[1_000], ..HOT_LOAD };

/// Whether a test looks for races between requests in a healthy cluster.
pub(in crate::run) fn is_about_contention(plan: &TestPlan) -> bool {
    plan.randomize && matches!(plan.faults.as_deref(), Some("none" | STALLS))
}

/// Chooses the load for the faults of a plan.
pub(super) fn load_for(
    plan: &TestPlan,
    allowed: &AllowedFaults,
    draws: SettingSampler,
) -> &'static LoadProfile {
    let names = plan.faults.as_deref();
    let choices: &[&LoadProfile] =
        match names.and_then(|names| FaultSelection::parse_for(names, allowed).ok()) {
            None => &[&DEFAULT_LOAD, &HOT_LOAD, &CROWD_LOAD],
            Some(profile) if profile.is_none() || names == Some(STALLS) => &[&CONTENTION_LOAD],
            Some(profile) => match profile.presets.first() {
                Some(Preset::Rounds) => &[&ROUNDS_LOAD],
                Some(Preset::Churn) => &[&CROWD_LOAD],
                Some(Preset::Blackouts) => &[&BLACKOUT_LOAD],
                Some(Preset::CrashPoints | Preset::Triggers) => &[&STORAGE_LOAD],
                Some(_) => &[&HOT_LOAD],
                // A hot load finds stale reads, but overwrites lost data before anyone reads it.
                None if !profile.all_kinds().into_iter().any(ends_process) => &[&HOT_LOAD],
                None if profile.kinds.contains_key(&FaultKind::Partition) => &[&DEFAULT_LOAD, &HOT_LOAD],
                None => &[&DEFAULT_LOAD],
            },
        };
    choices[draws.index("load", choices.len())]
}

fn ends_process(kind: FaultKind) -> bool {
    kind.effects().contains(&FaultEffect::EndsProcess)
}

/// Samples the clients and their keys. Settings that are already in the plan take precedence.
pub(super) fn sample_load(
    plan: &mut TestPlan,
    load: &LoadProfile,
    workload: &WorkloadDescriptor,
    allowed: &ToleratedFaults<'_>,
    draws: SettingSampler,
) {
    let info = allowed.target.info();
    let nodes = usize::from(plan.nodes.unwrap_or(allowed.nodes)).max(1);
    let max_clients =
        if info.has_client_programs { MAX_PROGRAMS_PER_NODE } else { MAX_CLIENTS.div_ceil(nodes) };
    let clients = draws.pick("clients", load.clients_per_node).map(|clients| clients.min(max_clients));
    plan.concurrency = plan.concurrency.or(clients.map(Concurrency::PerNode));
    plan.keys =
        plan.keys.or(draws.pick("keys", load.keys).map(|keys| keys_for(keys, plan, &workload.requires)));
    let timeout = draws.millis("client-timeout", load.client_timeouts_ms);
    plan.client_timeout = plan.client_timeout.or(timeout.max(Some(shortest_timeout(plan))));
    if plan.preload.is_some_and(|preload| preload.0 > 0) && info.programs.is_empty() {
        plan.value_size = plan.value_size.or(load.value_size);
    }
    if let Some(timeouts @ 1..) = draws.pick("burst-period", load.burst_periods)
        && let Some(timeout) = plan.election_timeout(info.fault_model.election_timeout)
    {
        plan.burst_period
            .get_or_insert(Duration::from_millis(span::in_ms(timeout).clamp(100, 60_000)) * timeouts);
    }
}

/// Scales the number of keys for a workload with these requests. On a few keys, a store with locks runs one transaction at a
/// time and aborts the others, so a fault would catch hardly any in flight. Without faults, conflicts are the point of the test.
fn keys_for(keys: u64, plan: &TestPlan, requests: &[String]) -> u64 {
    if !is_about_contention(plan) && requests.iter().any(|request| request == "txn") {
        (keys * KEYS_PER_TRANSACTION).min(MAX_TRANSACTION_KEYS)
    } else {
        keys
    }
}

/// The shortest client timeout that leaves time for a healthy system's responses. A client that times out reconnects, so each of
/// its requests may take as long as the first write of the calibration.
fn shortest_timeout(plan: &TestPlan) -> Duration {
    let first_response = plan.first_write_time.unwrap_or_default().saturating_mul(2).min(MAX_FIRST_RESPONSE);
    let has_large_values = plan.value_size.is_some_and(|size| size.max > MAX_QUICK_VALUE_BYTES);
    if has_large_values { first_response.max(plan.real_client_timeout()) } else { first_response }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_client_timeout_exceeds_the_measured_first_write() {
        let first_write = Duration::from_millis(760);
        let plan = TestPlan { first_write_time: Some(first_write), ..TestPlan::default() };
        assert!(shortest_timeout(&plan) > first_write);
    }

    #[test]
    fn transactions_get_more_keys_unless_the_test_is_about_contention() {
        let keys = |faults: &str, request: &str| {
            let plan = TestPlan { faults: Some(faults.to_owned()), randomize: true, ..TestPlan::default() };
            keys_for(2, &plan, &[request.to_owned()])
        };
        assert_eq!([keys("churn", "txn"), keys("churn", "write"), keys(STALLS, "txn")], [8, 2, 2]);
    }
}
