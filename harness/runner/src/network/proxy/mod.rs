//! The network proxy, which injects faults into the links between nodes. Each directed link has a listener
//! and a rule.
//!
//! Node `from` is given [`Proxies::address`]`(from, to)` as the address of `to`. The proxy forwards its data
//! to the real address of `to` ([`Proxies::set_upstream`]) and applies the link's [`Rule`]. When
//! [`Proxies::set_rule`] returns, the rule is in effect for every connection on the link.
//!
//! A connection carries newline-terminated messages in one direction, from `from` to `to`. Bytes in the
//! opposite direction are responses, which [`Proxies::set_rules`] can slow down. Cutting a link (`Drop` or
//! `Reject`) blocks both directions.
//!
//! | module | contents |
//! |---|---|
//! | `network` | the public interface: listeners, rules and counters |
//! | `faults` | translates faults into rules, and counters into evidence |
//! | `link` | link state; accepting, opening and closing connections |
//! | `pump` | one direction of a connection: reading, queueing and writing |
//! | `passable` | checks whether a link works |
//! | `frames` | splits the stream into messages and applies the rule to them |
//! | `traffic` | the log of delivered traffic |
//! | `queue`, `bucket` | the delay queue and the token bucket |
//!
//! The emulation has some limitations. A cut link still acknowledges bytes until its socket buffers fill up
//! (a few hundred KB on loopback), and new connections succeed but receive no response. A sender therefore
//! sees a cut as a timeout rather than an error. Delays are accurate to about a millisecond.

mod bucket;
mod counters;
mod error;
pub(super) mod faults;
mod frames;
mod half_open;
mod link;
mod network;
mod passable;
mod pump;
mod queue;
mod rule;
mod traffic;

pub use counters::LinkCounters;
pub use error::ProxyError;
pub use network::Proxies;
pub use rule::{MAX_DELAY, Mode, Rule, RuleError};
