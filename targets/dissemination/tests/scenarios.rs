//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod causal {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/causal", play::<Plain<ordalia_dissemination::CausalBroadcast>>;
        held_back
        repair
    }
}

mod gossip {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/gossip", play::<Plain<ordalia_dissemination::Gossip>>;
        counter
        rumour
    }
}
