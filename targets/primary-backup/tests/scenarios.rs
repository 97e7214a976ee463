//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod primary_backup {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/primary_backup", play::<Plain<ordalia_primary_backup::PrimaryBackup>>;
        async_write
        sync_write
    }
}
