//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod register {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/register", play::<Plain<ordalia_byzantine_register::ByzantineRegister>>;
        write_then_read
    }
}
