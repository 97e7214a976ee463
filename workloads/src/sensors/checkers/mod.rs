//! The checkers of sensors at a barrier, one per module.
//!
//! Each module documents the property, its source, what it assumes of the history, and what goes wrong without it.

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
pub use means::Means;
pub use one_leader::OneLeader;
use ordalia_checker::CheckerInfo;
pub use passes_counted::PassesCounted;
pub use progress::Progress;
pub use sessions_kept::SessionsKept;

/// The checkers by name. Workloads of the coordination service use `sessions-kept` too.
pub(crate) static ALL: &[CheckerInfo] = &[
    CheckerInfo {
        name: "barrier-safety",
        about: "no sensor passes the barrier before its round is released, and a release has the values of all expected sensors",
        make: |_| Box::new(BarrierSafety),
    },
    CheckerInfo {
        name: "one-leader",
        about: "each epoch has one leader, and a leader of an earlier epoch does nothing after a later one",
        make: |_| Box::new(OneLeader),
    },
    CheckerInfo {
        name: "means",
        about: "the mean of exactly the round's measurements is recorded, once per round",
        make: |_| Box::new(Means),
    },
    CheckerInfo {
        name: "passes-counted",
        about: "the sensors' counter equals the number of their passes",
        make: |initial| Box::new(PassesCounted { initial: initial.as_u64() }),
    },
    CheckerInfo {
        name: "configuration",
        about: "a configured value is in force at all sensors within a time limit, and a malformed one never",
        make: |_| Box::new(Configuration::default()),
    },
    CheckerInfo {
        name: "counter-linearizable",
        about: "the increments of the sensors and the reads of their counter are linearizable",
        make: |_| Box::new(LinearizableCounter),
    },
    CheckerInfo {
        name: "configuration-linearizable",
        about: "the changes and the reads of each setting of the sensors are linearizable",
        make: |_| Box::new(LinearizableConfiguration),
    },
    CheckerInfo {
        name: "progress",
        about: "new rounds are reached within a time limit after the last heal",
        make: |_| Box::new(Progress::default()),
    },
    CheckerInfo {
        name: "sessions-kept",
        about: "no session expires without a fault",
        make: |_| Box::new(SessionsKept::default()),
    },
];
