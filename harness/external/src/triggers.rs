//! Waits for a target file's triggers, which are probes that start a fault as soon as any node passes them.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::time::Duration;

use futures_util::future::select_all;
use ordalia_node::NodeId;
use tokio::time::sleep;

use crate::deployment::{Deployment, Member};
use crate::file::Probe;

/// The interval at which logs are polled, which bounds the delay before a triggered fault starts.
const LOG_PERIOD: Duration = Duration::from_millis(2);
/// The polling interval for all other probes.
const PROBE_PERIOD: Duration = Duration::from_millis(20);
const PROBE_TIMEOUT: Duration = Duration::from_millis(200);

impl Deployment {
    /// Waits until a node passes a probe. Log probes consider only output written after this call.
    pub async fn first_to_pass(&self, probe: &Probe) -> NodeId {
        let watch = async |member: &Member| {
            match &probe.log {
                Some(text) => wait_for_text(member, &member.render(text)).await,
                None => self.wait_for_pass(member, probe).await,
            }
            member.environment.node
        };
        select_all(self.members.values().map(|member| Box::pin(watch(member)))).await.0
    }

    async fn wait_for_pass(&self, member: &Member, probe: &Probe) {
        loop {
            sleep(PROBE_PERIOD).await;
            if self.probe(member, probe, PROBE_TIMEOUT).await.is_ok_and(|response| response.passes) {
                return;
            }
        }
    }
}

async fn wait_for_text(member: &Member, text: &str) {
    let mut tail = LogTail { offset: member.log_bytes(), recent: Vec::new() };
    // Treat a read error as no match, because a node that is down may have no log.
    while !member.open_log().and_then(|log| tail.finds(log, text.as_bytes())).unwrap_or(false) {
        sleep(LOG_PERIOD).await;
    }
}

/// Searches a growing log incrementally.
struct LogTail {
    offset: u64,
    /// The end of the previous read, in case the text is split across two writes.
    recent: Vec<u8>,
}

impl LogTail {
    /// The maximum size of one read, so that a flood of output cannot stall the clients.
    const MAX_BYTES: u64 = 1 << 20;

    /// Returns whether `text` appears in the output appended since the last call.
    fn finds(&mut self, mut log: File, text: &[u8]) -> io::Result<bool> {
        // A program that manages its own log may truncate it on restart.
        if log.metadata()?.len() < self.offset {
            self.offset = 0;
        }
        log.seek(SeekFrom::Start(self.offset))?;
        self.offset += log.take(Self::MAX_BYTES).read_to_end(&mut self.recent)? as u64;
        let is_found = memchr::memmem::find(&self.recent, text).is_some();
        self.recent.drain(..self.recent.len().saturating_sub(text.len().saturating_sub(1)));
        Ok(is_found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_tail_finds_only_new_text_even_across_writes() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("log");
        let old = "became leader\n";
        let mut tail = LogTail { offset: old.len() as u64, recent: Vec::new() };
        let mut finds = |content: String| {
            std::fs::write(&path, content).unwrap();
            tail.finds(File::open(&path).unwrap(), b"became leader").unwrap()
        };
        assert!(!finds(old.to_owned()));
        assert!(!finds(format!("{old}became le")));
        assert!(finds(format!("{old}{old}")));
        assert!(!finds(format!("{old}{old}")));
        assert!(finds(old.to_owned()), "the log was truncated");
    }
}
