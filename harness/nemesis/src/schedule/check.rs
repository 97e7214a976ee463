//! Validates schedules.

use std::collections::BTreeSet;

use ordalia_node::NodeId;
use thiserror::Error;

use crate::fault::definition::ParameterError;
use crate::{Fault, Link, Role, Schedule, Targets, TimedFault};

/// Why a schedule is invalid.
#[derive(Clone, Debug, Error, PartialEq)]
pub enum ValidationError {
    /// The format version is not supported.
    #[error("expected version {expected}, found {0}", expected = Schedule::VERSION)]
    Version(u32),
    /// There are no nodes.
    #[error("expected at least 1 node, found 0")]
    NoNodes,
    /// The assumed leader does not exist.
    #[error("leader: expected one of the {nodes} nodes, found {found}")]
    Leader {
        /// The cluster size.
        nodes: u16,
        /// The node that the schedule names.
        found: NodeId,
    },
    /// The faults are not numbered consecutively from 0.
    #[error("fault {found}: expected id {expected}, because faults are numbered chronologically from 0")]
    Id {
        /// The fault's position in the schedule.
        expected: u64,
        /// The fault's actual id.
        found: u64,
    },
    /// A fault begins before the previous one.
    #[error(
        "fault {id}: starts at {at_ms} ms, before the previous fault ({previous_ms} ms); expected \
         faults in chronological order"
    )]
    Order {
        /// The offending fault's id.
        id: u64,
        /// When the fault begins, in milliseconds since the start of the load.
        at_ms: u64,
        /// When the previous fault begins, in milliseconds since the start of the load.
        previous_ms: u64,
    },
    /// A fault's duration is zero, or its end time overflows.
    #[error("fault {id}: expected to last at least 1 ms and to end before 2^64 ms, found {for_ms} ms")]
    Duration {
        /// The offending fault's id.
        id: u64,
        /// The fault's duration, in milliseconds.
        for_ms: u64,
    },
    /// A fault has a trigger delay but no trigger, or the delay is not shorter than its duration.
    #[error(
        "fault {id}: trigger_delay_ms requires a trigger and must be less than for_ms ({for_ms}), \
         found {delay_ms} ms"
    )]
    Delay {
        /// The offending fault's id.
        id: u64,
        /// The delay after the trigger, in milliseconds.
        delay_ms: u64,
        /// The fault's duration, in milliseconds.
        for_ms: u64,
    },
    /// A fault names a node that the cluster does not have.
    #[error("fault {id}: refers to node {node}, but the cluster has only n1 to n{nodes}")]
    NoSuchNode {
        /// The offending fault's id.
        id: u64,
        /// The nonexistent node.
        node: NodeId,
        /// The cluster size.
        nodes: u16,
    },
    /// A fault names a node or link twice.
    #[error("fault {id}: lists {what} twice")]
    Twice {
        /// The offending fault's id.
        id: u64,
        /// The name of the repeated node or link.
        what: String,
    },
    /// A fault has no target.
    #[error("fault {id}: expected at least one {what}, found none")]
    Nothing {
        /// The offending fault's id.
        id: u64,
        /// What the fault must name: `node` or `link`.
        what: &'static str,
    },
    /// A fault lists a link from a node to itself.
    #[error("fault {id}: expected links between different nodes, found {link}")]
    SelfLink {
        /// The offending fault's id.
        id: u64,
        /// The offending link.
        link: Link,
    },
    /// A fault's parameters are invalid.
    #[error("fault {id}: {why}")]
    Settings {
        /// The offending fault's id.
        id: u64,
        /// What was expected.
        why: String,
    },
    /// So many disks are corrupted that an intact majority is not guaranteed.
    #[error("fault {id}: {why}")]
    Damage {
        /// The id of the first fault that exceeds the limit.
        id: u64,
        /// How many nodes would be corrupted, and how many are allowed.
        why: CorruptionLimitError,
    },
    /// A fault targets the node that fired its trigger, but has no trigger.
    #[error("fault {id}: expected a trigger, because the fault targets the `trigger` role")]
    Trigger {
        /// The offending fault's id.
        id: u64,
    },
}

/// More nodes have damaged data than the target tolerates.
#[derive(Clone, Debug, Error, PartialEq)]
#[error(
    "this would leave corrupt data on up to {damaged} of {nodes} nodes; expected at most {max_damaged} (a \
     minority, unless the target file sets `damaged_nodes`)"
)]
pub struct CorruptionLimitError {
    damaged: usize,
    nodes: u16,
    max_damaged: u16,
}

/// The schedule was created for a different cluster size.
#[derive(Clone, Debug, Error, PartialEq)]
pub enum SizeMismatch {
    /// A fault names a node that does not exist.
    #[error(
        "the schedule was created for {made_for} nodes: fault {fault} refers to {node}, but the \
         cluster has only n1 to n{nodes}"
    )]
    NoSuchNode {
        /// The cluster size that the schedule was created for.
        made_for: u16,
        /// The offending fault's id.
        fault: u64,
        /// The nonexistent node.
        node: NodeId,
        /// The cluster size.
        nodes: u16,
    },
    /// All referenced nodes exist, but the faults assume a different cluster size, so a partition into
    /// halves, for example, would be uneven.
    #[error(
        "the schedule was created for {made_for} nodes, but the cluster has {nodes}; run it with \
         {made_for} nodes, or generate a new one"
    )]
    Size {
        /// The cluster size that the schedule was created for.
        made_for: u16,
        /// The cluster size.
        nodes: u16,
    },
}

impl Schedule {
    /// Validates the schedule.
    ///
    /// # Errors
    /// Fails at the first invalid fault, and names it.
    pub fn check(&self) -> Result<(), ValidationError> {
        if self.version != Self::VERSION {
            return Err(ValidationError::Version(self.version));
        }
        if self.nodes == 0 {
            return Err(ValidationError::NoNodes);
        }
        if let Some(found) = self.leader.filter(|leader| leader.number() > self.nodes) {
            return Err(ValidationError::Leader { nodes: self.nodes, found });
        }
        let mut previous_ms = 0;
        for (expected, fault) in (0..).zip(&self.faults) {
            fault.check(expected, previous_ms, self.nodes)?;
            previous_ms = fault.at_ms;
        }
        check_damage(self, None).map_err(|(timed, why)| ValidationError::Damage { id: timed.id, why })
    }

    /// Checks that the schedule was created for a cluster of this size.
    ///
    /// # Errors
    /// Fails if the sizes differ. The error identifies the first fault that refers to a nonexistent node, if
    /// any.
    pub fn check_fits(&self, nodes: u16) -> Result<(), SizeMismatch> {
        if self.nodes == nodes {
            return Ok(());
        }
        let made_for = self.nodes;
        for timed in &self.faults {
            if let Some(node) = timed.fault.nodes().into_iter().find(|node| node.number() > nodes) {
                return Err(SizeMismatch::NoSuchNode { made_for, fault: timed.id, node, nodes });
            }
        }
        Err(SizeMismatch::Size { made_for, nodes })
    }
}

impl TimedFault {
    /// Validates one fault. It must have the `expected` id, and must not start before `previous_ms`.
    pub(crate) fn check(&self, expected: u64, previous_ms: u64, nodes: u16) -> Result<(), ValidationError> {
        let id = self.id;
        let at_ms = self.at_ms;
        let for_ms = self.for_ms;
        if id != expected {
            return Err(ValidationError::Id { expected, found: id });
        }
        if at_ms < previous_ms {
            return Err(ValidationError::Order { id, at_ms, previous_ms });
        }
        if for_ms == 0 || at_ms.checked_add(for_ms).is_none() {
            return Err(ValidationError::Duration { id, for_ms });
        }
        let delay_ms = self.trigger_delay_ms;
        if delay_ms >= for_ms || (delay_ms > 0 && self.trigger.is_none()) {
            return Err(ValidationError::Delay { id, delay_ms, for_ms });
        }
        if self.trigger.is_none() && self.fault.role() == Some(Role::Trigger) {
            return Err(ValidationError::Trigger { id });
        }
        if self.until.as_ref().is_some_and(|until| until.trigger == Self::MESSAGE) {
            let why = "until: the `message` trigger can start a fault, but cannot end one".to_owned();
            return Err(ValidationError::Settings { id, why });
        }
        if self.until.is_some() && self.fault.definition().ends_in_turn() {
            let why = format!(
                "`until` is not supported, because {} is healed one node at a time",
                self.fault.name()
            );
            return Err(ValidationError::Settings { id, why });
        }
        if let Some(until) = &self.until
            && until.count != 1
            && (until.count == 0 || !Self::COUNTED_TRIGGERS.contains(&until.trigger.as_str()))
        {
            let why = format!(
                "until: expected a count of 1, or a higher one for {}; found {} for {}",
                Self::COUNTED_TRIGGERS.join(" or "),
                until.count,
                until.trigger
            );
            return Err(ValidationError::Settings { id, why });
        }
        if self.requests > 0 && self.round != Some(crate::RoundPart::Next) {
            let why = "only the partition of a round can have `requests`".to_owned();
            return Err(ValidationError::Settings { id, why });
        }
        if let Some(part) = self.round {
            part.check(self).map_err(|why| ValidationError::Settings { id, why: why.to_owned() })?;
        }
        if self.trigger_node.is_some() && self.trigger.is_none() {
            let why = "trigger_node requires a trigger".to_owned();
            return Err(ValidationError::Settings { id, why });
        }
        let ends_at = self.until.as_ref().and_then(|until| until.node);
        match self
            .fault
            .nodes()
            .into_iter()
            .chain(ends_at)
            .chain(self.trigger_node)
            .chain(self.leader)
            .find(|node| node.number() > nodes)
        {
            Some(node) => Err(ValidationError::NoSuchNode { id, node, nodes }),
            None => self.fault.check(id),
        }
    }
}

impl Fault {
    /// Returns true if all referenced nodes exist in a cluster of this size.
    pub fn fits(&self, nodes: u16) -> bool {
        self.nodes().iter().all(|node| node.number() <= nodes)
    }

    /// Returns every node that the fault refers to.
    fn nodes(&self) -> BTreeSet<NodeId> {
        match self.targets() {
            Some(Targets::Nodes(nodes)) => nodes.iter().copied().collect(),
            _ => self.links().iter().flat_map(|link| [link.from, link.to]).collect(),
        }
    }

    /// Validates the fault's parameters, nodes and links.
    fn check(&self, id: u64) -> Result<(), ValidationError> {
        self.definition().check().map_err(|why| ValidationError::Settings { id, why: why.to_string() })?;
        match self.targets() {
            Some(Targets::Nodes(nodes)) => return check_list(id, nodes, "node"),
            // The role is resolved when the fault begins.
            _ if self.role().is_some() => return Ok(()),
            _ if matches!(self, Self::Partition(partition) if partition.waits_for_message()) => return Ok(()),
            _ => {}
        }
        check_list(id, self.links(), "link")?;
        match self.links().iter().find(|link| link.from == link.to) {
            Some(link) => Err(ValidationError::SelfLink { id, link: *link }),
            None => Ok(()),
        }
    }
}

/// Checks that a list is not empty and has no duplicates.
fn check_list<T: Copy + Ord + ToString>(
    id: u64,
    list: &[T],
    what: &'static str,
) -> Result<(), ValidationError> {
    if list.is_empty() {
        return Err(ValidationError::Nothing { id, what });
    }
    let mut seen = BTreeSet::new();
    match list.iter().find(|item| !seen.insert(**item)) {
        Some(item) => Err(ValidationError::Twice { id, what: item.to_string() }),
        None => Ok(()),
    }
}

/// The maximum delay, in milliseconds: one hour.
pub(crate) const MAX_DELAY_MS: u64 = 3_600_000;

/// Checks that a probability is between 0 and 1.
pub(crate) fn probability(found: f64) -> Result<(), ParameterError> {
    match (0.0..=1.0).contains(&found) {
        true => Ok(()),
        false => Err(ParameterError::Probability { found }),
    }
}

/// Checks that at most `max_damaged` nodes are damaged, by default a minority. Each fault that targets a role is
/// assumed to damage a different node.
pub(crate) fn check_damage(
    schedule: &Schedule,
    max_damaged: Option<u16>,
) -> Result<(), (&TimedFault, CorruptionLimitError)> {
    let nodes = schedule.nodes;
    let max_damaged = max_damaged.unwrap_or(schedule.nodes.saturating_sub(1) / 2);
    let mut named = BTreeSet::<NodeId>::new();
    let mut roles = 0;
    for timed in &schedule.faults {
        if !timed.fault.is_lasting() {
            continue;
        }
        match timed.fault.targets() {
            Some(Targets::Nodes(hit)) => named.extend(hit),
            Some(Targets::Role(_)) => roles += 1,
            None => continue,
        }
        let damaged = (named.len() + roles).min(nodes.into());
        if damaged > max_damaged.into() {
            return Err((timed, CorruptionLimitError { damaged, nodes, max_damaged }));
        }
    }
    Ok(())
}
