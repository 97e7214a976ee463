//! The first operations of each workload's load and final phase, one file per workload. The simulated system answers
//! every request.
//!
//! The files are in `golden/`. `UPDATE_GOLDEN=1 cargo test -p ordalia-workloads golden` writes them again.

use std::fmt::Write;
use std::path::Path;

use ordalia_generator::{
    Generator, Interpreter, InterpreterAction, LoadShape, Reply, ValueSizeSupport, Workload, WorkloadSettings,
};
use ordalia_history::EventType;
use ordalia_node::{Body, ErrorCode, ErrorReply};
use ordalia_vocabulary::coordination::{
    CoordinationRequest, CoordinationResponse, Event, Stat, WatchEventType,
};
use ordalia_vocabulary::recipes::{Leadership, RecipeRequest, RecipeResponse};
use ordalia_vocabulary::revisions::RevisionResponse;
use serde_json::json;

/// The answer of a simulated system. `number` is the number of the request.
fn respond(request: &Body, number: u64) -> Reply {
    let stat = Stat { version: number, children_version: 0, created: 1, modified: number, owner: None };
    let of_recipe = |request: &RecipeRequest| match request {
        RecipeRequest::Acquire { .. } => RecipeResponse::Acquired { token: number },
        RecipeRequest::Release { .. } => RecipeResponse::Released,
        RecipeRequest::Campaign { .. } => RecipeResponse::Elected { epoch: number },
        RecipeRequest::Resign { .. } => RecipeResponse::Resigned,
        RecipeRequest::Leader { .. } => {
            RecipeResponse::Leads { leader: Some(Leadership { owner: "c9".into(), epoch: number }) }
        }
        RecipeRequest::Add { .. } => RecipeResponse::Added { value: number as i64 },
        RecipeRequest::Total { .. } => RecipeResponse::TotalIs { value: number as i64 },
        RecipeRequest::Enqueue { .. } => RecipeResponse::Enqueued,
        RecipeRequest::Dequeue { .. } => RecipeResponse::Dequeued { value: json!(number) },
        RecipeRequest::WatchLog { .. } => RecipeResponse::Seen { versions: vec![number] },
        RecipeRequest::Hold { .. } => RecipeResponse::Held { session: number },
        RecipeRequest::Holders { .. } => RecipeResponse::Holding { owners: vec!["c0.1".into()] },
        RecipeRequest::Join { .. } => RecipeResponse::Joined,
        RecipeRequest::Leave { .. } => RecipeResponse::Left,
        RecipeRequest::Members { key } if key.0 == "nodes" => {
            RecipeResponse::MembersAre { owners: vec!["n1".into()] }
        }
        RecipeRequest::Members { .. } => RecipeResponse::MembersAre { owners: vec!["c0.1".into()] },
    };
    let of_tree = |request: &CoordinationRequest| match request {
        CoordinationRequest::Get { path, .. } if path.ends_with("api_url") => {
            CoordinationResponse::Got { value: json!("http://api.sim/means"), stat }
        }
        CoordinationRequest::Get { .. } => CoordinationResponse::Got { value: json!(number), stat },
        CoordinationRequest::Sync {} => CoordinationResponse::Synced { zxid: number },
        CoordinationRequest::OpenSession { .. } => CoordinationResponse::SessionOpened { session: number },
        CoordinationRequest::CloseSession { .. } => CoordinationResponse::SessionClosed,
        CoordinationRequest::Create { path, .. } => {
            CoordinationResponse::Created { path: format!("{path}{number}"), stat }
        }
        CoordinationRequest::Remove { .. } | CoordinationRequest::SimpleDelete { .. } => {
            CoordinationResponse::Removed
        }
        CoordinationRequest::SimpleGet { .. } => CoordinationResponse::Got { value: json!(number), stat },
        CoordinationRequest::Exists { .. } => CoordinationResponse::Existence { stat: None },
        CoordinationRequest::Children { .. } | CoordinationRequest::SimpleList { .. } => {
            CoordinationResponse::Listing { names: vec![number.to_string()], stat }
        }
        CoordinationRequest::Unwatch { .. } => CoordinationResponse::Unwatched,
        CoordinationRequest::Events { .. }
        | CoordinationRequest::Heartbeat { .. }
        | CoordinationRequest::SimpleWatch { .. } => {
            let path = "/a".to_owned();
            let what = WatchEventType::Created;
            let version = Some(0);
            CoordinationResponse::Alive { events: vec![Event { number, zxid: number, path, what, version }] }
        }
        CoordinationRequest::Multi { .. } => {
            CoordinationResponse::MultiDone { results: vec![CoordinationResponse::SetDone { stat }] }
        }
        _ => CoordinationResponse::SetDone { stat },
    };
    let refuse = |code| Reply::Refused(ErrorReply::new(code, ""));
    match request.kind() {
        // Some requests are refused, and some time out.
        _ if number % 11 == 7 => return refuse(ErrorCode::TemporarilyUnavailable),
        _ if number % 13 == 9 => return refuse(ErrorCode::Timeout),
        "dequeue" if number.is_multiple_of(3) => return refuse(ErrorCode::KeyDoesNotExist),
        _ => {}
    }
    Reply::Response(match (request.kind(), request.read(), request.read()) {
        ("change", ..) => Body::new(&RevisionResponse::ChangeOk { revision: number }),
        ("watch_changes", ..) => Body::new(&RevisionResponse::WatchChangesOk { responses: Vec::new() }),
        (_, Ok(request), _) => Body::new(&of_recipe(&request)),
        (.., Ok(request)) => Body::new(&of_tree(&request)),
        (other, ..) => Body::new(&json!({
            "type": format!("{other}_ok"), "value": number, "messages": [number], "echo": request.get("echo"),
            "rows": [], "height": 1, "payments": [[0, 1]], "counts": [["a", 1]],
            "owner": "n1", "hops": 1, "leader": "n1", "epoch": number, "exists": !number.is_multiple_of(4),
        })),
    })
}

/// Runs a phase with immediate answers, and returns the requests and their outcomes as text.
fn play(workload: &dyn Workload, phase: Box<dyn Generator>, most: u64) -> String {
    let mut interpreter = Interpreter::new(2);
    interpreter.begin(phase, 0);
    let mut now = 0;
    let mut number = 0;
    let mut text = String::new();
    while number < most {
        match interpreter.poll(now) {
            InterpreterAction::Invoke(invocation) => {
                number += 1;
                let request = workload.request(&invocation.op, invocation.process);
                let done = workload.complete(&invocation.op, &request, respond(&request, number));
                let sent = serde_json::to_string(&request).expect("requests are JSON");
                let event =
                    interpreter.complete(now, invocation.thread, done).expect("the operation is open");
                let how = match event.kind {
                    EventType::Ok => "ok",
                    EventType::Fail => "fail",
                    _ => "info",
                };
                let process = event.process;
                let f = event.f;
                let value = event.value;
                writeln!(text, "{process:>2} {f:10} {sent}\n     {how} {value}")
                    .expect("writing to a string cannot fail");
            }
            InterpreterAction::Wait { until } => now = until.expect("there are no open operations"),
            InterpreterAction::Finished => break,
        }
    }
    text
}

#[test]
fn the_operations_of_each_workload_do_not_change() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden");
    let mut changed = Vec::new();
    for info in ordalia_workloads::ALL {
        let settings = WorkloadSettings {
            seed: 1,
            threads: 2,
            nodes: 5,
            rate: Some(100.0),
            ..WorkloadSettings::default()
        };
        let workload = (info.make)(&settings);
        let load = play(workload.as_ref(), workload.load(), 24);
        let final_phase = play(workload.as_ref(), workload.final_phase(24), 12);
        let final_reads = play(
            workload.as_ref(),
            Box::new(ordalia_generator::generators::ops(workload.final_reads(24))),
            12,
        );
        let found = format!("# {}\n\n# load\n{load}\n# final phase\n{final_phase}{final_reads}", info.about);
        let file = directory.join(format!("{}.txt", info.name));
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(&file, &found).expect("a golden file");
        }
        let expected = std::fs::read_to_string(&file).unwrap_or_default();
        if found != expected {
            changed.push(format!("{}: expected\n{expected}\nfound\n{found}", file.display()));
        }
    }
    assert!(changed.is_empty(), "{}", changed.join("\n"));
}

#[test]
fn a_workload_sends_large_values_if_and_only_if_it_declares_so() {
    let shape = LoadShape { value_bytes: Some(5_000), ..LoadShape::default() };
    let settings = WorkloadSettings { seed: 1, threads: 2, nodes: 5, rate: Some(100.0), shape };
    for info in ordalia_workloads::ALL {
        let workload = (info.make)(&settings);
        let load = play(workload.as_ref(), workload.load(), 24);
        let sends_large_values = load.split('"').any(|text| text.len() == 5_000);
        let is_declared = workload.value_size_support() != ValueSizeSupport::Unsupported;
        assert_eq!(sends_large_values, is_declared, "{}", info.name);
    }
}

/// The numbers of the keys in a text from [`play`]: names such as `"k7"`, numeric keys, and the second parts of transaction steps.
fn key_numbers(text: &str) -> Vec<u64> {
    let starts = ["\"k", "\"key\":", "[\"r\",", "[\"w\",", "[\"append\","];
    let rests = starts.into_iter().flat_map(|start| text.split(start).skip(1));
    rests.filter_map(|rest| rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()).collect()
}

#[test]
fn a_workload_that_can_continue_on_a_used_cluster_keeps_to_its_own_keys() {
    let shape = LoadShape { first_key: 1_000, ..LoadShape::default() };
    let settings = WorkloadSettings { seed: 1, threads: 2, nodes: 5, rate: Some(100.0), shape };
    let mut continuing = Vec::new();
    for info in ordalia_workloads::ALL {
        let workload = (info.make)(&settings);
        let load = play(workload.as_ref(), workload.load(), 500);
        let Some(limit) = workload.key_limit(500) else { continue };
        let final_reads = Box::new(ordalia_generator::generators::ops(workload.final_reads(500)));
        let keys = key_numbers(&(load + &play(workload.as_ref(), final_reads, 500)));
        assert!(!keys.is_empty(), "{}", info.name);
        assert_eq!(keys.iter().find(|key| !(1_000..limit).contains(key)), None, "{}", info.name);
        continuing.push(info.name);
    }
    assert!(["register", "list-append", "store", "set"].iter().all(|name| continuing.contains(name)));
}
