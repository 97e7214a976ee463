//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod gateway {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/gateway", play::<Plain<ordalia_gateway::Gateway>>;
        held_write
    }
}
