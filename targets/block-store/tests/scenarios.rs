//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod block_store {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/block_store", play::<Plain<ordalia_block_store::BlockStore>>;
        pipeline
    }
}
