//! A service that leaves the simulation gets no verdict, but the place in its code.

use std::time::Duration;

use ordalia_turmoil::ordalia::node::Value;
use serde_json::json;
use turmoil::Result;

use crate::register::{Correct, Quirk, Store};
use crate::{assert_fails, short};

const NO_VERDICT: &str = "the test has no verdict";
const HERE: &str = "tests/integration/bad_input.rs";

/// Defines a test of a service whose nodes run `$body`.
macro_rules! refused {
    ($name:ident, $body:expr, $parts:expr) => {
        #[test]
        fn $name() {
            struct Bad;
            impl Quirk for Bad {
                #[allow(clippy::diverging_sub_expression, reason = "one service exits")]
                async fn in_node() {
                    let _ = $body;
                }
            }
            assert_fails(
                short::<Store<Bad>>("none").seeds(0..1),
                &[[NO_VERDICT].as_slice(), &$parts].concat(),
            );
        }
    };
}

refused!(
    a_socket_of_tokio,
    tokio::net::TcpStream::connect("127.0.0.1:1").await,
    ["opens a real socket", HERE]
);
refused!(a_socket_of_std, std::net::UdpSocket::bind("127.0.0.1:0"), ["opens a real socket", HERE]);
refused!(a_thread, tokio::task::spawn_blocking(|| ()).await, ["starts a thread", HERE]);
refused!(a_sleep, std::thread::sleep(Duration::from_millis(1)), ["by sleeping", HERE]);
refused!(a_real_file, std::fs::write("/nonexistent/log", ""), ["the real file /nonexistent/log", HERE]);
refused!(a_real_read_of_the_data, std::fs::read("/data/log"), ["the real file /data/log", HERE]);
refused!(
    a_question_to_the_real_disk,
    std::path::Path::new("/data/log").exists(),
    ["the real file /data/log", HERE]
);
refused!(a_real_removal, std::fs::remove_file("/nonexistent/log"), ["the real file /nonexistent/log", HERE]);
refused!(a_process, std::process::Command::new("true").status(), ["starts a process", HERE]);
refused!(blocking_in_place, tokio::task::block_in_place(|| ()), ["cannot run this service", HERE]);
refused!(an_exit, std::process::exit(3), ["exited without a result", "3"]);

/// Uses the files of the turmoil crate itself.
struct Bypassing<const FAILS: bool>;
impl<const FAILS: bool> Quirk for Bypassing<FAILS> {
    async fn at_start() -> Result {
        turmoil::fs::shim::std::fs::write("/data/log", "")?;
        if FAILS { Err("corrupt log".into()) } else { Ok(()) }
    }
}

const BYPASS: [&str; 3] = [NO_VERDICT, "/data/log", "ordalia_turmoil::turmoil::fs"];

#[test]
fn a_file_of_turmoil_itself_does_not_prevent_a_pass() {
    short::<Store<Bypassing<false>>>("none").seeds(0..1).assert_valid();
}

#[test]
fn a_file_of_turmoil_itself_puts_a_violation_in_doubt() {
    struct Panicking;
    impl Quirk for Panicking {
        async fn at_start() -> Result {
            tokio::spawn(async {
                tokio::time::sleep(Duration::from_secs(1)).await;
                panic!("corrupt log");
            });
            Bypassing::<false>::at_start().await
        }
    }
    assert_fails(short::<Store<Panicking>>("none").seeds(0..1), &["UNKNOWN", BYPASS[2]]);
}

#[test]
fn a_file_of_turmoil_itself_explains_a_failed_start() {
    assert_fails(short::<Store<Bypassing<true>>>("none").seeds(0..1), &BYPASS);
}

struct Deadlock;
impl Quirk for Deadlock {
    const STEP_LIMIT: Duration = Duration::from_secs(2);

    async fn in_node() {
        let (_sender, receiver) = std::sync::mpsc::channel::<()>();
        receiver.recv().unwrap();
    }
}

#[test]
fn a_blocked_thread() {
    assert_fails(
        short::<Store<Deadlock>>("none").seeds(0..1),
        &[NO_VERDICT, "blocks the simulator thread", HERE],
    );
}

struct BrokenClient;
impl Quirk for BrokenClient {
    fn in_client(_: Value) -> Result<Value> {
        panic!("a typo");
    }
}

#[test]
fn a_panic_of_the_client_is_not_blamed_on_the_nodes() {
    assert_fails(short::<Store<BrokenClient>>("none"), &[NO_VERDICT, "the client panicked", HERE, "a typo"]);
}

/// Defines a test of a service whose client makes `$result` of each `$answer`.
macro_rules! wrong_client {
    ($name:ident, |$answer:ident| $result:expr, $parts:expr) => {
        #[test]
        fn $name() {
            struct Bad;
            impl Quirk for Bad {
                fn in_client($answer: Value) -> Result<Value> {
                    $result
                }
            }
            assert_fails(
                short::<Store<Bad>>("kill").seeds(0..1),
                &[[NO_VERDICT].as_slice(), &$parts].concat(),
            );
        }
    };
}

wrong_client!(
    a_client_that_unwinds,
    |_answer| std::panic::resume_unwind(Box::new("quietly")),
    ["the client", "quietly"]
);
wrong_client!(
    an_answer_without_its_value,
    |answer| Ok(json!({ "type": answer["type"] })),
    ["never succeeded", "is missing or malformed"]
);
wrong_client!(
    a_client_that_cannot_read_values,
    |answer| if answer["type"] == "read_ok" { Err("no number".into()) } else { Ok(answer) },
    ["never succeeded", "no number"]
);

#[test]
fn a_timeout_that_is_too_short_is_unknown() {
    let test =
        short::<Store<Correct>>("none").plan(|plan| plan.client_timeout = Some(Duration::from_millis(3)));
    assert_fails(test.seeds(0..1), &["is unknown", "--client-timeout"]);
}

struct Leaking;
impl Quirk for Leaking {
    async fn at_start() -> Result {
        std::mem::forget(turmoil::net::UdpSocket::bind("0.0.0.0:7000").await?);
        Ok(())
    }
}

#[test]
fn a_socket_that_survives_a_kill_is_not_a_finding() {
    assert_fails(short::<Store<Leaking>>("kill"), &[NO_VERDICT, "0.0.0.0:7000, which is in use"]);
}

struct WithoutStatus;
impl Quirk for WithoutStatus {
    const ELECTION_TIMEOUT: Option<Duration> = Some(Duration::from_millis(100));
}

#[test]
fn an_election_needs_a_status_with_a_leader() {
    assert_fails(
        short::<Store<WithoutStatus>>("none").seeds(0..1),
        &[NO_VERDICT, "not ready", "\"leader\" role"],
    );
}

#[test]
fn a_fault_that_turmoil_lacks_is_refused_by_name() {
    assert_fails(short::<Store<Correct>>("pause"), &[NO_VERDICT, "pause faults are not supported"]);
    assert_fails(short::<Store<Correct>>("power-loss:torn"), &[NO_VERDICT, "keep part of the unsynced data"]);
}
