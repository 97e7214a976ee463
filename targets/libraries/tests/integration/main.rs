//! Stored simulated tests that found real bugs in the libraries.

use ordalia_checker::{Budget, Verdict};
use ordalia_libraries::OmniPaxos;
use ordalia_sim::{SimSettings, Watch, simulate};
use serde_json::Value;

#[test]
fn a_follower_that_its_leader_has_forgotten_serves_again_only_with_the_workaround() {
    let stored: Value = serde_json::from_str(include_str!("regressions/forgotten-follower.json")).unwrap();
    let info = ordalia_workloads::find(stored["workload"].as_str().unwrap()).unwrap();
    let mut settings: SimSettings = serde_json::from_value(stored["settings"].clone()).unwrap();
    let mut judge = |rejoin: &str| {
        settings.target.options.insert("rejoin".to_owned(), rejoin.to_owned());
        let workload = (info.make)(&settings.workload());
        let run = simulate::<OmniPaxos>(&settings, workload.as_ref(), Watch::default());
        run.judge(&settings, workload.as_ref(), &Budget::default()).unwrap()
    };
    let without = judge("off");
    let with = judge("on");
    assert_eq!(without.checkers["liveness"].kinds(), ["node-not-recovered"], "{without:#?}");
    assert_eq!(with.valid, Verdict::Valid, "{with:#?}");
}
