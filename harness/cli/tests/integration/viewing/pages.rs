//! All kinds of pages in Chromium. This file makes them; the checks are in `browser/`.

use std::fs;
use std::process::Command;

use ordalia_tiers::{needs, nightly};

use crate::support::{ROOT, expect_in};
use crate::viewing::documents::run_page;
use crate::viewing::start;

const HOSTILE: &str = "</script></pre><script>window.hacked=1</script><img src=x onerror=window.hacked=1>";

#[needs("chromium node redis-server")]
#[test]
fn each_kind_of_page_works_in_a_browser() {
    check_pages(
        "raft-kv.register|interactive|sensor-barrier.*index|list-append.*index|comparisons/[^/]+/index|campaigns",
    );
}

#[needs("chromium node redis-server")]
#[nightly]
#[test]
fn the_pages_work_in_a_browser() {
    check_pages(".");
}

/// Checks the pages of the server, and the stored pages whose paths match a regular expression.
fn check_pages(pattern: &str) {
    let directory = run_page("harness/docs/gallery/README.md");
    let expect = |command: &str, status| expect_in(directory.path(), command, status, "");
    let (mut up, _) = start(directory.path(), "cluster up raft-kv -n 3 --reads local");
    let log = directory.path().join("results/latest/nodes/n1/log");
    for command in
        ["cut n1", &format!("put '{HOSTILE}' '{HOSTILE}'"), &format!("get '{HOSTILE}' --node n1"), "down"]
    {
        expect(&format!("cluster {command}"), 0);
    }
    up.0.wait().unwrap();
    fs::write(log, format!("{HOSTILE}\n").repeat(50)).unwrap();
    expect("results report", 1);
    let small = "--engine sim -t 3s -r 50 -c 3";
    expect(
        &format!("compare raft-kv 'raft-kv --reads lease' -n 3 --faults kill:one {small} --seeds 0..2"),
        0,
    );
    expect(&format!("compare raft-kv --faults none --by nodes=3,5 {small} --seeds 0..1"), 0);
    fs::write(
        directory.path().join("c.toml"),
        "[matrix]\nengine = 'sim'\ntarget = 'bully'\nseeds = '0..3'\n",
    )
    .unwrap();
    expect("campaign c.toml", 0);
    let (_server, url) = start(directory.path(), "results serve --port 0");
    let checks = format!("{ROOT}/harness/cli/tests/integration/viewing/browser/pages.mjs");
    let output =
        Command::new("node").args([&checks, &url, pattern]).current_dir(&directory).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
}
