//! The mode of a test: simulated or real.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Whether a test is simulated or runs real processes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Mode {
    /// The test runs in the simulator, in virtual time.
    #[default]
    Sim,
    /// The test runs real processes.
    Real,
}

impl Mode {
    /// The name of the mode in files.
    pub fn name(self) -> &'static str {
        match self {
            Mode::Sim => "sim",
            Mode::Real => "real",
        }
    }
}

impl fmt::Display for Mode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
