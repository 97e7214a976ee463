//! The network proxy, which injects faults into the links between nodes. Each directed link has a listener
//! and a rule.
//!
//! Node `from` is given [`Proxies::address`]`(from, to)` as the address of `to`. The proxy forwards its data
//! to the real address of `to` ([`Proxies::set_upstream`]) and applies the link's [`Rule`]. When
//! [`Proxies::set_rule`] returns, the rule is in effect for every connection on the link.
//!
//! A connection carries newline-terminated messages in one direction, from `from` to `to`. Bytes in the
//! opposite direction are responses, which [`Proxies::set_rules`] can slow down or block separately. Each
//! direction is closed separately too, so a node can still receive after `shutdown(SHUT_WR)`.
//!
//! If the connections belong to the system under test ([`Proxies::carry_streams`]), the proxy also imitates a firewall:
//! `connect` fails across a cut or to a closed port, and keepalive probes detect a cut. If they belong to the harness,
//! a link models a one-way message channel, and its port always accepts connections.
//!
//! | module | contents |
//! |---|---|
//! | `network` | the public interface: listeners, rules and counters |
//! | `faults` | translates faults into rules, and counters into evidence |
//! | `link` | link state; accepting, opening and closing connections |
//! | `pump` | one direction of a connection: reading, queueing and writing |
//! | `listener`, `upstream` | whether `connect` succeeds, times out or is refused |
//! | `keepalive`, `half_open` | what an idle connection observes during a cut and after a power loss |
//! | `abandoned` | requests that arrive after their sender has abandoned the connection |
//! | `socket` | the socket options that these modules need |
//! | `frames` | splits the stream into messages and applies the rule to them |
//! | `traffic` | the capture of delivered traffic |
//! | `queue`, `bucket` | the delay queue and the token bucket |
//!
//! The `differential` tests compare the proxy with the namespace network, and the target file reference lists
//! the remaining differences. Delays are accurate to about a millisecond.

mod abandoned;
mod bucket;
mod close_reason;
mod counters;
mod error;
pub(super) mod faults;
mod frames;
mod half_open;
mod keepalive;
mod link;
mod listener;
mod network;
mod pump;
mod queue;
mod rule;
mod rules;
mod socket;
mod traffic;
mod upstream;

pub use counters::LinkCounters;
pub use error::ProxyError;
pub use network::Proxies;
pub use rule::{MAX_DELAY, Mode, Rule, RuleError};
