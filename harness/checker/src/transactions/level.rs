//! Isolation levels, by Elle's names.

use std::fmt;
use std::str::FromStr;

/// What transactions may see of each other. Each rules out what those before it do, with two exceptions: the three after
/// cursor stability allow lost updates, and repeatable read allows phantoms, which those four before it do not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Base {
    /// The writes of concurrent transactions do not interleave.
    ReadUncommitted,
    /// Reads see only final, committed writes.
    ReadCommitted,
    /// A transaction that reads a key and then writes it installs the next version. This is Adya's PL-CS.
    CursorStability,
    /// After a transaction has read from another one, it sees all writes of that one. Biswas and Enea call this read committed.
    MonotonicAtomicView,
    /// A transaction that reads from another one sees all writes of that one, also in its earlier reads.
    ReadAtomic,
    /// A transaction that reads from another one sees all writes of that one, and all that it could have seen.
    Causal,
    /// Each transaction reads one snapshot, and concurrent ones write different keys.
    SnapshotIsolation,
    /// Serializable, except for the rows that predicate reads leave out. This is Adya's PL-2.99.
    RepeatableRead,
    /// The transactions seem to run one after the other.
    Serializable,
}

impl Base {
    /// Whether the level is defined by the writes that are visible to a read.
    pub(crate) fn is_of_visibility(self) -> bool {
        matches!(self, Self::MonotonicAtomicView | Self::ReadAtomic | Self::Causal)
    }

    fn implies(self, other: Self) -> bool {
        match (self, other) {
            (_, Self::CursorStability) if self.is_of_visibility() => false,
            (Self::RepeatableRead, _) => other == self || other <= Self::CursorStability,
            _ => self >= other,
        }
    }
}

/// Which order of transactions must be respected in addition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Order {
    /// No order of transactions has to be respected.
    Any,
    /// The order of the transactions within each process must be respected.
    Session,
    /// A transaction that completed before another one was invoked must come first.
    RealTime,
}

/// An isolation level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Level(pub Base, pub Order);

impl Level {
    /// The strongest level.
    pub const STRICT: Self = Self(Base::Serializable, Order::RealTime);

    /// All levels with their names. No level implies a different one that is earlier in the list.
    pub const ALL: [(&str, Self); 19] = [
        ("strict-serializable", Self::STRICT),
        ("strong-session-serializable", Self(Base::Serializable, Order::Session)),
        ("serializable", Self(Base::Serializable, Order::Any)),
        ("repeatable-read", Self(Base::RepeatableRead, Order::Any)),
        ("strong-snapshot-isolation", Self(Base::SnapshotIsolation, Order::RealTime)),
        ("strong-session-snapshot-isolation", Self(Base::SnapshotIsolation, Order::Session)),
        ("snapshot-isolation", Self(Base::SnapshotIsolation, Order::Any)),
        ("causal", Self(Base::Causal, Order::Session)),
        ("strong-session-read-atomic", Self(Base::ReadAtomic, Order::Session)),
        ("read-atomic", Self(Base::ReadAtomic, Order::Any)),
        ("strong-session-monotonic-atomic-view", Self(Base::MonotonicAtomicView, Order::Session)),
        ("monotonic-atomic-view", Self(Base::MonotonicAtomicView, Order::Any)),
        ("cursor-stability", Self(Base::CursorStability, Order::Any)),
        ("strong-read-committed", Self(Base::ReadCommitted, Order::RealTime)),
        ("strong-session-read-committed", Self(Base::ReadCommitted, Order::Session)),
        ("read-committed", Self(Base::ReadCommitted, Order::Any)),
        ("strong-read-uncommitted", Self(Base::ReadUncommitted, Order::RealTime)),
        ("strong-session-read-uncommitted", Self(Base::ReadUncommitted, Order::Session)),
        ("read-uncommitted", Self(Base::ReadUncommitted, Order::Any)),
    ];

    /// The names of all levels, in the order of [`Self::ALL`].
    pub const NAMES: [&str; Self::ALL.len()] = {
        let mut names = [""; Self::ALL.len()];
        let mut at = 0;
        while at < names.len() {
            names[at] = Self::ALL[at].0;
            at += 1;
        }
        names
    };

    /// Whether every history of this level is one of the other too.
    pub fn implies(self, other: Self) -> bool {
        self.0.implies(other.0) && self.1 >= other.1
    }

    /// Elle's other names for this level.
    pub fn aliases(self) -> Vec<&'static str> {
        let name = self.to_string();
        ALIASES.iter().filter(|(_, of)| *of == name).map(|(alias, _)| *alias).collect()
    }

    /// What dbcop, Cobra, Plume and AWDIT mean by its name: for them, sessions always count.
    #[must_use]
    pub fn with_sessions(self) -> Self {
        match self {
            Self(Base::CursorStability, _) => self,
            Self(Base::ReadCommitted, Order::Any) => Self(Base::MonotonicAtomicView, Order::Session),
            Self(Base::RepeatableRead, _) => Self(Base::Serializable, Order::Session),
            Self(base, order) => Self(base, order.max(Order::Session)),
        }
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(Self::ALL.iter().find(|(_, level)| level == self).map_or("an unnamed level", |(name, _)| name))
    }
}

impl FromStr for Level {
    type Err = UnknownLevel;

    fn from_str(text: &str) -> Result<Self, UnknownLevel> {
        let is_it = |name: &str| name.eq_ignore_ascii_case(text.trim_start_matches(':'));
        let alias = ALIASES.iter().find(|(alias, _)| is_it(alias)).map(|(_, name)| *name);
        let found = Self::ALL.iter().find(|(name, _)| is_it(name) || alias == Some(name));
        found.map(|(_, level)| *level).ok_or(UnknownLevel)
    }
}

/// Elle's other names for our levels.
const ALIASES: [(&str, &str); 13] = [
    ("strong-serializable", "strict-serializable"),
    ("conflict-serializable", "serializable"),
    ("PL-SS", "strict-serializable"),
    ("PL-3", "serializable"),
    ("PL-2.99", "repeatable-read"),
    ("PL-SI", "snapshot-isolation"),
    ("PL-CS", "cursor-stability"),
    ("PL-2", "read-committed"),
    ("PL-1", "read-uncommitted"),
    ("strong-PL-2", "strong-read-committed"),
    ("strong-PL-1", "strong-read-uncommitted"),
    ("strong-session-PL-2", "strong-session-read-committed"),
    ("strong-session-PL-1", "strong-session-read-uncommitted"),
];

/// A name that matches no isolation level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected one of {}", Level::NAMES.join(", "))]
pub struct UnknownLevel;
