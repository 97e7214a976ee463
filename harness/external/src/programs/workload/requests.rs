//! Requests to a workload program. Each function waits for the response, and fails if the program fails.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::Duration;

use ordalia_generator::{Op, Thread, WorkloadSettings};
use ordalia_history::Value;
use ordalia_runner::target::TargetError;

use crate::lock;
use crate::programs::channel::Channel;
use crate::programs::protocol::{Invocation, Request, Response, ScriptCompletion};

/// The time limit per response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of operation names. More would suggest that the names contain arguments that belong in
/// the value.
const MAX_NAMES: usize = 100;

/// What a script does next.
pub(super) enum Step<T = Op> {
    Invoke(T),
    Wait { ms: u64 },
}

/// Sends the test's settings. Returns whether the workload uses per-client scripts.
pub(super) fn start(channel: &mut Channel, settings: &WorkloadSettings) -> Result<bool, TargetError> {
    let WorkloadSettings { seed, threads: clients, nodes, shape, .. } = *settings;
    let request = Request::Start { seed, clients, nodes, keys: shape.keys };
    channel.request(&request, ("start_ok", RESPONSE_TIMEOUT), |response| match response {
        Response::StartOk { scripts } => Some(scripts),
        _ => None,
    })
}

/// Requests between one and `count` operations from a workload that does not use scripts.
pub(super) fn next(channel: &mut Channel, count: usize) -> Result<Vec<Op>, TargetError> {
    let invocations = channel.request(
        &Request::Next { count },
        ("next_ok", RESPONSE_TIMEOUT),
        |response| match response {
            Response::NextOk { operations } => Some(operations),
            _ => None,
        },
    )?;
    if invocations.is_empty() {
        let why = "it ran out of operations; a workload must keep generating them until the time limit ends \
             the load phase";
        return Err(channel.fail(why));
    }
    ops(channel, invocations)
}

/// Requests the next step of a client's script. `completion` is `None` for the first step and after a wait.
pub(super) fn resume(
    channel: &mut Channel,
    client: Thread,
    completion: Option<&ScriptCompletion>,
) -> Result<Step, TargetError> {
    let request = Request::Resume { client, completion };
    let step = channel.request(&request, ("resume_ok", RESPONSE_TIMEOUT), |response| match response {
        Response::ResumeOk { operation } => Some(Step::Invoke(operation)),
        Response::Wait { ms } => Some(Step::Wait { ms }),
        _ => None,
    })?;
    match step {
        Step::Invoke(invocation) => op(invocation).map(Step::Invoke).map_err(|why| channel.fail(&why)),
        Step::Wait { ms } => Ok(Step::Wait { ms }),
    }
}

/// Requests the operations to run after all faults are healed. `keys` lists the keys used during the load phase.
pub(super) fn final_operations(channel: &mut Channel, keys: &[Value]) -> Result<Vec<Op>, TargetError> {
    let invocations = channel.request(
        &Request::Final { keys },
        ("final_ok", RESPONSE_TIMEOUT),
        |response| match response {
            Response::FinalOk { operations } => Some(operations),
            _ => None,
        },
    )?;
    ops(channel, invocations)
}

fn ops(channel: &mut Channel, invocations: Vec<Invocation>) -> Result<Vec<Op>, TargetError> {
    invocations.into_iter().map(op).collect::<Result<_, _>>().map_err(|why| channel.fail(&why))
}

fn op(Invocation { f, key, value }: Invocation) -> Result<Op, String> {
    // `Op` needs a static name, so leak each distinct name once per process.
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut names = lock(&NAMES);
    let f: &'static str = match names.get(f.as_str()) {
        Some(known) => known,
        None if f.is_empty() => {
            return Err("expected an operation name in \"f\", found an empty string".to_owned());
        }
        None if names.len() < MAX_NAMES => f.leak(),
        None => {
            return Err(format!(
                "{f:?} exceeds the limit of {MAX_NAMES} distinct operation names; arguments belong in \
                 \"value\""
            ));
        }
    };
    names.insert(f);
    Ok(Op { f, key, value })
}
