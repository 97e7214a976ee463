//! What a series of rounds does differently: it audits the cluster first, and its crashes wait for nothing.

use std::time::Duration;

use futures_util::future::join_all;
use ordalia_nemesis::{FaultHandle, Injection, LinkChange, Outcome, UnsyncedDataLoss};

use super::{FaultInjector, supervised};
use crate::world::signals::LoadSignal;

impl FaultInjector<'_> {
    /// Returns whether the cluster has recovered, and each node that took writes takes them again. If so, lets the clients read
    /// back the earlier writes.
    pub(super) async fn audit(&self, series: FaultHandle, since_ns: u64) -> bool {
        // A target that explicitly lets any node refuse requests does not promise that.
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
            // The round has chosen its moment, and its links are held, so no write is on its way.
            Injection::PowerLoss { ref nodes, loses, directories } if loses != UnsyncedDataLoss::Torn => {
                let directories = supervised::loses_names(directories, &self.world.info.data);
                supervised::cut_power_now(&self.processes, fault, nodes, (loses, directories)).await
            }
            // The leader of a round may step down before the next regular poll. The hold and the next partition each cause a
            // poll, so the second one confirms that the leader has had its term.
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
            // The event of the round may come before the node is ready. The next audit waits for it.
            Injection::Kill(nodes) | Injection::PowerLoss { nodes, .. } => {
                Outcome::gather(join_all(nodes.iter().map(|node| self.processes.start(fault, *node))).await)
            }
            _ => self.end(fault, injection).await,
        }
    }
}
