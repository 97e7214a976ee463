//! Disks that fail or are slow.

use std::time::{Duration, Instant};

use ordalia_supervisor::{DataLossMode, SyscallFault};
use ordalia_tiers::needs;

use crate::machine::{Machine, eventually};

const CALLS: &str = "f, d, o = (open(n, O_CREAT | O_RDWR | s) for n, s in [('f', 0), ('d', O_DSYNC), ('../o', 0)])
def result(call):
    try: call(); return 'ok'
    except OSError as error: return errno.errorcode[error.errno]
calls = [lambda: write(f, b'x'), lambda: fsync(f), lambda: write(d, b'x'), lambda: write(o, b'x'), lambda: fsync(o)]
for _ in sys.stdin: print(*map(result, calls))";

#[needs("python3")]
#[test]
fn calls_for_the_data_fail_while_the_fault_lasts() {
    let machine = Machine::new();
    let mut node = machine.talk_to_python(CALLS);
    for (disturbance, expected) in [
        (SyscallFault::FullDisk, "ENOSPC ok ENOSPC ok ok"),
        (SyscallFault::FailingWrites, "EIO ok EIO ok ok"),
        (SyscallFault::FailingSyncs, "ok EIO EIO ok ok"),
    ] {
        assert_eq!(node.ask(""), "ok ok ok ok ok");
        machine.supervisor.begin(7, disturbance);
        assert_eq!(node.ask(""), expected);
        assert_eq!(machine.supervisor.end(7).unwrap().calls, 2);
    }
    node.kill();
    machine.python("write(open('never synced', O_CREAT | O_WRONLY), b'kept')");
    assert_eq!(machine.supervisor.lose_power(DataLossMode::OfFailedSyncs, false, 0).unwrap().bytes, 1);
}

#[needs("python3")]
#[test]
fn syncs_are_slow_while_the_fault_lasts() {
    let machine = Machine::new();
    let delay = Duration::from_millis(100);
    let mut node = machine.talk_to_python(CALLS);
    node.ask("");
    machine.supervisor.begin(0, SyscallFault::SlowSyncs(delay));
    let begun = Instant::now();
    assert_eq!(node.ask(""), "ok ok ok ok ok");
    assert!(begun.elapsed() >= 2 * delay);
    assert_eq!(machine.supervisor.end(0).unwrap().calls, 2);
}

/// The sync is in another thread, and the node answers as soon as that thread waits in its system call.
const EARLY_ANSWER: &str = "f = open('f', O_CREAT | O_WRONLY); write(f, b'x')
t = threading.Thread(target=fdatasync, args=(f,)); t.start()
def waits():
    call = read(open(f'/proc/self/task/{t.native_id}/syscall', O_RDONLY), 99).split()
    return call[0] in (b'75', b'83') and int(call[1], 16) == f
while not waits(): pass
print('answered'); t.join(); print('synced'); input()";

#[needs("python3")]
#[test]
fn a_sync_that_has_not_returned_keeps_nothing() {
    for (does_return, expected) in [(false, ""), (true, "x")] {
        let machine = Machine::new();
        machine.supervisor.begin(0, SyscallFault::SlowSyncs(Duration::from_hours(1)));
        let mut node = machine.talk_to_python(EARLY_ANSWER);
        assert_eq!(node.hear(), "answered");
        if does_return {
            machine.supervisor.end(0).unwrap();
            assert_eq!(node.hear(), "synced");
        }
        node.kill();
        machine.lose_everything();
        assert_eq!(machine.read("f"), expected);
    }
}

#[needs("python3")]
#[test]
fn only_a_sync_after_both_growth_and_an_overwrite_is_held() {
    let machine = Machine::new();
    machine.supervisor.begin(0, SyscallFault::HeldGrowth);
    let mut node = machine.talk_to_python(
        "f = open('f', O_CREAT | O_WRONLY); write(f, b'old'); fsync(f); pwrite(f, b'O', 0); fsync(f); print('passed')
write(f, b' tail'); pwrite(f, b'new', 0); fsync(f)",
    );
    assert_eq!(node.hear(), "passed");
    eventually("the held sync", || machine.supervisor.effect(0).calls > 0);
    node.kill();
    machine.supervisor.lose_power(DataLossMode::Growth, false, 0).unwrap();
    assert_eq!(machine.read("f"), "new");
}
