//! The nodes of the tree. Each edit can be undone, so a `multi` that fails half-way changes nothing, and the tree need
//! not be copied.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::{ErrorCode, ErrorReply, Value};
use ordalia_vocabulary::coordination::{CreateMode, SessionNumber, Stat, WatchEventType, Zxid};

use super::path;
use super::refuse;

/// A node of the tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Node {
    pub value: Value,
    pub stat: Stat,
    /// The number of the next sequential child.
    pub next_sequence: u64,
    pub children: BTreeSet<String>,
}

impl Node {
    pub fn new(value: Value, zxid: Zxid, owner: Option<SessionNumber>) -> Self {
        let stat = Stat { version: 0, children_version: 0, created: zxid, modified: zxid, owner };
        Self { value, stat, next_sequence: 0, children: BTreeSet::new() }
    }
}

/// A change to one node, used to fire watches and update the sessions that own ephemeral nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeChange {
    /// The path of the node.
    pub path: String,
    /// The change: created, changed or removed.
    pub what: WatchEventType,
    /// The new version of the node's data; `None` for a removed node.
    pub version: Option<u64>,
    /// The new version of the parent's children, if they changed.
    pub siblings: u64,
    /// The session that owns the node, if the node is ephemeral.
    pub owner: Option<SessionNumber>,
}

/// The edits of one command so far.
#[derive(Debug, Default)]
pub(crate) struct Edits {
    pub touched: Vec<NodeChange>,
    undo: Vec<Undo>,
}

/// How one edit is undone.
#[derive(Debug)]
enum Undo {
    Create { path: String, siblings: u64, next_sequence: u64 },
    Set { path: String, value: Value, stat: Stat },
    Remove { path: String, node: Box<Node>, siblings: u64 },
}

/// All nodes by path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Nodes {
    map: BTreeMap<String, Node>,
}

impl Default for Nodes {
    fn default() -> Self {
        Self { map: BTreeMap::from([("/".to_owned(), Node::new(Value::Null, 0, None))]) }
    }
}

fn absent<T>(path: &str) -> Result<T, ErrorReply> {
    refuse(ErrorCode::KeyDoesNotExist, format!("there is no node {path}"))
}

fn compare(path: &str, expected: Option<u64>, found: u64) -> Result<(), ErrorReply> {
    match expected {
        Some(expected) if expected != found => {
            let text = format!("{path}: expected version {expected}, found {found}");
            refuse(ErrorCode::PreconditionFailed, text)
        }
        _ => Ok(()),
    }
}

impl Nodes {
    pub fn get(&self, path: &str) -> Option<&Node> {
        self.map.get(path)
    }

    pub fn len(&self) -> usize {
        self.map.len()
    }

    pub fn iter(&self) -> impl Iterator<Item = (&String, &Node)> {
        self.map.iter()
    }

    /// Returns the node at `path`.
    pub fn find(&self, path: &str) -> Result<&Node, ErrorReply> {
        path::check(path)?;
        self.map.get(path).map_or_else(|| absent(path), Ok)
    }

    /// Restores a node from a snapshot, provided that its path and parent are valid, since the snapshot may
    /// be corrupt.
    pub fn restore(&mut self, path: &str, node: Node) {
        if path == "/" {
            let children = self.map.get_mut("/").map(|root| std::mem::take(&mut root.children));
            self.map.insert(path.to_owned(), Node { children: children.unwrap_or_default(), ..node });
            return;
        }
        let Some((parent, name)) = path::split(path) else { return };
        if path::check(path).is_ok()
            && let Some(parent) = self.map.get_mut(parent)
        {
            parent.children.insert(name.to_owned());
            self.map.insert(path.to_owned(), Node { children: BTreeSet::new(), ..node });
        }
    }

    /// Creates a node and returns its path.
    pub fn create(
        &mut self,
        path: &str,
        value: &Value,
        mode: CreateMode,
        owner: Option<SessionNumber>,
        zxid: Zxid,
        edits: &mut Edits,
    ) -> Result<String, ErrorReply> {
        let (path, number) = match mode.is_sequential() {
            true => self.numbered(path)?,
            false => (path.to_owned(), None),
        };
        path::check(&path)?;
        if self.map.contains_key(&path) {
            return refuse(ErrorCode::KeyAlreadyExists, format!("there is a node {path}"));
        }
        let Some((above, name)) = path::split(&path) else { return absent(&path) };
        let Some(parent) = self.map.get_mut(above) else { return absent(above) };
        if parent.stat.owner.is_some() {
            let text = format!("{above} is ephemeral and can have no children");
            return refuse(ErrorCode::MalformedRequest, text);
        }
        let siblings = parent.stat.children_version;
        let next_sequence = parent.next_sequence;
        edits.undo.push(Undo::Create { path: path.clone(), siblings, next_sequence });
        if let Some(number) = number {
            parent.next_sequence = number.saturating_add(1);
        }
        parent.children.insert(name.to_owned());
        parent.stat.children_version = siblings.saturating_add(1);
        let siblings = parent.stat.children_version;
        let owner = if mode.is_ephemeral() { owner } else { None };
        self.map.insert(path.clone(), Node::new(value.clone(), zxid, owner));
        let created = NodeChange {
            path: path.clone(),
            what: WatchEventType::Created,
            version: Some(0),
            siblings,
            owner,
        };
        edits.touched.push(created);
        Ok(path)
    }

    /// The path of the next sequential node with this prefix, and its number.
    fn numbered(&self, beginning: &str) -> Result<(String, Option<u64>), ErrorReply> {
        let above = path::split(beginning).map_or("/", |(parent, _)| parent);
        let Some(parent) = self.map.get(above) else { return absent(above) };
        let free = (parent.next_sequence..=u64::MAX)
            .map(|number| (format!("{beginning}{number:010}"), Some(number)))
            // A node that is not sequential may have the same name.
            .find(|(path, _)| !self.map.contains_key(path));
        free.map_or_else(|| refuse(ErrorCode::MalformedRequest, "there are no numbers left"), Ok)
    }

    /// Implements a planted bug that uses the sibling count as the next sequence number.
    pub fn count_siblings(&mut self, beginning: &str) {
        let above = path::split(beginning).map_or("/", |(parent, _)| parent);
        if let Some(parent) = self.map.get_mut(above) {
            parent.next_sequence = parent.children.len() as u64;
        }
    }

    pub fn set(
        &mut self,
        path: &str,
        value: &Value,
        version: Option<u64>,
        zxid: Zxid,
        edits: &mut Edits,
    ) -> Result<Stat, ErrorReply> {
        path::check(path)?;
        let Some(node) = self.map.get_mut(path) else { return absent(path) };
        compare(path, version, node.stat.version)?;
        let stat = node.stat;
        let value = std::mem::replace(&mut node.value, value.clone());
        edits.undo.push(Undo::Set { path: path.to_owned(), value, stat });
        node.stat.version = stat.version.saturating_add(1);
        node.stat.modified = zxid;
        edits.touched.push(NodeChange {
            path: path.to_owned(),
            what: WatchEventType::Changed,
            version: Some(node.stat.version),
            siblings: 0,
            owner: stat.owner,
        });
        Ok(node.stat)
    }

    pub fn remove(&mut self, path: &str, version: Option<u64>, edits: &mut Edits) -> Result<(), ErrorReply> {
        let node = self.find(path)?;
        compare(path, version, node.stat.version)?;
        let Some((above, name)) = path::split(path) else {
            return refuse(ErrorCode::MalformedRequest, "the root cannot be removed");
        };
        if !node.children.is_empty() {
            let text = format!("{path} has {} children", node.children.len());
            return refuse(ErrorCode::PreconditionFailed, text);
        }
        let Some(parent) = self.map.get_mut(above) else { return absent(above) };
        let before = parent.stat.children_version;
        parent.children.remove(name);
        parent.stat.children_version = before.saturating_add(1);
        let siblings = parent.stat.children_version;
        let Some(node) = self.map.remove(path) else { return absent(path) };
        let owner = node.stat.owner;
        edits.undo.push(Undo::Remove { path: path.to_owned(), node: Box::new(node), siblings: before });
        let path = path.to_owned();
        edits.touched.push(NodeChange {
            path,
            what: WatchEventType::Removed,
            version: None,
            siblings,
            owner,
        });
        Ok(())
    }

    pub fn check(&self, path: &str, version: Option<u64>) -> Result<(), ErrorReply> {
        compare(path, version, self.find(path)?.stat.version)
    }

    /// Rolls back a rejected command's edits.
    pub fn undo(&mut self, edits: Edits) {
        for undo in edits.undo.into_iter().rev() {
            match undo {
                Undo::Create { path, siblings, next_sequence } => {
                    self.map.remove(&path);
                    if let Some((parent, name)) = self.parent_of(&path) {
                        parent.children.remove(name);
                        parent.stat.children_version = siblings;
                        parent.next_sequence = next_sequence;
                    }
                }
                Undo::Set { path, value, stat } => {
                    if let Some(node) = self.map.get_mut(&path) {
                        node.value = value;
                        node.stat = stat;
                    }
                }
                Undo::Remove { path, node, siblings } => {
                    if let Some((parent, name)) = self.parent_of(&path) {
                        parent.children.insert(name.to_owned());
                        parent.stat.children_version = siblings;
                    }
                    self.map.insert(path, *node);
                }
            }
        }
    }

    fn parent_of<'a>(&mut self, path: &'a str) -> Option<(&mut Node, &'a str)> {
        let (parent, name) = path::split(path)?;
        Some((self.map.get_mut(parent)?, name))
    }
}
