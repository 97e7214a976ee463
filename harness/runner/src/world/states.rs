//! Queries the replicas' state hashes.
//!
//! The cost of a hash can be proportional to the state size, and under load two nodes are rarely at the same
//! index. Hashes are therefore queried only after the load phase.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use ordalia_store::record::StateHash;
use tokio::time::sleep;

use crate::world::World;

/// How long to wait for all replicas to reach the same index.
const LIMIT: Duration = Duration::from_secs(2);
const PERIOD: Duration = Duration::from_millis(50);

impl World<'_> {
    /// Polls state hashes until all nodes are at the same index or [`LIMIT`] expires. Returns every state observed, and
    /// an error if a node failed the last poll.
    ///
    /// A state is accepted only if the node reports it twice in a row, because the node may apply an entry between
    /// reading its index and computing its hash.
    pub(crate) async fn states(&self) -> (Vec<StateHash>, Option<String>) {
        let Some(probes) = self.target.probes() else { return (Vec::new(), None) };
        let begun = Instant::now();
        let mut before = Vec::new();
        let mut states = Vec::new();
        loop {
            let responses = join_all(self.nodes.iter().map(|node| probes.state(*node))).await;
            let responses = responses.into_iter().flatten();
            let now = Vec::from_iter(responses.map(|response| response.map_err(|why| why.to_string())));
            for state in now.iter().filter(|response| before.contains(*response)).flatten() {
                if !states.contains(state) {
                    states.push(state.clone());
                }
            }
            let index = |response: &Result<StateHash, String>| {
                response.as_ref().ok().map(|state| state.index.clone())
            };
            let has_converged = now == before
                && now.iter().all(|response| response.is_ok() && index(response) == index(&now[0]));
            if has_converged || !before.is_empty() && begun.elapsed() > LIMIT {
                return (states, now.into_iter().find_map(Result::err));
            }
            before = now;
            sleep(PERIOD).await;
        }
    }
}
