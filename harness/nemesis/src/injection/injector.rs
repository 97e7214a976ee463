//! Fault injection mechanisms, and the fault kinds that each supports.

use ordalia_history::FaultEffect::{self, *};

use crate::FaultKind;

/// A mechanism that injects and heals faults for the [`Nemesis`](crate::Nemesis).
///
/// An injector declares the effects that it can produce, and supports any fault kind whose effects it covers.
/// A new kind therefore does not have to be added to a list of supported faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Injector {
    /// Signals and restarts node processes.
    Processes,
    /// Instructs the process that hosts a built-in node to skew the node's clock, tamper with its messages, or
    /// [crash](crate::Crash).
    Host,
    /// Intercepts any program's writes and syncs, and modifies its files.
    Supervisor,
    /// Intercepts any program's wall-clock reads.
    WallClock,
    /// Asks the cluster to remove and add members.
    Administrator,
    /// Runs the commands for a target's custom faults.
    Commands,
    /// A proxy between the clients and each node.
    Clients,
    /// A proxy on each link that knows the message boundaries.
    MessageProxy,
    /// A proxy on each link that sees only a byte stream.
    StreamProxy,
    /// Filter rules in the router between the nodes' network namespaces.
    PacketFilter,
    /// Holds and duplicates packets in the router between the nodes' network namespaces.
    PacketQueue,
    /// Changes the processes, links, clocks and disks of a simulated cluster.
    Simulator,
}

impl Injector {
    /// The injectors available for any built-in target that runs as real processes.
    pub const BUILT_IN: &[Self] =
        &[Self::Processes, Self::Host, Self::Supervisor, Self::Clients, Self::MessageProxy];

    /// Returns true if this injector can produce all of a fault kind's effects.
    pub fn supports(self, kind: FaultKind) -> bool {
        // `hold` selects messages by type, which a packet queue cannot see.
        let needs_message_types = self == Self::PacketQueue && kind == FaultKind::Hold;
        !needs_message_types && kind.effects().iter().all(|effect| self.produces(*effect))
    }

    /// Returns the fault kinds that at least one of these injectors supports, in [`FaultKind::ALL`] order.
    pub fn kinds(injectors: &[Self]) -> Vec<FaultKind> {
        let is_supported = |kind: &FaultKind| injectors.iter().any(|injector| injector.supports(*kind));
        FaultKind::ALL.iter().copied().filter(is_supported).collect()
    }

    fn produces(self, effect: FaultEffect) -> bool {
        match self {
            Self::Processes => {
                matches!(effect, EndsProcess | KeepsDown | StopsCluster | Pauses | ChangesVersion)
            }
            Self::Host => matches!(effect, Byzantine | MovesClock | EndsProcess | InterruptsStep),
            Self::Supervisor => {
                matches!(effect, LosesUnsyncedData | DisturbsDisk | InterruptsStep | Lingers)
                    || Self::Processes.produces(effect)
            }
            Self::WallClock => effect == MovesClock,
            Self::Administrator => matches!(effect, ChangesMembers | EndsProcess),
            Self::Commands => effect == Custom,
            Self::Clients => effect == CutsClients,
            Self::MessageProxy => FaultEffect::OF_LINKS.contains(&effect) || effect == Lingers,
            Self::StreamProxy => matches!(effect, CutsLinks | DelaysMessages | Lingers),
            Self::PacketFilter => matches!(effect, CutsLinks | LosesMessages | CutsClients),
            Self::PacketQueue => {
                matches!(effect, DelaysMessages | DuplicatesMessages | ReordersMessages | Lingers)
            }
            Self::Simulator => !matches!(effect, CutsClients | Custom),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_supported_kinds_follow_from_the_effects() {
        use FaultKind as Kind;
        assert_eq!(
            Injector::kinds(&[Injector::StreamProxy]),
            [Kind::Partition, Kind::Delay, Kind::Bandwidth]
        );
        assert_eq!(
            Injector::kinds(&[Injector::PacketFilter]),
            [Kind::Partition, Kind::Loss, Kind::ClientCut]
        );
        assert!(Kind::ALL.iter().all(|kind| Injector::MessageProxy.supports(*kind) == kind.is_of_links()));
        assert!(
            [Kind::Kill, Kind::Pause, Kind::RestartAll]
                .iter()
                .all(|kind| Injector::Processes.supports(*kind))
        );
        assert_eq!(
            Injector::kinds(&[Injector::Administrator, Injector::Commands]),
            [Kind::Membership, Kind::Custom]
        );
        assert_eq!(Injector::kinds(Injector::BUILT_IN).len(), Kind::ALL.len() - 2);
        assert!(!Injector::Processes.supports(Kind::Crash));
        assert!(!Injector::Simulator.supports(Kind::ClientCut));
    }
}
