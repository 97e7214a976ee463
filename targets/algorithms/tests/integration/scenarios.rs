//! Golden scenarios. The planted bugs and the claims are tested through the program, in `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{Plain, play};

mod block_store {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/block_store", play::<Plain<ordalia_algorithms::block_store::BlockStore>>;
        pipeline
    }
}

mod byzantine_register {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/byzantine_register", play::<Plain<ordalia_algorithms::byzantine_register::ByzantineRegister>>;
        write_then_read
    }
}

mod chain {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/chain", play::<Plain<ordalia_algorithms::chain::Chain>>;
        double_spend
    }
}

mod dht {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/dht", play::<Plain<ordalia_algorithms::dht::Dht>>;
        leave_and_join
        lookup
    }
}

mod causal {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/dissemination/causal", play::<Plain<ordalia_algorithms::dissemination::CausalBroadcast>>;
        held_back
        repair
    }
}

mod gossip {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/dissemination/gossip", play::<Plain<ordalia_algorithms::dissemination::Gossip>>;
        counter
        rumour
    }
}

mod bully {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/elections/bully", play::<Plain<ordalia_algorithms::elections::Bully>>;
        coordinator_restarts
        lower_node_restarts
        two_leaders
        two_nodes_crash
    }
}

mod ring {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/elections/ring", play::<Plain<ordalia_algorithms::elections::Ring>>;
        best_case
        le_lann
        repair
        worst_case
    }
}

mod failure_detector {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/failure_detector", play::<Plain<ordalia_algorithms::failure_detector::FailureDetector>>;
        hasty
        indirect_ping
        mutual_suspicion
        own_pause
        patient
        rejoin
    }
}

mod gateway {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/gateway", play::<Plain<ordalia_algorithms::gateway::Gateway>>;
        held_write
    }
}

mod map_reduce {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/map_reduce", play::<Plain<ordalia_algorithms::map_reduce::MapReduce>>;
        lost_worker
    }
}

mod central {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/mutexes/central", play::<Plain<ordalia_algorithms::mutexes::CentralMutex>>;
        fail_over
        slow_holder
    }
}

mod ricart_agrawala {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/mutexes/ricart_agrawala", play::<Plain<ordalia_algorithms::mutexes::RicartAgrawala>>;
        deadlock
        tie
        withdrawal
    }
}

mod paxos {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/paxos", play::<Plain<ordalia_algorithms::paxos::Paxos>>;
        chosen_value_survives
        one_decree
    }
}

mod pbft {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/pbft", play::<Plain<ordalia_algorithms::pbft::Pbft>>;
        three_phases
        view_change
    }
}

mod primary_backup {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/primary_backup", play::<Plain<ordalia_algorithms::primary_backup::PrimaryBackup>>;
        async_write
        sync_write
    }
}
