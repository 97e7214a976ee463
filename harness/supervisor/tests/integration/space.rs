//! A full disk fails only the calls that need more space.

use std::fs;
use std::path::Path;
use std::time::Duration;

use ordalia_supervisor::{SyscallFault, TransientError};
use ordalia_tiers::{needs, nightly};

use crate::machine::Machine;
use crate::real_disk::{self, Journal};

/// `K` is larger than a block. `result` calls a function with the descriptor of a case's file.
const PRELUDE: &str = "K, KEEP_SIZE, PUNCH_HOLE = 1 << 16, 1, 3
libc = ctypes.CDLL(None, use_errno=True)
def allocate(f, mode, start, end):
    if libc.fallocate(f, mode, ctypes.c_long(start * K), ctypes.c_long((end - start) * K)): raise OSError(ctypes.get_errno(), '')
def put(f, start, end): assert pwrite(f, bytes((end - start) * K), start * K) == (end - start) * K
def result(call, f):
    try: call(f); return 'ok'
    except OSError as error: return errno.errorcode[error.errno]
";

/// What happens to a new file while there is space, the call on the full disk, and its result.
const CASES: &[(&str, &str, &str)] = &[
    ("None", "put(f, 0, 1)", "ENOSPC"),
    ("None", "allocate(f, 0, 0, 1)", "ENOSPC"),
    ("None", "ftruncate(f, K)", "ok"),
    ("ftruncate(f, 2 * K)", "put(f, 0, 1)", "ENOSPC"),
    ("put(f, 0, 1)", "put(f, 0, 1)", "ok"),
    ("put(f, 0, 1), ftruncate(f, 4 * K)", "put(f, 0, 1)", "ok"),
    ("put(f, 0, 1)", "put(f, 1, 2)", "ENOSPC"),
    ("allocate(f, 0, 0, 2)", "put(f, 0, 2)", "ok"),
    ("allocate(f, 0, 0, 2)", "put(f, 2, 3)", "ENOSPC"),
    ("allocate(f, 0, 0, 2)", "allocate(f, 0, 0, 1)", "ok"),
    ("allocate(f, KEEP_SIZE, 0, 2)", "put(f, 1, 2)", "ok"),
    ("put(f, 0, 1), allocate(f, KEEP_SIZE, 1, 2)", "put(f, 0, 2)", "ok"),
    ("allocate(f, 0, 2, 3)", "put(f, 2, 3)", "ok"),
    ("allocate(f, 0, 2, 3)", "put(f, 0, 1)", "ENOSPC"),
    ("allocate(f, 0, 0, 2), ftruncate(f, 0)", "put(f, 0, 1)", "ENOSPC"),
    ("allocate(f, 0, 0, 2), allocate(f, PUNCH_HOLE, 0, 1)", "put(f, 0, 1)", "ENOSPC"),
    ("None", "write(f, b'')", "ok"),
    ("None", "allocate(f, 0, 0, 0)", "EINVAL"),
    // This frees space, so it comes last.
    ("put(f, 0, 2)", "allocate(f, PUNCH_HOLE, 0, 1)", "ok"),
];

/// Prepares all files, runs `fill`, and prints the results.
fn script(fill: &str) -> String {
    let mut script =
        format!("{PRELUDE}files = [open(str(n), O_CREAT | O_RDWR) for n in range({})]\n", CASES.len());
    for (number, (before, ..)) in CASES.iter().enumerate() {
        script += &format!("f = files[{number}]; {before}; fsync(f)\n");
    }
    script += fill;
    for (number, (_, call, _)) in CASES.iter().enumerate() {
        script += &format!("\nprint(result(lambda f: {call}, files[{number}]))");
    }
    script
}

fn assert_results(results: impl Iterator<Item = String>) {
    let found = Vec::from_iter(CASES.iter().zip(results).map(|(case, result)| (case.0, case.1, result)));
    assert_eq!(found, Vec::from_iter(CASES.iter().map(|case| (case.0, case.1, case.2.to_owned()))));
}

#[needs("python3")]
#[test]
fn a_file_keeps_the_space_that_it_has() {
    let machine = Machine::new();
    let mut node = machine.talk_to_python(&script("print(); input()"));
    node.hear();
    machine.supervisor.begin(0, SyscallFault::FullDisk);
    node.tell("");
    assert_results(node.lines.by_ref().map(Result::unwrap));
}

#[needs("python3 root mkfs.ext4")]
#[nightly]
#[test]
fn a_real_disk_fails_the_same_calls() {
    let fill = "filler = open('filler', O_CREAT | O_WRONLY)
while result(lambda f: (write(f, bytes(4096)), fdatasync(f)), filler) == 'ok': pass";
    let outcome = real_disk::run(Journal::Present, |_: &Path| {}, &script(fill));
    assert_results(outcome.output.lines().map(str::to_owned));
}

#[needs("python3")]
#[test]
fn a_write_into_space_from_before_the_start_is_whole_and_counts_as_an_effect() {
    let brief = SyscallFault::Transient(TransientError::BriefFull(Duration::from_hours(1)));
    for fault in [SyscallFault::FullDisk, brief] {
        let machine = Machine::new();
        let file = fs::File::create(machine.path("f")).unwrap();
        rustix::fs::fallocate(file, rustix::fs::FallocateFlags::empty(), 0, 1 << 17).unwrap();
        machine.supervisor.begin(0, fault);
        machine.python(&format!("{PRELUDE}f = open('f', O_RDWR); put(f, 0, 1); put(f, 1, 2)"));
        let effect = machine.supervisor.end(0).unwrap();
        assert_eq!((effect.calls, effect.is_effective()), (0, true));
    }
}
