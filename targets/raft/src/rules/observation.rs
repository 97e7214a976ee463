//! Runs one node step under the monitor.

use ordalia_node::{Effect, InvariantViolation};

use super::Monitor;
use super::cause::Cause;
use super::step::{State, Step};
use crate::event::Work;
use crate::{Cx, Raft, StateMachine};

impl Monitor {
    /// Runs one node step and checks it against the rules.
    ///
    /// # Errors
    /// Fails if the node broke a rule, after which the monitor's state no longer matches the node's.
    pub fn step<S: StateMachine>(
        &mut self,
        raft: &mut Raft<S>,
        work: Work<S>,
        cx: &mut Cx<'_, S>,
    ) -> Result<(), InvariantViolation> {
        let (from, cause) = Cause::new(&work, raft.id, &raft.log, &raft.role);
        let earlier = cx.out.as_slice().len();
        raft.handle(work, cx);
        let effects = &cx.out.as_slice()[earlier..];
        let step =
            Step { raft, now: cx.now(), from, cause, before: self.state, after: State::new(raft), effects };
        let is_rejected = matches!(effects, [Effect::Trace { event: "reject-message", .. }]);
        let outcome = if is_rejected { Ok(()) } else { self.check(&step) };
        self.state = step.after;
        outcome.or_else(|InvariantViolation { invariant, facts }| {
            let node = raft.id;
            let role = step.before.role;
            let term = step.before.term;
            let cause = step.cause.describe(from);
            invariant.violated(format!("{node}, {role} in term {term}, handled {cause} and {facts}"))
        })
    }
}
