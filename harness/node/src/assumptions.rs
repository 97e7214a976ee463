//! A target's assumptions about crashes, links, timing and Byzantine nodes.

use std::fmt;

/// The system model that an algorithm's paper assumes. The algorithm guarantees nothing under other
/// conditions, so generated faults stay within these assumptions, and violations outside them are expected.
///
/// The terminology follows Cachin, Guerraoui and Rodrigues, *Introduction to Reliable and Secure Distributed
/// Programming* (2011), chapter 2.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SystemAssumptions {
    /// Whether nodes may crash, and whether they restart.
    pub crashes: CrashModel,
    /// Whether links may drop, duplicate or reorder messages.
    pub links: LinkModel,
    /// Whether message, processing and write delays have a known bound.
    pub delays: TimingModel,
    /// Whether clock drift has a known bound.
    pub clocks: TimingModel,
    /// How many nodes may be Byzantine.
    pub byzantine_nodes: ByzantineTolerance,
}

/// The crashes that an algorithm tolerates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CrashModel {
    /// No node crashes.
    None,
    /// Nodes crash and never restart (crash-stop).
    Stop,
    /// Nodes crash and restart, but only a limited number at a time.
    Limited(CrashLimit),
    /// Any number of nodes crash, and restart with the contents of their disks (crash-recovery).
    Recovery,
}

/// How many nodes may crash at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CrashLimit {
    /// The maximum number of nodes that may be down or still recovering.
    pub nodes: u16,
    /// The time a node takes to recover after a restart, in milliseconds.
    pub repair_ms: u64,
}

/// What links may do to messages. Each variant also allows everything that the earlier variants allow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LinkModel {
    /// Every message is delivered exactly once, in the order sent.
    Fifo,
    /// Every message is delivered exactly once, in any order.
    Reliable,
    /// Messages may be lost or duplicated, but a message that is retransmitted indefinitely is eventually
    /// delivered.
    FairLossy,
    /// The network may be temporarily partitioned.
    Cuts,
}

/// An algorithm's assumption about delays or clock drift.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TimingModel {
    /// There is a bound, and the algorithm knows it.
    Bounded,
    /// There is no known bound.
    Any,
}

/// How many nodes may be Byzantine, that is, send false messages or stay silent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ByzantineTolerance {
    /// All nodes follow the protocol.
    None,
    /// Fewer than one in n nodes are Byzantine: `FewerThanOneIn(3)` allows 1 of 4 nodes.
    FewerThanOneIn(u16),
    /// At most this many nodes are Byzantine, regardless of cluster size.
    AtMost(u16),
}

impl ByzantineTolerance {
    /// Returns the number of Byzantine nodes tolerated in a cluster of the given size.
    pub fn count(self, nodes: u16) -> u16 {
        match self {
            ByzantineTolerance::None => 0,
            ByzantineTolerance::FewerThanOneIn(number) => nodes.saturating_sub(1) / number.max(1),
            ByzantineTolerance::AtMost(number) => number,
        }
    }
}

/// A failure mode that an algorithm's assumptions may rule out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureMode {
    /// A node crashes and restarts with its disk intact.
    Restart,
    /// All nodes are down at the same time.
    Blackout,
    /// A message is lost or arrives twice.
    Loss,
    /// Messages are reordered.
    Reorder,
    /// Nodes are cut off from each other.
    Cut,
    /// Messages, steps or writes take longer than usual.
    Delay,
    /// A clock jumps, or runs fast or slow.
    Clock,
    /// A node sends false messages.
    Byzantine,
}

impl SystemAssumptions {
    /// The asynchronous model with recovery: delays have no bound, nodes restart with their disks, and links may be cut.
    /// Most consensus algorithms are safe under it.
    pub const ASYNCHRONOUS: Self = Self {
        crashes: CrashModel::Recovery,
        links: LinkModel::Cuts,
        delays: TimingModel::Any,
        clocks: TimingModel::Any,
        byzantine_nodes: ByzantineTolerance::None,
    };

    /// The synchronous model with recovery: no message is lost or late, so a missing response implies a
    /// crash.
    pub const SYNCHRONOUS: Self = Self {
        links: LinkModel::Fifo,
        delays: TimingModel::Bounded,
        clocks: TimingModel::Bounded,
        ..Self::ASYNCHRONOUS
    };

    /// Returns the limit on concurrent crashes, if any.
    pub fn crash_limit(&self) -> Option<CrashLimit> {
        match self.crashes {
            CrashModel::Limited(limit) => Some(limit),
            _ => None,
        }
    }

    /// Returns true if the algorithm's guarantees hold under `hazard`.
    pub fn allow(&self, hazard: FailureMode) -> bool {
        match hazard {
            FailureMode::Restart => {
                matches!(
                    self.crashes,
                    CrashModel::Recovery | CrashModel::Limited(CrashLimit { nodes: 1.., .. })
                )
            }
            FailureMode::Blackout => self.crashes == CrashModel::Recovery,
            FailureMode::Loss => self.links >= LinkModel::FairLossy,
            FailureMode::Reorder => self.links >= LinkModel::Reliable,
            FailureMode::Cut => self.links >= LinkModel::Cuts,
            FailureMode::Delay => self.delays == TimingModel::Any,
            FailureMode::Byzantine => self.byzantine_nodes != ByzantineTolerance::None,
            FailureMode::Clock => self.clocks == TimingModel::Any,
        }
    }
}

/// Lists the assumptions in words that can follow "claims hold under".
impl fmt::Display for SystemAssumptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let crashes = match self.crashes {
            CrashModel::None => "no crashes",
            CrashModel::Stop => "crashes without restarts",
            CrashModel::Limited(CrashLimit { nodes, repair_ms }) => {
                &format!("at most {nodes} of the nodes down or restarted within {repair_ms} ms")
            }
            CrashModel::Recovery => "crashes and restarts",
        };
        let links = match self.links {
            LinkModel::Fifo => "reliable FIFO links",
            LinkModel::Reliable => "reliable links",
            LinkModel::FairLossy => "links that may drop or duplicate messages",
            LinkModel::Cuts => "links that may drop or duplicate messages, temporary partitions",
        };
        let bound = |timing| if timing == TimingModel::Bounded { "bounded" } else { "any" };
        write!(f, "{crashes}, {links}, {} delays, {} clock drift", bound(self.delays), bound(self.clocks))?;
        match self.byzantine_nodes {
            ByzantineTolerance::None => Ok(()),
            ByzantineTolerance::AtMost(number) => write!(f, ", at most {number} of the nodes Byzantine"),
            ByzantineTolerance::FewerThanOneIn(number) => {
                write!(f, ", fewer than 1 Byzantine node in {number}")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_link_allows_what_those_before_it_allow() {
        let allowed = |links| {
            let assumed = SystemAssumptions { links, ..SystemAssumptions::ASYNCHRONOUS };
            [FailureMode::Reorder, FailureMode::Loss, FailureMode::Cut].map(|hazard| assumed.allow(hazard))
        };
        assert_eq!(allowed(LinkModel::Fifo), [false, false, false]);
        assert_eq!(allowed(LinkModel::Reliable), [true, false, false]);
        assert_eq!(allowed(LinkModel::FairLossy), [true, true, false]);
        assert_eq!(allowed(LinkModel::Cuts), [true, true, true]);
    }

    #[test]
    fn they_are_told_in_words() {
        let synchronous = SystemAssumptions {
            crashes: CrashModel::Stop,
            links: LinkModel::Reliable,
            delays: TimingModel::Bounded,
            clocks: TimingModel::Any,
            byzantine_nodes: ByzantineTolerance::FewerThanOneIn(3),
        };
        let expected = "crashes without restarts, reliable links, bounded delays, any clock drift, fewer than 1 Byzantine node in 3";
        assert_eq!(synchronous.to_string(), expected);
        assert!(!synchronous.allow(FailureMode::Restart) && !synchronous.allow(FailureMode::Delay));
        assert!(synchronous.allow(FailureMode::Clock));
    }
}
