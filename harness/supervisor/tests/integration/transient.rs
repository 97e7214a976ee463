//! Disk errors that pass while the process keeps running.

use std::time::Duration;

use ordalia_supervisor::{DataLossMode, SyscallFault, TransientError};
use ordalia_tiers::needs;

use crate::machine::Machine;

const LONG: Duration = Duration::from_hours(1);

/// `f` and `g` are separate descriptors of a file with the durable contents `old`. `do` prints the result of a call.
const PRELUDE: &str = "f, g = open('f', O_RDWR), open('f', O_RDWR); lseek(f, 0, SEEK_END)
def do(call, *arguments):
    try: print(call(*arguments) or 'ok', end=' ')
    except OSError as error: print(errno.errorcode[error.errno], end=' ')
";

/// Runs a script under the fault 0, and returns the results of its calls.
fn run(error: TransientError, script: &str) -> (Machine, String) {
    let machine = Machine::new();
    std::fs::write(machine.path("f"), "old").unwrap();
    machine.supervisor.begin(0, SyscallFault::Transient(error));
    let results = machine.python(&format!("{PRELUDE}{script}")).trim().to_owned();
    (machine, results)
}

/// Appends ` lost`, fails to sync it, and then runs a script.
fn after_failed_sync(script: &str) -> Machine {
    let script = format!("write(f, b' lost'); do(fsync, f); {script}");
    let (machine, results) = run(TransientError::FailedSync { skip: 0 }, &script);
    assert_eq!(results, "EIO");
    machine
}

#[needs("python3")]
#[test]
fn exactly_one_write_fails() {
    let script = "for text in b'a', b'b', b'c': do(write, f, text)";
    let (machine, results) = run(TransientError::FailedWrite { skip: 1 }, script);
    assert_eq!((results.as_str(), machine.read("f").as_str()), ("1 EIO 1", "oldac"));
    assert_eq!(machine.supervisor.end(0).unwrap().calls, 1);
}

#[needs("python3")]
#[test]
fn only_a_sync_with_data_to_write_fails() {
    let script = "do(fsync, f); do(fsync, open('.', O_RDONLY)); write(f, b'x'); do(fsync, f); do(fsync, f)";
    assert_eq!(run(TransientError::FailedSync { skip: 0 }, script).1, "ok ok EIO ok");
}

#[needs("python3")]
#[test]
fn a_later_sync_saves_only_what_was_written_again() {
    for (script, expected) in [
        ("fsync(f)", "old"),
        ("write(f, b' kept'); fsync(f)", "old kept"),
        ("pwrite(f, b' kept', 3); fsync(f)", "old kept"),
        ("fsync(f); pwrite(f, b'O', 5); fsync(f)", "oldO"),
        ("ftruncate(f, 1); ftruncate(f, 3); pwrite(f, b'k', 3); fsync(f)", "ok"),
        ("fsync(f); pwritev(f, [b' kept'], 3, RWF_DSYNC)", "old kept"),
        ("pwritev(f, [b' kept'], 8, RWF_DSYNC)", "old kept"),
        ("fsync(f); pwrite(f, b' LOST', 3)", "old"),
        ("fsync(f); m = mmap.mmap(f, 0); m[3:] = b' kept'; m.flush()", "old kept"),
    ] {
        let machine = after_failed_sync(script);
        machine.supervisor.lose_power(DataLossMode::Torn, false, 0).unwrap();
        assert_eq!(machine.read("f"), expected, "{script}");
    }
}

#[needs("python3")]
#[test]
fn the_data_of_a_failed_sync_is_readable_until_it_is_evicted() {
    let machine = after_failed_sync("fsync(f); write(f, b' unsynced')");
    assert_eq!(machine.read("f"), "old lost unsynced");
    machine.supervisor.evict_failed_writes().unwrap();
    assert_eq!(machine.read("f"), "old unsynced");
}

#[needs("python3")]
#[test]
fn the_effect_counts_the_syncs_since_the_error() {
    let syncs = |script: &str| {
        let script =
            format!("write(f, b'x'); do(fsync, f); {script}; fsync(f); fsync(f); write(f, b'x'); fsync(f)");
        let (machine, _) = run(TransientError::FailedSync { skip: 0 }, &script);
        machine.supervisor.end(0).unwrap().since_error.unwrap().syncs
    };
    assert_eq!(syncs("do(fsync, g); write(f, b'x')"), 2);
    // The node must be restarted, because it may still receive the error through `g`.
    assert_eq!(syncs("pass"), 0);
}

#[needs("python3")]
#[test]
fn a_disk_fills_up_in_the_middle_of_a_write() {
    let (machine, results) =
        run(TransientError::BriefFull(LONG), "do(write, f, b'abcd'); do(write, f, b'cd')");
    assert_eq!((results.as_str(), machine.read("f").as_str()), ("2 ENOSPC", "oldab"));
}

#[needs("python3")]
#[test]
fn a_full_disk_has_space_again_before_the_fault_ends() {
    let script = "do(write, f, b'abcd'); do(write, f, b'cd')";
    assert_eq!(run(TransientError::BriefFull(Duration::ZERO), script).1, "2 2");
}

#[needs("python3")]
#[test]
fn a_short_write_stores_what_it_reports() {
    for (script, expected) in [
        ("do(write, f, b'abcd'); do(write, f, b'ef')", "oldabef"),
        ("do(writev, f, [b'a', b'bcd']); do(write, f, b'ef')", "oldabef"),
        ("do(pwrite, f, b'abcd', 0); do(write, f, b'ef')", "abdef"),
        ("do(write, open('f', O_WRONLY | O_APPEND), b'abcd'); do(write, g, b'ef')", "efdab"),
    ] {
        let (machine, results) = run(TransientError::ShortWrites(LONG), script);
        assert_eq!((results.as_str(), machine.read("f").as_str()), ("2 2", expected), "{script}");
    }
}

#[needs("python3")]
#[test]
fn a_write_that_cannot_be_short_is_no_effect() {
    let script = "do(write, open('../outside', O_CREAT | O_WRONLY), b'abcd'); do(write, f, b'x')";
    let (machine, results) = run(TransientError::ShortWrites(LONG), script);
    assert_eq!((results.as_str(), machine.supervisor.end(0).unwrap().calls), ("4 1", 0));
}
