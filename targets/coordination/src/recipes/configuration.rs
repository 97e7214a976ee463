//! A configuration value that every client follows.

use std::fmt;

use ordalia_node::{BoxError, Value};
use ordalia_vocabulary::coordination::{CoordinationAnswer, Stat, WatchMode};

use super::{View, WatchedNode};
use crate::client::{Session, SessionEvent};

/// The outcome of reading a new value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConfigurationOutcome {
    /// A new value is in force: [`Configuration::value`].
    InForce(Stat),
    /// The value is malformed. The old one stays in force.
    Malformed {
        /// The stat of the node.
        stat: Stat,
        /// The malformed value.
        value: Value,
        /// What is wrong with the value.
        text: String,
    },
}

/// A node's value, kept up to date by a persistent watch. It is read again after every change, after a suspension of
/// the session, and in a new session.
///
/// Guarantees: the value in force is never replaced by an older one; the last value comes into force if the ensemble is
/// available and the value is valid. While the node does not exist, the old value stays in force.
///
/// Left out: intermediate values may be skipped, and clients do not switch at the same time.
pub struct Configuration<T> {
    node: WatchedNode,
    parse: fn(&Value) -> Result<T, BoxError>,
    in_force: Option<(T, Stat)>,
    /// The stat of the last value that was read, so that each value is reported once.
    read: Option<Stat>,
}

impl<T> Configuration<T> {
    /// Starts to follow the node with this path.
    pub fn new(
        path: impl Into<String>,
        parse: fn(&Value) -> Result<T, BoxError>,
        session: &mut Session,
    ) -> Self {
        let node = WatchedNode::new(path, View::Data, WatchMode::Persistent, session);
        Self { node, parse, in_force: None, read: None }
    }

    /// Continues in a new session. The value stays in force until a newer one is read.
    pub fn renew(&mut self, session: &mut Session) {
        self.node = WatchedNode::new(self.node.path(), View::Data, WatchMode::Persistent, session);
    }

    /// The value in force.
    pub fn value(&self) -> Option<&T> {
        self.in_force.as_ref().map(|(value, _)| value)
    }

    /// The stat of the node when this value was read.
    pub fn stat(&self) -> Option<Stat> {
        self.in_force.as_ref().map(|(_, stat)| *stat)
    }

    /// Processes an event of the session. After the session's end call [`renew`](Self::renew).
    pub fn on(&mut self, event: &SessionEvent, session: &mut Session) -> Option<ConfigurationOutcome> {
        let Ok(CoordinationAnswer::Got { value, stat }) = self.node.on(event, session)? else {
            return None;
        };
        // Unlike the version, the zxid of the last change also increases if the node was removed and created again.
        if self.read.is_some_and(|read| read.modified >= stat.modified) {
            return None;
        }
        self.read = Some(stat);
        Some(match (self.parse)(&value) {
            Ok(parsed) => {
                self.in_force = Some((parsed, stat));
                ConfigurationOutcome::InForce(stat)
            }
            Err(error) => ConfigurationOutcome::Malformed { stat, value, text: error.to_string() },
        })
    }
}

impl<T: fmt::Debug> fmt::Debug for Configuration<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Configuration")
            .field("path", &self.node.path())
            .field("in_force", &self.in_force)
            .finish()
    }
}
