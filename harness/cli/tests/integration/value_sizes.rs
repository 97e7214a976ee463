//! The `value-size` setting.

use ordalia_tiers::second_tier;

use crate::support::{expect_in, results};

#[test]
fn a_size_that_the_workload_cannot_honour_is_a_usage_error() {
    for command in ["sim raft-kv", "run raft-kv", "compare raft-kv 'raft-kv --reads lease'"] {
        let command = format!("{command} -w bank --value-size 8KB");
        expect_in(results().path(), &command, 254, "the bank workload does not support --value-size");
    }
}

#[second_tier]
#[test]
fn transactions_write_values_of_the_requested_size() {
    let command = "run raft-kv -n 1 -w list-append --value-size 5000 --faults none -t 2s -r 50 --seed 1";
    expect_in(results().path(), command, 0, "values of up to 5,000 bytes");
}
