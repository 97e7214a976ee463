//! Checks whether an order of the writes satisfies all constraints.

use std::collections::{BTreeMap, HashMap, VecDeque};

use super::constraints::{Constraint, ConstraintCause};
use super::traces::{Key, Traces};
use crate::wording::{actor, events, key_prefix, listed, show, wrong};
use crate::{FindingCollector, Message, components, message};

/// Reports the constraints that cannot be satisfied.
pub(super) fn judge(
    traces: &Traces<'_>,
    constraints: &[Vec<Constraint<'_>>],
    findings: &mut FindingCollector,
) {
    for (key, constraints) in traces.keys.iter().zip(constraints) {
        let order = Order { key, constraints };
        for constraint in constraints.iter().filter(|constraint| constraint.own && constraint.to.is_none()) {
            findings.broken("broken", || order.before_the_first(constraint));
        }
        let component = components::from_adjacency_lists(&order.successors(), |to| Some(*to));
        let within = |constraint: &Constraint<'_>| {
            constraint.to.is_some_and(|to| component[to] == component[constraint.from])
        };
        let mut cycles: BTreeMap<usize, &Constraint<'_>> = BTreeMap::new();
        for constraint in constraints.iter().filter(|constraint| constraint.own) {
            if within(constraint) {
                cycles.entry(component[constraint.from]).or_insert(constraint);
            } else if order.against_real_time(constraint) {
                findings.unknown("against-real-time", || order.reversed(constraint));
            }
        }
        // Components are numbered against the direction of the edges, so this reports the earliest cycle first.
        for constraint in cycles.into_values().rev() {
            findings.broken("broken", || order.cycle(constraint, &component));
        }
    }
}

/// The constraints on the writes to one key.
struct Order<'o, 'a> {
    key: &'o Key<'a>,
    constraints: &'o [Constraint<'a>],
}

impl Order<'_, '_> {
    fn successors(&self) -> Vec<Vec<usize>> {
        let mut next = vec![Vec::new(); self.key.writes.len()];
        for constraint in self.constraints {
            next[constraint.from].extend(constraint.to);
        }
        next
    }

    /// Whether the write that must come later was acknowledged before the other one was invoked.
    fn against_real_time(&self, constraint: &Constraint<'_>) -> bool {
        let Some(to) = constraint.to else { return false };
        let earlier = self.key.writes[to].operation;
        let later = self.key.writes[constraint.from].operation;
        let acknowledged = earlier.outcome == ordalia_history::Outcome::Ok;
        acknowledged && earlier.complete_index.is_some_and(|end| end < later.invoke_index)
    }

    fn before_the_first(&self, constraint: &Constraint<'_>) -> Message {
        let prefix = key_prefix(self.key.name);
        let why = self.why(constraint);
        message!("{}{}: the register reverted to its initial value", prefix, why)
    }

    fn reversed(&self, constraint: &Constraint<'_>) -> Message {
        let to = self.value(Some(constraint.to.expect("a reversed constraint orders two writes")));
        let prefix = key_prefix(self.key.name);
        let why = self.why(constraint);
        let from = self.value(Some(constraint.from));
        message!(
            "{}{}, although the write of {} was acknowledged before the write of {} began: this is a \
             violation if the store orders writes by real time",
            prefix,
            why,
            to,
            from
        )
    }

    /// Describes a shortest cycle with that constraint.
    fn cycle(&self, constraint: &Constraint<'_>, component: &[usize]) -> Message {
        let mut reasons = vec![self.why(constraint)];
        reasons
            .extend(self.path_back(constraint, component).into_iter().map(|constraint| self.why(constraint)));
        let prefix = key_prefix(self.key.name);
        message!("{}no ordering of the writes explains these observations: {}", prefix, listed_by(reasons))
    }

    /// A shortest path of constraints from the later version of `constraint` back to its earlier one.
    fn path_back(&self, constraint: &Constraint<'_>, component: &[usize]) -> Vec<&Constraint<'_>> {
        let Some(start) = constraint.to.filter(|to| *to != constraint.from) else { return Vec::new() };
        let mut leaving: HashMap<usize, Vec<&Constraint<'_>>> = HashMap::new();
        for constraint in self.constraints.iter().filter(|other| component[other.from] == component[start]) {
            leaving.entry(constraint.from).or_default().push(constraint);
        }
        let mut reached: HashMap<usize, &Constraint<'_>> = HashMap::new();
        let mut queue = VecDeque::from([start]);
        while let Some(version) = queue.pop_front() {
            for next in leaving.get(&version).into_iter().flatten() {
                let Some(to) = next.to.filter(|to| *to != start && !reached.contains_key(to)) else {
                    continue;
                };
                reached.insert(to, next);
                queue.push_back(to);
            }
        }
        let mut path = Vec::new();
        let mut at = constraint.from;
        while let Some(step) = reached.get(&at) {
            path.push(*step);
            at = step.from;
        }
        assert_eq!(at, start, "a constraint within a component lies on a cycle");
        path.reverse();
        path
    }

    fn value(&self, version: Option<usize>) -> Message {
        version.map_or("the initial value".into(), |version| show(self.key.writes[version].value))
    }

    /// `process 2 read 5 (events 3–4) and later read 3 (events 7–8)`
    fn why(&self, constraint: &Constraint<'_>) -> Message {
        let from = self.value(Some(constraint.from));
        let to = self.value(constraint.to);
        let did = |operation: &ordalia_history::Operation, value: Message| match operation.f.as_str() {
            "cas" => message!("used {} in a cas{}", value, events(operation)),
            "write" => message!("wrote {}{}", value, events(operation)),
            _ => message!("read {}{}", value, events(operation)),
        };
        match constraint.cause {
            ConstraintCause::Did(first, then) => {
                let later = did(then, to).with([wrong(then)]);
                message!("{} {} and later {}", actor(first), did(first, from), later)
            }
            ConstraintCause::ReadFrom { earlier, saw, then } => {
                let process = actor(then);
                let writer = actor(earlier);
                let had = did(earlier, from);
                let saw = events(saw);
                message!(
                    "{} {} before a write that {} read{}, and {} later {}",
                    writer,
                    had,
                    process.clone(),
                    saw,
                    process,
                    did(then, to)
                )
            }
        }
    }
}

/// Joins sentences, shortened.
fn listed_by(reasons: Vec<Message>) -> Message {
    let mut reasons = reasons.into_iter();
    let first = reasons.next().expect("a cycle has a constraint");
    if reasons.len() == 0 { first } else { message!("{}; but {}", first, listed(reasons)) }
}
