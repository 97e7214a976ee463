//! A call syncs a file only if the kernel accepts it for that file. Each case also runs without a supervisor.

use std::fs;
use std::path::Path;
use std::process::Command;

use nix::libc::{SYS_io_getevents, SYS_io_setup, SYS_io_submit};
use ordalia_tiers::{needs, nightly};

use crate::machine::{IMPORTS, Machine, PYTHON};
use crate::real_disk::{self, Journal};

/// `call` calls the C library with 64-bit arguments. `at` maps pages of a descriptor, and `aio` submits requests whose
/// descriptor, opcode and further fields are given, and waits for them.
const PRELUDE: &str = "import resource, signal
L, libc = ctypes.c_long, ctypes.CDLL(None, use_errno=True)
def call(name, *arguments):
    function = getattr(libc, name); function.restype = L if name in ('mmap', 'syscall', 'pwrite') else ctypes.c_int
    result = function(*(L(a) if isinstance(a, int) else a for a in arguments))
    if result == -1: raise OSError(ctypes.get_errno(), name)
    return result
PAGE, MS_ASYNC, MS_INVALIDATE, MS_SYNC = mmap.PAGESIZE, 1, 2, 4
def at(f, protection=3, flags=mmap.MAP_SHARED, pages=1): return call('mmap', 0, pages * PAGE, protection, flags, f, 0)
def second_unmapped(f): address = at(f, pages=2); call('munmap', address + PAGE, PAGE); return address
def locked(address): call('mlock', address, 1); return address
def limited(action):
    before = resource.getrlimit(resource.RLIMIT_FSIZE); resource.setrlimit(resource.RLIMIT_FSIZE, (3, before[1]))
    try: return action()
    finally: resource.setrlimit(resource.RLIMIT_FSIZE, before)
context = L(0); call('syscall', IO_SETUP, 8, ctypes.byref(context))
def aio(*requests, context=context):
    blocks = [(L * 8)(0, 0, f << 32 | opcode, *rest) for f, opcode, *rest in requests]
    count = call('syscall', IO_SUBMIT, context, len(blocks), (L * 8)(*map(ctypes.addressof, blocks)))
    call('syscall', IO_GETEVENTS, context, count, count, (L * 32)(), None)
def case(n, action):
    f = open(n, O_RDWR); pwrite(f, b'new', 0)
    try: action(n, f, open(n, O_RDWR | O_DSYNC)); print('ok')
    except OSError as error: print(errno.errorcode[error.errno])
";

/// The file `n` has the durable contents `old`, and `new` was written over them through `f`. `d` has `O_DSYNC`. Each case has
/// the contents after a power loss.
const CASES: &[(&str, &str)] = &[
    ("fsync(open(n, O_RDONLY))", "new"),
    ("fsync(open(n, O_PATH))", "old"),
    ("fdatasync(open(n, O_PATH | O_RDWR))", "old"),
    ("fsync(999)", "old"),
    ("fsync(pipe()[0])", "old"),
    ("fsync(open('.', O_RDONLY))", "old"),
    ("call('syncfs', open(n, O_PATH))", "old"),
    ("call('syncfs', -1)", "old"),
    ("call('syncfs', open('/proc', O_RDONLY))", "old"),
    ("call('syncfs', pipe()[0])", "old"),
    ("call('syncfs', memfd_create('other'))", "old"),
    ("call('sync_file_range', f, 0, 0, 8)", "old"),
    ("call('msync', at(f), 1, MS_SYNC)", "new"),
    ("call('msync', at(f, 1), 1, MS_SYNC | MS_INVALIDATE)", "new"),
    ("call('msync', second_unmapped(f), 2 * PAGE, MS_SYNC)", "new"),
    ("call('msync', at(f) + 1, 1, MS_SYNC)", "old"),
    ("call('msync', at(f), 0, MS_SYNC)", "old"),
    ("call('msync', at(f), -1, MS_SYNC)", "old"),
    ("call('msync', at(f), -2 * PAGE, MS_SYNC)", "old"),
    ("call('msync', at(f), 1, MS_ASYNC)", "old"),
    ("call('msync', at(f), 1, MS_SYNC | MS_ASYNC)", "old"),
    ("call('msync', at(f), 1, MS_SYNC | 8)", "old"),
    ("call('msync', at(f, 3, mmap.MAP_PRIVATE), 1, MS_SYNC)", "old"),
    ("call('msync', at(open(n, O_RDONLY), 1), 1, MS_SYNC)", "old"),
    ("(at(f), call('msync', at(open(n, O_RDONLY), 1), 1, MS_SYNC))", "old"),
    ("call('msync', at(f, pages=2) + PAGE, 1, MS_SYNC)", "old"),
    ("call('msync', locked(at(f)), 1, MS_SYNC | MS_INVALIDATE)", "old"),
    ("pwrite(d, b'n', 0)", "new"),
    ("pwrite(d, b'', 1)", "old"),
    ("write(open(n, O_WRONLY | O_APPEND | O_SYNC), b'')", "old"),
    ("write(open(n, O_RDONLY | O_DSYNC), b'n')", "old"),
    ("call('pwrite', d, 8, 1, 0)", "old"),
    ("call('pwrite', d, b'n', -1, 0)", "old"),
    ("call('pwrite', open(n, O_WRONLY | O_APPEND | O_DSYNC), b'n', 1, -2)", "old"),
    ("writev(d, [b'n'] * 1025)", "old"),
    ("pwritev(f, [b'n'], 0, RWF_DSYNC | 1 << 30)", "old"),
    ("limited(lambda: write(open(n, O_WRONLY | O_APPEND | O_DSYNC), b'x'))", "old"),
    ("sendfile(d, f, 0, 1)", "new"),
    ("sendfile(d, f, 3, 1)", "old"),
    ("sendfile(d, open(n, O_WRONLY), 0, 1)", "old"),
    ("sendfile(open(n, O_WRONLY | O_APPEND | O_DSYNC), f, 0, 1)", "old"),
    ("splice(f, d, 1)", "old"),
    ("call('copy_file_range', f, 0, d, 0, 1, 1)", "old"),
    ("aio((f, 2))", "new"),
    ("aio((f, 2, 0, 1))", "old"),
    ("aio((f, 2, 0, 0, 0, 1))", "old"),
    ("aio((open(n, O_PATH), 2))", "old"),
    ("aio((f, 99), (f, 2))", "old"),
    ("aio((999, 0), (f, 2))", "old"),
    ("aio((f, 2), context=L(0))", "old"),
    ("call('fallocate', f, 2, 0, 1)", "old"),
    ("call('fallocate', f, 1 << 20, 0, 1)", "old"),
    ("call('fallocate', f, 8, 0, 1)", "old"),
    ("call('fallocate', open(n, O_RDONLY), 32, 0, PAGE)", "old"),
    ("(at(f), call('fallocate', f, 3, PAGE, 0))", "old"),
    ("ftruncate(open(n, O_RDONLY), 0)", "old"),
    ("ftruncate(f, -1)", "old"),
    ("open(n, O_WRONLY | O_TRUNC | O_CREAT | O_EXCL)", "old"),
    ("rename(n, '.')", "old"),
];

/// Only some file systems reject this.
const MISALIGNED: &str = "pwrite(open(n, O_WRONLY | O_DIRECT | O_DSYNC), b'n', 0)";

fn calls() -> impl Iterator<Item = &'static str> {
    CASES.iter().map(|(call, _)| *call).chain([MISALIGNED])
}

fn prepare(data: &Path) {
    for number in 0..calls().count() {
        fs::write(data.join(number.to_string()), "old").unwrap();
    }
}

fn script() -> String {
    let cases =
        calls().enumerate().map(|(number, call)| format!("case('{number}', lambda n, f, d: {call})\n"));
    format!(
        "IO_SETUP, IO_SUBMIT, IO_GETEVENTS = {SYS_io_setup}, {SYS_io_submit}, {SYS_io_getevents}\n{PRELUDE}"
    ) + &String::from_iter(cases)
}

/// Checks the contents of each case's file. `misaligned` has those for [`MISALIGNED`], if they are known.
fn assert_contents(data: &Path, misaligned: Option<&'static str>) {
    let misaligned = misaligned.map(|contents| (MISALIGNED, contents));
    let mut wrong = Vec::new();
    for (number, (call, expected)) in CASES.iter().chain(&misaligned).enumerate() {
        let found = fs::read_to_string(data.join(number.to_string())).unwrap();
        wrong.extend((found != *expected).then_some((call, found)));
    }
    assert_eq!(wrong, []);
}

#[needs("python3")]
#[test]
fn a_call_has_its_usual_result_and_syncs_only_if_it_is_accepted() {
    let plain = tempfile::tempdir().unwrap();
    prepare(plain.path());
    let mut python = Command::new(&*PYTHON);
    let output =
        python.args(["-ISc", &format!("{IMPORTS}{}", script())]).current_dir(&plain).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

    let machine = Machine::new();
    prepare(&machine.path(""));
    let results = machine.python(&script());
    for ((call, found), expected) in
        calls().zip(results.lines()).zip(str::from_utf8(&output.stdout).unwrap().lines())
    {
        assert_eq!(found, expected, "{call}");
    }
    assert_eq!(machine.lose_everything().unseen, None);
    assert_contents(&machine.path(""), Some(if results.ends_with("ok\n") { "new" } else { "old" }));
}

#[needs("python3 root mkfs.ext4")]
#[nightly]
#[test]
fn a_real_disk_keeps_the_same_contents() {
    let outcome = real_disk::run(Journal::Present, prepare, &script());
    // A rejected direct write first sends its page to the disk, whose own cache the image does not show.
    assert_contents(&outcome.data_after_power_loss(), None);
}
