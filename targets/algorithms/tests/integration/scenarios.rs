//! Golden scenarios. The planted bugs and the claims are tested through the program, in
//! `harness/cli/tests/integration/algorithms.rs`.

use ordalia_sim::testing::{DefaultDialect, play};

mod block_store {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/block_store", play::<DefaultDialect<ordalia_algorithms::block_store::BlockStore>>;
        all_copies_first
        blocks
        checksum
        garbage_collection
        name_node_restarts
        pipeline
        re_replication
        rebalancing
        stale_replica
    }
}

mod byzantine_register {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/byzantine_register", play::<DefaultDialect<ordalia_algorithms::byzantine_register::ByzantineRegister>>;
        fresh_read
        interrupted_writes
        late_store
        masking_quorum
        stale_read
        stamps_rise
        vouched_value
        write_back
        write_then_read
    }
}

mod chain {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/chain", play::<DefaultDialect<ordalia_algorithms::chain::Chain>>;
        confirmations
        double_spend
        finality
        fork
        justified_branch_wins
        missed_block
        most_work
        no_surrounding_vote
        one_vote_per_height
        payment_spreads
        skipped_checkpoint
        spent_coin
    }
}

mod dht {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/dht", play::<DefaultDialect<ordalia_algorithms::dht::Dht>>;
        fix_fingers
        flooding
        leave_and_join
        lookup
        stabilization
        successor_list
    }
}

mod causal {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/dissemination/causal", play::<DefaultDialect<ordalia_algorithms::dissemination::CausalBroadcast>>;
        concurrent
        held_back
        lamport_clock_is_not_enough
        repair
        sender_order
    }
}

mod gossip {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/dissemination/gossip", play::<DefaultDialect<ordalia_algorithms::dissemination::Gossip>>;
        anti_entropy_backs_up_rumours
        counter
        merge_is_idempotent
        pull
        push
        rumour
    }
}

mod bully {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/elections/bully", play::<DefaultDialect<ordalia_algorithms::elections::Bully>>;
        coordinator_restarts
        lower_node_restarts
        two_leaders
        two_nodes_crash
    }
}

mod ring {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/elections/ring", play::<DefaultDialect<ordalia_algorithms::elections::Ring>>;
        best_case
        le_lann
        one_initiator
        repair
        worst_case
    }
}

mod failure_detector {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/failure_detector", play::<DefaultDialect<ordalia_algorithms::failure_detector::FailureDetector>>;
        hasty
        indirect_ping
        mutual_suspicion
        own_pause
        patient
        phi
        rejoin
        swim_probe
        swim_round_robin
    }
}

mod gateway {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/gateway", play::<DefaultDialect<ordalia_algorithms::gateway::Gateway>>;
        consistent_hashing
        executed_once
        held_write
        least_connections
        monotonic_reads
        newest_leader
        other_session
        read_your_writes
        restart
        round_robin
        two_choices
    }
}

mod map_reduce {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/map_reduce", play::<DefaultDialect<ordalia_algorithms::map_reduce::MapReduce>>;
        backup_task
        completed_map_is_redone
        completed_reduce_stays
        lost_worker
        master_fails
        one_job
        one_reduce_commits
        restarted_worker
    }
}

mod central {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/mutexes/central", play::<DefaultDialect<ordalia_algorithms::mutexes::CentralMutex>>;
        fail_over
        first_come_first_served
        majority_stores_epoch
        slow_holder
    }
}

mod ricart_agrawala {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/mutexes/ricart_agrawala", play::<DefaultDialect<ordalia_algorithms::mutexes::RicartAgrawala>>;
        clock
        deadlock
        holder_defers
        no_phantom
        tie
        withdrawal
    }
}

mod paxos {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/paxos", play::<DefaultDialect<ordalia_algorithms::paxos::Paxos>>;
        accepted_is_not_chosen
        ballot_is_never_reused
        chosen_by_majority
        chosen_value_survives
        duelling_proposers
        executed_in_order
        gap_gets_no_op
        highest_ballot_wins
        learner_asks
        lower_accept_rejected
        lower_prepare_rejected
        majority_of_promises
        one_decree
        phase_1_always
        phase_1_once
        promise_is_durable
        snapshot
        vote_is_durable
    }
}

mod pbft {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/pbft", play::<DefaultDialect<ordalia_algorithms::pbft::Pbft>>;
        committed
        equal_replies
        executed_in_order
        executed_once
        forged_proof
        join_view_change
        latest_view_wins
        left_view_is_closed
        one_pre_prepare
        prepared
        prepared_request_survives
        request_is_relayed
        retransmission
        stable_checkpoint
        state_transfer
        three_phases
        timeout_doubles
        view_change
        votes_must_match
        water_marks
    }
}

mod primary_backup {
    use super::*;

    ordalia_sim::golden_scenarios! { "tests/scenarios/primary_backup", play::<DefaultDialect<ordalia_algorithms::primary_backup::PrimaryBackup>>;
        async_write
        checkpoint
        deposed_primary
        hybrid
        only_the_primary_executes
        silent_backup
        stale_backup
        sync_write
    }
}
