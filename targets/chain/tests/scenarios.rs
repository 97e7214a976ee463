//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod chain {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/chain", play::<Plain<ordalia_chain::Chain>>;
        double_spend
    }
}
