//! The engine that executes a test.

use super::{ValueError, unknown};

ordalia_node::named! {
    /// The engine that executes a test.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Engine {
        /// The simulator, which runs targets written for it in virtual time.
        Sim = "sim",
        /// Real processes, scheduled by the operating system.
        Native = "native",
        /// Real processes, run one thread at a time in virtual time.
        Deterministic = "deterministic",
    }
}

impl Engine {
    /// The engines that run real processes.
    pub const REAL: &[Self] = &[Self::Native, Self::Deterministic];

    pub(super) fn parse(text: &str) -> Result<Self, ValueError> {
        Self::named(text)
            .ok_or_else(|| ValueError::Unknown(unknown("engine", text, Self::ALL.map(Self::name))))
    }
}
