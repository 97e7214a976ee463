//! A system that is already running: a primary of Redis on the host a, and its replica on b.

use ordalia_tiers::{needs, nightly};

use super::Lab;

const START: &str = r#"#!/bin/sh
host=$(echo 0 a b | cut -d' ' -f$(($1 + 1)))
[ "$host" = a ] || replica='--replicaof 10.88.0.11 6379'
exec ip netns exec $host redis-server --protected-mode no --daemonize yes --dir /run/lab/$host --appendonly yes \
  --repl-diskless-sync-delay 0 --pidfile /run/lab/$host/pid $replica
"#;

const FILE: &str = r#"
defaults = { rate = 200, workload = "plain-register" }
start_timeout = "5s"
node.ready = { redis = "PING" }
client = { protocol = "redis", followers_refuse = true }
requests = { read.command = "GET {key}", write.command = "SET {key} {value}" }
errors.definite = ["READONLY"]

[running]
"#;

const PRIMARY: &str = "addresses = ['10.88.0.11:6379']\n";
const STOP: &str = "stop = 'pkill -9 -F /run/lab/a/pid'\nstart = 'sh start {number}'\n";

const BOTH: &str = r#"addresses = ["10.88.0.11:6379", "10.88.0.12:6379"]
cut = "ssh {host} nft add element inet firewall cut '{ {peer_host} }'"
heal = "ssh {host} nft delete element inet firewall cut '{ {peer_host} }'"
reaches = "ssh {peer_host} timeout 1 redis-cli -h {host} ping"
"#;

fn lab() -> Lab {
    let mut lab = Lab::with("hosts");
    lab.write("start", START);
    lab.run("sh start 1");
    lab.wait_until("redis-cli -h 10.88.0.11 set k0 mine");
    lab
}

fn run(lab: &mut Lab, running: &str, flags: &str, status: i32, text: &str) {
    lab.write("live.toml", &format!("{FILE}{running}"));
    lab.expect(&format!("ordalia run live.toml --seed 1 {flags}"), status, text);
}

#[needs("root sshd ssh nft redis-server redis-cli")]
#[test]
fn a_run_uses_its_own_keys_and_asks_before_a_reset() {
    let mut lab = lab();
    for _ in 0..2 {
        run(&mut lab, PRIMARY, "-t 2s", 0, "VALID");
    }
    lab.expect("ordalia target check live.toml", 0, "no faults were tested");
    run(&mut lab, PRIMARY, "--faults kill", 254, "kills require `stop` and `start`");
    lab.expect(
        "sed 's/SET {key}/SET k0/' live.toml > k0.toml; ordalia target check k0.toml",
        254,
        "expected {key}",
    );
    run(
        &mut lab,
        "addresses = ['10.88.0.12:6379']",
        "",
        254,
        "10.88.0.12:6379: it is not accepting connections",
    );
    lab.write("reset.toml", &format!("node.reset = 'redis-cli -h {{host}} flushall'{FILE}{PRIMARY}"));
    lab.expect("ordalia run reset.toml -t 2s", 254, "add --yes");
    lab.expect("ordalia compare reset.toml reset.toml -t 2s --seeds 0..1 | grep -q .; redis-cli -h 10.88.0.11 get k0", 0, "mine");
    lab.expect("ordalia run reset.toml -t 2s --yes", 0, "VALID");
    lab.expect("redis-cli -h 10.88.0.11 exists k0", 0, "0");
}

#[needs("root sshd ssh nft etcd etcdctl")]
#[test]
fn leases_are_the_runs_own_and_a_compaction_needs_consent() {
    let mut lab = Lab::with("hosts");
    lab.run("etcd --data-dir etcd > etcd.log 2>&1 & true");
    lab.wait_until("etcdctl put lease-1 mine");
    lab.write("live.toml", "running.addresses = ['127.0.0.1:2379']\nclient.protocol = 'etcd'");
    lab.try_run("ordalia run live.toml -w lease -t 500ms --liveness 1s");
    lab.run("grep -q grant results/latest/history.jsonl");
    lab.expect("etcdctl get lease-1", 0, "mine");
    let compaction = "ordalia run live.toml -w watch-compaction -t 1s -r 100";
    lab.expect(compaction, 254, "`compact` requests are not confined");
    lab.expect(&format!("{compaction} --yes --dry-run"), 0, "requires confirmation");
}

#[test]
fn commands_that_can_change_the_whole_system_need_consent() {
    let directory = crate::support::results();
    for (keys, hazard) in [
        ("setup = 'create-tables'", "`create-tables` sets it up"),
        ("faults.flush = { start = 'flush', proof.redis = 'PING' }", "custom faults"),
    ] {
        let file = format!("{keys}{FILE}addresses = ['127.0.0.1:1']");
        std::fs::write(directory.path().join("live.toml"), file).unwrap();
        crate::support::expect_in(directory.path(), "run live.toml --dry-run", 0, hazard);
    }
}

#[needs("root sshd ssh nft redis-server redis-cli")]
#[nightly]
#[test]
fn a_stop_counts_only_if_the_port_closes_and_is_undone_after_the_controller() {
    let mut lab = lab();
    let file = format!("{PRIMARY}{STOP}");
    let flags = "-t 3s -w set --faults kill";
    run(&mut lab, &file, flags, 0, "VALID");
    lab.run("sed 's/--daemonize yes//' start > foreground");
    run(&mut lab, &file.replace("sh start", "sh foreground"), flags, 0, "VALID");
    run(
        &mut lab,
        &file.replace("pkill -9", "true"),
        "-t 1500ms -w set --faults kill",
        2,
        "still accepts connections",
    );
    lab.write("live.toml", &format!("{FILE}{file}"));
    lab.write("long.json", r#"{"version":1,"nodes":1,"faults":[{"id":0,"at_ms":0,"for_ms":500000,"kind":"kill","targets":{"nodes":["n1"]}}]}"#);
    lab.start("live.toml -t 10m --schedule long.json");
    lab.wait_until("! redis-cli -h 10.88.0.11 ping");
    lab.run("kill -9 $!");
    lab.wait_until("redis-cli -h 10.88.0.11 ping");
    run(&mut lab, &file.replace("sh start", "true"), flags, 254, "never brought n1 back");
}

#[needs("root sshd ssh nft redis-server redis-cli")]
#[test]
fn a_cut_counts_only_if_its_test_fails_and_shows_the_stale_reads_of_a_replica() {
    let mut lab = lab();
    let firewall = "table inet firewall { set cut { type ipv4_addr; }; chain in { type filter hook input priority 0; ip saddr @cut drop; }; }";
    lab.run(&format!("sh start 2; for host in a b; do ip netns exec $host nft '{firewall}'; done"));
    lab.wait_until("redis-cli -h 10.88.0.12 get k0 | grep mine");
    let cut = r#"{"id":0,"at_ms":200,"for_ms":7000,"kind":"partition","shape":"one","links":[["n1","n2"],["n2","n1"]]}"#;
    lab.write("cut.json", &format!(r#"{{"version":1,"nodes":2,"faults":[{cut}]}}"#));
    // The cut takes several logins with ssh, and the load must outlast them.
    run(&mut lab, BOTH, "-t 8s --schedule cut.json", 1, "INVALID");
    assert_eq!(lab.effective_faults(), 1);
    lab.expect("ip netns exec a nft list ruleset | grep elements", 1, "");
    lab.write("live.toml", &format!("{FILE}{}", BOTH.replace("ssh {host} nft", "true")));
    lab.try_run("ordalia run live.toml -t 1s --schedule cut.json");
    assert_eq!(lab.effective_faults(), 0);
    let kill = r#"{"id":0,"at_ms":200,"for_ms":300,"kind":"kill","targets":{"nodes":["n2"]}}"#;
    lab.write("kill.json", &format!(r#"{{"version":1,"nodes":2,"faults":[{kill}]}}"#));
    // With the second pair, n1 is still there when the port of n2 has closed, as a process that is slow to end would be.
    lab.write("late", "[ $1 = 1 ] || pkill -9 -F /run/lab/a/pid; sh start $1\n");
    for (stop, start) in [("redis-server", "start"), ("-F /run/lab/b/pid", "late")] {
        let both = format!("{BOTH}stop = 'pkill -9 {stop}'\nstart = 'sh {start} {{number}}'");
        run(&mut lab, &both, "-t 2s --schedule kill.json", 254, "n1 also stopped accepting connections");
        lab.wait_until("redis-cli -h 10.88.0.11 ping && redis-cli -h 10.88.0.12 ping");
    }
    run(
        &mut lab,
        &BOTH.replace("-h {host}", "-p 1"),
        "--schedule cut.json",
        254,
        "must succeed before any cut",
    );
}
