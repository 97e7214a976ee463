//! The end of a batch's budget in the middle of a test.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use ordalia_nemesis::{Fault, FaultRecord, Schedule, TimedFault, WaitCondition};
use ordalia_node::NodeId;
use ordalia_runner::{Observer, Progress};
use ordalia_store::record::{RunInfo, read_json};

use super::{Writes, run_observed, sensors, settings};

/// Longer than the load can last.
const NEVER_MS: u64 = 3_600_000;
const TIME_LIMIT_MS: u64 = 30_000;
/// Longer than a recovery.
const TAIL_MS: u64 = 3_000;

/// A budget that ends while the cluster recovers from its first fault.
#[derive(Default)]
struct EndsInRecovery {
    has_seen_fault: AtomicBool,
    is_spent: AtomicBool,
}

impl Observer for EndsInRecovery {
    fn progress(&self, progress: &Progress) {
        let has_fault = !progress.faults.is_empty();
        let had_fault = self.has_seen_fault.fetch_or(has_fault, Relaxed);
        self.is_spent.fetch_or(had_fault && !has_fault, Relaxed);
    }

    fn is_out_of_time(&self) -> bool {
        self.is_spent.load(Relaxed)
    }
}

/// Runs two episodes with a gap between them, and checks that the test ends with the first and a whole tail.
fn assert_ends_with_first_episode(gap_ms: u64) {
    let results = tempfile::tempdir().unwrap();
    let mut settings = settings(results.path());
    let kill = |at_ms, node| TimedFault::new(at_ms, 600, Fault::kill(NodeId::new(node)));
    let wait = Some(WaitCondition::Recovery { limit_ms: NEVER_MS });
    let faults = vec![kill(0, 4), TimedFault { wait, ..kill(600 + gap_ms, 4) }, kill(600 + gap_ms, 3)];
    settings.schedule = Schedule { tail_ms: Some(TAIL_MS), ..Schedule::new(4, None, faults) };
    settings.plan.time_limit = Some(Duration::from_millis(TIME_LIMIT_MS));
    // A recovery then takes a second, which spans several reports of progress.
    settings.plan.recovery_time = Some(Duration::from_secs(8));

    let run = run_observed(&sensors(), &Writes { last: 0 }, &settings, &EndsInRecovery::default()).unwrap();

    let records = std::fs::read_to_string(run.faults().path()).unwrap();
    let ids = records.lines().map(|line| serde_json::from_str::<FaultRecord>(line).unwrap().fault);
    assert_eq!(ids.max(), Some(0), "{records}");
    let info: RunInfo = read_json(&run.run_json(), "settings").unwrap();
    assert!((600 + TAIL_MS..TIME_LIMIT_MS).contains(&info.load_ms.unwrap()), "{:?}", info.load_ms);
    assert_eq!(info.ended_early, None);
}

pub fn no_episode_begins_after_the_budget() {
    assert_ends_with_first_episode(0);
}

pub fn the_gap_before_a_skipped_episode_is_not_awaited() {
    assert_ends_with_first_episode(NEVER_MS);
}
