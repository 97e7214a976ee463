//! The wall clock of a running program.

use std::time::SystemTime;

use ordalia_supervisor::{Skew, SyscallFault};
use ordalia_tiers::needs;

use crate::machine::{Dialogue, Machine};

const DAY_S: i64 = 86_400;

/// The program prints readings in seconds for each line. They are a day ahead, a day behind, and right again.
fn follows_its_clock(machine: &Machine, mut node: Dialogue) {
    for days in [0, 1, -1, 0] {
        machine
            .supervisor
            .begin(0, SyscallFault::Clock(Skew { offset_ms: days * DAY_S * 1000, ..Skew::default() }));
        let readings = node.ask("");
        let now_s = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs_f64();
        let ahead = |reading: &str| ((reading.parse::<f64>().unwrap() - now_s) / DAY_S as f64).round() as i64;
        assert!(readings.split(' ').all(|reading| ahead(reading) == days), "{days}: {readings}");
        let effect = machine.supervisor.end(0).unwrap();
        assert_eq!(effect.ahead_ms, (days != 0).then_some(days * DAY_S * 1000));
    }
}

#[needs("python3")]
#[test]
fn each_function_of_the_c_library_and_each_child_read_the_wrong_time() {
    let machine = Machine::with_clock();
    let script = "c, pair = ctypes.CDLL(None), (ctypes.c_long * 2)()
for _ in sys.stdin:
    c.gettimeofday(pair, None)
    print(time.time(), pair[0], c.time(None), time.clock_gettime(5), int(subprocess.check_output(['date', '+%s'])))";
    follows_its_clock(&machine, machine.talk_to_python(script));
}

#[needs("python3")]
#[test]
fn the_monotonic_clock_stays_right() {
    let machine = Machine::with_clock();
    let mut node = machine.talk_to_python("for _ in sys.stdin: print(int(time.monotonic()))");
    let before: i64 = node.ask("").parse().unwrap();
    machine.supervisor.begin(0, SyscallFault::Clock(Skew { offset_ms: DAY_S * 1000, ..Skew::default() }));
    assert!((0..DAY_S / 2).contains(&(node.ask("").parse::<i64>().unwrap() - before)));
}

#[needs("go")]
#[test]
fn a_static_program_in_go_reads_the_wrong_time() {
    let machine = Machine::with_clock();
    let program = machine.compile_go(
        r#"package main
import ("os"; "strconv"; "time")
func main() {
  for { if n, _ := os.Stdin.Read(make([]byte, 9)); n == 0 { return }
    os.Stdout.WriteString(strconv.FormatInt(time.Now().Unix(), 10) + "\n") }
}"#,
    );
    follows_its_clock(&machine, machine.talk_to(&[&program]));
}
