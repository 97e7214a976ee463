//! `up` and `cluster`. The tutorial has the usual path; see `documents.rs`.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use ordalia_tiers::{needs, second_tier};

use crate::support::{Background, assert_same_verdict_again, expect_in, ordalia, processes_of, results};
use crate::viewing::start;

#[second_tier]
#[test]
fn what_is_not_possible_is_explained_and_the_cluster_goes_on() {
    let directory = results();
    let expect = |command: &str, status, text: &str| expect_in(directory.path(), command, status, text);
    expect("cluster status", 254, "no cluster");
    let (mut up, _) = start(directory.path(), "cluster up raft-kv -n 3");
    expect("cluster up raft-kv", 254, "already");
    expect("cluster kill n9", 254, "n1, n2, n3");
    expect("cluster kill leder", 254, "did you mean");
    expect("cluster cut n1 n2 n3", 254, "at least one link");
    expect("cluster resume n1", 254, "no pause");
    expect("cluster put x 0", 0, "ok");
    expect("cluster kill n1", 0, "kill n1");
    expect("cluster pause n1", 254, "killed");
    expect("cluster get x --node n1", 1, "n1 is down");
    expect("cluster status", 0, "killed");
    expect("cluster put x 1", 0, "ok");
    expect("cluster cas x 5 6", 1, "precondition");
    expect("cluster get x", 0, "1");
    expect("cluster pause n2", 0, "pause n2");
    expect("cluster down", 0, "down");
    assert_eq!(up.0.wait().unwrap().code(), Some(0));
    assert!(processes_of(directory.path()).is_empty());
    assert_same_verdict_again(&directory.path().join("results/latest"));
}

#[second_tier]
#[test]
fn the_http_endpoints_answer_only_under_a_name_of_this_machine() {
    let directory = results();
    let mut command = ordalia();
    command
        .current_dir(&directory)
        .args("cluster up echo -n 1 --http --http-port 0".split(' '))
        .stdout(Stdio::piped());
    let mut up = Background(command.spawn().unwrap());
    let mut lines = BufReader::new(up.0.stdout.as_mut().unwrap()).lines().map(Result::unwrap);
    let url = lines.find(|line| line.contains("/status")).unwrap();
    crate::viewing::serve::expect(&url, "/status", "Host: localhost:80\r\n", 200, "n1");
    for path in ["/status", "/client_request", "/other"] {
        crate::viewing::serve::expect(&url, path, "Host: rebound.example.com\r\n", 403, "Host");
    }
}

#[second_tier]
#[test]
fn the_http_status_shows_the_state_machine_and_the_log_length_of_the_node() {
    let directory = results();
    let mut command = ordalia();
    command
        .current_dir(&directory)
        .args("cluster up raft-kv -n 1 --http --http-port 0".split(' '))
        .stdout(Stdio::piped());
    let mut up = Background(command.spawn().unwrap());
    let mut lines = BufReader::new(up.0.stdout.as_mut().unwrap()).lines().map(Result::unwrap);
    let url = lines.find(|line| line.contains("/status")).unwrap();
    let expect = |text| crate::viewing::serve::expect(&url, "/status", "Host: localhost\r\n", 200, text);
    expect(r#""state_machine":{}"#);
    expect_in(directory.path(), "cluster put x 7", 0, "ok");
    expect(r#""state_machine":{"x":7}"#);
    // The first entry is the one that a new leader appends.
    expect(r#""log_length":2,"#);
}

#[needs("redis-server")]
#[test]
fn a_fault_that_the_target_does_not_support_is_refused() {
    let directory = results();
    let _up = start(directory.path(), "cluster up redis");
    expect_in(directory.path(), "cluster delay n1", 254, "does not support");
}

#[needs("redis-server")]
#[test]
fn a_store_of_texts_is_not_blamed_for_what_a_text_cannot_say() {
    let directory = results();
    let _up = start(directory.path(), "cluster up redis");
    for (command, status) in [("put a '\"1\"'", 0), ("get a", 0), ("cas g null 1", 254), ("check", 0)] {
        expect_in(directory.path(), &format!("cluster {command}"), status, "");
    }
}

#[second_tier]
#[test]
fn of_many_faults_the_one_that_still_lasts_is_named_first() {
    let directory = results();
    let _up = start(directory.path(), "cluster up raft-kv -n 3 --reads local");
    let pauses = ["pause follower", "heal"].repeat(3);
    for command in [&["put x 1"], &pauses[..], &["cut n3", "put x 2", "get x --node n3"]].concat() {
        expect_in(directory.path(), &format!("cluster {command}"), 0, "");
    }
    let story = expect_in(directory.path(), "cluster check", 1, "read by client 0 at n3");
    let first = story.split("\nfault ").nth(1).unwrap().split(". ").next().unwrap();
    assert!(first.contains("n3 was cut off"), "{story}");
}
