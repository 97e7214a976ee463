//! Settings that would have no effect are refused, and so are sizes beyond the limits.

use std::fs;

use crate::support::{command_in, expect_in, results};

#[test]
fn a_setting_without_an_effect_is_a_usage_error() {
    let directory = results();
    for (command, expected) in [
        ("run raft-kv --faults churn --fault-duration 9s", "fault-duration does not apply"),
        ("search raft-kv --faults rounds,churn --fault-interval 9s", "presets such as rounds"),
        ("run raft-kv -r max --set burst-period=1s", "burst-period does not apply"),
        ("sim raft-kv --faults none --fault-interval 9s", "there are no faults"),
        ("sim pbft --faults kill --set byzantine-nodes=1", "do not include byzantine"),
        ("run raft-kv --lock-ttl 5s", "the register workload does not use it (it is for lock)"),
        ("run raft-kv --set max-txn-length=5", "list-append, rw-register"),
        ("sim raft-kv -w set --keys 3", "keys does not apply"),
        ("compare raft-kv pbft --engine sim -w register --by max-txn-length=2,4", "does not apply"),
        ("run raft-kv --shrink-time 5s", "without --shrink"),
        ("sim raft-kv --seed 1 --shrink-time 5s", "without --shrink"),
    ] {
        expect_in(directory.path(), command, 254, expected);
    }
}

#[test]
fn a_setting_that_some_tests_use_is_accepted() {
    let directory = results();
    for command in [
        "run raft-kv --faults churn,kill --fault-duration 1s",
        "run raft-kv -w store --keys 1",
        "search raft-kv --set max-txn-length=5",
        "sim raft-kv --set max-txn-length=5 --shrink-time 5s",
    ] {
        let (status, output) = command_in(directory.path(), &format!("{command} --dry-run"));
        assert_eq!(status, 0, "{command}: {output}");
    }
}

#[test]
fn a_campaign_refuses_only_what_none_of_its_cells_use() {
    let directory = results();
    let campaign = |lines: &str, status, expected| {
        let text = format!("[matrix]\ntarget = 'raft-kv'\nseeds = '0..1'\n{lines}\ntime-limit = '3s'");
        fs::write(directory.path().join("c.toml"), text).unwrap();
        expect_in(directory.path(), "campaign c.toml --plain", status, expected);
    };
    campaign("expect-checker = 'linearizable'", 254, "c.toml:4: expect-checker requires expect");
    campaign("faults = 'none'\nfault-interval = '2s'", 254, "c.toml:5: fault-interval does not apply");
    campaign("workload = ['set', 'register']\nkeys = 2\nfaults = 'none'", 0, "register");
}

#[test]
fn too_many_seeds_and_too_much_data_are_refused() {
    let directory = results();
    for command in [
        "compare raft-kv pbft --engine sim --seeds 0..1000000000000 --budget 1s",
        "run raft-kv --seeds 0..1000000000000 --dry-run",
        "run raft-kv --preload 1000GB",
    ] {
        expect_in(directory.path(), command, 254, "expected at most");
    }
}
