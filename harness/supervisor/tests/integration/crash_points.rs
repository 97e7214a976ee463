//! Nodes that are stopped between two file operations.

use std::time::{Duration, Instant};

use ordalia_supervisor::{CrashCountdown, CrashPointFilter, Operation, SyscallFault};
use ordalia_tiers::needs;

use crate::machine::Machine;

const COMPACTION: &str = "write(open('old', O_CREAT | O_WRONLY), b'old')
write(open('log.tmp', O_CREAT | O_WRONLY), b'new'); rename('log.tmp', 'log'); unlink('old'); input()";

#[needs("python3")]
#[test]
fn a_node_stops_between_two_operations() {
    let machine = Machine::new();
    machine.supervisor.begin(
        0,
        SyscallFault::Stop(CrashCountdown { points: CrashPointFilter::From(Operation::Rename), skip: 1 }),
    );
    let mut node = machine.talk_to_python(COMPACTION);
    let begun = Instant::now();
    while machine.supervisor.effect(0).point.is_none() {
        assert!(begun.elapsed() < Duration::from_secs(60), "the node reached no crash point");
        std::thread::sleep(Duration::from_millis(10));
    }
    node.kill();
    let point = machine.supervisor.end(0).unwrap().point.unwrap();
    assert_eq!(point, "after rename(log.tmp, log), before unlink(old)");
    assert_eq!([machine.read("log"), machine.read("old")], ["new", "old"]);
}
