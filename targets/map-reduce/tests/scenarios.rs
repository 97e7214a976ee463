//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod map_reduce {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/map_reduce", play::<Plain<ordalia_map_reduce::MapReduce>>;
        lost_worker
    }
}
