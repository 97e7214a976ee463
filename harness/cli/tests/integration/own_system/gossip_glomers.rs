//! The solutions of the Gossip Glomers challenges, with the commands of their README, but in smaller and shorter runs.

use std::fs;
use std::path::Path;

use serde_json::Value;

use ordalia_tiers::needs;

use crate::support::{ROOT, expect_in, json, results};

const EXAMPLES: &str = "harness/examples/gossip-glomers";

/// The command of a challenge, with little load and long timeouts, so that it also passes on a busy machine.
fn command(challenge: &str) -> String {
    let readme = fs::read_to_string(Path::new(ROOT).join(EXAMPLES).join("README.md")).unwrap();
    let line = readme.lines().find_map(|line| line.strip_suffix(&format!("  # {challenge}"))).unwrap();
    let words: Vec<&str> = line.split(' ').collect();
    let smaller = words.windows(2).map(|pair| match *pair {
        ["--bin", program] => format!("ROOT/{EXAMPLES}/{program}"),
        ["--time-limit", _] => "3".to_owned(),
        ["--rate", _] => "100".to_owned(),
        ["--node-count", "25"] => "5".to_owned(),
        ["--nemesis", faults] => format!("{faults} --nemesis-interval 1"),
        _ => pair[1].to_owned(),
    });
    smaller.collect::<Vec<_>>().join(" ") + " --client-timeout 30s --seed 1"
}

/// The verdict of a valid run.
struct Passed(Value);

impl Passed {
    fn metric(&self, name: &str) -> f64 {
        let metrics = self.0["metrics"].as_array().unwrap();
        metrics.iter().find(|metric| metric["name"] == name).unwrap()["value"].as_f64().unwrap()
    }

    fn messages(&self) -> f64 {
        self.metric("server_messages_per_op")
    }

    fn ok(&self, f: &str) -> f64 {
        self.0["checkers"]["stats"]["by_f"][f]["ok"].as_f64().unwrap()
    }
}

/// Runs challenges side by side, because they mostly wait for their final reads.
fn pass<const N: usize>(challenges: [&str; N]) -> [Passed; N] {
    let run = |challenge| {
        let directory = results();
        expect_in(directory.path(), &command(challenge), 0, "inter-node messages per operation");
        Passed(json(&directory.path().join("results/latest/verdict.json")))
    };
    std::thread::scope(|scope| {
        challenges.map(|challenge| scope.spawn(move || run(challenge))).map(|run| run.join().unwrap())
    })
}

#[needs("python3")]
#[test]
fn broadcasts_have_the_costs_and_latencies_of_a_star() {
    let [alone, _, _, eager, batched] = pass(["3a", "3b", "3c", "3d", "3e"]);
    assert_eq!((alone.messages(), alone.metric("stable_max_ms")), (0.0, 0.0));
    let share = eager.ok("broadcast") / (eager.ok("broadcast") + eager.ok("read"));
    assert!((0.35..0.65).contains(&share), "{share}");
    // Half the operations cost 8 messages. On a busy machine nodes are slower, and may combine some messages.
    assert!(eager.messages() > 1.0 && eager.metric("stable_p50_ms") > 50.0, "{}", eager.0);
    assert!(
        batched.messages() < eager.messages() && batched.metric("stable_p50_ms") > 250.0,
        "{}",
        batched.0
    );
}

#[needs("python3")]
#[test]
fn counters_and_logs_pass_and_their_messages_to_services_count() {
    let [counter, _, in_service, sharded] = pass(["4", "5a", "5b", "5c"]);
    // An addition needs at least two requests, and a read four.
    assert!(counter.messages() > 4.0, "{}", counter.0);
    assert!(sharded.messages() < in_service.messages());
}

#[needs("python3")]
#[test]
fn echoes_identifiers_and_transactions_pass() {
    pass(["1", "2", "6a", "6b", "6c"]);
}
