//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod ricart_agrawala {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/ricart_agrawala", play::<Plain<ordalia_mutexes::RicartAgrawala>>;
        deadlock
        tie
        withdrawal
    }
}

mod central {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/central", play::<Plain<ordalia_mutexes::CentralMutex>>;
        fail_over
        slow_holder
    }
}
