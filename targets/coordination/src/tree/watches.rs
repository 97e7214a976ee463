//! The watches of all sessions.

use std::collections::BTreeMap;

use ordalia_vocabulary::coordination::{SessionNumber, WatchEventType, WatchMode};

use super::command::View;

/// One session's watches of one path.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Watch {
    /// A one-shot watch of the data.
    data: bool,
    /// A one-shot watch of the children.
    children: bool,
    /// A persistent watch of the data and the children.
    persistent: bool,
}

impl Watch {
    /// Whether the change fires a watch. This removes a one-shot watch.
    fn fire(&mut self, what: WatchEventType) -> bool {
        let is_meant = match what {
            WatchEventType::Created | WatchEventType::Changed => std::mem::take(&mut self.data),
            WatchEventType::Children => std::mem::take(&mut self.children),
            // A removal fires both watches, as one event.
            WatchEventType::Removed | WatchEventType::Expired => {
                std::mem::take(&mut self.data) | std::mem::take(&mut self.children)
            }
        };
        is_meant || self.persistent
    }

    fn is_spent(&self) -> bool {
        *self == Self::default()
    }
}

/// All watches, by path and session.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Watches {
    map: BTreeMap<String, BTreeMap<SessionNumber, Watch>>,
    count: usize,
}

impl Watches {
    /// Returns the number of (session, watched path) pairs.
    pub fn len(&self) -> usize {
        self.count
    }

    pub fn set(&mut self, session: SessionNumber, path: &str, view: View, mode: WatchMode) {
        let of_path = self.map.entry(path.to_owned()).or_default();
        let before = of_path.len();
        let watch = of_path.entry(session).or_default();
        match (mode, view) {
            (WatchMode::Persistent, _) => watch.persistent = true,
            (WatchMode::Once, View::Children) => watch.children = true,
            (WatchMode::Once, View::Data | View::Existence) => watch.data = true,
        }
        self.count += of_path.len() - before;
    }

    /// Removes a session's watches on a path. Returns true if there were any.
    pub fn remove(&mut self, session: SessionNumber, path: &str) -> bool {
        let Some(of_path) = self.map.get_mut(path) else { return false };
        let was_there = of_path.remove(&session).is_some();
        if of_path.is_empty() {
            self.map.remove(path);
        }
        self.count -= usize::from(was_there);
        was_there
    }

    /// Returns the sessions to notify of a change, in order, and whether each has used up its watches on the
    /// path.
    pub fn fire(&mut self, path: &str, what: WatchEventType) -> Vec<(SessionNumber, bool)> {
        let Some(of_path) = self.map.get_mut(path) else { return Vec::new() };
        let mut notified = Vec::new();
        of_path.retain(|session, watch| {
            if watch.fire(what) {
                notified.push((*session, watch.is_spent()));
            }
            !watch.is_spent()
        });
        self.count -= notified.iter().filter(|(_, is_spent)| *is_spent).count();
        if of_path.is_empty() {
            self.map.remove(path);
        }
        notified
    }

    /// Returns one of the paths that this session watches.
    pub fn path_of(&self, session: SessionNumber) -> Option<&str> {
        let watched = self.map.iter().find(|(_, of_path)| of_path.contains_key(&session));
        watched.map(|(path, _)| path.as_str())
    }

    /// Returns all of a session's watches on a path, for a snapshot.
    pub fn stored(&self, session: SessionNumber, path: &str) -> Vec<(View, WatchMode)> {
        let Some(watch) = self.map.get(path).and_then(|of_path| of_path.get(&session)) else {
            return Vec::new();
        };
        [
            (watch.data, (View::Data, WatchMode::Once)),
            (watch.children, (View::Children, WatchMode::Once)),
            (watch.persistent, (View::Data, WatchMode::Persistent)),
        ]
        .into_iter()
        .filter_map(|(is_set, watch)| is_set.then_some(watch))
        .collect()
    }
}
