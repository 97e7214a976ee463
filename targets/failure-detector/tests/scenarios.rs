//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod detectors {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/detectors", play::<Plain<ordalia_failure_detector::FailureDetector>>;
        hasty
        indirect_ping
        mutual_suspicion
        own_pause
        patient
        rejoin
    }
}
