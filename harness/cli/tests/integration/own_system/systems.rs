//! Installed systems in network namespaces, as a user without privileges.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use tempfile::TempDir;

use ordalia_tiers::{needs, nightly};

use crate::own_system::expect;
use crate::support::{Background, ROOT, eventually, results, status, stderr_of};

const NOBODY: u32 = 65_534;

/// A directory with the program, which any user may use.
struct Home {
    directory: TempDir,
}

impl Home {
    fn new() -> Self {
        let home = Self { directory: results() };
        fs::set_permissions(&home.directory, Permissions::from_mode(0o777)).unwrap();
        // Not in this process: a fork of another test would keep the file open, and then it could not be executed.
        let files = [env!("CARGO_BIN_EXE_ordalia"), &format!("{ROOT}/targets/systems/schedules")];
        assert!(
            Command::new("cp").arg("-r").args(files).arg(home.directory.path()).status().unwrap().success()
        );
        home
    }

    fn command(&self, args: &str) -> Command {
        let mut command = Command::new(self.directory.path().join("ordalia"));
        if fs::metadata("/proc/self").unwrap().uid() == 0 {
            command.uid(NOBODY).gid(NOBODY).env("PATH", "/usr/local/bin:/usr/bin:/bin");
        }
        command
            .args(args.split(' '))
            .current_dir(&self.directory)
            .env("HOME", self.directory.path())
            .stdin(Stdio::null());
        command
    }

    fn run(&self, args: &str) -> (i32, String) {
        let output = self.command(args).output().unwrap();
        (status(&output), String::from_utf8_lossy(&output.stdout).into_owned() + &stderr_of(&output))
    }

    /// Expects an invalid run with this reason. There is no second try, so the arguments must force the race.
    fn find(&self, args: &str, reason: &str) {
        let (status, said) = self.run(&format!("{args} --seed 1"));
        assert!(status == 1 && said.contains(reason), "{said}");
    }

    fn faults(&self) -> String {
        fs::read_to_string(self.directory.path().join("results/latest/faults.jsonl")).unwrap_or_default()
    }

    /// The processes that have this home.
    fn processes(&self) -> usize {
        let mark = format!("HOME={}\0", self.directory.path().display());
        let environments = fs::read_dir("/proc")
            .unwrap()
            .flatten()
            .filter_map(|entry| fs::read(entry.path().join("environ")).ok());
        environments.filter(|bytes| String::from_utf8_lossy(bytes).contains(&mark)).count()
    }
}

/// With the first option the system is invalid, and with the second one valid.
fn finding(system: &str, [weak, safe]: [&str; 2], test: &str, reason: &str) {
    let home = Home::new();
    home.find(&format!("run {system} {weak} {test}"), reason);

    let (status, said) = home.run(&format!("run {system} {safe} {test} --seed 1"));
    assert_eq!(status, 0, "{said}");
    let faults = home.faults();
    assert!(
        !test.contains("cut-")
            || faults.contains("\"packets_passed\":0") && !faults.contains("\"packets_dropped\":0"),
        "{faults}"
    );
}

/// Of many slow clients, some read at a node that is cut off before they get stuck in a write there.
const CUT_LEADER: &str = "--schedule schedules/cut-leader.json -t 8s -r 200 -c 30 --keys 2";
/// At least one of the two nodes is a follower, so the others go on writing while it serves reads.
const CUT_IN_TURN: &str =
    "-w plain-register --schedule schedules/cut-in-turn.json -t 6s -r 300 -c 30 --keys 1";

#[needs("namespaces etcd etcdctl")]
#[nightly]
#[test]
fn serializable_reads_of_etcd_are_stale() {
    finding("etcd", ["--reads serializable", "--reads linearizable"], CUT_LEADER, "(linearizable)");
}

#[needs("namespaces etcd etcdctl iptables-nft")]
#[test]
fn etcd_replaces_a_member_during_a_partition() {
    let home = Home::new();
    let (status, said) = home.run("run etcd --schedule schedules/replace-member.json -t 6s -r 100 --seed 1");
    assert_eq!(status, 0, "{said}");
}

#[needs("namespaces etcd etcdctl iptables-nft")]
#[test]
fn the_router_holds_the_packets_of_a_round() {
    let home = Home::new();
    let round = |node, mode| {
        format!(
            "[[step]]\nround = 'next'\nleader = 'n1'\nfault = 'partition'\nnodes = ['{node}']\nmode = '{mode}'\n\
             until = 'acknowledged'\nuntil-count = 3\nfor = '20s'\n"
        )
    };
    let script = round("n2", "discard") + &round("n3", "abandon");
    fs::write(home.directory.path().join("rounds.toml"), script).unwrap();
    let (status, said) = home.run("run etcd --schedule rounds.toml -r 100 --seed 1");
    assert_eq!(status, 0, "{said}");
    assert_eq!(home.faults().matches("packets_held").count(), 2, "{}", home.faults());
}

/// Debian's ZooKeeper 3.8.0 has ZOOKEEPER-4643.
#[needs("namespaces java /usr/share/java/zookeeper.jar iptables-nft")]
#[nightly]
#[test]
fn three_rounds_make_zookeeper_lose_writes() {
    let command =
        "run zookeeper -w set -r 100 --schedule schedules/interrupt-sync.toml --liveness 10s --seed 1";
    let (status, said) = Home::new().run(command);
    assert!(status == 1 && said.contains("lost-writes"), "{said}");
}

/// The leader's own reads can be stale despite a sync; `targets/systems/README.md` has that finding.
#[needs("namespaces java /usr/share/java/zookeeper.jar")]
#[nightly]
#[test]
fn reads_of_zookeeper_need_a_confirming_write() {
    let home = Home::new();
    home.find(&format!("run zookeeper --reads local {CUT_IN_TURN}"), "(linearizable)");
    let (status, said) = home.run(&format!("run zookeeper --reads confirmed {CUT_IN_TURN} --seed 1"));
    assert_eq!(status, 0, "{said}");
}

#[needs("namespaces nats-server")]
#[test]
fn direct_gets_of_nats_are_stale() {
    let home = Home::new();
    home.find(&format!("run nats --reads direct {CUT_IN_TURN}"), "(linearizable)");
    let (status, said) =
        home.run("run nats --reads leader -w plain-register --faults none -t 3s -r max --keys 1 --seed 1");
    assert_eq!(status, 0, "{said}");
}

#[needs("redis-server")]
#[nightly]
#[test]
fn redis_loses_a_second_of_writes_at_a_power_loss() {
    let test = "-w set --faults power-loss -t 3s -r 200";
    finding("redis", ["--appendfsync everysec", "--appendfsync always"], test, "lost");
}

#[needs("namespaces redis-server")]
#[nightly]
#[test]
fn a_primary_of_redis_that_is_cut_off_loses_writes() {
    let test = "--schedule schedules/cut-primary.json -t 12s -r 200";
    finding("redis-sentinel", ["--wait none", "--wait all"], test, "the leader n1 was cut off");
}

#[needs("namespaces mariadbd")]
#[test]
fn repeatable_read_of_mariadb_loses_updates() {
    let test = "-w mini-transactions --faults none -t 2s -r max -c 10 --keys 3";
    finding("mariadb", ["--snapshot-isolation off", "--snapshot-isolation on"], test, "lost-update");
}

#[needs("namespaces pg_ctlcluster")]
#[test]
fn repeatable_read_of_postgres_has_write_skew() {
    // With more clients, the serializable twin aborts so many transactions that its verdict can be unknown.
    let test = "-w write-skew --claim serializable --faults none -t 3s -r max -c 4 --keys 2";
    finding("postgres", ["--isolation repeatable-read", "--isolation serializable"], test, "G2-item");
}

#[needs("namespaces pg_ctlcluster")]
#[test]
fn repeatable_read_of_postgres_has_phantoms() {
    let test = "-w txn-scan --claim serializable --faults none -t 2s -r max -c 4";
    finding("postgres", ["--isolation repeatable-read", "--isolation serializable"], test, "G2: ");
}

#[needs("namespaces etcd etcdctl mariadbd pg_ctlcluster")]
#[nightly]
#[test]
fn installed_stores_are_ordered_maps() {
    for system in ["etcd", "mariadb", "postgres"] {
        let (status, said) =
            Home::new().run(&format!("run {system} -w scan --faults none -t 3s -r 200 --seed 1"));
        assert_eq!(status, 0, "{said}");
    }
}

#[needs("namespaces pg_ctlcluster")]
#[nightly]
#[test]
fn an_asynchronous_standby_of_postgres_loses_commits() {
    let test = "-n 2 --failover on -w set --schedule schedules/lose-primary.json -t 9s -r 200";
    finding("postgres", ["--replication async", "--replication sync"], test, "acknowledged writes lost");
}

#[needs("namespaces redis-server")]
#[test]
fn clients_of_redis_cluster_follow_their_keys() {
    let home = Home::new();
    let (status, said) = home.run(
        "run redis-cluster -w register -t 3s -r 200 --faults client-cut:one --fault-interval 1s --seed 1",
    );
    assert_eq!(status, 0, "{said}");
}

#[needs("namespaces redis-server")]
#[nightly]
#[test]
fn redis_alone_needs_its_file_and_can_store_the_means_of_the_sensors() {
    finding(
        "redis",
        ["--appendonly no", "--appendonly yes"],
        "-w set -t 3s -r 200",
        "acknowledged writes lost",
    );
    expect("run sensor-barrier --sink redis --api breaks --faults none -t 5s --seed 1", 0, "VALID");
    expect("sim sensor-barrier --sink redis", 254, "requires real processes");
}

/// The home has no copy of the server, so this also shows that the program brings it along.
#[needs("namespaces /usr/local/lib/ordalia/pysyncobj-0.3.17/pysyncobj/__init__.py")]
#[test]
fn pysyncobj_with_its_guard_runs_from_any_directory() {
    let test = "--faults none -t 3s -r 20 --client-timeout 5s --seed 1";
    let (status, said) = Home::new().run(&format!("run pysyncobj --guard on --compact 20 {test}"));
    assert_eq!(status, 0, "{said}");
}

#[needs("namespaces etcd etcdctl iptables-nft")]
#[test]
fn nothing_outlives_a_killed_controller() {
    let home = Home::new();
    let file = fs::read_to_string(format!("{ROOT}/targets/systems/etcd.toml")).unwrap();
    let with_grandchild =
        file.replace("etcd --name", r#"sh -c 'setsid sleep 600 & exec etcd "$@"' sh --name"#);
    fs::write(home.directory.path().join("own.toml"), with_grandchild).unwrap();
    // These faults need a supervisor, a packet queue and rules of the router.
    let faults = [
        r#""kind":"disk","targets":{"nodes":["n1"]},"fault":{"slow":{"delay_ms":5}}"#,
        r#""kind":"delay","links":[["n1","n2"]],"delay_ms":5"#,
        r#""kind":"partition","shape":"one","links":[["n3","n1"]]"#,
    ];
    let timed = |(id, fault)| format!(r#"{{"id":{id},"at_ms":100,"for_ms":500000,{fault}}}"#);
    let faults = Vec::from_iter(faults.into_iter().enumerate().map(timed)).join(",");
    fs::write(
        home.directory.path().join("all.json"),
        format!(r#"{{"version":1,"nodes":3,"faults":[{faults}]}}"#),
    )
    .unwrap();
    let mounts = || fs::read_to_string("/proc/self/mounts").unwrap();
    let mut command = home.command("run own.toml --schedule all.json -t 10m -r 10");
    let mounts_before = mounts();
    let controller = Background(command.stderr(Stdio::null()).spawn().unwrap());
    eventually("the faults", || (home.faults().matches("started").count() == 3).then_some(()));
    assert!(home.processes() >= 7);
    drop(controller);
    // Only processes hold the namespaces.
    eventually("the end of all processes", || (home.processes() == 0).then_some(()));
    assert_eq!(mounts(), mounts_before);
}

#[needs("namespaces etcd etcdctl")]
#[test]
fn forbidden_namespaces_are_explained() {
    let home = Home::new();
    let forbid = "echo 0 > /proc/sys/user/max_user_namespaces; exec setpriv --bounding-set -all ./ordalia $0";
    for (args, expected) in
        [("doctor", 0), ("run etcd --network userns", 254), ("run etcd --faults partition", 254)]
    {
        let output = Command::new("unshare")
            .args(["-Ur", "sh", "-c", forbid, args])
            .current_dir(&home.directory)
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&output.stdout).into_owned() + &stderr_of(&output);
        assert!(
            status(&output) == expected && said.contains("sysctl user.max_user_namespaces"),
            "{args}: {said}"
        );
    }
}
