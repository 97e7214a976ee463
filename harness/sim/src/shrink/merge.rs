//! Replaces two faults by one.

use ordalia_nemesis::{Fault, TimedFault};

/// The first fault, extended to the time of both. `None` if one of them waits for a trigger.
pub(super) fn extended(a: &TimedFault, b: &TimedFault) -> Option<TimedFault> {
    (!waits(a) && !waits(b)).then(|| spanning(a, b, a.fault.clone()))
}

/// One fault with the effects of both, from the start of the first to the end of the last. `None` if they are of
/// different kinds, or wait for a trigger.
pub(super) fn merged(a: &TimedFault, b: &TimedFault) -> Option<TimedFault> {
    if waits(a) || waits(b) {
        return None;
    }
    Some(spanning(a, b, a.fault.joined(&b.fault)?))
}

fn waits(timed: &TimedFault) -> bool {
    // A fault with a group may wait for the leader of that group.
    timed.triggers().next().is_some() || (timed.group.is_some() && timed.fault.role().is_some())
}

fn spanning(a: &TimedFault, b: &TimedFault, fault: Fault) -> TimedFault {
    let at_ms = a.at_ms.min(b.at_ms);
    let end_ms = (a.at_ms.saturating_add(a.for_ms)).max(b.at_ms.saturating_add(b.for_ms));
    let group = if a.group == b.group { a.group.clone() } else { None };
    TimedFault { at_ms, for_ms: end_ms - at_ms, group, fault, ..a.clone() }
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{Kill, Pause, Role, Targets};
    use ordalia_node::NodeId;

    use super::*;

    fn kill(nodes: &[u16], at_ms: u64, for_ms: u64) -> TimedFault {
        let nodes = nodes.iter().copied().map(NodeId::new).collect();
        TimedFault::new(at_ms, for_ms, Kill { targets: Targets::Nodes(nodes) })
    }

    #[test]
    fn two_faults_of_one_kind_are_merged() {
        let one = merged(&kill(&[1, 3], 100, 50), &kill(&[2, 3], 120, 400)).unwrap();
        assert_eq!((one.at_ms, one.for_ms), (100, 420));
        assert_eq!(one.fault, kill(&[1, 2, 3], 0, 1).fault);
    }

    #[test]
    fn different_kinds_and_roles_are_not_merged() {
        let leader = TimedFault::new(0, 1, Kill { targets: Targets::Role(Role::Leader) });
        assert_eq!(merged(&kill(&[1], 0, 1), &leader), None);
        let pause = TimedFault::new(0, 1, Pause::new(Targets::Nodes(vec![NodeId::new(1)])));
        assert_eq!(merged(&kill(&[1], 0, 1), &pause), None);
        let longer = extended(&kill(&[1], 5, 1), &pause).unwrap();
        assert_eq!((longer.at_ms, longer.for_ms, longer.fault), (0, 6, kill(&[1], 0, 1).fault));
    }
}
