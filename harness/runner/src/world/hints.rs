//! Troubleshooting hints for nodes that start but do not form a cluster before the first fault.

use super::World;
use crate::target::{TargetError, Transport};
use crate::{NotReadyReason, RunError};

/// The hint for nodes that may be rejecting their peers. Nodes that identify each other by address do not recognize a
/// peer behind a proxy.
const PROXIES: &str = "the nodes reach each other through proxies; if they identify each other by address, set `network \
     = \"userns\"` at the top of the target file or pass --network userns";
/// The hint for a node that exits under a supervisor. Supervisors reject io_uring, because they cannot observe syncs
/// made through it.
const SUPERVISOR: &str = "the node ran under the supervisor for disk and clock faults, which rejects io_uring_setup; if it \
     starts with --faults kill,partition, check whether the system can run without io_uring";

impl World<'_> {
    /// Adds the supervisor hint to the error if an external program exited during its first start under a supervisor.
    pub(super) fn with_supervisor_hint(&self, error: RunError) -> RunError {
        let has_exited = matches!(error, RunError::NotReady { why: NotReadyReason::Exited(_), .. });
        if has_exited && self.is_supervised && self.is_external() {
            return RunError::Target(TargetError::caused(format!("{error}\n{SUPERVISOR}"), error));
        }
        error
    }

    /// Returns a hint to use network namespaces, if the nodes are external programs connected through proxies.
    pub(super) fn proxy_hint(&self) -> Option<&'static str> {
        let is_described = self.target.probes().is_some() && self.is_external();
        let has_proxies = self.info.wiring.transport == Transport::Streams && !self.is_direct;
        (is_described && has_proxies && self.nodes.len() > 1).then_some(PROXIES)
    }

    /// Describes a cluster whose probes never pass, with a log path and any applicable hint. `why` is the last failure.
    pub(super) fn describe_unhealthy(&self, why: &str) -> String {
        let mut lines =
            vec![format!("the cluster is unhealthy even though no fault has been injected: {why}")];
        if let Some(&node) = self.for_clients.first() {
            let log = self.environment(node).records.join("log");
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
