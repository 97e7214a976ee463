//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod chord {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/chord", play::<Plain<ordalia_dht::Dht>>;
        leave_and_join
        lookup
    }
}
