//! Watches the nodes' data directories and fires the `disk-write` trigger.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fs;
use std::future::pending;
use std::io;
use std::mem::MaybeUninit;
use std::path::Path;

use ordalia_nemesis::TimedFault;
use ordalia_node::NodeId;
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use tokio::net::unix::pipe;
use tokio::sync::mpsc;

use super::World;
use crate::Recorder;
use crate::network::Traffic;

/// If the network does not report traffic, a node's writes within this interval are coalesced into one event.
const SAME_WRITE_NS: u64 = 3_000_000;

impl World<'_> {
    /// Fires [`TimedFault::DISK_WRITE`] until the future is dropped. Fails if the data directories cannot be watched.
    pub(crate) async fn watch_disk_writes(&self, recorder: &Recorder) -> io::Result<Infallible> {
        if !self.info.site.is_here() {
            return pending().await;
        }
        let mut disks = DiskWatch::new()?;
        for (&node, launch) in &self.launches {
            disks.add(node, &launch.data_directory);
        }
        // A single node exchanges no messages.
        match self.network.watch_traffic().await?.filter(|_| self.nodes.len() > 1) {
            Some(traffic) => self.fire_at_outputs(disks, traffic, recorder).await,
            None => self.fire_at_writes(disks, recorder).await,
        }
    }

    /// Fires when a node receives data, writes to disk, and then sends data. Writes that no message prompted, such as a
    /// candidate's vote for itself, are ignored because they promise nothing to other nodes.
    async fn fire_at_outputs(
        &self,
        mut disks: DiskWatch,
        mut traffic: mpsc::UnboundedReceiver<Traffic>,
        recorder: &Recorder,
    ) -> io::Result<Infallible> {
        let mut reactions = Reactions::default();
        loop {
            // Poll traffic first, so that a delivery is handled before the write that it causes.
            let next = tokio::select! {
                biased;
                Some(next) = traffic.recv() => Some(next),
                ready = disks.wait() => ready.map(|()| None)?,
            };
            if let Some(Traffic::Received(node)) = next {
                reactions.note_receipt(node, recorder.now_ns());
                continue;
            }
            for node in disks.take_writers() {
                reactions.note_write(node);
            }
            if let Some(Traffic::Sent(node)) = next
                && let Some(cause_ns) = reactions.take(node)
            {
                self.trigger_events.fire(TimedFault::DISK_WRITE, node, cause_ns);
            }
        }
    }

    /// Fires on the writes themselves, for networks that cannot report the traffic that follows them.
    async fn fire_at_writes(&self, mut disks: DiskWatch, recorder: &Recorder) -> io::Result<Infallible> {
        let mut latest_ns = BTreeMap::new();
        loop {
            disks.wait().await?;
            let now_ns = recorder.now_ns();
            for node in disks.take_writers() {
                if latest_ns.insert(node, now_ns).is_none_or(|earlier_ns| now_ns - earlier_ns > SAME_WRITE_NS)
                {
                    self.trigger_events.fire(TimedFault::DISK_WRITE, node, now_ns);
                }
            }
        }
    }
}

/// Tracks each node's progress through the sequence receive, write, send.
#[derive(Debug, Default)]
struct Reactions {
    received_ns: BTreeMap<NodeId, u64>,
    /// When each node received the data that preceded its latest write.
    cause_ns: BTreeMap<NodeId, u64>,
}

impl Reactions {
    fn note_receipt(&mut self, node: NodeId, now_ns: u64) {
        self.received_ns.insert(node, now_ns);
    }

    fn note_write(&mut self, node: NodeId) {
        if let Some(received_ns) = self.received_ns.remove(&node) {
            self.cause_ns.insert(node, received_ns);
        }
    }

    /// Called when a node sends data. If this is its first send after a receive and a write, returns the receive time.
    fn take(&mut self, node: NodeId) -> Option<u64> {
        self.cause_ns.remove(&node)
    }
}

/// Watches directory trees for writes. Writes through a memory mapping are not detected.
struct DiskWatch {
    /// The inotify descriptor. It is not a pipe, but tokio can poll it like one.
    inotify: pipe::Receiver,
    /// Each watched directory's node and path, keyed by watch descriptor.
    directories: BTreeMap<i32, (NodeId, Box<Path>)>,
}

impl DiskWatch {
    fn new() -> io::Result<Self> {
        let inotify = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?;
        Ok(Self { inotify: pipe::Receiver::from_owned_fd_unchecked(inotify)?, directories: BTreeMap::new() })
    }

    /// Watches a directory recursively, skipping any directory that is deleted concurrently.
    fn add(&mut self, node: NodeId, directory: &Path) {
        let flags = WatchFlags::MODIFY | WatchFlags::CREATE | WatchFlags::MOVED_TO | WatchFlags::ONLYDIR;
        let Ok(descriptor) = inotify::add_watch(&self.inotify, directory, flags) else { return };
        self.directories.insert(descriptor, (node, directory.into()));
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                self.add(node, &entry.path());
            }
        }
    }

    /// Waits until there may be new writes. This is cancel safe.
    async fn wait(&self) -> io::Result<()> {
        self.inotify.readable().await?;
        // Returning `WouldBlock` clears tokio's readiness flag. The caller then drains all events, so none is missed.
        let _ = self.inotify.try_io(|| Err::<(), _>(io::ErrorKind::WouldBlock.into()));
        Ok(())
    }

    /// Returns the nodes that have written since the last call, without blocking.
    fn take_writers(&mut self) -> Vec<NodeId> {
        let mut writers = Vec::new();
        let mut new_directories = Vec::new();
        let mut buffer = [MaybeUninit::uninit(); 4_096];
        let mut reader = inotify::Reader::new(&self.inotify, &mut buffer);
        while let Ok(event) = reader.next() {
            let Some((node, directory)) = self.directories.get(&event.wd()) else { continue };
            if event.events().contains(ReadFlags::ISDIR) {
                new_directories.push((*node, directory.clone()));
            } else if !writers.contains(node) {
                writers.push(*node);
            }
        }
        for (node, parent) in new_directories {
            self.add(node, &parent);
        }
        writers
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId::new(2);

    #[test]
    fn fires_once_after_receive_and_write() {
        let mut reactions = Reactions::default();
        reactions.note_receipt(NODE, 7);
        assert_eq!(reactions.take(NODE), None);
        reactions.note_write(NODE);
        assert_eq!(reactions.take(NODE), Some(7));
        assert_eq!(reactions.take(NODE), None);
    }

    #[test]
    fn write_without_receive_does_not_fire() {
        let mut reactions = Reactions::default();
        reactions.note_write(NODE);
        assert_eq!(reactions.take(NODE), None);
    }

    #[tokio::test]
    async fn detects_writes_in_new_subdirectories() {
        let data = tempfile::tempdir().unwrap();
        let mut disks = DiskWatch::new().unwrap();
        disks.add(NODE, data.path());
        fs::create_dir(data.path().join("wal")).unwrap();
        assert_eq!(disks.take_writers(), []);

        fs::write(data.path().join("wal/1"), "entry").unwrap();
        assert_eq!(disks.take_writers(), [NODE]);
    }
}
