//! Checks the invariants of the nodes after every step that changed a node, and takes over what nodes assert.

use ordalia_history::nanos;
use ordalia_history::verdict::{Finding, message, wording};
use ordalia_node::process::{Effects, Process, Program};
use ordalia_node::{Env, Invariant, InvariantViolation, NodeId};
use ordalia_store::record::ASSERTIONS;

use super::World;
use super::invariants::Nodes;
use super::node::SimNode;
use crate::panics::guarded;

/// The property of findings about the harness itself.
const HARNESS: &str = "harness";

impl SimNode {
    /// The node as it would start from its disk.
    fn recovered_node(&self, program: &dyn Program) -> Option<Box<dyn Process>> {
        let recovered = self.disk.recover()?;
        let start = || program.start(&self.config, recovered, &mut Env::new(0), &mut Effects::new());
        // A node that does not start is reported when it is restarted.
        guarded(start).ok()?.ok()
    }
}

impl World<'_> {
    /// Checks all invariants after a step of this node. If the node has state that is not durable yet, they are
    /// checked after the write. A violation ends the run.
    pub(super) fn check_invariants(&mut self, changed: NodeId) {
        let is_writing = self.nodes[changed.index()].disk.needs_sync();
        if self.stop_reason.is_some() || is_writing || self.invariants.list.is_empty() {
            return;
        }
        if let Err(violation) = self.check_each(true, |invariant, nodes| invariant.check(nodes, changed)) {
            let InvariantViolation { invariant, facts } = violation;
            self.end_violated(invariant.name, &facts, Some(&invariant.rule()), Some(changed));
        }
    }

    /// Runs the cluster until it has reached what it must reach eventually. It has the time limit for liveness.
    pub(super) fn check_end(&mut self) {
        self.invariants.has_ended = self.stop_reason.is_none();
        let check = |world: &mut Self| world.check_each(false, |invariant, nodes| invariant.check_end(nodes));
        self.wait_until(nanos(self.settings.plan.liveness()), |world| check(world).is_ok());
        if self.stop_reason.is_none()
            && let Err(InvariantViolation { invariant, facts }) = check(self)
        {
            self.end_violated(invariant.name, &facts, Some(&invariant.rule()), None);
        }
    }

    /// Returns the first violation. An invariant that panics ends the run.
    fn check_each(
        &mut self,
        only_durable: bool,
        check: impl Fn(&mut Invariant<dyn Process>, &Nodes<'_>) -> Result<(), InvariantViolation>,
    ) -> Result<(), InvariantViolation> {
        let list = &mut self.invariants.list;
        let nodes = Nodes { all: &self.nodes, only_durable, now_ns: self.now_ns };
        let mut checked = 0;
        let outcome = guarded(|| {
            list.iter_mut().enumerate().try_for_each(|(index, invariant)| {
                checked = index;
                check(invariant, &nodes)
            })
        });
        outcome.unwrap_or_else(|panic| {
            let names: Vec<&str> = self.invariants.list[checked].infos.iter().map(|info| info.name).collect();
            let text = format!("the {} check itself failed, not the target: {panic}", names.join(", "));
            self.end_with(
                self.finding(HARNESS, "invariant-panicked", &text, None),
                "an invariant panicked".to_owned(),
            );
            Ok(())
        })
    }

    /// After a crash, the invariants must hold for the durable state of the node.
    pub(super) fn check_after_crash(&mut self, crashed: NodeId) {
        if !self.invariants.list.is_empty() {
            let node = &mut self.nodes[crashed.index()];
            node.after_crash = node.recovered_node(self.program);
            self.check_invariants(crashed);
        }
    }

    /// Collects what a node asserted in its last step. A violated assertion ends the run.
    pub(super) fn take_asserted(&mut self, id: NodeId) {
        let running = self.nodes[id.index()].running().filter(|running| running.env.has_asserted());
        let Some(running) = running else { return };
        for asserted in running.env.take_asserted() {
            let assertion = asserted.assertion();
            let is_checked = self.settings.checks(&asserted.message) && self.stop_reason.is_none();
            if assertion.is_violated() && !is_checked {
                continue;
            }
            if let Some((facts, rule)) = asserted.violation() {
                self.end_violated(&asserted.message, facts, rule, Some(id));
                continue;
            }
            self.assertions.add(&asserted.message, assertion);
            if assertion.is_violated() {
                let finding = self.finding(ASSERTIONS, &asserted.message, &asserted.describe(id), Some(id));
                self.end_with(finding, format!("an assertion failed on {id}"));
            }
        }
    }

    /// Ends the run because an invariant is violated. `node` took the step that violated it.
    fn end_violated(&mut self, invariant: &str, facts: &str, rule: Option<&str>, node: Option<NodeId>) {
        let finding = Finding {
            rule: rule.map(str::to_owned),
            ..self.finding(invariant, Finding::GENERIC_KIND, facts, node)
        };
        self.end_with(finding, format!("invariant {invariant} was violated"));
    }

    /// A violation at the present time.
    fn finding(&self, property: &str, kind: &str, text: &str, node: Option<NodeId>) -> Finding {
        let node = node.map(|node| wording::node(&node.to_string()));
        Finding::violation(property, kind, message!("at {} {text}", wording::at(self.load_ns())).with(node))
    }

    /// Ends the run with a finding.
    fn end_with(&mut self, finding: Finding, why: String) {
        self.stop_reason = Some(why);
        self.invariants.violation = Some(finding);
    }
}
