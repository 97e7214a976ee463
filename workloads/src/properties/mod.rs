//! Checkers that only some workloads need, one per module: for sensors at a barrier, and for the recipes of a
//! coordination service.
//!
//! Each module documents the property, its source, what it assumes of the history, and what goes wrong without it. Each
//! workload registers its own checkers ([`WorkloadInfo::checkers`](ordalia_generator::WorkloadInfo::checkers)); a
//! checker that several workloads share is registered by one of them.

mod attendance;
pub(crate) mod averages;
mod barrier_safety;
mod configuration;
mod ephemeral;
mod events;
mod fairness;
mod leadership;
mod means;
mod membership;
mod node_events;
mod one_leader;
pub(crate) mod outages;
mod passes_counted;
mod presence;
mod progress;
mod sessions_kept;
mod synced;
mod translated;
mod watch;

pub use barrier_safety::BarrierSafety;
pub use configuration::Configuration;
pub use ephemeral::Ephemeral;
pub use events::Events;
pub use fairness::Fairness;
pub use leadership::Leadership;
pub use means::Means;
pub use membership::Membership;
pub use one_leader::OneLeader;
use ordalia_checker::CheckerInfo;
pub use passes_counted::PassesCounted;
pub use progress::Progress;
pub use sessions_kept::SessionsKept;
pub use synced::Synced;
pub(crate) use translated::Translated;
pub use watch::Watch;

/// The checkers of sensors at a barrier.
pub(crate) static SENSORS: &[CheckerInfo] = &[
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
        name: "progress",
        about: "new rounds are reached within a time limit after the last heal",
        make: |_| Box::new(Progress::default()),
    },
];

/// The checker of reads after a sync.
pub(crate) static SYNCED: &[CheckerInfo] = &[CheckerInfo {
    name: "synced",
    about: "a read after a sync on the same node sees all writes acknowledged before the sync",
    make: |_| Box::new(Synced),
}];

/// The checkers of watches and of sessions.
pub(crate) static WATCH: &[CheckerInfo] = &[
    CheckerInfo {
        name: "watch",
        about: "a persistent watch reports every change, in order",
        make: |_| Box::new(Watch::default()),
    },
    CheckerInfo {
        name: "sessions-kept",
        about: "no session expires without a fault",
        make: |_| Box::new(SessionsKept::default()),
    },
];

/// The checker of watches on nodes that are created again.
pub(crate) static EVENTS: &[CheckerInfo] = &[CheckerInfo {
    name: "events",
    about: "a watch reports every change of a node once, in order, also when the node is created again",
    make: |_| Box::new(Events),
}];

/// The checker of ephemeral nodes.
pub(crate) static EPHEMERAL: &[CheckerInfo] = &[CheckerInfo {
    name: "ephemeral",
    about: "an ephemeral node exists while its session is open, and is removed soon after it ends",
    make: |_| Box::new(Ephemeral::default()),
}];

/// The checker of groups.
pub(crate) static MEMBERSHIP: &[CheckerInfo] = &[CheckerInfo {
    name: "membership",
    about: "a group lists the members that joined and did not leave, while their sessions are open",
    make: |_| Box::new(Membership::default()),
}];

/// The checker of elections.
pub(crate) static ELECTION: &[CheckerInfo] = &[CheckerInfo {
    name: "leadership",
    about: "a read of the leader returns a client that was the leader during the read",
    make: |_| Box::new(Leadership),
}];
