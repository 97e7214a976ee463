//! Waits until a time of the wall clock follow the clock of the node.

use ordalia_tiers::needs;

use crate::machine::{Dialogue, Machine};

const HOUR_S: i64 = 3600;

/// `begin` starts a wait in a thread, and returns when that thread is in a system call of the clock's stub. The thread prints the result.
const PRELUDE: &str = "import signal
c = ctypes.CDLL(None, use_errno=True)
semaphore = ctypes.create_string_buffer(64); c.sem_init(semaphore, 0, 0)
def later(seconds): return (ctypes.c_long * 2)(*divmod(time.time_ns() + int(seconds * 1e9), 10 ** 9))
def take(deadline): return c.sem_timedwait(semaphore, deadline) and ctypes.get_errno()
def sleep(deadline): return c.clock_nanosleep(time.CLOCK_REALTIME, 1, deadline, None)
def begin(call, deadline):
    thread = threading.Thread(target=lambda: print(errno.errorcode.get(call(deadline), 'ok'))); thread.start()
    while thread.is_alive():
        try: words = read(open(f'/proc/self/task/{thread.native_id}/syscall', O_RDONLY), 999).split()
        except OSError: break
        if words[0] in (b'202', b'230') and int(words[-1], 16) >> 16 == 0x7000: break
        time.sleep(0.001)
    return thread
";

fn start(machine: &Machine, script: &str) -> Dialogue {
    machine.talk_to_python(&format!("{PRELUDE}{script}"))
}

#[needs("python3")]
#[test]
fn a_jump_beyond_its_deadline_ends_a_wait() {
    for (call, expected) in [("take", "ETIMEDOUT"), ("sleep", "ok")] {
        let machine = Machine::with_clock();
        let mut node = start(&machine, &format!("begin({call}, later({HOUR_S})); print('waits')"));
        assert_eq!(node.hear(), "waits");
        machine.set_clock_ahead(2 * HOUR_S);
        assert_eq!(node.hear(), expected);
    }
}

#[needs("python3")]
#[test]
fn a_wait_on_a_clock_that_is_behind_lasts_until_it_is_woken() {
    let machine = Machine::with_clock();
    machine.set_clock_ahead(-2 * HOUR_S);
    let mut node = start(&machine, &format!("begin(take, later({HOUR_S})); c.sem_post(semaphore)"));
    assert_eq!(node.hear(), "ok");
}

#[needs("python3")]
#[test]
fn a_wait_on_a_clock_that_is_ahead_ends_at_its_deadline() {
    let machine = Machine::with_clock();
    machine.set_clock_ahead(HOUR_S);
    let script = "deadline = later(0.01); sleep(deadline); print(tuple(later(0)) >= tuple(deadline))";
    assert_eq!(start(&machine, script).hear(), "True");
}

#[needs("python3")]
#[test]
fn a_signal_interrupts_a_wait() {
    let script = format!(
        "signal.signal(signal.SIGUSR1, lambda *_: None)
signal.pthread_kill(begin(sleep, later({HOUR_S})).ident, signal.SIGUSR1)"
    );
    assert_eq!(start(&Machine::with_clock(), &script).hear(), "EINTR");
}

#[needs("python3")]
#[test]
fn a_wait_can_be_paused_and_goes_on_afterwards() {
    let machine = Machine::with_clock();
    let script = format!(
        "if child := fork():
    waitpid(child, WUNTRACED); kill(child, signal.SIGCONT); print('continued')
else:
    begin(sleep, later({HOUR_S})); kill(getpid(), signal.SIGSTOP)"
    );
    let mut node = start(&machine, &script);
    assert_eq!(node.hear(), "continued");
    machine.set_clock_ahead(2 * HOUR_S);
    assert_eq!(node.hear(), "ok");
}

#[needs("python3")]
#[test]
fn a_jump_beyond_its_deadline_expires_a_timer() {
    let machine = Machine::with_clock();
    let script = format!(
        "timer = c.timerfd_create(time.CLOCK_REALTIME, 0)
c.timerfd_settime(timer, 1, (ctypes.c_long * 4)(0, 0, *later({HOUR_S})), None)
print('armed'); print(read(timer, 8)[0])"
    );
    let mut node = start(&machine, &script);
    assert_eq!(node.hear(), "armed");
    machine.set_clock_ahead(2 * HOUR_S);
    assert_eq!(node.hear(), "1");
}

#[needs("python3 namespaces")]
#[test]
fn a_process_that_cannot_follow_the_wall_clock_is_reported() {
    let machine = Machine::with_clock();
    machine.set_clock_ahead(HOUR_S);
    machine.python("system('unshare -Uri true')");
    assert!(machine.supervisor.end(0).is_err() && machine.supervisor.interference().is_some());
}
