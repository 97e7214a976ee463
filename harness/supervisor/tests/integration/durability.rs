//! Each way to make data durable keeps it, and without that step the data is lost.

use std::fs;

use ordalia_supervisor::DataLossMode;
use ordalia_tiers::needs;

use crate::machine::{ALL_LOSSES, Machine};

/// Each script writes `new` to the open file `f`, which has the name `n` and the durable contents `old`. `SYNC(…)` is the step
/// that makes it durable, and `FLAG(…)` is a flag that does.
const WAYS: [&str; 22] = [
    "write(f, b'new'); SYNC(fsync(f))",
    "pwrite(f, b'new', 0); SYNC(fdatasync(f))",
    "writev(f, [b'n', b'ew']); SYNC(fsync(open(n, O_RDONLY)))",
    "write(open(n, O_WRONLY | FLAG(O_SYNC)), b'new')",
    "write(f, b'xxx'); pwrite(open(n, O_WRONLY | FLAG(O_DSYNC)), b'new', 0)",
    "pwritev(f, [b'ne', b'w'], 0, FLAG(RWF_DSYNC))",
    "pwritev(f, [b'new'], -1, FLAG(RWF_SYNC))",
    "m = mmap.mmap(f, 3); m[:] = b'new'; SYNC(m.flush())",
    "m = mmap.mmap(f, 3); m[:] = b'new'; m.close(); SYNC(fsync(f))",
    "m = mmap.mmap(f, 3); write(f, b'new'); SYNC(m.flush(0, 1))",
    "m = mmap.mmap(f, 3); pwritev(f, [b'new'], 0, FLAG(RWF_DSYNC))",
    "write(f, b'new'); rename(n, n + '2'); SYNC(fsync(open(n + '2', O_RDONLY))); rename(n + '2', n)",
    "write(f, b'new'); link(n, n + '2'); SYNC(fsync(open(n + '2', O_RDONLY)))",
    "write(f, b'new'); link(n, '../x'); SYNC(fsync(open('../x', O_RDONLY))); unlink('../x')",
    "write(f, b'new'); SYNC(subprocess.run(['sync', n]))",
    "subprocess.run(['sh', '-c', 'printf new 1<>' + n]); SYNC(fsync(f))",
    "t = threading.Thread(target=write, args=(f, b'new')); t.start(); t.join(); SYNC(fsync(dup(f)))",
    "sendfile(open(n, O_WRONLY | FLAG(O_SYNC)), source, 0, 3)",
    "copy_file_range(source, f, 3, 0, 0); SYNC(fsync(f))",
    "r, w = pipe(); write(w, b'new'); splice(r, open(n, O_WRONLY | FLAG(O_DSYNC)), 3)",
    "write(f, b'new'); SYNC(ctypes.CDLL(None).syncfs(f))",
    "write(f, b'new'); SYNC(sync())",
];

/// The contents of the file of each way after a power loss.
fn after_power_loss(ways: &[&str], is_synced: bool) -> Vec<String> {
    let machine = Machine::new();
    fs::write(machine.top.path().join("source"), "new").unwrap();
    let mut script = "source = open('../source', O_RDONLY)\n".to_owned();
    for (number, way) in ways.iter().enumerate() {
        fs::write(machine.path(&format!("way{number}")), "old").unwrap();
        let (sync, flag) = if is_synced { ("(", "(") } else { ("(lambda: ", "0 * (") };
        let way = way.replace("SYNC(", sync).replace("FLAG(", flag);
        script += &format!("n = 'way{number}'; f = open(n, O_RDWR); {way}\n");
    }
    machine.python(&script);
    machine.lose_everything();
    (0..ways.len()).map(|number| machine.read(&format!("way{number}"))).collect()
}

#[needs("python3")]
#[test]
fn what_is_synced_stays_and_the_rest_is_lost() {
    // The last two sync all files, and would hide a mistake in the others.
    for ways in [&WAYS[..20], &WAYS[20..21], &WAYS[21..]] {
        for (is_synced, expected) in [(true, "new"), (false, "old")] {
            for (way, found) in ways.iter().zip(after_power_loss(ways, is_synced)) {
                assert_eq!(found, expected, "{way}");
            }
        }
    }
}

#[needs("python3")]
#[test]
fn a_sync_covers_only_its_file_and_only_the_past() {
    let machine = Machine::new();
    machine.python(
        "a, b = open('a', O_CREAT | O_WRONLY | O_APPEND), open('b', O_CREAT | O_RDWR)
write(a, b'kept'); write(b, b'lost'); fsync(a); pwrite(a, b' and lost', 0); fsync(open('.', O_RDONLY))
c = open('c', O_CREAT | O_RDWR); ftruncate(c, 1 << 17); m = mmap.mmap(c, 0)
m[:4] = b'lost'; m[1 << 16:(1 << 16) + 4] = b'kept'; m.flush(1 << 16, 2)",
    );
    // The cache of the kernel outlives a process.
    machine.python("");
    let lost = machine.lose_everything();
    assert_eq!(["a", "b", "c"].map(|name| machine.read(name)), ["kept", "", "kept"]);
    assert_eq!((lost.bytes, lost.files, lost.largest["a"]), (17, 3, 9));
    assert_eq!(machine.lose_everything().bytes, 0);
}

#[needs("python3")]
#[test]
fn a_mapped_file_keeps_its_truncations_and_loses_stores_in_its_new_part() {
    let machine = Machine::new();
    machine.python(
        "def mapped(name, mode=0o600):
    f = open(name, O_CREAT | O_RDWR, mode); ftruncate(f, 1 << 17); m = mmap.mmap(f, 0)
    m[-3:] = b'old'; m.flush(); return f, m
f, m = mapped('cut'); open('cut', O_WRONLY | O_TRUNC); ftruncate(f, 1 << 17); m[:3] = b'new'; m.flush(0, 3)
f, m = mapped('punched'); ctypes.CDLL(None).fallocate(f, 3, 0, 1 << 17); m[:3] = b'new'; m.flush(0, 3)
f, m = mapped('grown', 0o400); m.resize(1 << 18); m[-4:] = b'lost'",
    );
    machine.supervisor.lose_power(DataLossMode::Torn, false, 0).unwrap();
    assert_eq!(["cut", "punched", "grown"].map(|name| machine.read(name)), ["new", "new", "old"]);
}

#[needs("python3")]
#[test]
fn a_change_of_the_length_and_a_hole_are_undone_unless_a_sync_follows() {
    for (script, expected) in [
        ("ftruncate(f, 0)", "journal"),
        ("ftruncate(f, 4); truncate('f', 2)", "journal"),
        ("open('f', O_WRONLY | O_TRUNC)", "journal"),
        ("write(f, b' and more'); ftruncate(f, 2)", "journal"),
        ("ftruncate(f, 4); fsync(f)", "jour"),
        ("write(open('f', O_WRONLY | O_TRUNC), b'new')", "journal"),
        ("ftruncate(f, 0); ftruncate(f, 9); pwrite(f, b'new', 1)", "journal"),
        ("ctypes.CDLL(None).fallocate(f, 3, 0, 4)", "journal"),
    ] {
        let machine = Machine::new();
        machine.python(&format!("f = open('f', O_CREAT | O_RDWR); write(f, b'journal'); fsync(f); {script}"));
        machine.lose_everything();
        assert_eq!(machine.read("f"), expected, "{script}");
    }
}

#[needs("python3")]
#[test]
fn an_overwrite_can_survive_an_earlier_extension_unless_that_was_synced() {
    for (script, expected, length) in [
        ("ftruncate(f, 99)", "new", 3),
        ("write(f, b' tail')", "new", 3),
        ("ftruncate(f, 99); fsync(f)", "new", 99),
        ("write(f, b' and'); pwritev(f, [b' tail'], -1, RWF_DSYNC); write(f, b' lost')", "new and tail", 12),
        ("ftruncate(f, 1); ftruncate(f, 99)", "n", 1),
    ] {
        let machine = Machine::new();
        fs::write(machine.path("f"), "old").unwrap();
        machine
            .python(&format!("f = open('f', O_RDWR); lseek(f, 0, SEEK_END); {script}; pwrite(f, b'new', 0)"));
        machine.supervisor.lose_power(DataLossMode::Growth, false, 0).unwrap();
        let found_length = fs::metadata(machine.path("f")).unwrap().len();
        assert_eq!((machine.read("f").as_str(), found_length), (expected, length), "{script}");
    }
}

#[needs("python3")]
#[test]
fn every_second_power_loss_leaves_a_file_empty_that_was_being_replaced() {
    let machine = Machine::new();
    machine.python("f = open('f', O_CREAT | O_RDWR); write(f, b'old'); fsync(f)");
    for expected in ["old", ""] {
        machine.python("write(open('f', O_WRONLY | O_TRUNC), b'new')");
        machine.lose_everything();
        assert_eq!(machine.read("f"), expected);
    }
}

#[needs("python3")]
#[test]
fn a_write_that_syncs_does_not_protect_later_ones() {
    let machine = Machine::new();
    machine.python("write(open('f', O_CREAT | O_WRONLY | O_DSYNC), b'kept')");
    machine.python("write(open('f', O_WRONLY | O_APPEND), b' and lost')");
    machine.lose_everything();
    assert_eq!(machine.read("f"), "kept");
}

#[needs("python3")]
#[test]
fn no_loss_takes_what_concurrent_threads_have_synced() {
    let script =
        "f = open('log', O_CREAT | O_WRONLY | O_APPEND); d = open('log', O_WRONLY | O_APPEND | O_DSYNC)
def work(name):
    for n in range(1 << 30):
        line = b'%s-%d-%d\\n' % (name, getpid(), n)
        write(d if name == b'dsync' else f, line)
        if name == b'fsync': fsync(f)
        if name != b'none': write(1, line)
for name in [b'fsync', b'fsync', b'dsync', b'none']: threading.Thread(target=work, args=(name,)).start()";
    for (seed, loss) in (0..15).zip(ALL_LOSSES.into_iter().cycle()) {
        let machine = Machine::new();
        let mut node = machine.talk_to_python(script);
        let mut acknowledged = Vec::from_iter((0..30).map(|_| node.hear()));
        node.kill();
        acknowledged.extend(node.lines.by_ref().map(Result::unwrap));
        machine.supervisor.lose_power(loss, false, seed).unwrap();
        let log = machine.read("log");
        assert_eq!(acknowledged.iter().find(|line| !log.contains(&format!("{line}\n"))), None, "{loss:?}");
    }
}

#[needs("python3")]
#[test]
fn files_outside_of_the_data_are_never_changed() {
    let machine = Machine::new();
    machine.python(
        "def put(name): write(open(name, O_CREAT | O_WRONLY), b'kept')
put('../plain'); symlink('../linked', 'link'); put('link'); put('moved'); rename('moved', '../moved')
put('twice'); link('twice', '../twice')",
    );
    assert_eq!(machine.supervisor.lose_power(DataLossMode::Everything, true, 0).unwrap().bytes, 0);
    assert_eq!(
        ["plain", "linked", "moved", "twice"].map(|name| machine.read(&format!("../{name}"))),
        ["kept"; 4]
    );
}

#[needs("python3")]
#[test]
fn asynchronous_writes_stay_only_if_they_are_synced() {
    use nix::libc::{SYS_io_getevents, SYS_io_setup, SYS_io_submit};
    // `aio` submits one request, and waits for it. The opcodes 1 and 2 are a write and a sync.
    let setup = format!(
        "L = ctypes.c_long; call = ctypes.CDLL(None).syscall; context = L(0); call({SYS_io_setup}, 1, ctypes.byref(context)); \
         data = ctypes.create_string_buffer(b'new'); new = (ctypes.addressof(data), 3); \
         aio = lambda opcode, flags, *buffer: (call({SYS_io_submit}, context, L(1), ctypes.pointer(ctypes.pointer( \
         (L * 8)(0, flags << 32, f << 32 | opcode, *buffer)))), call({SYS_io_getevents}, context, L(1), L(1), (L * 4)(), None))"
    );
    for way in [
        "aio(1, FLAG(RWF_DSYNC), *new)",
        "aio(1, 0, *new); SYNC(aio(2, 0))",
        "aio(1, 0, *new); SYNC(fsync(f))",
    ] {
        for (is_synced, expected) in [(true, "new"), (false, "old")] {
            assert_eq!(after_power_loss(&[&format!("{setup}; {way}")], is_synced), [expected], "{way}");
        }
    }
}

#[needs("python3")]
#[test]
fn ways_to_sync_that_cannot_be_seen_do_not_exist() {
    let io_uring_setup = 425;
    let script = format!(
        "c = ctypes.CDLL(None, use_errno=True); c.syscall({io_uring_setup}, 1, 0); print(ctypes.get_errno())"
    );
    assert_eq!(Machine::new().python(&script).trim(), nix::libc::ENOSYS.to_string());
}

#[needs("go")]
#[test]
fn a_static_program_in_go_is_watched() {
    let machine = Machine::new();
    let program = machine.compile_go(
        r#"package main
import "os"
func main() { f, _ := os.Create("f"); f.WriteString("kept"); f.Sync(); f.WriteString(" and lost") }"#,
    );
    machine.run(&[&program]);
    machine.lose_everything();
    assert_eq!(machine.read("f"), "kept");
}

#[needs("java javac")]
#[test]
fn a_program_in_java_is_watched() {
    let machine = Machine::new();
    let source = r#"import java.io.*; import java.nio.channels.FileChannel;
class Main { public static void main(String[] args) throws Exception {
  var forced = new RandomAccessFile("forced", "rw");
  forced.writeBytes("kept"); forced.getChannel().force(false); forced.writeBytes(" and lost");
  new RandomAccessFile("rwd", "rwd").writeBytes("kept");
  var mapped = new RandomAccessFile("mapped", "rw").getChannel().map(FileChannel.MapMode.READ_WRITE, 0, 20);
  mapped.put("kept".getBytes()); mapped.force(); mapped.put(" and lost".getBytes());
} }"#;
    fs::write(machine.top.path().join("Main.java"), source).unwrap();
    machine.run(&["java", "-XX:TieredStopAtLevel=1", "../Main.java"]);
    machine.lose_everything();
    assert_eq!(["forced", "rwd", "mapped"].map(|name| machine.read(name)), ["kept"; 3]);
}

#[needs("python3")]
#[test]
fn only_what_the_server_itself_wrote_at_its_first_start_is_lost() {
    let machine = Machine::new();
    let server =
        r#"import os; os.write(os.open("manifest", os.O_CREAT | os.O_WRONLY), b"new"); print(); input()"#;
    let script = format!("printf new >config; cp config copy; python3 -ISuc '{server}'; true");
    let mut node = machine.talk_to(&["sh", "-c", &script]);
    node.hear();
    machine.supervisor.end_first_start();
    node.tell("");
    assert!(node.lines.next().is_none());
    machine.lose_everything();
    assert_eq!(["config", "copy", "manifest"].map(|name| machine.read(name)), ["new", "new", ""]);
}

#[needs("python3")]
#[test]
fn a_launcher_is_told_from_a_server_with_children_by_its_port() {
    let listen = "import socket; port = socket.create_server(('127.0.0.1', 0))";
    for (role, expected) in [("", "new"), (listen, "")] {
        let machine = Machine::new();
        let script = format!(
            "import os, subprocess\n{role}\nos.write(os.open('config', os.O_CREAT | os.O_WRONLY), b'new')\n\
             subprocess.call(['sh', '-c', 'echo; read line'])"
        );
        let mut node = machine.talk_to_python(&script);
        node.hear();
        machine.supervisor.end_first_start();
        node.tell("");
        assert!(node.lines.next().is_none());
        machine.lose_everything();
        assert_eq!(machine.read("config"), expected, "{role}");
    }
}
