//! A call that a signal may have ended with `EINTR` is the supervisor's doing.

use ordalia_tiers::needs;

use crate::machine::{Dialogue, Machine};

/// For a line of input, a timer sends signals during some writes. The program ends in silence at the first that fails.
const WRITER: &str = "import signal
sink, write_once = open('/dev/null', O_WRONLY), ctypes.CDLL(None).write
signal.signal(signal.SIGALRM, lambda *_: None); signal.siginterrupt(signal.SIGALRM, INTERRUPTS)
print('ready'); input()
signal.setitimer(signal.ITIMER_REAL, 0.0005, 0.0005)
has_failed = any(write_once(sink, b'x', 1) < 0 for _ in range(2000))
signal.setitimer(signal.ITIMER_REAL, 0)
if has_failed: os._exit(1)
print('done')";

/// Starts the writer with a handler that has `SA_RESTART`, or that lacks it.
fn start_writer(machine: &Machine, is_restarted: bool) -> Dialogue {
    let mut node =
        machine.talk_to_python(&WRITER.replace("INTERRUPTS", if is_restarted { "0" } else { "1" }));
    assert_eq!(node.hear(), "ready");
    node
}

/// Lets the writer run to its end, and returns whether a write has failed.
fn has_failed_write(node: &mut Dialogue) -> bool {
    node.tell("");
    node.lines.next().is_none()
}

#[needs("python3")]
#[test]
fn a_call_that_has_failed_while_it_waited_for_the_supervisor_is_reported() {
    let machine = Machine::new();
    let has_failed = has_failed_write(&mut start_writer(&machine, false));
    assert_eq!(machine.supervisor.interference().is_some(), has_failed);
}

#[needs("python3")]
#[test]
fn signals_whose_handler_restarts_calls_are_no_interference() {
    let machine = Machine::new();
    assert!(!has_failed_write(&mut start_writer(&machine, true)));
    assert_eq!(machine.supervisor.interference(), None);
}

#[needs("python3")]
#[test]
fn gaps_while_the_harness_stops_the_node_are_no_interference() {
    let machine = Machine::new();
    let mut node = start_writer(&machine, false);
    machine.supervisor.note_stop();
    has_failed_write(&mut node);
    assert_eq!(machine.supervisor.interference(), None);
}
