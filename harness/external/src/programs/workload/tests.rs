//! Tests that drive shell-script workloads through an interpreter with a manual clock.

use std::time::{Duration, Instant};

use ordalia_generator::{Interpreter, InterpreterAction, Invocation};
use ordalia_history::{OpError, Value};
use serde_json::json;

use super::*;

const MILLISECOND: u64 = 1_000_000;

/// A shell command that responds with an operation whose value is the request it received.
const ECHO: &str =
    r#"echo "{\"type\": \"resume_ok\", \"operation\": {\"f\": \"echo\", \"key\": \"k\", \"value\": $line}}""#;

/// Prepares a scripted workload. `cases` are shell `case` branches on the request; anything else gets [`ECHO`].
fn scripts(cases: &str, threads: usize, rate: Option<f64>) -> CustomWorkload {
    let text = format!(
        r#"echo '{{"type": "ready", "version": 1}}'
        read -r line
        echo '{{"type": "start_ok", "scripts": true}}'
        while read -r line; do
            case $line in
                {cases}
                *) {ECHO} ;;
            esac
        done"#
    );
    let program = Program { words: vec!["sh".to_owned(), "-c".to_owned(), text], directory: ".".into() };
    let programs = Programs { workload: Some(program), ..Programs::default() };
    let settings = WorkloadSettings { threads, nodes: 1, rate, ..WorkloadSettings::default() };
    let workload = CustomWorkload::new(&programs, &settings);
    workload.prepare().unwrap();
    workload
}

fn begin(workload: &CustomWorkload) -> Interpreter<'static> {
    let mut interpreter = Interpreter::new(workload.settings.threads);
    interpreter.begin(workload.load(), 0);
    interpreter
}

/// Retries `attempt` until it returns a value, for up to a minute.
fn eventually<T>(mut attempt: impl FnMut() -> Option<T>) -> T {
    let started_at = Instant::now();
    loop {
        if let Some(found) = attempt() {
            return found;
        }
        assert!(started_at.elapsed() < Duration::from_secs(60), "the program did not respond");
        std::thread::yield_now();
    }
}

/// Waits for the next invocation without advancing the clock.
fn invoked(interpreter: &mut Interpreter<'_>, now_ns: u64) -> Invocation {
    eventually(|| match interpreter.poll(now_ns) {
        InterpreterAction::Invoke(invocation) => Some(*invocation),
        _ => None,
    })
}

fn timed_out() -> Completion {
    Completion::info(json!("the arguments"), OpError::new("timeout"))
}

#[test]
fn each_script_receives_its_own_completions() {
    let workload = scripts("", 2, None);
    let mut interpreter = begin(&workload);
    for client in 0..2 {
        let first = json!({"type": "resume", "client": client, "completion": null});
        assert_eq!(invoked(&mut interpreter, 0).op.value, first);
    }

    interpreter.complete(0, 1, timed_out());
    let retry = invoked(&mut interpreter, 0);
    assert_eq!((retry.thread, retry.process), (1, 3));
    assert_eq!(retry.op.value["completion"], json!({"outcome": "info", "result": null, "error": "timeout"}));

    // The thread now has a new process number, but keeps its script.
    interpreter.complete(0, 1, Completion::ok(json!(7)));
    let completion = json!({"outcome": "ok", "result": 7, "error": null});
    let expected = json!({"type": "resume", "client": 1, "completion": completion});
    assert_eq!(invoked(&mut interpreter, 0).op.value, expected);
}

#[test]
fn wait_delays_next_operation_without_adding_latency() {
    let workload = scripts(r#"*info*) echo '{"type": "wait", "ms": 5000}' ;;"#, 1, Some(1e6));
    let mut interpreter = begin(&workload);
    invoked(&mut interpreter, MILLISECOND);
    interpreter.complete(MILLISECOND, 0, timed_out());

    let end_ns = 5_001 * MILLISECOND;
    let waits = InterpreterAction::Wait { until: Some(end_ns) };
    eventually(|| (interpreter.poll(MILLISECOND) == waits).then_some(()));
    assert_eq!(interpreter.poll(end_ns - 1), waits);

    let next = invoked(&mut interpreter, end_ns);
    assert_eq!(next.op.value["completion"], Value::Null);
    assert_eq!(next.event.intended, Some(end_ns));
}

#[test]
fn scripts_share_one_rate_limit() {
    let workload = scripts("", 100, Some(10.0));
    let mut interpreter = begin(&workload);
    let mut invocations = 0;
    while let InterpreterAction::Invoke(_) = interpreter.poll(3_000 * MILLISECOND) {
        invocations += 1;
    }
    assert!((10..=60).contains(&invocations), "{invocations}");
}

#[test]
fn hung_program_does_not_block_interpreter() {
    let workload = scripts("*info*) read -r line; read -r line ;;", 2, None);
    let mut interpreter = begin(&workload);
    invoked(&mut interpreter, 0);
    interpreter.complete(0, 0, timed_out());
    assert_eq!(invoked(&mut interpreter, 0).thread, 1);
    assert_eq!(interpreter.poll(0), InterpreterAction::Wait { until: Some(worker::POLL_NS) });
    assert!(!workload.poll_final_phase());
    assert_eq!(workload.failure(), None);
}

#[test]
fn script_failure_includes_stderr() {
    let workload = scripts("*info*) echo no retry >&2; exit ;;", 1, None);
    let mut interpreter = begin(&workload);
    invoked(&mut interpreter, 0);
    interpreter.complete(0, 0, timed_out());
    let failure = eventually(|| workload.failure());
    assert!(failure.ends_with("but it exited\n    no retry"), "{failure}");
    assert!(workload.poll_final_phase(), "there is nothing more to wait for");
}

#[test]
fn final_request_lists_keys_used_by_scripts() {
    let response = r#"{\"type\": \"final_ok\", \"operations\": [{\"f\": \"echo\", \"value\": $line}]}"#;
    let workload = scripts(&format!(r#"*final*) echo "{response}" ;;"#), 1, None);
    let mut interpreter = begin(&workload);
    invoked(&mut interpreter, 0);
    interpreter.complete(0, 0, timed_out());

    eventually(|| workload.poll_final_phase().then_some(()));
    interpreter.begin(workload.final_phase(1), 0);
    assert_eq!(invoked(&mut interpreter, 0).op.value, json!({"type": "final", "keys": ["k"]}));
}
