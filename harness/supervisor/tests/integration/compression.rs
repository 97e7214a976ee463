//! What a program sees of a compressed clock, and the programs that cannot follow one.

use std::net::TcpListener;
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::process::Command;

use ordalia_supervisor::{Clock, Escape};
use ordalia_tiers::needs;

use crate::machine::{IMPORTS, PYTHON, output_of};

/// Runs a Python script on a fast clock, after that has got a minute ahead of real time. Returns its output.
fn run(script: &str) -> (String, Clock) {
    let clock = Clock::start(200).unwrap();
    clock.limit_rate(u64::MAX);
    let directory = tempfile::tempdir().unwrap();
    let mut command = Command::new(PYTHON.as_str());
    command.args(["-ISc", &format!("{IMPORTS}time.sleep(100)\n{script}")]).current_dir(&directory);
    clock.admit(&mut command);
    let output = output_of(&mut command);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert!(clock.ahead().as_secs() >= 60);
    (String::from_utf8(output.stdout).unwrap(), clock)
}

/// Each expression is a time in seconds that must lie between two readings of a clock, give or take some coarse ticks.
fn agree(clock: &str, expressions: &[&str]) {
    let mut script = "import builtins\ndef text(path): return builtins.open(path).read()\n".to_owned();
    for expression in expressions {
        script += &format!(
            "before = time.clock_gettime({clock}); seen = {expression}; after = time.clock_gettime({clock})
assert before - 5 < seen < after + 5, ({expression:?}, before, seen, after)\n"
        );
    }
    assert_eq!(run(&script).1.escape(), None);
}

#[needs("python3")]
#[test]
fn all_wall_clock_times_agree() {
    let through_statx = "int(subprocess.check_output('touch g; stat -c %Y g', shell=True))";
    let ntp = "(timex := (ctypes.c_long * 26)(), ctypes.CDLL(None).adjtimex(timex), timex[9])[2]";
    let raw_call = "ctypes.CDLL(None).syscall(201, 0)";
    let child = "int(subprocess.check_output(['date', '+%s']))";
    agree(
        "time.CLOCK_REALTIME",
        &["fstat(open('f', O_CREAT)).st_mtime", ntp, through_statx, raw_call, child],
    );
}

#[needs("python3")]
#[test]
fn uptimes_and_start_times_agree() {
    let own_start = "int(subprocess.check_output(['cat', '/proc/self/stat']).split()[21]) / 100";
    let child_start = "int(text(f'/proc/{subprocess.Popen([\"true\"]).pid}/stat').split()[21]) / 100";
    let sysinfo = "(info := (ctypes.c_long * 16)(), ctypes.CDLL(None).sysinfo(info), info[0])[2]";
    agree(
        "time.CLOCK_BOOTTIME",
        &["float(text('/proc/uptime').split()[0])", own_start, child_start, sysinfo],
    );
}

#[needs("python3")]
#[test]
fn a_start_time_stays_the_same() {
    let script = "def start(): return read(open('/proc/self/stat', O_RDONLY), 999).split()[21]
first = start(); time.sleep(10); print(first == start())";
    assert_eq!(run(script).0, "True\n");
}

#[needs("python3")]
#[test]
fn a_busy_process_gets_real_time() {
    // At the full rate, the work would seem to take 200 s.
    let script = "start, used = time.monotonic(), time.process_time()
while time.process_time() < used + 1: pass
print(int(time.monotonic() - start))";
    let seconds: u64 = run(script).0.trim().parse().unwrap();
    assert!(seconds < 60, "{seconds}");
}

#[needs("python3")]
#[test]
fn a_server_outside_the_clock_is_an_escape_but_one_on_it_is_not() {
    let connect = |address: &str| {
        run(&format!(
            "import socket\nown = socket.create_server(('127.0.0.1', 0))\nsocket.create_connection({address})"
        ))
        .1
    };
    assert_eq!(connect("own.getsockname()").escape(), None);
    let outside = TcpListener::bind("127.0.0.1:0").unwrap();
    let clock = connect(&format!("('127.0.0.1', {})", outside.local_addr().unwrap().port()));
    assert_eq!(clock.escape().unwrap().1, Escape::OutsideServer);
}

#[needs("python3")]
#[test]
fn a_server_behind_a_unix_socket_is_an_escape_unless_it_is_on_the_clock_or_serves_names() {
    let escape = |path: &Path| {
        let script = format!(
            "from socket import *\nown = socket(AF_UNIX); own.bind('own'); own.listen()
socket(AF_UNIX).connect({path:?})"
        );
        run(&script).1.escape().map(|(_, escape)| escape)
    };
    let directory = tempfile::tempdir().unwrap();
    let paths = ["store", "nscd"].map(|name| directory.path().join(name));
    let _listeners = paths.each_ref().map(|path| UnixListener::bind(path).unwrap());
    assert_eq!(
        [Path::new("own"), &paths[0], &paths[1]].map(escape),
        [None, Some(Escape::OutsideServer), None]
    );
}

#[needs("python3 namespaces")]
#[test]
fn a_connection_to_another_machine_is_an_escape_but_a_datagram_is_not() {
    // A new network namespace has no route, so nothing is sent.
    let escape = |kind: &str| {
        let connect = format!("from socket import *; socket(type={kind}).connect_ex(('192.0.2.1', 9))");
        let script =
            format!("subprocess.check_call(['unshare', '-Urn', sys.executable, '-ISc', {connect:?}])");
        run(&script).1.escape().map(|(_, escape)| escape)
    };
    assert_eq!(["SOCK_DGRAM", "SOCK_STREAM"].map(escape), [None, Some(Escape::OutsideServer)]);
}

#[needs("python3")]
#[test]
fn a_program_whose_c_library_is_found_late_gets_its_shortcuts() {
    // The dynamic linker looks in each of these directories first. A shortcut makes a private copy of a page of code.
    let script = "path = ':'.join(f'/missing/{number}' for number in range(200))
child = 'import _thread; _thread.start_new_thread(int, ()); print(open(\"/proc/self/smaps\").read())'
print(subprocess.check_output([sys.executable, '-ISc', child], env={**environ, 'LD_LIBRARY_PATH': path}, text=True))";
    let (mappings, _) = run(script);
    let mut lines =
        mappings.lines().skip_while(|line| !(line.contains("r-xp") && line.ends_with("libc.so.6")));
    let copied = lines.find(|line| line.starts_with("Anonymous:")).unwrap();
    assert!(!copied.ends_with(" 0 kB"), "{copied}");
}

/// Arms the descriptor `timer` to expire in 5 s.
const TIMER: &str = "import select
c = ctypes.CDLL(None)
def arm(timer, seconds): c.timerfd_settime(timer, 0, (ctypes.c_long * 4)(0, 0, seconds, 0), None)
timer = c.timerfd_create(1, 0); arm(timer, 5)
";

#[needs("python3")]
#[test]
fn a_timer_that_outlives_its_descriptor_is_an_escape() {
    // The timer is due during the sleep. The work then outlasts the real time that is allowed for closing a descriptor.
    let wait = "time.sleep(6); end = time.process_time() + 1\nwhile time.process_time() < end: pass";
    let escape = |script: &str| run(&format!("{TIMER}{script}\n{wait}")).1.escape();
    assert_eq!(escape("close(timer)"), None);
    let in_child = "if fork() == 0: timer = c.timerfd_create(1, 0); arm(timer, 5); _exit(0)";
    assert_eq!(escape(in_child), None);
    let moved = "copy = dup(timer); close(timer)";
    assert_eq!(escape(moved).unwrap().1, Escape::Timer);
}

#[needs("python3")]
#[test]
fn a_timer_can_be_disarmed_through_a_copy_of_its_descriptor() {
    let script = format!("{TIMER}arm(dup(timer), 0); print(select.select([timer], [], [], 10)[0])");
    assert_eq!(run(&script).0, "[]\n");
}

#[needs("python3")]
#[test]
fn an_ignored_signal_does_not_interrupt_a_wait() {
    let script = "c = ctypes.CDLL(None); subprocess.Popen(['sleep', '5'])
print(c.epoll_wait(c.epoll_create1(0), bytes(12), 1, 20_000))";
    assert_eq!(run(script).0, "0\n");
}

#[needs("python3")]
#[test]
fn packet_times_and_cancelled_waits_are_escapes() {
    let stamps = "import socket; socket.socket().setsockopt(socket.SOL_SOCKET, 29, 1)";
    let cancel = "c = ctypes.CDLL(None); thread = ctypes.c_ulong()
c.pthread_create(ctypes.byref(thread), None, c.sleep, 1000); time.sleep(20)
c.pthread_cancel(thread); c.pthread_join(thread, None)";
    let escapes = [stamps, cancel].map(|script| run(script).1.escape().unwrap().1);
    assert_eq!(escapes, [Escape::PacketTimes, Escape::Cancellation]);
}

#[needs("python3")]
#[test]
fn a_debugger_is_an_escape_after_which_the_clock_keeps_to_real_time() {
    let script = "ctypes.CDLL(None).ptrace(0, 0, 0, 0)";
    let (_, clock) = run(script);
    assert_eq!(clock.escape().unwrap().1, Escape::Debugger);

    let ahead = [0, 1].map(|_| {
        let mut sleep = Command::new("sleep");
        clock.admit(sleep.arg("0.1"));
        assert!(output_of(&mut sleep).status.success());
        clock.ahead()
    });
    assert_eq!(ahead[0], ahead[1]);
}

#[needs("python3 namespaces")]
#[test]
fn a_program_in_another_ipc_namespace_runs_but_is_an_escape() {
    let (output, clock) = run("system('unshare -Uri echo ran')");
    assert_eq!((output.as_str(), clock.escape().unwrap().1), ("ran\n", Escape::Unmapped));
}
