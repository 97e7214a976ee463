//! `results serve` with hostile requests and damaged results.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::process::Command;

use ordalia_tiers::second_tier;

use crate::support::{expect_in, results};
use crate::viewing::start;

fn connect(url: &str) -> TcpStream {
    TcpStream::connect(url.split('/').nth(2).unwrap()).unwrap()
}

#[track_caller]
pub fn expect(url: &str, path: &str, header: &str, status: u16, text: &str) {
    let mut stream = connect(url);
    let mut answer = String::new();
    stream.write_all(format!("GET {path} HTTP/1.0\r\n{header}\r\n").as_bytes()).unwrap();
    stream.read_to_string(&mut answer).unwrap();
    assert!(
        answer[9..].starts_with(&status.to_string())
            && answer.contains(text)
            && !answer.contains("top secret"),
        "{path}: {answer}"
    );
}

#[second_tier]
#[test]
fn only_files_of_the_results_are_served_whatever_is_asked() {
    let directory = results();
    let at = |path: &str| directory.path().join(path);
    expect_in(directory.path(), "sim raft-kv -w register --seed 1 -t 1s -r 300 --faults none", 0, "VALID");
    fs::write(at("secret"), "top secret").unwrap();
    for (run, file, text) in [
        ("1-1", "verdict.json", "{"),
        ("2-2", "run.json", r#"{"format":99,"version":"9.0.0"}"#),
        ("2-2", "history.jsonl", ""),
        ("3-3", "run.json", ""),
    ] {
        fs::create_dir_all(at(&format!("results/a.b/{run}"))).unwrap();
        fs::write(at(&format!("results/a.b/{run}/{file}")), text).unwrap();
    }
    symlink(at("secret"), at("results/a.b/3-3/history.jsonl")).unwrap();
    let (_server, url) = start(directory.path(), "results serve --port 0");
    let _silent: Vec<TcpStream> = (0..300).map(|_| connect(&url)).collect();
    for path in [
        "/files/../secret",
        "/files/%2e%2e%2fsecret",
        "/files//etc/passwd",
        "/files/%00",
        "/files/a.b/3-3/history.jsonl",
        "/history?name=a.b/3-3",
        "/run?name=..",
    ] {
        expect(&url, path, "", 404, "no such");
    }
    expect(&url, "/ / /", "", 400, "");
    expect(&url, "/", "Host: example.com\r\n", 403, "");
    expect(&url, "/files/latest/run.json", "Range: bytes=0-99999999999999999999999\r\n", 200, "raft-kv");
    expect(&url, "/history?name=latest&from=99999999999999999999999", "", 400, "expected a number");
    expect(&url, "/history?name=latest&from=4000000000", "", 200, "no events");
    expect(&url, "/history?name=latest&from=7", "", 200, "from=207");
    expect(&url, "/?verdict=damaged", "", 200, "a.b/1-1");
    expect(&url, "/run?name=a.b/2-2", "", 200, "Ordalia 9.0.0");
    expect(&url, "/side-by-side?a=latest&b=a.b/1-1", "", 200, "damaged");
    expect_in(
        directory.path(),
        "sim bully --faults partition:leader --beyond-assumptions -n 3 -t 4s --seed 0",
        1,
        "",
    );
    expect(&url, "/?verdict=invalid", "", 200, "was cut off");
    expect(&url, "/run?name=latest", "", 200, "Expected");
    let _up = start(directory.path(), "cluster up echo");
    expect(&url, "/run?name=latest", "", 200, "updates as the run progresses");
}

#[second_tier]
#[test]
fn beyond_loopback_a_token_is_needed() {
    let directory = results();
    let (_server, url) = start(directory.path(), "results serve --port 0 --host 0.0.0.0 --results .");
    let token = url.split('=').nth(1).unwrap();
    expect(&url, "/", "", 403, "token");
    expect(&url, "/files/x?token=", "", 403, "token");
    expect(&url, &format!("/?token={token}"), "", 200, "no runs");
    expect(&url, "/campaigns", &format!("Cookie: ordalia-token={token}\r\n"), 200, "no campaigns");
}

#[second_tier]
#[test]
fn trends_show_each_commit_with_its_subject_as_text() {
    let directory = results();
    let git = |arguments: &[&str]| {
        let mut command = Command::new("git");
        command.args([
            "-c",
            "user.name=test",
            "-c",
            "user.email=test@example.com",
            "-c",
            "commit.gpgsign=false",
        ]);
        let output = command.args(arguments).current_dir(directory.path()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    };
    let campaign = "[matrix]\nengine = 'sim'\ntarget = 'raft-kv'\nworkload = 'register'\nfaults = 'none'\n\
                    rate = 300\ntime-limit = '1s'\nseeds = '0..2'\n";
    fs::write(directory.path().join("nightly.toml"), campaign).unwrap();
    git(&["init"]);
    for subject in ["Add a log", "Escape <script>"] {
        git(&["commit", "--allow-empty", "--message", subject]);
        expect_in(directory.path(), "campaign nightly.toml --fresh", 0, "");
    }
    let (_server, url) = start(directory.path(), "results serve --port 0");
    for text in ["Add a log", "Escape &lt;script&gt;", "p99 latency"] {
        expect(&url, "/trends", "", 200, text);
    }
    expect(&url, "/trends?campaign=..", "", 404, "no such");
}
