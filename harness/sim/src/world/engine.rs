//! The simulated world as an engine of the driver. Each method advances virtual time until it is done, so none suspends.

use std::convert::Infallible;
use std::time::Duration;

use ordalia_driver::Engine;
use ordalia_generator::{ClientRouting, Interpreter};
use ordalia_history::verdict::History;
use ordalia_history::{Event, nanos};
use ordalia_nemesis::{CutMode, Link, LinkChange};
use ordalia_node::NodeId;
use ordalia_store::record::{HealInfo, RunInfo};

use super::World;
use crate::SimRun;

/// A world whose nodes have started.
pub(super) struct SimEngine<'a> {
    pub world: World<'a>,
    pub info: RunInfo,
    /// The history and the measurements, once the history is closed.
    pub records: Option<SimRun>,
}

impl<'a> Engine<'a> for SimEngine<'a> {
    type Error = Infallible;

    fn info(&mut self) -> &mut RunInfo {
        &mut self.info
    }

    fn interpreter(&mut self) -> &mut Interpreter<'a> {
        &mut self.world.clients.interpreter
    }

    fn routing(&mut self) -> &mut ClientRouting {
        &mut self.world.clients.routing
    }

    fn now_ns(&self) -> u64 {
        self.world.load_ns()
    }

    fn invoked(&self) -> u64 {
        self.world.clients.invoked
    }

    fn last_known_leader(&self) -> Option<NodeId> {
        self.world.leader()
    }

    fn can_run(&self, node: NodeId) -> bool {
        !self.world.nodes[node.index()].disk.is_damaged()
    }

    fn has_found_violation(&self) -> bool {
        self.world.invariants.violation().is_some()
    }

    fn is_stopping(&self) -> bool {
        self.world.stop_reason.is_some()
    }

    async fn run_load(&mut self) -> Result<(), Infallible> {
        let world = &mut self.world;
        world.schedule_faults();
        world.next_sample_ns = world.now_ns;
        world.run_operations(nanos(world.settings.plan.time_limit()), world.settings.max_operations);
        self.info.messages = Some(world.sent);
        Ok(())
    }

    async fn run_operations(&mut self, limit: Duration) -> Result<(), Infallible> {
        self.world.run_operations(nanos(limit), None);
        Ok(())
    }

    async fn run_final_reads(&mut self, limit: Duration) -> Result<(), Infallible> {
        self.world.run_final_reads(nanos(limit));
        Ok(())
    }

    async fn run_probe(&mut self) -> Result<(), Infallible> {
        self.world.run_probe();
        Ok(())
    }

    async fn heal(&mut self, limit: Duration) -> Result<HealInfo, Infallible> {
        Ok(self.world.heal(nanos(limit)))
    }

    async fn tick(&mut self) -> Result<(), Infallible> {
        self.world.tick();
        Ok(())
    }

    async fn cut(&mut self, fault: u64, links: &[Link]) {
        for link in links {
            self.world.network.change(*link, fault, LinkChange::Cut(CutMode::Reject));
        }
    }

    async fn restore(&mut self, fault: u64, links: &[Link]) {
        for link in links {
            // A link that resets its connections holds no messages.
            drop(self.world.network.restore(*link, fault));
        }
    }

    fn record(&mut self, event: Event) -> Result<(), Infallible> {
        self.world.record(event);
        Ok(())
    }

    async fn inspect_history<T: Send + 'static>(
        &mut self,
        inspect: impl FnOnce(&History) -> T + Send + 'static,
    ) -> Option<T> {
        Some(inspect(&History::new(self.world.history.clone()).ok()?))
    }

    async fn close_history(&mut self) -> Result<(), Infallible> {
        let has_recovered = self.info.heal.as_ref().is_some_and(|heal| heal.problems.is_empty());
        if has_recovered {
            self.world.check_end();
        }
        self.records = Some(self.world.take_records());
        Ok(())
    }
}
