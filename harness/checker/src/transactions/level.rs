//! Isolation levels, by Elle's names.

use std::fmt;
use std::str::FromStr;

/// The visibility guarantee of an isolation level. Each variant forbids everything that the earlier variants
/// forbid, with two exceptions: the three after cursor stability allow lost updates, and repeatable read
/// allows phantoms, unlike the four before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum BaseIsolationLevel {
    /// The writes of concurrent transactions do not interleave.
    ReadUncommitted,
    /// Reads see only final, committed writes.
    ReadCommitted,
    /// A transaction that reads a key and then writes it installs the next version. This is Adya's PL-CS.
    CursorStability,
    /// Once a transaction has read from another, it sees all of that transaction's writes. Biswas and Enea
    /// call this read committed.
    MonotonicAtomicView,
    /// A transaction that reads from another sees all of that transaction's writes, even in its earlier
    /// reads.
    ReadAtomic,
    /// A transaction that reads from another sees all of that transaction's writes, and everything that
    /// transaction could have seen.
    Causal,
    /// Each transaction reads from a single snapshot, and concurrent transactions write disjoint keys.
    SnapshotIsolation,
    /// Serializable, except for rows that predicate reads exclude. This is Adya's PL-2.99.
    RepeatableRead,
    /// Transactions appear to execute one at a time.
    Serializable,
}

impl BaseIsolationLevel {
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

/// An additional constraint on the order of transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OrderConstraint {
    /// The order of transactions is unconstrained.
    Any,
    /// Each process's transactions must appear in the order it executed them.
    Session,
    /// A transaction that completed before another one was invoked must come first.
    RealTime,
}

/// An isolation level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Level(pub BaseIsolationLevel, pub OrderConstraint);

impl Level {
    /// The strongest level.
    pub const STRICT: Self = Self(BaseIsolationLevel::Serializable, OrderConstraint::RealTime);

    /// All levels and their names. No level implies a different level that appears earlier in the list.
    pub const ALL: [(&str, Self); 19] = [
        ("strict-serializable", Self::STRICT),
        ("strong-session-serializable", Self(BaseIsolationLevel::Serializable, OrderConstraint::Session)),
        ("serializable", Self(BaseIsolationLevel::Serializable, OrderConstraint::Any)),
        ("repeatable-read", Self(BaseIsolationLevel::RepeatableRead, OrderConstraint::Any)),
        ("strong-snapshot-isolation", Self(BaseIsolationLevel::SnapshotIsolation, OrderConstraint::RealTime)),
        (
            "strong-session-snapshot-isolation",
            Self(BaseIsolationLevel::SnapshotIsolation, OrderConstraint::Session),
        ),
        ("snapshot-isolation", Self(BaseIsolationLevel::SnapshotIsolation, OrderConstraint::Any)),
        ("causal", Self(BaseIsolationLevel::Causal, OrderConstraint::Session)),
        ("strong-session-read-atomic", Self(BaseIsolationLevel::ReadAtomic, OrderConstraint::Session)),
        ("read-atomic", Self(BaseIsolationLevel::ReadAtomic, OrderConstraint::Any)),
        (
            "strong-session-monotonic-atomic-view",
            Self(BaseIsolationLevel::MonotonicAtomicView, OrderConstraint::Session),
        ),
        ("monotonic-atomic-view", Self(BaseIsolationLevel::MonotonicAtomicView, OrderConstraint::Any)),
        ("cursor-stability", Self(BaseIsolationLevel::CursorStability, OrderConstraint::Any)),
        ("strong-read-committed", Self(BaseIsolationLevel::ReadCommitted, OrderConstraint::RealTime)),
        ("strong-session-read-committed", Self(BaseIsolationLevel::ReadCommitted, OrderConstraint::Session)),
        ("read-committed", Self(BaseIsolationLevel::ReadCommitted, OrderConstraint::Any)),
        ("strong-read-uncommitted", Self(BaseIsolationLevel::ReadUncommitted, OrderConstraint::RealTime)),
        (
            "strong-session-read-uncommitted",
            Self(BaseIsolationLevel::ReadUncommitted, OrderConstraint::Session),
        ),
        ("read-uncommitted", Self(BaseIsolationLevel::ReadUncommitted, OrderConstraint::Any)),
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

    /// Returns whether every history that satisfies this level also satisfies `other`.
    pub fn implies(self, other: Self) -> bool {
        self.0.implies(other.0) && self.1 >= other.1
    }

    /// Returns Elle's alternative names for this level.
    pub fn aliases(self) -> Vec<&'static str> {
        let name = self.to_string();
        ALIASES.iter().filter(|(_, of)| *of == name).map(|(alias, _)| *alias).collect()
    }

    /// Returns the level as dbcop, Cobra, Plume and AWDIT define it. These tools always enforce session
    /// order.
    #[must_use]
    pub fn with_sessions(self) -> Self {
        match self {
            Self(BaseIsolationLevel::CursorStability, _) => self,
            Self(BaseIsolationLevel::ReadCommitted, OrderConstraint::Any) => {
                Self(BaseIsolationLevel::MonotonicAtomicView, OrderConstraint::Session)
            }
            Self(BaseIsolationLevel::RepeatableRead, _) => {
                Self(BaseIsolationLevel::Serializable, OrderConstraint::Session)
            }
            Self(base, order) => Self(base, order.max(OrderConstraint::Session)),
        }
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(Self::ALL.iter().find(|(_, level)| level == self).map_or("an unnamed level", |(name, _)| name))
    }
}

impl FromStr for Level {
    type Err = ParseIsolationLevelError;

    fn from_str(text: &str) -> Result<Self, ParseIsolationLevelError> {
        let is_it = |name: &str| name.eq_ignore_ascii_case(text.trim_start_matches(':'));
        let alias = ALIASES.iter().find(|(alias, _)| is_it(alias)).map(|(_, name)| *name);
        let found = Self::ALL.iter().find(|(name, _)| is_it(name) || alias == Some(name));
        found.map(|(_, level)| *level).ok_or(ParseIsolationLevelError)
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
pub struct ParseIsolationLevelError;
