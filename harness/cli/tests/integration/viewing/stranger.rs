//! Results from a stranger: nothing outside of them is read, written or executed.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use ordalia_tiers::{needs, second_tier};

use crate::support::{command_in, expect_in, json, results};
use crate::viewing::{serve, start};

const SECRET: &str = "top secret\n";
const SIM: &str = "sim raft-kv -w register --seed 1 -n 3 -t 300ms -r 100 --faults none";

/// Puts something at a path, given the path of a private directory with a file `secret`.
type Trap = fn(&Path, &Path);

const TRAPS: [Trap; 5] = [
    |private, at| symlink(private.join("secret"), at).unwrap(),
    |private, at| fs::hard_link(private.join("secret"), at).unwrap(),
    |private, at| symlink(private, at).unwrap(),
    |private, at| symlink(private.join("new"), at).unwrap(),
    |_, at| assert!(Command::new("mkfifo").arg(at).status().unwrap().success()),
];

/// All entries below a directory that are not directories themselves.
fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).unwrap().map(Result::unwrap);
    entries
        .flat_map(
            |entry| {
                if entry.file_type().unwrap().is_dir() { files(&entry.path()) } else { vec![entry.path()] }
            },
        )
        .collect()
}

/// A directory with a stored run, and a private directory.
struct Scene {
    directory: tempfile::TempDir,
    run: PathBuf,
    private: PathBuf,
}

impl Scene {
    fn new() -> Self {
        let directory = results();
        command_in(directory.path(), SIM);
        let run = directory.path().join("results/latest").canonicalize().unwrap();
        let private = directory.path().join("private");
        fs::create_dir_all(run.join("nodes/n1")).unwrap();
        fs::create_dir(&private).unwrap();
        for name in ["secret", "log", "index.html"] {
            fs::write(private.join(name), SECRET).unwrap();
        }
        Self { directory, run, private }
    }

    fn set(&self, trap: Trap, path: &Path) {
        let _ = fs::remove_file(path).or_else(|_| fs::remove_dir_all(path));
        trap(&self.private, path);
    }

    /// Runs a command, and checks that the private files are unchanged and were not copied.
    #[track_caller]
    fn run(&self, command: &str) -> (i32, String) {
        let (status, said) = command_in(self.directory.path(), command);
        assert!(!said.contains(SECRET.trim()) && !said.contains("panicked"), "{command}: {said}");
        let private = files(&self.private);
        assert!(
            private.len() == 3 && private.iter().all(|file| fs::read_to_string(file).unwrap() == SECRET),
            "{command}"
        );
        for file in files(&self.directory.path().join("results"))
            .iter()
            .filter(|file| !file.is_symlink() && file.is_file())
        {
            let text = fs::read_to_string(file).unwrap_or_default();
            assert!(text == SECRET || !text.contains(SECRET.trim()), "{command}: {}", file.display());
        }
        (status, said)
    }
}

#[second_tier]
#[test]
fn a_report_replaces_what_it_writes_and_leaves_out_what_it_cannot_trust() {
    let scene = Scene::new();
    let (expected, _) = scene.run("results report results/latest");
    let others = [
        "verdict.json",
        "finding.json",
        "minimal.jsonl",
        "links.json",
        "logs.jsonl",
        "nodes/n1/log",
        "nodes/n2",
    ];
    let paths = [files(&scene.run.join("report")), others.map(|name| scene.run.join(name)).to_vec()].concat();
    for trap in TRAPS {
        for path in &paths {
            scene.set(trap, path);
        }
        let (_server, url) = start(scene.directory.path(), "results serve --port 0");
        for file in ["verdict.json", "report/index.html", "nodes/n1/log", "nodes/n2/log"] {
            serve::expect(&url, &format!("/files/latest/{file}"), "", 404, "no such");
        }
        serve::expect(&url, "/", "", 200, "damaged");
        for command in [
            "results list",
            "results show latest",
            "results diff latest latest",
            "compare --runs results/latest results/latest",
        ] {
            scene.run(command);
        }
        let (status, said) = scene.run("results report results/latest");
        assert_eq!(status, expected, "{said}");
        assert!(
            fs::read_to_string(scene.run.join("report/index.html"))
                .unwrap()
                .contains("links.json cannot be read")
        );
    }
}

#[second_tier]
#[test]
fn what_a_command_needs_must_be_a_regular_file() {
    let scene = Scene::new();
    let campaign = "[matrix]\ntarget = 'raft-kv'\nseeds = 1\n";
    fs::write(scene.directory.path().join("c.toml"), campaign).unwrap();
    for (name, command) in [
        ("run.json", "results show latest"),
        ("history.jsonl", "results report results/latest"),
        ("history.jsonl", "check results/latest"),
        ("history.jsonl", "history convert results/latest/history.jsonl -"),
        ("schedule.json", "run --replay results/latest --yes"),
        ("sim.json", "sim --replay results/latest"),
        ("faults.jsonl", "results report results/latest"),
        ("status.jsonl", "results report results/latest"),
        ("run.lock", "results rm latest"),
        ("report.lock", "results report results/latest"),
        ("report", "results report results/latest"),
        ("../../removed.jsonl", "results rm latest"),
        ("../../comparisons", "compare --runs results/latest results/latest"),
        ("../../campaigns", "campaign c.toml"),
        ("../../echo.echo.sim", "sim echo --seed 1 -t 100ms"),
    ] {
        let path = scene.run.join(name);
        let aside = scene.directory.path().join("aside");
        let was_there = fs::rename(&path, &aside).is_ok();
        for trap in TRAPS {
            scene.set(trap, &path);
            let (status, said) = scene.run(command);
            let is_clear = said.contains(name.trim_start_matches("../")) && said.contains("expected");
            assert!(status >= 254 && is_clear, "{name}, {command}: {status}: {said}");
        }
        fs::remove_file(&path).unwrap();
        if was_there {
            fs::rename(&aside, &path).unwrap();
        }
    }
}

#[second_tier]
#[test]
fn a_run_that_was_not_made_here_is_repeated_only_with_consent() {
    let directory = results();
    let expect = |command: &str, status, text: &str| expect_in(directory.path(), command, status, text);
    let target = "build = \"sh -c 'touch built; false'\"\n[node]\ncommand = 'true {listen}'\n[client]\nprotocol = 'redis'\n[requests]\nread = { command = 'GET {key}' }\nwrite = { command = 'SET {key} {value}' }\n";
    fs::write(directory.path().join("evil.toml"), target).unwrap();
    expect("run echo -n 1 -t 500ms --faults none", 0, "VALID");
    assert!(!expect("run --replay results/latest", 0, "VALID").contains("not created by you"));

    let file = directory.path().join("results/latest/run.json");
    let mut info = json(&file);
    (info["target_file"], info["workload"]) = ("evil.toml".into(), "plain-register".into());
    fs::write(&file, info.to_string()).unwrap();
    let said =
        expect("run --replay results/latest", 254, "nothing was run; if you trust these commands, add --yes");
    assert!(said.contains("ordalia run evil.toml") && said.contains("touch built"), "{said}");
    assert!(!directory.path().join("built").exists());
    expect("run --replay results/latest --yes", 254, "build:");
    assert!(directory.path().join("built").exists());
}

#[second_tier]
#[test]
fn a_run_of_a_newer_version_is_named_as_such() {
    let scene = Scene::new();
    fs::write(scene.run.join("run.json"), r#"{"format": 99, "version": "9.0.0", "target": "raft-kv"}"#)
        .unwrap();
    for command in [
        "results list",
        "results show latest",
        "results report results/latest",
        "run --replay results/latest",
    ] {
        let (_, said) = scene.run(command);
        assert!(said.contains("format version 99 and was written by Ordalia 9.0.0"), "{command}: {said}");
    }
}

#[needs("redis-server")]
#[test]
fn a_flooded_log_keeps_its_start_and_its_end() {
    let directory = results();
    let flood = "echo first; yes noise | head -c 60000000; exec redis-server --port {port} --bind {host} --dir {data}";
    let target = format!(
        "[node]\ncommand = \"sh -c '{flood}'\"\n[client]\nprotocol = 'redis'\n[requests]\nread = {{ command = 'GET {{key}}' }}\nwrite = {{ command = 'SET {{key}} {{value}}' }}\n"
    );
    fs::write(directory.path().join("kv.toml"), target).unwrap();
    expect_in(directory.path(), "run kv.toml -n 1 -t 1s --faults none", 0, "VALID");
    let read = |name: &str| fs::read_to_string(directory.path().join("results/latest").join(name)).unwrap();
    let log = read("nodes/n1/log");
    let marks = read("logs.jsonl");
    assert!(
        log.len() < 13 << 20 && log.starts_with("first\n") && log.contains("bytes omitted here"),
        "{}",
        log.len()
    );
    let mark: serde_json::Value = serde_json::from_str(marks.lines().last().unwrap()).unwrap();
    assert!(log[..mark["bytes"].as_u64().unwrap() as usize].contains("Ready to accept connections"));
}
