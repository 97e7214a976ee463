//! Tests targeted reads, which read a new leader's first writes from every node. They must expose stale reads that
//! a light load would otherwise miss.

use ordalia_checker::{Budget, Verdict};
use ordalia_nemesis::{ClusterUnderTest, FaultSelection, generate_for};
use ordalia_raft_kv::RaftKv;
use ordalia_sim::{RecordingOptions, SimSettings, simulate};
use ordalia_store::plan::{Concurrency, Rate};

/// Runs ten seeds that partition the leader, and returns how many produce an invalid history.
fn count_invalid(bugs: &[&str], targeted_reads: bool) -> usize {
    let selection =
        FaultSelection { interval_ms: 3_000, ..FaultSelection::parse("partition:leader").unwrap() };
    let is_invalid = |seed: &u64| {
        let base = SimSettings::under(generate_for(*seed, &ClusterUnderTest::new(3), 10_000, &selection));
        let mut settings = SimSettings { seed: *seed, ..base };
        settings.plan.targeted_reads = targeted_reads;
        settings.plan.concurrency = Some(Concurrency::Total(9));
        settings.plan.rate = Some(Rate(Some(10.0)));
        settings.plan.no_invariants = true;
        settings.plan.keys = Some(100);
        settings.plan.options.insert("rules".to_owned(), "off".to_owned());
        settings.plan.bugs = bugs.iter().map(|bug| (*bug).to_owned()).collect();
        let workload = (ordalia_workloads::register().make)(&settings.workload());
        let run = simulate::<RaftKv>(&settings, workload.as_ref(), RecordingOptions::default());
        run.judge(&settings, workload.as_ref(), &Budget::default()).unwrap().valid == Verdict::Invalid
    };
    (0..10).filter(is_invalid).count()
}

#[test]
fn targeted_reads_catch_stale_reads_from_deposed_leader() {
    let without = count_invalid(&["stale-read"], false);
    let with = count_invalid(&["stale-read"], true);
    assert!(without <= 2 && with >= 7, "{without} and {with}");
    assert_eq!(count_invalid(&[], true), 0);
}
