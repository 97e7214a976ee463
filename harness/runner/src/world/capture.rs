//! Collects the captured traffic and file operations of a cluster.

use ordalia_store::record::Capture;

use super::World;
use crate::placement::{MachineRequest, MachineResponse};

impl World<'_> {
    /// Drains everything captured so far. `load_start_ns` is a monotonic clock reading.
    pub(crate) async fn take_capture(&self, load_start_ns: u64) -> Capture {
        let mut capture = Capture::new(load_start_ns);
        capture.traffic = self.traffic.take();
        capture.has_peer_traffic = self.has_peer_traffic;
        // Skip remote nodes, because their timestamps are not comparable with the history's.
        if self.is_supervised && self.info.site.is_here() {
            for &node in &self.nodes {
                let response = self.placement.send_request(node, MachineRequest::TakeFileEvents).await;
                if let Ok(MachineResponse::FileEvents(log)) = response
                    && log.iter().next().is_some()
                {
                    capture.files.insert(node, log);
                }
            }
        }
        capture
    }
}
