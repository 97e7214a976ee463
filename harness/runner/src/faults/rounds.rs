//! Fault handling for a series of rounds, which audits the cluster first and does not wait on kills or restarts.

use std::time::Duration;

use futures_util::future::join_all;
use ordalia_nemesis::{FaultHandle, Injection, LinkChange, Outcome, UnsyncedDataLoss};

use super::{FaultInjector, supervised};
use crate::world::signals::LoadSignal;

impl FaultInjector<'_> {
    /// Returns whether the cluster has recovered and every node that accepted writes accepts them again. If so, signals
    /// the clients to read back their earlier writes.
    pub(super) async fn audit(&self, series: FaultHandle, since_ns: u64) -> bool {
        // If the target declares that followers may reject requests, not every node has to accept writes again.
        let may_refuse = !self.world.info.infers_follower_service
            && self.world.groups.iter().any(|group| group.followers_refuse);
        let rejoin_time = if may_refuse { self.rejoin_time } else { Duration::MAX };
        let has_recovered = self.prepare_stage(series, since_ns, rejoin_time).await;
        if has_recovered {
            self.world.load_signals.send_replace(LoadSignal::Audit);
        }
        self.has_failed_audit.set(!has_recovered);
        has_recovered
    }

    pub(super) async fn begin_in_round(&self, fault: u64, injection: &Injection) -> Outcome {
        match *injection {
            // The round has already timed the power loss and its links are held, so there is no write to wait for.
            Injection::PowerLoss { ref nodes, loses, directories } if loses != UnsyncedDataLoss::Torn => {
                let directories = supervised::loses_names(directories, &self.world.info.data);
                supervised::cut_power_now(&self.processes, fault, nodes, (loses, directories)).await
            }
            // Poll early, because a round's leader may step down before the next regular poll. Both the hold and the
            // following partition trigger a poll, so the second poll confirms the leader's term.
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
            // Do not wait for readiness, because the round's trigger may fire first. The next audit does the waiting.
            Injection::Kill(nodes) | Injection::PowerLoss { nodes, .. } => {
                Outcome::gather(join_all(nodes.iter().map(|node| self.processes.start(fault, *node))).await)
            }
            _ => self.end(fault, injection).await,
        }
    }
}
