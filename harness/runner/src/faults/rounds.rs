//! Fault handling for a series of *rounds*: partitions that each end at a trigger and are immediately replaced by the
//! next. Before a series, an *audit* checks that the cluster has recovered. Within one, kills and restarts do not wait.

use std::time::Duration;

use futures_util::future::join_all;
use ordalia_nemesis::{FaultHandle, Injection, LinkChange, Outcome, UnsyncedDataLoss};

use super::{FaultInjector, supervised};

impl FaultInjector<'_> {
    /// Returns whether the cluster has recovered and every node that accepted writes accepts them again.
    pub(super) async fn audit(&self, series: FaultHandle, since_ns: u64) -> bool {
        // If the target declares that followers may reject requests, not every node has to accept writes again.
        let may_refuse = !self.world.info.infers_follower_service
            && self.world.groups.iter().any(|group| group.followers_refuse);
        let rejoin_time = if may_refuse { self.rejoin_time } else { Duration::MAX };
        let has_recovered = self.prepare_stage(series, since_ns, rejoin_time).await;
        self.has_failed.set(!has_recovered);
        has_recovered
    }

    pub(super) async fn begin_in_round(&self, fault: u64, injection: &Injection) -> Outcome {
        match *injection {
            // Cut the power immediately instead of waiting for a sync. The round's trigger has already chosen the
            // moment, and no new write can arrive while traffic is held between rounds.
            Injection::PowerLoss { ref nodes, loses, directories } if loses != UnsyncedDataLoss::Torn => {
                let directories = supervised::loses_names(directories, &self.world.info.data);
                supervised::cut_power_now(&self.processes, fault, nodes, (loses, directories)).await
            }
            // Poll the nodes' status now, because a round's leader may step down before the next regular poll. This
            // happens twice per round, when traffic is held and when the partition starts, so the second poll confirms
            // the leader's term.
            Injection::Links { change: LinkChange::Cut(_), .. } => {
                let outcome = self.begin(fault, injection).await;
                self.world.early_poll.notify_one();
                outcome
            }
            _ => self.begin(fault, injection).await,
        }
    }

    pub(super) async fn end_in_round(&self, fault: u64, injection: &Injection) -> Outcome {
        match injection {
            // Do not wait for the nodes to become ready, because the round's trigger may fire in the meantime. The
            // audit before the next series waits for them instead.
            Injection::Kill(nodes) | Injection::PowerLoss { nodes, .. } => {
                Outcome::gather(join_all(nodes.iter().map(|node| self.processes.start(fault, *node))).await)
            }
            _ => self.end(fault, injection).await,
        }
    }
}
