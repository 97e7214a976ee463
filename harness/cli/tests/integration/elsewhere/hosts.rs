//! Nodes on hosts, over ssh.

use std::time::Instant;

use ordalia_runner::placement::LEASE;
use ordalia_tiers::{needs, nightly};

use super::{Lab, random_times};
use crate::support::{expect_in, results};

/// A run whose faults leave something to clean up most of the time.
const ENDLESS: &str =
    "raft-kv --hosts a,b,c -t 10m -r 50 --faults partition,delay,pause,kill --fault-interval 300ms";

#[needs("root sshd ssh nft etcd etcdctl")]
#[nightly]
#[test]
fn etcd_on_hosts_is_valid_unless_its_reads_are_serializable() {
    Lab::with("hosts").check_etcd("etcd --hosts a,b,c");
}

#[needs("root sshd ssh nft etcd etcdctl iptables-nft")]
#[nightly]
#[test]
fn so_it_is_here_under_the_same_schedule() {
    Lab::with("hosts").check_etcd("etcd");
}

#[needs("root sshd ssh nft redis-server")]
#[nightly]
#[test]
fn a_power_loss_on_a_host_takes_what_is_not_synced() {
    let mut lab = Lab::with("hosts");
    let run =
        "ordalia run redis --hosts b -w set --faults power-loss --fault-interval 2s -t 4s -r 200 --seed 1";
    lab.expect(&format!("{run} --appendfsync everysec"), 1, "acknowledged writes lost");
    lab.expect(&format!("{run} --appendfsync always"), 0, "VALID");
    lab.expect("grep -c 'Ready to accept' results/latest/nodes/n1/log", 0, "3");
    lab.assert_clean();
}

#[needs("root sshd ssh nft")]
#[test]
fn our_own_nodes_have_their_faults_on_hosts_too() {
    let mut lab = Lab::with("hosts");
    let links = r#""links":[["n1","n2"],["n2","n3"],["n3","n1"]]"#;
    let faults = [
        r#""kind":"clock","targets":{"nodes":["n1"]},"drift_ppm":100"#.to_owned(),
        r#""kind":"crash","targets":{"nodes":["n2"]},"after":1"#.to_owned(),
        format!(r#""kind":"duplicate",{links},"probability":0.5"#),
        format!(r#""kind":"loss",{links},"probability":0.5"#),
        r#""kind":"disk","targets":{"nodes":["n3"]},"fault":"flip""#.to_owned(),
    ];
    let timed = faults
        .iter()
        .enumerate()
        .map(|(id, it)| format!(r#"{{"id":{id},"at_ms":{},"for_ms":2000,{it}}}"#, 500 + 1000 * id));
    lab.write(
        "faults.json",
        &format!(r#"{{"version":1,"nodes":3,"faults":[{}]}}"#, Vec::from_iter(timed).join(",")),
    );
    lab.write("hosts", "a # the first one\n\nb\nc=10.88.0.13\n");
    lab.expect(
        "ordalia run raft-kv --hosts-file hosts --schedule faults.json -t 7s -r 100 --seed 1",
        0,
        "VALID",
    );
    lab.expect("ordalia run --replay results/latest --dry-run", 0, "n3 on c:");
    lab.expect("ordalia run gossip --hosts a,b,c -t 2s --faults none", 254, "with its host's clock");
    lab.assert_clean();
}

#[needs("root sshd ssh nft /usr/bin/python3")]
#[test]
fn a_program_of_the_user_is_uploaded_and_its_clock_can_be_changed() {
    let mut lab = Lab::with("hosts");
    lab.write("server.py", include_str!("clock_server.py"));
    lab.write(
        "kv.toml",
        r#"node = { command = "python3 -u server.py {host} {port}", ready.log = "listening" }
        client.protocol = "http"
        errors.absent = [404]
        requests = { read = { path = "/{key}" }, write = { method = "PUT", path = "/{key}", body = "{value}" } }"#,
    );
    lab.expect("ordalia run kv.toml --hosts a --faults clock -t 3s -r 100 --seed 1", 0, "VALID");
    lab.run("grep -q ahead_ms results/latest/faults.jsonl");
    lab.expect(
        "echo 'requires = [\"absent\"]' | cat - kv.toml > b.toml; ordalia run b.toml --hosts a",
        254,
        "host a: cannot find absent",
    );
    lab.assert_clean();
}

/// A node that also listens on a port of its own choice. Its data is on the host, in the place of `DATA`.
const REDIS: &str = r#"
node.command = ["sh", "-c", "redis-server --protected-mode no --port 9000 --save '' & exec redis-server --protected-mode no --port {port} --dir {data} --appendonly yes"]
node.data = "DATA"
client.protocol = "redis"
requests = { read.command = "GET {key}", write.command = "SET {key} {value}" }
"#;

#[needs("root sshd ssh nft redis-server redis-cli")]
#[test]
fn a_partition_cuts_all_ports_of_the_system_and_no_others() {
    let mut lab = Lab::with("hosts");
    lab.run("ip netns exec a redis-server --protected-mode no --port 9001 --save '' --daemonize yes");
    lab.write("kv.toml", &REDIS.replace("DATA", "{data}"));
    let cut = r#"{"id":0,"at_ms":0,"for_ms":500000,"kind":"partition","shape":"one","links":[["n1","n2"],["n2","n1"]]}"#;
    lab.write("cut.json", &format!(r#"{{"version":1,"nodes":2,"faults":[{cut}]}}"#));
    lab.start("kv.toml --hosts a,b -t 10m -r 1 --no-fail-fast --schedule cut.json");
    lab.wait_until("ip netns exec a nft list ruleset | grep -q ' drop$'");
    lab.wait_until("ip netns exec a nft list ruleset | grep -q '0.11 . tcp . 9000'");
    let ping = |port| format!("ip netns exec b timeout 1 redis-cli -h 10.88.0.11 -p {port} ping");
    lab.wait_until(&ping(9001));
    for port in [7000, 9000] {
        lab.expect(&ping(port), 124, "");
    }
}

#[needs("root sshd ssh nft redis-server")]
#[test]
fn existing_data_on_a_host_needs_consent_unless_a_test_left_it() {
    let mut lab = Lab::with("hosts");
    lab.write("kv.toml", &REDIS.replace("DATA", "/run/lab/state"));
    let run = "ordalia run kv.toml --hosts a --faults none -t 500ms -r 200 -w set";
    for _ in 0..2 {
        lab.expect(run, 0, "VALID");
    }
    lab.run("touch /run/lab/state/mine");
    lab.expect(run, 254, "add --yes");
}

#[needs("root sshd ssh nft")]
#[test]
fn hosts_that_cannot_be_used_are_named_before_any_fault() {
    let mut lab = Lab::with("hosts");
    let refused = |lab: &mut Lab, hosts: &str, why: &str| {
        lab.expect(&format!("ordalia run raft-kv --hosts {hosts} -t 1s --faults partition"), 254, why);
        lab.wait_until_clean();
    };
    refused(&mut lab, "10.99.0.1,10.99.0.2", "host 10.99.0.1: cannot log in with ssh");
    refused(&mut lab, "a=127.0.0.1,b", "host a: clients on this machine cannot reach it");
    refused(&mut lab, "a,10.88.0.11", "each node requires its own host");
    lab.run("ssh-keygen -q -t ed25519 -N '' -f other && sed -i \"/0.12 /c 10.88.0.12 $(cat other.pub)\" ../known_hosts");
    refused(&mut lab, "b,c", "HOST IDENTIFICATION HAS CHANGED");
    lab.run("ip -n a address add 10.88.0.99/24 dev eth0");
    refused(&mut lab, "a=10.88.0.99,c", "host a: its packets to n2 come from 10.88.0.11");
}

#[test]
fn a_dry_run_and_wrong_flags_reach_no_host() {
    let directory = results();
    let expect = |command: &str, status, text| expect_in(directory.path(), command, status, text);
    let file = "ROOT/harness/examples/python-kv/python-kv.toml";
    let said =
        expect(&format!("run {file} --hosts a.invalid,b.invalid --dry-run --seed 1"), 0, "n2 on b.invalid:");
    assert!(said.contains("python-kv/server.py\n") && said.contains("n1=<a.invalid>:7000"), "{said}");
    expect("run raft-kv --hosts a,b -n 3", 254, "a host for each of the 3 nodes");
    expect("run raft-kv --hosts=-oProxyCommand=true", 254, "expected a host such as");
    expect("run raft-kv --hosts a,b,a", 254, "found a twice");
    expect("run sensor-barrier --hosts a,b,c,d,e,f", 254, "only reachable on this machine");
    assert_eq!(directory.path().read_dir().unwrap().count(), 0);
}

/// Waits until a host has a rule that drops packets.
fn start_until_cut(lab: &mut Lab) {
    lab.start(ENDLESS);
    lab.wait_until("ip netns exec a nft list ruleset | grep -q ' drop$'");
}

/// Cuts the controller off. The hosts must be clean soon after the lease, and no verdict may be given.
fn cut_the_link(lab: &mut Lab) {
    let begun = Instant::now();
    lab.run(
        "nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; policy drop; }'",
    );
    lab.wait_until_clean();
    assert!(begun.elapsed() < 2 * LEASE, "{:?}", begun.elapsed());
    let (status, said) =
        lab.try_run("wait $!; status=$?; cat out; nft delete table inet cut; (exit $status)");
    assert!(status >= 254 && said.contains("host "), "{status}: {said}");
}

#[needs("root sshd ssh nft")]
#[nightly]
#[test]
fn nothing_is_left_when_the_controller_or_an_agent_is_killed_or_the_link_is_cut() {
    let mut lab = Lab::with("hosts");
    start_until_cut(&mut lab);
    lab.run("kill -9 $!");
    lab.wait_until_clean();
    start_until_cut(&mut lab);
    lab.expect("pkill -9 -f '^/run/lab/a/[^ ]* (agent|filter)'; wait $!", 255, "");
    lab.expect("cat out", 0, "host a: the connection was closed");
    lab.wait_until_clean();
    start_until_cut(&mut lab);
    cut_the_link(&mut lab);
    lab.expect("ordalia results report results/latest", 2, "UNKNOWN");
}

#[needs("root sshd ssh nft")]
#[nightly]
#[test]
fn nor_after_30_kills_and_10_cuts_at_random_moments() {
    let mut lab = Lab::with("hosts");
    for (round, seconds) in random_times(40, 8.0).enumerate() {
        lab.start(ENDLESS);
        lab.run(&format!("sleep {seconds}"));
        if round % 4 == 3 {
            cut_the_link(&mut lab);
        } else {
            let begun = Instant::now();
            lab.run("kill -9 $!");
            lab.wait_until_clean();
            assert!(begun.elapsed() < LEASE, "{:?} after a kill at {seconds} s", begun.elapsed());
        }
    }
}
