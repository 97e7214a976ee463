//! One thread stalls while the others run.

use std::time::Duration;

use ordalia_supervisor::SyscallFault;
use ordalia_tiers::needs;

use crate::machine::{Machine, eventually};

/// A worker process locks a file until its parent has seen it stall. The parent makes no call that can stall.
const WORKERS: &str = "import fcntl
f = open('f', O_CREAT | O_RDWR); shared = mmap.mmap(-1, 1); print('ready'); read(0, 1)
if not fork():
    while not shared[0]: fcntl.flock(f, fcntl.LOCK_UN)
    print('resumed'); os._exit(0)
read(0, 1); shared[0] = 1; mkdir('overtaken'); wait()";

#[needs("python3")]
#[test]
fn a_worker_stalls_at_a_lock_while_another_runs_and_resumes_when_the_fault_ends() {
    let machine = Machine::new();
    let mut node = machine.talk_to_python(WORKERS);
    assert_eq!(node.hear(), "ready");
    machine.supervisor.begin(0, SyscallFault::Stalls { longest: Duration::from_secs(1 << 20), seed: 1 });
    node.tell("");
    eventually("a stall", || machine.supervisor.effect(0).calls > 0);
    node.tell("");
    eventually("the other worker", || machine.path("overtaken").exists());
    assert_eq!(machine.supervisor.end(0).unwrap().calls, 1);
    assert_eq!(node.hear(), "resumed");
}
