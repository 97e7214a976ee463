//! A value for each peer.

use ordalia_node::NodeId;

/// A map whose keys are a node's peers. It is used in almost every step, and a sorted list is much faster than a tree.
#[derive(Debug)]
pub(crate) struct ByPeer<T>(Vec<(NodeId, T)>);

impl<T> ByPeer<T> {
    /// Gives each peer the value that `initial` returns.
    pub fn new(peers: &[NodeId], initial: impl Fn() -> T) -> Self {
        let mut list = Vec::from_iter(peers.iter().map(|peer| (*peer, initial())));
        list.sort_by_key(|(peer, _)| *peer);
        Self(list)
    }

    pub fn get(&self, peer: &NodeId) -> Option<&T> {
        Some(&self.0[self.position(*peer)?].1)
    }

    pub fn get_mut(&mut self, peer: &NodeId) -> Option<&mut T> {
        let position = self.position(*peer)?;
        Some(&mut self.0[position].1)
    }

    /// Iterates in ascending order of the peers, like the other iterators.
    pub fn iter(&self) -> impl Iterator<Item = (&NodeId, &T)> {
        self.0.iter().map(|(peer, value)| (peer, value))
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = (&NodeId, &mut T)> {
        self.0.iter_mut().map(|(peer, value)| (&*peer, value))
    }

    pub fn values(&self) -> impl Iterator<Item = &T> {
        self.0.iter().map(|(_, value)| value)
    }

    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.0.iter_mut().map(|(_, value)| value)
    }

    fn position(&self, peer: NodeId) -> Option<usize> {
        self.0.binary_search_by_key(&peer, |(known, _)| *known).ok()
    }
}
