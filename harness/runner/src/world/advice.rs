//! Troubleshooting hints for nodes that start but do not form a cluster before the first fault.

use super::World;
use crate::target::{TargetError, Transport};
use crate::{NotReadyReason, RunError};

/// A proxy has another address than its node. Nodes that know each other by address then take a peer for a stranger.
const PROXIES: &str = "the nodes reach each other through proxies; if they identify each other by address, set `network \
     = \"userns\"` at the top of the target file or pass --network userns";
/// The supervisor could not see the syncs of this interface.
const SUPERVISOR: &str = "the node ran under the supervisor for disk and clock faults, which rejects io_uring_setup; if it \
     starts with --faults kill,partition, check whether the system can run without io_uring";

impl World<'_> {
    /// Adds the hint at the supervisor to the error of a foreign program that has ended under it at its first start.
    pub(super) fn with_supervisor_hint(&self, error: RunError) -> RunError {
        let has_exited = matches!(error, RunError::NotReady { why: NotReadyReason::Exited(_), .. });
        if has_exited && self.is_supervised && self.is_external() {
            return RunError::Target(TargetError::caused(format!("{error}\n{SUPERVISOR}"), error));
        }
        error
    }

    /// The hint at network namespaces, if the nodes are foreign programs with proxies between them.
    pub(super) fn proxy_hint(&self) -> Option<&'static str> {
        let is_described = self.target.probes().is_some() && self.is_external();
        let has_proxies = self.info.wiring.transport == Transport::Streams && !self.is_direct;
        (is_described && has_proxies && self.nodes.len() > 1).then_some(PROXIES)
    }

    /// The error for a cluster whose probes never pass, with the path of a log and what may help. `why` is the last failure.
    pub(super) fn describe_unhealthy(&self, why: &str) -> String {
        let mut lines =
            vec![format!("the cluster is unhealthy even though no fault has been injected: {why}")];
        if let Some(&node) = self.for_clients.first() {
            let log = self.place(node).records.join("log");
            let others = if self.nodes.len() > 1 {
                ", and the other nodes' logs are in sibling directories"
            } else {
                ""
            };
            lines.push(format!("{node}'s log is {}{others}", log.display()));
        }
        lines.extend(self.proxy_hint().map(str::to_owned));
        lines.join("\n")
    }
}
