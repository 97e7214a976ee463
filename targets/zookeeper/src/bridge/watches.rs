//! The watches of a session.
//!
//! ZooKeeper's watches belong to a connection. This table is used to set them again on a new connection, and to filter
//! events: a server may send events that the client has no watch for. A path with a persistent watch gets no
//! additional one-time watch, because in 3.8 the second watch of a path replaces the first one (ZOOKEEPER-4466).

use std::collections::BTreeMap;

use ordalia_coordination::tree::command::View;
use ordalia_external::zookeeper::protocol::{WatchEventKind, WatchLists};
use ordalia_vocabulary::coordination::{WatchEventType, WatchMode};

/// The maximum number of watched paths of a session.
const MAX_WATCHES: usize = 10_000;
/// The maximum size of the paths in one message, in bytes.
const MAX_BATCH: usize = 128 << 10;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Watch {
    /// One-time watch of the data.
    data: bool,
    /// One-time watch of the children.
    children: bool,
    /// A persistent watch of the data and the children.
    persistent: bool,
    /// Whether the node existed at the last event or read.
    exists: bool,
}

impl Watch {
    fn is_empty(&self) -> bool {
        !(self.data || self.children || self.persistent)
    }
}

/// The watches of a session, by path.
#[derive(Debug, Default)]
pub(super) struct Watches(BTreeMap<String, Watch>);

impl Watches {
    /// Returns whether a watch on this path can be added.
    pub fn has_room(&self, path: &str) -> bool {
        self.0.len() < MAX_WATCHES || self.0.contains_key(path)
    }

    /// Returns whether there is a persistent watch on this path.
    pub fn is_persistent(&self, path: &str) -> bool {
        self.0.get(path).is_some_and(|watch| watch.persistent)
    }

    /// Adds a watch. `exists`: whether the node exists.
    pub fn set(&mut self, path: &str, view: View, mode: WatchMode, exists: bool) {
        let watch = self.0.entry(path.to_owned()).or_default();
        watch.exists = exists;
        match (mode, view) {
            (WatchMode::Persistent, _) => watch.persistent = true,
            (WatchMode::Once, View::Children) => watch.children = true,
            (WatchMode::Once, View::Data | View::Existence) => watch.data = true,
        }
    }

    /// Removes all watches on a path.
    pub fn remove(&mut self, path: &str) {
        self.0.remove(path);
    }

    /// Returns the change to report if the client has a matching watch, and consumes the watch if it is
    /// one-time.
    pub fn fire(&mut self, path: &str, what: WatchEventKind) -> Option<WatchEventType> {
        let watch = self.0.get_mut(path)?;
        watch.exists = what != WatchEventKind::Deleted;
        let (is_one_time, change) = match what {
            WatchEventKind::Created => (std::mem::take(&mut watch.data), WatchEventType::Created),
            WatchEventKind::DataChanged => (std::mem::take(&mut watch.data), WatchEventType::Changed),
            WatchEventKind::ChildrenChanged => {
                (std::mem::take(&mut watch.children), WatchEventType::Children)
            }
            WatchEventKind::Deleted => {
                let both = std::mem::take(&mut watch.data) | std::mem::take(&mut watch.children);
                (both, WatchEventType::Removed)
            }
        };
        let is_reported = is_one_time || watch.persistent;
        if watch.is_empty() {
            self.0.remove(path);
        }
        is_reported.then_some(change)
    }

    /// Returns all watches, for restoring them on a new connection. A large set is split across several
    /// messages.
    pub fn lists(&self, since: i64) -> Vec<WatchLists> {
        let mut batches = Vec::new();
        let mut lists = WatchLists { since, ..WatchLists::default() };
        let mut bytes = 0;
        for (path, watch) in &self.0 {
            let add = |list: &mut Vec<String>, is_wanted: bool| {
                if is_wanted {
                    list.push(path.clone());
                }
            };
            // For a persistent watch the server sends only new events, so one-time watches are set too, which report
            // missed changes.
            let is_data = watch.data || watch.persistent;
            add(&mut lists.data, is_data && watch.exists);
            add(&mut lists.existence, is_data && !watch.exists);
            add(&mut lists.children, (watch.children || watch.persistent) && watch.exists);
            add(&mut lists.persistent, watch.persistent);
            bytes += 4 * path.len() + 16;
            if bytes > MAX_BATCH {
                batches.push(std::mem::replace(&mut lists, WatchLists { since, ..WatchLists::default() }));
                bytes = 0;
            }
        }
        if bytes > 0 {
            batches.push(lists);
        }
        batches
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_one_time_watch_fires_once() {
        let mut watches = Watches::default();
        watches.set("/a", View::Data, WatchMode::Once, true);
        watches.set("/a", View::Children, WatchMode::Once, true);
        assert_eq!(watches.fire("/a", WatchEventKind::DataChanged), Some(WatchEventType::Changed));
        assert_eq!(watches.fire("/a", WatchEventKind::DataChanged), None);
        assert_eq!(watches.fire("/a", WatchEventKind::Deleted), Some(WatchEventType::Removed));
        assert_eq!(watches.fire("/a", WatchEventKind::Created), None);
        assert_eq!(watches.lists(1), []);
    }

    #[test]
    fn a_persistent_watch_is_kept_and_reports_missed_changes() {
        let mut watches = Watches::default();
        watches.set("/a", View::Data, WatchMode::Persistent, true);
        assert_eq!(watches.fire("/a", WatchEventKind::ChildrenChanged), Some(WatchEventType::Children));
        let a = || vec!["/a".to_owned()];
        let there = WatchLists { since: 5, data: a(), children: a(), persistent: a(), existence: vec![] };
        assert_eq!(watches.lists(5), [there]);
        assert_eq!(watches.fire("/a", WatchEventKind::Deleted), Some(WatchEventType::Removed));
        let gone = WatchLists { since: 6, existence: a(), persistent: a(), ..WatchLists::default() };
        assert_eq!(watches.lists(6), [gone]);
        watches.remove("/a");
        assert_eq!(watches.fire("/a", WatchEventKind::Created), None);
    }

    #[test]
    fn many_watches_are_split_into_several_messages() {
        let mut watches = Watches::default();
        for number in 0..200 {
            let path = format!("/{}{number}", "x".repeat(1000));
            watches.set(&path, View::Children, WatchMode::Once, true);
        }
        let lists = watches.lists(1);
        assert!(lists.len() > 1 && lists.iter().map(|list| list.children.len()).sum::<usize>() == 200);
    }
}
