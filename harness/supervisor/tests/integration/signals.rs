//! An intercepted call that a signal interrupts is restarted. If the process cannot be traced, the failure is reported.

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

/// Starts the writer with a handler that has `SA_RESTART`, or that lacks it. As a direct child, it is not traced.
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

#[cfg(target_arch = "x86_64")]
mod traced {
    use super::*;

    /// `failures` makes intercepted calls under a fast timer, and counts those that fail.
    const PRELUDE: &str = "import signal
libc, file, (_, pipe_end) = ctypes.CDLL(None), open('file', O_WRONLY | O_CREAT), pipe()
memory = mmap.mmap(-1, 4096); page = ctypes.byref(ctypes.c_char.from_buffer(memory))
def handle(): signal.signal(signal.SIGALRM, lambda *_: None)
def failures():
    signal.setitimer(signal.ITIMER_REAL, 0.0005, 0.0005)
    results = []
    for _ in range(1000):
        results += [libc.write(file, b'x', 1), libc.write(pipe_end, b'x', 1), libc.mprotect(page, 4096, 3)]
    signal.setitimer(signal.ITIMER_REAL, 0)
    return results.count(-1)
def block(): signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
go = threading.Event()
worker = threading.Thread(target=lambda: go.wait() and print(failures()))
";

    /// Returns the first line that a script prints, and checks that no interference was reported.
    fn output(script: &str) -> String {
        let machine = Machine::new();
        let line = machine.talk_to_guarded_python(&format!("{PRELUDE}{script}")).hear();
        assert_eq!(machine.supervisor.interference(), None);
        line
    }

    #[needs("python3")]
    #[test]
    fn a_timer_makes_no_intercepted_call_fail() {
        let script = "handle(); print(failures())";
        assert_eq!(output(script), "0");
    }

    #[needs("python3")]
    #[test]
    fn calls_are_restarted_in_a_thread_that_predates_the_handler() {
        let script = "worker.start(); handle(); block(); go.set()";
        assert_eq!(output(script), "0");
    }

    #[needs("python3")]
    #[test]
    fn calls_are_restarted_in_a_new_thread() {
        let script = "handle(); worker.start(); block(); go.set()";
        assert_eq!(output(script), "0");
    }

    #[needs("python3")]
    #[test]
    fn calls_are_restarted_in_a_forked_child() {
        let script = "handle(); wait() if fork() else print(failures())";
        assert_eq!(output(script), "0");
    }

    #[needs("python3")]
    #[test]
    fn a_signal_still_interrupts_a_write_to_a_full_pipe() {
        let script = "handle(); set_blocking(pipe_end, False); write(pipe_end, bytes(1 << 20)); set_blocking(pipe_end, True)
signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01); print(libc.write(pipe_end, b'x', 1))";
        assert_eq!(output(script), "-1");
    }

    #[needs("python3")]
    #[test]
    fn a_signal_still_interrupts_a_call_that_is_not_intercepted() {
        let script = "handle(); signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
print(libc.read(pipe()[0], page, 1))";
        assert_eq!(output(script), "-1");
    }

    #[needs("python3")]
    #[test]
    fn a_traced_process_stops_until_it_is_continued() {
        let script = "handle(); child = fork()
if not child: kill(getpid(), signal.SIGSTOP); _exit(memory[0])
waitpid(child, WUNTRACED); failures(); memory[0] = 7; kill(child, signal.SIGCONT)
print(WEXITSTATUS(wait()[1]))";
        assert_eq!(output(script), "7");
    }

    #[needs("python3")]
    #[test]
    fn tracing_ends_when_another_program_is_executed() {
        let script = "handle(); execvp('grep', ['grep', 'TracerPid', '/proc/self/status'])";
        assert_eq!(output(script), "TracerPid:\t0");
    }
}
