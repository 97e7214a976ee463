//! Files whose operations fit no usual workload.

use std::fs;

use ordalia_tiers::second_tier;

use crate::support::{expect_in, results};

#[second_tier]
#[test]
fn the_error_names_no_workload_that_nobody_asked_for() {
    for (operations, expected) in [
        ("'enqueue'", "no workload matches the requests that own supports: enqueue"),
        ("'cluster_leader'", "choose one with --workload: leader"),
    ] {
        let directory = results();
        let client = format!("{{ protocol = 'exec', command = 'true', operations = [{operations}] }}");
        fs::write(directory.path().join("own.toml"), format!("node.command = 'true'\nclient = {client}"))
            .unwrap();
        let said = expect_in(directory.path(), "run own.toml", 254, expected);
        assert!(!said.contains("list-append"), "{said}");
    }
}
