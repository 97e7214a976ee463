//! The rules of a pass.
//!
//! A checker says whether a history breaks a property. That is not enough for a pass, because a system that does nothing breaks
//! few properties, and neither does a test whose faults hit nothing. A run is valid only if its checkers find no violation, and
//! all of these hold:
//!
//! | rule | otherwise | module |
//! |---|---|---|
//! | the run has met its [requirements](Requirement): faults, failovers, operations and its claim | unknown | `coverage/` |
//! | no key, shape of request or late part of the run contradicts that evidence | unknown | `evidence/` |
//! | no injector has failed | unknown | `run/faults.rs` |
//! | the run came to its end, and no node ended by itself | unknown or invalid | `run/completion.rs` |
//! | the system came back, and each node serves each kind of operation | invalid | `run/liveness.rs`, `run/probe.rs` |
//! | the answers were well formed, and no assertion of a client failed | invalid | `run/answers.rs`, `run/clients.rs` |
//! | the terms and states that the nodes report are consistent | invalid | `run/status.rs` |
//!
//! Two more rules protect the system from blame: `run/blame/` withdraws findings that an overloaded machine or a broken client
//! explains, and `run/interference.rs` doubts those of a run that something else has disturbed.
//!
//! [`judge`] applies all rules, for real and simulated runs alike, and a [`Pool`] applies them to a batch. A workload adds [`Stats`] to its checkers, because only the
//! workload knows what counts as an observation. A history from elsewhere has no record of its run, and gets only
//! [`require_observation`].
//!
//! The rules are the same under every claim. For a stored run that violates its claim, [`judge_claim`] finds the strongest
//! weaker claims that hold.

mod coverage;
mod evidence;
mod run;

pub use coverage::{
    BatchVerdict, COVERAGE, Coverage, Entry, Need, Pool, Requirement, RunVerdict, Shortfall, TOO_FEW,
    is_shortage, may_hide_violation, requirements,
};
pub use evidence::{Stats, WriteCounts, WriteDetails, judge_opaque_keys, require_observation};
pub use run::{
    ASSERTIONS, CLIENTS, ClientExceptions, FailingKinds, FaultLimits, JUDGEMENTS, LIVENESS,
    REQUIRED_AVAILABILITY, Recorded, STATUS, STORE_FULL, StatusGaps, Suspects, find_shortfall, judge,
    judge_claim, judge_directory, withdraw_unconverged,
};
