//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod paxos {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/paxos", play::<Plain<ordalia_paxos::Paxos>>;
        chosen_value_survives
        one_decree
    }
}
