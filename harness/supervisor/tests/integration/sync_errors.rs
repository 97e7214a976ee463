//! A failed sync loses its data, and each open file description reports that once.

use std::fs;
use std::path::Path;

use ordalia_supervisor::{SyscallFault, TransientError};
use ordalia_tiers::{needs, nightly};

use crate::machine::Machine;
use crate::real_disk::{self, BROKEN_BLOCK, Journal};

/// `f` and `g` are separate descriptions of a file with the durable contents `old`, and `early` is a duplicate of `f`. `child`
/// forks now, and returns a function that makes the child run its action.
const PRELUDE: &str = "def again(): return open('f', O_RDWR)
def syncfs(f):
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.syncfs(f): raise OSError(ctypes.get_errno(), 'syncfs')
def do(call, *arguments):
    try: call(*arguments); write(1, b'ok ')
    except OSError: write(1, b'error ')
def child(prepare, action):
    (ready, is_ready), (wait, go) = pipe(), pipe()
    if (process := fork()) == 0:
        close(go); prepared = prepare(); write(is_ready, b'.'); read(wait, 1) and action(prepared); _exit(0)
    read(ready, 1); return lambda: (write(go, b'.'), waitpid(process, 0))
f, g = again(), again(); early = dup(f)
sibling = child(again, lambda own: (do(fsync, own), do(fsync, own), do(fsync, f)))
with broken(f): pwrite(f, b'new', 0); do(FAILING, f)
";

/// The call that fails, what follows it, the results of all calls, and the contents after a power loss.
const CASES: &[(&str, &str, &str, &str)] = &[
    ("fsync", "do(fsync, f); do(fdatasync, again())", "error ok ok", "old"),
    ("fsync", "do(fsync, early); do(fsync, dup(f))", "error ok ok", "old"),
    ("fsync", "do(fsync, g); do(fsync, g)", "error error ok", "old"),
    ("fsync", "do(fsync, dup(g)); do(fsync, g)", "error error ok", "old"),
    ("fsync", "close(g); assert again() == g; do(fsync, g)", "error ok", "old"),
    (
        "fsync",
        "child(again, lambda own: (do(fsync, own), do(fsync, f), do(fsync, g)))(); do(fsync, g)",
        "error ok ok error ok",
        "old",
    ),
    ("fsync", "sibling()", "error error ok ok", "old"),
    ("fsync", "do(sync); do(fsync, g)", "error ok error", "old"),
    (
        "fsync",
        "do(syncfs, again()); do(syncfs, again()); do(syncfs, g); do(syncfs, g)",
        "error error ok error ok",
        "old",
    ),
    ("fsync", "do(pwritev, f, [b'x'], 1 << 16, RWF_DSYNC)", "error ok", "old"),
    ("fsync", "do(pwritev, g, [b'x'], 1 << 16, RWF_DSYNC); do(fsync, g)", "error error ok", "old"),
    ("fsync", "do(pwrite, open('f', O_RDONLY), b'new', 0); do(fsync, f)", "error error ok", "old"),
    ("fsync", "do(ftruncate, open('f', O_RDONLY), 0); do(fsync, f)", "error error ok", "old"),
    ("fsync", "do(pwrite, f, b'new', 0); do(fsync, again())", "error ok ok", "new"),
    ("fsync", "pwrite(f, b'new', 0); do(fsync, g)", "error error", "new"),
    (
        "syncfs",
        "do(syncfs, f); do(fsync, again()); do(fsync, again()); do(fsync, f)",
        "error ok error ok error",
        "old",
    ),
];

fn prepare(data: &Path) {
    // The file fills its block, which a write beyond it would otherwise make dirty again.
    fs::write(data.join("f"), format!("{:\0<4096}", "old")).unwrap();
}

fn script(failing: &str, rest: &str) -> String {
    PRELUDE.replace("FAILING", failing) + rest
}

fn start(data: &Path) -> String {
    fs::read_to_string(data.join("f")).unwrap()[..3].to_owned()
}

#[needs("python3")]
#[test]
fn only_a_new_write_saves_the_data_of_a_failed_sync() {
    for (failing, rest, results, contents) in CASES {
        let machine = Machine::new();
        prepare(&machine.path(""));
        machine.supervisor.begin(0, SyscallFault::Transient(TransientError::FailedSync { skip: 0 }));
        let found = machine
            .python(&format!("from contextlib import nullcontext as broken\n{}", script(failing, rest)));
        machine.lose_everything();
        assert_eq!((found.trim(), start(&machine.path("")).as_str()), (*results, *contents), "{rest}");
    }
}

#[needs("python3 root mkfs.ext4")]
#[nightly]
#[test]
fn a_real_disk_reports_and_loses_the_same() {
    for (failing, rest, results, contents) in CASES {
        let outcome =
            real_disk::run(Journal::Present, prepare, &format!("{BROKEN_BLOCK}{}", script(failing, rest)));
        let found = start(&outcome.data_after_power_loss());
        assert_eq!((outcome.output.trim(), found.as_str()), (*results, *contents), "{rest}");
    }
}

#[needs("python3")]
#[test]
fn a_restarted_node_receives_no_old_error() {
    let machine = Machine::new();
    prepare(&machine.path(""));
    machine.supervisor.begin(0, SyscallFault::Transient(TransientError::FailedSync { skip: 0 }));
    let syncfs = "f = open('f', O_RDWR); write(f, b'new'); print(ctypes.CDLL(None).syncfs(f))";
    assert_eq!(machine.python(syncfs), "-1\n");
    machine.supervisor.evict_failed_writes().unwrap();
    machine.python("fsync(open('f', O_RDONLY))");
    assert_eq!(machine.read("f"), "old");
}
