//! The checkers for the `sensors` workload, one per module.
//!
//! Each module documents its property, the property's source, its assumptions about the history, and the
//! consequences of a violation.

mod attendance;
mod barrier_safety;
mod configuration;
mod linearizable;
mod means;
mod metrics;
mod node_events;
mod one_leader;
mod passes_counted;
mod progress;
mod sessions_kept;

pub use barrier_safety::BarrierSafety;
pub use configuration::Configuration;
pub use linearizable::{LinearizableConfiguration, LinearizableCounter};
pub use means::MeansChecker;
pub use one_leader::SingleLeaderChecker;
use ordalia_checker::CheckerInfo;
pub use passes_counted::PassCountChecker;
pub use progress::Progress;
pub use sessions_kept::SessionExpiryChecker;

/// The checkers by name. Workloads of the coordination service use `sessions-kept` too.
pub(crate) static ALL: &[CheckerInfo] = &[
    CheckerInfo {
        name: "barrier-safety",
        about: "no sensor passes the barrier before its round is released, and each release includes \
             every expected sensor's value",
        make: |_| Box::new(BarrierSafety),
    },
    CheckerInfo {
        name: "one-leader",
        about: "each epoch has one leader, and a deposed leader never acts after its successor has",
        make: |_| Box::new(SingleLeaderChecker),
    },
    CheckerInfo {
        name: "means",
        about: "each round records one mean, computed from exactly that round's measurements",
        make: |_| Box::new(MeansChecker),
    },
    CheckerInfo {
        name: "passes-counted",
        about: "the shared counter equals the number of times that sensors have passed the barrier",
        make: |initial| Box::new(PassCountChecker { initial: initial.as_u64() }),
    },
    CheckerInfo {
        name: "configuration",
        about: "every sensor applies a configuration change within a time limit and never applies a \
             malformed value",
        make: |_| Box::new(Configuration::default()),
    },
    CheckerInfo {
        name: "counter-linearizable",
        about: "increments and reads of the sensors' shared counter are linearizable",
        make: |_| Box::new(LinearizableCounter),
    },
    CheckerInfo {
        name: "configuration-linearizable",
        about: "updates and reads of each sensor setting are linearizable",
        make: |_| Box::new(LinearizableConfiguration),
    },
    CheckerInfo {
        name: "progress",
        about: "once the last fault is healed, each new round completes within a time limit",
        make: |_| Box::new(Progress::default()),
    },
    CheckerInfo {
        name: "sessions-kept",
        about: "sessions do not expire in the absence of faults",
        make: |_| Box::new(SessionExpiryChecker::default()),
    },
];
