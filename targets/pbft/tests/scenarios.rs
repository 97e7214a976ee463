//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod pbft {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/pbft", play::<Plain<ordalia_pbft::Pbft>>;
        three_phases
        view_change
    }
}
