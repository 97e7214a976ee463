//! The final phase of `queue`, against a broker that hides a message.

use ordalia_generator::{ConvergenceReads, Interpreter, InterpreterAction};
use ordalia_node::NodeGroup;

use super::*;

const SECOND_NS: u64 = 1_000_000_000;
const LIMIT_NS: u64 = 10 * SECOND_NS;

fn complete(queue: &Queue, op: &Op, reply: Reply) -> Completion {
    queue.complete(op, &queue.request(op, 0), reply)
}

fn dequeued() -> Reply {
    Reply::Response(Body::new(&RecipeResponse::Dequeued { value: "a".into() }))
}

fn new_queue() -> Queue {
    Queue::new(&WorkloadSettings { threads: 1, nodes: 1, ..WorkloadSettings::default() })
}

/// Acknowledges the value `a` on the first queue.
fn acknowledge(queue: &Queue) {
    let enqueue = Op { f: "enqueue", key: Some(key(0)), value: "a".into() };
    complete(queue, &enqueue, Reply::Response(Body::new(&RecipeResponse::Enqueued)));
}

fn is_awaited(queue: &Queue) -> bool {
    queue.backlog(&keyed("dequeue", 0), &Value::Null).missing > 0
}

/// Runs the final phase against a broker that hides `a` until `visible_ns`. Returns the time of the last dequeue, and
/// whether `a` was delivered.
fn drain_hidden(visible_ns: u64) -> (u64, bool) {
    let queue = new_queue();
    acknowledge(&queue);
    let mut interpreter = Interpreter::new(1);
    let reads = ConvergenceReads::new(
        &queue,
        queue.final_reads(1),
        &NodeGroup::all_electing(1),
        |_| true,
        1,
        LIMIT_NS,
    );
    interpreter.begin_final_reads(reads.unwrap(), 0);
    let mut now_ns = 0;
    let mut last_ns = 0;
    let mut is_delivered = false;
    loop {
        match interpreter.poll(now_ns) {
            InterpreterAction::Invoke(invocation) => {
                let is_due = invocation.op.key == Some(key(0)) && now_ns >= visible_ns && !is_delivered;
                let empty =
                    Reply::Refused(ErrorReply { code: ErrorCode::KeyDoesNotExist, text: String::new() });
                let completion = complete(&queue, &invocation.op, if is_due { dequeued() } else { empty });
                assert!(interpreter.complete(now_ns, invocation.thread, completion).is_some());
                is_delivered |= is_due;
                last_ns = now_ns;
            }
            InterpreterAction::Wait { until } => now_ns = until.unwrap(),
            InterpreterAction::Finished => return (last_ns, is_delivered),
        }
    }
}

#[test]
fn the_drain_waits_for_a_hidden_value_and_no_longer() {
    let (last_ns, is_delivered) = drain_hidden(3 * SECOND_NS);
    assert!(is_delivered);
    // The pause before a round is at most a quarter of the time that has passed.
    assert!(last_ns <= 3 * SECOND_NS * 5 / 4, "{last_ns}");
    assert_eq!(drain_hidden(0), (0, true));
}

#[test]
fn the_drain_gives_up_on_a_lost_value_at_its_limit() {
    let (last_ns, is_delivered) = drain_hidden(u64::MAX);
    assert!(!is_delivered);
    assert_eq!(last_ns, LIMIT_NS);
}

#[test]
fn a_value_that_a_dequeue_with_unknown_outcome_may_have_taken_is_not_waited_for() {
    let queue = new_queue();
    acknowledge(&queue);
    assert!(is_awaited(&queue));
    complete(&queue, &keyed("dequeue", 0), Reply::Lost(OpError::new("timeout")));
    assert!(!is_awaited(&queue));
}

#[test]
fn a_value_that_is_dequeued_before_its_acknowledgement_is_not_waited_for() {
    let queue = new_queue();
    complete(&queue, &keyed("dequeue", 0), dequeued());
    acknowledge(&queue);
    assert!(!is_awaited(&queue));
}

#[test]
fn a_value_is_still_waited_for_after_an_error_response() {
    let queue = new_queue();
    acknowledge(&queue);
    complete(
        &queue,
        &keyed("dequeue", 0),
        Reply::Refused(ErrorReply { code: ErrorCode::Crash, text: String::new() }),
    );
    assert!(is_awaited(&queue));
}
