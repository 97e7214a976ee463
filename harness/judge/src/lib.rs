//! The criteria that a run must meet to pass.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! A checker determines whether a history violates a property. That alone is not enough to pass, because
//! violations are unlikely if the system does nothing or the faults have no effect. A run is valid only if
//! its checkers find no violation and all of the following hold:
//!
//! | rule | otherwise | module |
//! |---|---|---|
//! | the run met its [requirements](Requirement): faults, failovers, operations and its claim | unknown | `coverage/` |
//! | that evidence holds up across keys, request shapes and the later part of the run | unknown | `evidence/` |
//! | no fault injector failed | unknown | `run/faults.rs` |
//! | the run finished, and no node exited unexpectedly | unknown or invalid | `run/completion.rs` |
//! | the system recovered, and every node serves every operation type | invalid | `run/liveness.rs`, `run/probe.rs` |
//! | a connected quorum took over from a removed leader within the failover limit | invalid | `coverage/due_failovers.rs` |
//! | responses were well-formed, and no client assertion failed | invalid | `run/responses.rs`, `run/clients.rs` |
//! | the terms and states that the nodes report are consistent | invalid | `run/status.rs` |
//!
//! Three more rules guard against false positives: `run/blame/` withdraws findings that are explained by an overloaded
//! machine or a broken client, `run/interference.rs` downgrades violations that the harness itself may have caused, and
//! `run/compression.rs` withholds the timing violations of a compressed clock.
//!
//! [`judge`] applies all the rules to both real and simulated runs, and a [`Ledger`] applies them to a batch.
//! Each workload includes [`Stats`] among its checkers, because only the workload knows which results show that a write
//! took effect. An imported history has no run record, so only [`require_observation`] applies to it.
//!
//! The rules are the same for every claim. If a stored run violates its claim, [`judge_claim`] finds the strongest
//! weaker claims that still hold. A [`Trail`] traces the value involved in a violation through the system, and
//! [`SuspectFaults`] identifies the faults that probably caused it.

mod coverage;
mod evidence;
mod run;
mod trail;

pub use coverage::{
    BatchVerdict, COVERAGE, Coverage, CoverageEntry, Exposure, FailoverAttempt, FailoverOutcome, Ledger,
    Requirement, RequirementScope, RunVerdict, failover_limit, may_hide_violation, requirements,
};
pub use evidence::{
    LossCount, Stats, WriteCounts, WriteDetails, judge_opaque_keys, require_observation, violation_size,
};
pub use run::{
    ASSERTIONS, CLIENTS, CONTROLLER_STALLED, ClientExceptions, FailingOperationTypes, FaultEvidence,
    FaultLimitations, JUDGEMENTS, KEYS_REFUSED, KIND_NEVER_SUCCEEDED, KIND_NOT_RECOVERED, LIVENESS,
    NO_PRELOAD, PowerLoss, REQUIRED_AVAILABILITY, RESPONSES, RecordedRun, STATUS, STORE_FULL,
    StatusCheckCaveats, Suspect, SuspectFaults, UNCONFIRMED, WRITES_STOPPED, find_outage, has_refusing_node,
    is_failure_to_start, judge, judge_captured, judge_claim, judge_directory, means_full,
    withdraw_unconverged,
};
pub use trail::{
    FollowedWrite, Needle, StoredTrails, Trail, TrailEvent, TrailSource, TrailStep, Visibility,
    stores_plain_values,
};
