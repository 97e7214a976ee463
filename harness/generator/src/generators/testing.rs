//! Runs generators in virtual time, for their tests.

use crate::{Completion, Generator, Interpreter, InterpreterAction, Op, Thread};

/// An operation that was invoked.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Step {
    pub(crate) time: u64,
    pub(crate) thread: Thread,
    pub(crate) op: Op,
    pub(crate) intended: u64,
}

/// A write of this number.
pub(crate) fn op(value: u64) -> Op {
    Op { f: "write", key: None, value: value.into() }
}

/// The written numbers.
pub(crate) fn values(steps: &[Step]) -> Vec<u64> {
    steps.iter().filter_map(|step| step.op.value.as_u64()).collect()
}

/// Runs at most `max_operations` operations, which take 10 ns and succeed.
pub(crate) fn play(generator: impl Generator, threads: usize, max_operations: usize) -> Vec<Step> {
    play_for(generator, threads, max_operations, 10)
}

/// Runs at most `max_operations` operations with this latency, which succeed.
pub(crate) fn play_for(
    generator: impl Generator,
    threads: usize,
    max_operations: usize,
    latency: u64,
) -> Vec<Step> {
    play_with(generator, threads, max_operations, latency, |_, op| Completion::ok(op.value.clone()))
}

/// Runs at most `max_operations` operations with this latency. `respond` returns an operation's completion,
/// given the number of earlier completions.
pub(crate) fn play_with(
    generator: impl Generator,
    threads: usize,
    max_operations: usize,
    latency: u64,
    respond: impl Fn(usize, &Op) -> Completion,
) -> Vec<Step> {
    let mut interpreter = Interpreter::new(threads);
    interpreter.begin(Box::new(generator), 0);
    let mut now = 0;
    let mut steps = Vec::new();
    let mut ended = 0;
    let mut open: Vec<(u64, Thread, Op)> = Vec::new();
    while steps.len() < max_operations {
        let until = match interpreter.poll(now) {
            InterpreterAction::Invoke(invocation) => {
                let intended = invocation.event.intended.unwrap();
                open.push((now + latency, invocation.thread, invocation.op.clone()));
                steps.push(Step { time: now, thread: invocation.thread, op: invocation.op, intended });
                continue;
            }
            InterpreterAction::Wait { until } => until,
            InterpreterAction::Finished => break,
        };
        let first = open.iter().map(|(end, ..)| *end).min();
        now = [until, first].into_iter().flatten().min().expect("the generator waits forever");
        while let Some(at) = open.iter().position(|(end, ..)| *end <= now) {
            let (_, thread, op) = open.remove(at);
            interpreter.complete(now, thread, respond(ended, &op));
            ended += 1;
        }
    }
    steps
}
