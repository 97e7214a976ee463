//! Continues a run with other random numbers.

use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

use super::{World, WorldEvent};
use crate::rng::{Purpose, Rng};

impl World<'_> {
    /// Puts all branches of the test on the queue.
    pub(super) fn schedule_branches(&mut self) {
        for branch in &self.settings.branches {
            let at_ns = self.load_start_ns.saturating_add(branch.at_us.saturating_mul(1_000));
            self.queue.put(at_ns, WorldEvent::Branch { seed: branch.seed });
        }
    }

    /// Draws all random numbers from another seed from now on. Earlier draws, such as the arrival times of messages in
    /// transit, are kept. So is the load: the n-th operation depends only on the seed of the workload.
    pub(super) fn branch(&mut self, seed: u64) {
        let rng = |purpose| Rng::new(seed, purpose);
        self.disks = rng(Purpose::Disk);
        self.processes = rng(Purpose::Process);
        self.network.rng = rng(Purpose::Network);
        self.clients.rng = rng(Purpose::Clients);
        self.external.rng = rng(Purpose::ExternalService);
        for node in &mut self.nodes {
            let seed = self.processes.any();
            if let Some(running) = node.running() {
                *running.env.rng() = ChaCha8Rng::seed_from_u64(seed);
            }
        }
    }
}
