//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod bully {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/bully", play::<Plain<ordalia_elections::Bully>>;
        coordinator_restarts
        lower_node_restarts
        two_leaders
        two_nodes_crash
    }
}

mod ring {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/ring", play::<Plain<ordalia_elections::Ring>>;
        best_case
        le_lann
        repair
        worst_case
    }
}
