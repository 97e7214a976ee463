//! Stores in which one counter numbers the changes of all keys.
//!
//! Linearizability is local only if the objects share nothing. A global revision ties all keys together, so they cannot be
//! checked apart. In return it gives the order of the changes, so little or no search is needed.

mod etcd;
mod floors;
mod registers;

pub use etcd::EtcdRobustnessChecker;
pub use registers::RevisionOrderChecker;
