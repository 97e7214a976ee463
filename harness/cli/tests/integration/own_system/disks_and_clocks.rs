//! Power loss, bad disks and wrong clocks for a program that knows nothing of them.

use std::fs;
use std::path::PathBuf;

use ordalia_tiers::{needs, nightly, second_tier};
use tempfile::TempDir;

use crate::support::{Background, ROOT, eventually, expect_in, ordalia, results};

const FILE: &str = r#"
options.flaw = { default = "none" }
options.in = { values = ["data", "elsewhere"] }
disk = { damaged_nodes = 1 }
defaults = { rate = 100, workload = "set" }
client.protocol = "http"
errors.absent = [404]

[requests]
read = { method = "GET", path = "/{key}" }
write = { method = "PUT", path = "/{key}", body = "{value}" }
generate = { method = "GET", path = "/id" }

[when.in.elsewhere]
node.command = "python3 keeper.py {listen} {directory} {flaw}"
node.env.DATA = "{data}"

[node]
count = 1
command = "python3 keeper.py {listen} {data} {flaw}"
"#;

/// A directory with the server, its file, and a schedule of faults of n1.
struct Keeper(TempDir);

impl Keeper {
    fn under(fault: &str) -> Self {
        Self::under_repeated(fault, &[(700, 600)])
    }

    /// The same fault at each of these times, and for so many milliseconds.
    fn under_repeated(fault: &str, times: &[(u64, u64)]) -> Self {
        let timed = |(id, (at_ms, for_ms)): (usize, &(u64, u64))| {
            format!(r#"{{"id":{id},"at_ms":{at_ms},"for_ms":{for_ms},"targets":{{"nodes":["n1"]}},{fault}}}"#)
        };
        let directory = results();
        let faults = Vec::from_iter(times.iter().enumerate().map(timed)).join(",");
        let schedule = format!(r#"{{"version":1,"nodes":1,"faults":[{faults}]}}"#);
        for (name, text) in
            [("keeper.py", include_str!("keeper.py")), ("keeper.toml", FILE), ("fault.json", &schedule)]
        {
            fs::write(directory.path().join(name), text).unwrap();
        }
        Self(directory)
    }

    #[track_caller]
    fn run(&self, flags: &str, status: i32, text: &str) -> String {
        expect_in(
            self.0.path(),
            &format!("run keeper.toml --schedule fault.json -t 2s --seed 1 {flags}"),
            status,
            text,
        );
        fs::read_to_string(self.0.path().join("results/latest/faults.jsonl")).unwrap_or_default()
    }

    /// Gives the node a custom data directory with a file that it never opens, and returns that file's path.
    fn add_existing_file(&self) -> PathBuf {
        self.change_file("count = 1", "count = 1\ndata = 'existing'");
        let data = self.0.path().join("existing");
        fs::create_dir(&data).unwrap();
        fs::write(data.join("archive"), "precious").unwrap();
        data.join("archive")
    }

    fn change_file(&self, old: &str, new: &str) {
        let path = self.0.path().join("keeper.toml");
        fs::write(&path, fs::read_to_string(&path).unwrap().replace(old, new)).unwrap();
    }
}

#[needs("python3")]
#[test]
fn an_answer_before_the_sync_has_returned_is_found() {
    let keeper = Keeper::under_repeated(r#""kind":"power-loss""#, &[(300, 100), (1700, 100)]);
    assert!(keeper.run("--flaw syncs-later -r 300", 1, "lost").contains(r#""largest":{"log":"#));
    keeper.run("", 0, "VALID");
    keeper.run("--in elsewhere", 2, "does the node store its data in {data}?");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_forgotten_sync_of_a_directory_is_found_unless_the_file_turns_that_off() {
    let keeper = Keeper::under_repeated(r#""kind":"power-loss""#, &[(300, 100), (1700, 100)]);
    keeper.run("--flaw rolls-over", 1, "lost");
    keeper.change_file("client.protocol", "power_loss.directories = false\nclient.protocol");
    keeper.run("--flaw rolls-over", 0, "not tested, because the target file disables it");
}

#[needs("python3")]
#[test]
fn a_power_loss_waits_for_a_file_to_grow_and_keeps_only_its_new_header() {
    let keeper = Keeper::under(r#""kind":"power-loss","loses":"growth","directories":false"#);
    keeper.run("--flaw grows-table", 1, "the table is shorter than its header says");
}

#[needs("python3")]
#[test]
fn a_file_that_a_power_loss_cannot_follow_makes_the_run_unknown() {
    Keeper::under(r#""kind":"power-loss""#).run("--flaw shares-index", 2, "index on n1 kept");
}

#[needs("python3")]
#[test]
fn a_node_is_not_blamed_for_an_interrupted_call_of_its_supervisor() {
    Keeper::under(r#""kind":"power-loss""#).run("--flaw has-untraced-timer", 2, "EINTR");
}

#[cfg(target_arch = "x86_64")]
#[needs("python3")]
#[test]
fn a_node_with_a_timer_survives_a_power_loss_and_a_pause() {
    let keeper = Keeper::under_repeated(r#""kind":"power-loss""#, &[(500, 200), (1200, 100)]);
    let path = keeper.0.path().join("fault.json");
    fs::write(&path, fs::read_to_string(&path).unwrap().replacen("power-loss", "pause", 1)).unwrap();
    keeper.run("--flaw has-timer", 0, "pause 1");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_node_may_end_on_an_error_of_its_disk_but_not_ignore_it() {
    let keeper = Keeper::under(r#""kind":"disk","fault":"full""#);
    keeper.run("--flaw ignores-errors", 1, "lost");
    keeper.run("", 0, "VALID");
    keeper.run("--in elsewhere", 2, "had no effect");
    Keeper::under(r#""kind":"disk","fault":"sync-error""#).run("--flaw ignores-errors", 1, "lost");
}

const FAILED_SYNC: &str = r#""kind":"disk","fault":{"failed-sync":{"skip":0}}"#;

#[needs("python3")]
#[test]
fn a_node_that_retries_a_failed_sync_keeps_running_and_loses_the_write_at_its_next_start() {
    let keeper = Keeper::under_repeated(FAILED_SYNC, &[(200, 1400), (1650, 50)]);
    let path = keeper.0.path().join("fault.json");
    let schedule = fs::read_to_string(&path).unwrap();
    let (first, last) = schedule.rsplit_once(FAILED_SYNC).unwrap();
    fs::write(&path, format!(r#"{first}"kind":"kill"{last}"#)).unwrap();
    assert!(keeper.run("--flaw retries-sync", 1, "lost").contains(r#""restarted":false"#));
}

#[needs("python3")]
#[test]
fn a_node_that_rejects_writes_after_a_transient_error_is_restarted_without_blame() {
    let faults = Keeper::under(FAILED_SYNC).run("--flaw turns-read-only", 0, "VALID");
    assert!(faults.contains(r#""restarted":true"#), "{faults}");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_node_may_exit_on_a_transient_error_but_not_ignore_it() {
    for fault in [FAILED_SYNC, r#""kind":"disk","fault":{"failed-write":{"skip":1}}"#] {
        Keeper::under(fault).run("", 0, "VALID");
    }
    // The fault is too short for the node to show that it has recovered.
    let keeper =
        Keeper::under_repeated(r#""kind":"disk","fault":{"brief-full":{"full_ms":900}}"#, &[(700, 600)]);
    keeper.run("--flaw ignores-errors", 1, "INVALID");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_node_may_exit_some_time_after_a_transient_error() {
    let keeper =
        Keeper::under_repeated(r#""kind":"disk","fault":{"failed-write":{"skip":0}}"#, &[(200, 1_200)]);
    keeper.run("--flaw exits-later", 0, "VALID");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_transient_error_that_no_call_receives_has_no_effect() {
    Keeper::under(FAILED_SYNC).run("--in elsewhere", 2, "had no effect");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_node_may_refuse_damaged_data_but_not_skip_it() {
    let keeper = Keeper::under(r#""kind":"disk","fault":"wipe""#);
    keeper.run("", 1, "lost");
    let keeper = Keeper::under(r#""kind":"disk","fault":"flip""#);
    // Only a flip of the very last line feed looks like a torn write. The seed does not choose it.
    assert!(keeper.run("", 0, "VALID").contains(r#""refused":true"#));
    keeper.run("--flaw skips-damage", 1, "lost");
    keeper.change_file("damaged_nodes = 1", "damaged_nodes = 1, files = ['*.db']");
    keeper.run("", 2, "has no data file that is eligible for corruption");
}

#[needs("python3")]
#[test]
fn a_restart_alone_is_no_fault_of_the_disk() {
    let rollback = Keeper::under(r#""kind":"disk","fault":"rollback""#);
    rollback.change_file("node.env.DATA = \"{data}\"", "");
    rollback.run("--in elsewhere", 2, "none of n1's files changed");
    let restart =
        Keeper::under_repeated(r#""kind":"disk","fault":{"restart":{"delay_ms":5}}"#, &[(300, 1600)]);
    restart.run("--in elsewhere", 2, "had no effect");
}

#[cfg(target_arch = "x86_64")]
#[needs("python3 go")]
#[nightly]
#[test]
fn a_lease_by_the_wall_clock_has_two_holders() {
    let keeper = Keeper::under_repeated(r#""kind":"clock","jump_ms":2000,"strobe_ms":10"#, &[(300, 1500)]);
    for file in ["lease-lock.toml", "server.py", "server.go"] {
        fs::copy(format!("{ROOT}/harness/examples/lease-lock/{file}"), keeper.0.path().join(file)).unwrap();
    }
    for language in ["python", "go"] {
        let test = format!("run lease-lock.toml --language {language} --schedule fault.json -t 2s --seed 1");
        expect_in(keeper.0.path(), &test, 1, "linearizable");
        expect_in(keeper.0.path(), &format!("{test} --clock monotonic"), 0, "VALID");
    }
}

#[cfg(target_arch = "x86_64")]
#[needs("python3")]
#[test]
fn ids_from_the_wall_clock_repeat_when_it_jumps_back() {
    let keeper = Keeper::under(r#""kind":"clock","jump_ms":-600"#);
    assert!(keeper.run("-w unique-ids --flaw trusts-clock", 1, "unique-ids").contains(r#""ahead_ms":-600"#));
    keeper.run("-w unique-ids", 0, "VALID");
    keeper.run("", 2, "missing: a running node that read its skewed clock");
}

#[cfg(target_arch = "x86_64")]
#[needs("python3")]
#[nightly]
#[test]
fn a_clock_fault_works_in_the_deterministic_engine() {
    let keeper = Keeper::under(r#""kind":"clock","jump_ms":-600"#);
    keeper.run("--engine deterministic -w unique-ids --flaw trusts-clock", 1, "unique-ids");
}

#[cfg(target_arch = "x86_64")]
#[needs("python3")]
#[test]
fn faults_of_disks_and_clocks_expose_their_bugs_on_a_compressed_clock() {
    for (fault, flags) in [
        (r#""kind":"power-loss""#, "--flaw rolls-over"),
        (r#""kind":"disk","fault":"full""#, "--flaw ignores-errors"),
        (r#""kind":"clock","jump_ms":-600"#, "-w unique-ids --flaw trusts-clock"),
    ] {
        Keeper::under(fault).run(&format!("{flags} --compress-time 5"), 1, "limited to 5×");
    }
}

#[needs("python3")]
#[test]
fn data_that_could_be_more_than_the_data_of_the_node_is_refused() {
    let keeper = Keeper::under(r#""kind":"disk","fault":"wipe""#);
    std::os::unix::fs::symlink("results", keeper.0.path().join("link")).unwrap();
    keeper.change_file("count = 1", "count = 1\ndata = 'link'");
    keeper.run("--yes", 254, "is a symbolic link");
    keeper.change_file("'link'", "'results'");
    keeper.run("--yes", 254, "which is not this node's alone");
    keeper.change_file("damaged_nodes = 1", "files = ['../*']");
    keeper.run("", 254, "keeper.toml:4");
    keeper.change_file("files = ['../*']", "");
    keeper.run("--yes", 254, "would leave corrupt data on up to 1 of 1 nodes");
}

#[needs("python3")]
#[test]
fn existing_data_is_restored_after_a_wipe_even_if_the_controller_is_killed() {
    let keeper = Keeper::under_repeated(r#""kind":"disk","fault":"wipe""#, &[(100, 500_000)]);
    let archive = keeper.add_existing_file();
    let words = "run keeper.toml --schedule fault.json -t 10m --yes".split(' ');
    let controller = Background(ordalia().current_dir(&keeper.0).args(words).spawn().unwrap());
    eventually("the wipe", || {
        let faults = fs::read_to_string(keeper.0.path().join("results/latest/faults.jsonl")).ok()?;
        faults.contains("damaged").then_some(())
    });
    assert!(!archive.exists());
    drop(controller);
    eventually("the cleanup", || (!keeper.0.path().join(".existing.ordalia").exists()).then_some(()));
    assert_eq!(fs::read(archive).unwrap(), b"precious");
}

#[needs("python3")]
#[test]
fn existing_data_that_cannot_be_copied_is_damaged_only_with_consent() {
    let keeper = Keeper::under(r#""kind":"disk","fault":"wipe""#);
    let archive = keeper.add_existing_file();
    std::os::unix::fs::symlink("../keeper.py", archive.with_file_name("link")).unwrap();
    keeper.run("", 254, "is replaced with a copy");
    assert!(archive.exists());
    keeper.run("--yes", 1, "faults may damage");
}

#[needs("python3")]
#[test]
fn the_preload_is_read_from_the_only_node_after_a_harmless_bit_flip() {
    let keeper = Keeper::under(r#""kind":"disk","fault":"flip""#);
    keeper.add_existing_file();
    keeper.change_file("damaged_nodes = 1", "damaged_nodes = 1, files = ['archive']");
    keeper.run("--preload 8KB --liveness 5s --yes", 0, "VALID");
}

/// The schedule has each kind that a host or a supervisor carries out.
#[second_tier]
#[test]
fn one_schedule_runs_in_the_simulator_and_on_built_in_nodes() {
    let faults = [
        r#""kind":"power-loss","targets":{"nodes":["n1","n2","n3"]}"#,
        r#""kind":"clock","targets":{"nodes":["n1"]},"jump_ms":-500,"drift_ppm":100000"#,
        r#""kind":"crash","targets":{"nodes":["n2"]},"after":1"#,
        r#""kind":"disk","targets":{"nodes":["n3"]},"fault":"sync-error""#,
        r#""kind":"disk","targets":{"nodes":["n1"]},"fault":"flip""#,
    ];
    let timed = |(id, (fault, (at_ms, for_ms))): (usize, (&str, (u64, u64)))| {
        format!(r#"{{"id":{id},"at_ms":{at_ms},"for_ms":{for_ms},{fault}}}"#)
    };
    let times = [(500, 100), (1000, 2000), (1000, 3000), (2000, 2500), (4600, 100)];
    let faults = Vec::from_iter(faults.into_iter().zip(times).enumerate().map(timed)).join(",");
    let directory = results();
    fs::write(directory.path().join("all.json"), format!(r#"{{"version":1,"nodes":3,"faults":[{faults}]}}"#))
        .unwrap();
    for command in ["sim", "run"] {
        expect_in(
            directory.path(),
            &format!("{command} raft-kv --schedule all.json -t 5s -r 100 --seed 1"),
            0,
            "VALID",
        );
    }
}

#[second_tier]
#[test]
fn a_crash_stays_explained_if_another_fault_keeps_its_node_down_beyond_it() {
    let directory = results();
    let n2 = r#""targets":{"nodes":["n2"]}"#;
    let faults = format!(
        r#"{{"version":1,"nodes":3,"seed":1,"faults":[{{"id":0,"at_ms":200,"for_ms":1500,"kind":"crash",{n2},"after":1}},
            {{"id":1,"at_ms":1500,"for_ms":700,"kind":"kill",{n2}}},{{"id":2,"at_ms":2500,"for_ms":100,"kind":"kill",{n2}}}]}}"#
    );
    fs::write(directory.path().join("faults.json"), faults).unwrap();
    expect_in(directory.path(), "run raft-kv --schedule faults.json -t 3s -r 100", 0, "VALID");
}
