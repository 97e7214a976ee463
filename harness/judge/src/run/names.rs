//! The names of the built-in judgements, as they appear in a verdict.

pub use ordalia_store::record::ASSERTIONS;

/// The judgements applied to every run in addition to the workload's checkers, each with its name in verdicts
/// and a description.
pub const JUDGEMENTS: [(&str, &str); 9] = [
    (
        RESPONSES,
        "an external system returns no malformed responses for an operation type whose other responses \
         are well-formed",
    ),
    (
        CLIENTS,
        "no assertion in a client program fails, and every unexpected exception is explained by a fault",
    ),
    (ASSERTIONS, "assertions in node code always hold, and code marked unreachable is never reached"),
    (
        crate::COVERAGE,
        "the run has evidence for each requirement: every requested fault, a failover, each operation type and the claim",
    ),
    (super::faults::FAULTS, "no fault injector failed"),
    ("run", "the run finished, no node exited unexpectedly, and the network was healed"),
    (
        LIVENESS,
        "once all faults are healed, the cluster agrees on a leader and every node serves every \
         operation type within a time limit",
    ),
    (
        ordalia_store::record::PreloadCheck::PROPERTY,
        "data written before the load phase is still intact after the faults",
    ),
    (
        STATUS,
        "each term has at most one leader, a node's term and commit index never decrease, and nodes at \
         the same index have the same state",
    ),
];

/// The name of the judgement on self-reported node status. It applies only to real processes that report
/// terms or states.
pub const STATUS: &str = "status";

/// The name of the liveness judgement.
pub const LIVENESS: &str = "liveness";

/// The name of the malformed-response judgement, which appears only in runs with such responses.
pub const RESPONSES: &str = "responses";
/// The name of the judgement on a client program's assertions and exceptions.
pub const CLIENTS: &str = "clients";

/// The name of the property that requires a minimum fraction of requests to be served. It appears only if violated.
pub const REQUIRED_AVAILABILITY: &str = "required-availability";
