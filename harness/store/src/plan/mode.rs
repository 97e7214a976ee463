//! The mode of a test: simulated or real.

use serde::{Deserialize, Serialize};

ordalia_node::named! {
    /// Whether a test is simulated or runs real processes.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "lowercase")]
    pub enum Mode {
        /// The test runs in the simulator, in virtual time.
        #[default]
        Sim = "sim",
        /// The test runs real processes.
        Real = "real",
    }
}
