//! The interface between the driver and whatever runs the nodes.

use std::time::Duration;

use ordalia_generator::{ClientRouting, Interpreter};
use ordalia_history::Event;
use ordalia_history::verdict::History;
use ordalia_nemesis::Link;
use ordalia_node::NodeId;
use ordalia_store::record::{HealInfo, RunInfo};

/// The operations that every node served before the first fault. No node may reject them at the end, even if
/// its group allows rejections.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FollowerCapabilities {
    /// Whether every node served reads.
    pub reads: bool,
    /// Whether every node served every kind of operation in the load.
    pub whole_load: bool,
}

/// A running cluster with its clients, fault injectors and clock. `'a` is the lifetime of the workload.
///
/// An error from any method ends the test without a verdict. A failure of the system under test is never an
/// error.
#[expect(async_fn_in_trait, reason = "a test stays on one thread, so its futures need not be Send")]
pub trait Engine<'a> {
    /// Why the test cannot be completed.
    type Error;

    /// Returns the run record, from which the driver reads the plan and to which it adds each phase's
    /// outcome.
    fn info(&mut self) -> &mut RunInfo;

    /// Returns the interpreter that dispatches operations to clients.
    fn interpreter(&mut self) -> &mut Interpreter<'a>;

    /// Returns the routing state, which selects the node for each client's next operation.
    fn routing(&mut self) -> &mut ClientRouting;

    /// Returns the time since the start of the load phase, in nanoseconds.
    fn now_ns(&self) -> u64;

    /// Returns the number of workload operations invoked so far, excluding targeted reads.
    fn invoked(&self) -> u64;

    /// Returns the leader according to the statuses received so far.
    fn last_known_leader(&self) -> Option<NodeId>;

    /// Queries the nodes for the current leader.
    async fn leader(&mut self) -> Option<NodeId> {
        self.last_known_leader()
    }

    /// Returns false if a node is expected to stay down, for example because a fault damaged its disk.
    fn can_run(&self, _node: NodeId) -> bool {
        true
    }

    /// Returns the operations that followers were observed to serve. By default, only the group declarations
    /// apply.
    fn follower_service(&self) -> FollowerCapabilities {
        FollowerCapabilities::default()
    }

    /// Returns true if a violation has ended the run, so that no later phase could change the verdict.
    fn has_found_violation(&self) -> bool {
        false
    }

    /// Returns true if the run must end soon, in which case the driver skips all optional steps.
    fn is_stopping(&self) -> bool {
        false
    }

    /// Runs the interpreter's current phase and injects the scheduled faults until the plan's time limit.
    /// Returns once no operations are in flight.
    async fn run_load(&mut self) -> Result<(), Self::Error>;

    /// Runs the interpreter's current phase, invoking no operations after `limit`. Returns once no operations
    /// are in flight.
    async fn run_operations(&mut self, limit: Duration) -> Result<(), Self::Error>;

    /// Runs the final reads, like [`run_operations`](Self::run_operations). It is safe to stop them early,
    /// because the results record the interruption.
    async fn run_final_reads(&mut self, limit: Duration) -> Result<(), Self::Error> {
        self.run_operations(limit).await
    }

    /// Runs the probe to completion. The probe enforces its own time limits.
    async fn run_probe(&mut self) -> Result<(), Self::Error>;

    /// Heals all faults, restarts any nodes that are down, and waits up to `limit` for the cluster to
    /// recover.
    async fn heal(&mut self, limit: Duration) -> Result<HealInfo, Self::Error>;

    /// Waits for about one status polling interval.
    async fn tick(&mut self) -> Result<(), Self::Error>;

    /// Cuts links outside the schedule. `fault` must differ from every id in the schedule.
    async fn cut(&mut self, fault: u64, links: &[Link]);

    /// Heals a [cut](Self::cut).
    async fn restore(&mut self, fault: u64, links: &[Link]);

    /// Adds an event to the history. The engine sets its index and its time.
    fn record(&mut self, event: Event) -> Result<(), Self::Error>;

    /// Passes the history so far to `inspect`, which may block. Call this only while no operations are in
    /// flight. Returns `None` if the history is unreadable, which the final check reports.
    async fn inspect_history<T: Send + 'static>(
        &mut self,
        inspect: impl FnOnce(&History) -> T + Send + 'static,
    ) -> Option<T>;

    /// Closes the history and stops all measurements. Later activity is not recorded.
    async fn close_history(&mut self) -> Result<(), Self::Error>;

    /// Retries timed-out requests with a longer timeout, to distinguish slow nodes from hung ones.
    async fn retry_timeouts(&mut self) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Reports the test's current activity to the user.
    fn show_activity(&self, _activity: &str) {}

    /// Shows the user a note that is not part of the verdict.
    fn show_note(&self, _note: &str) {}
}
