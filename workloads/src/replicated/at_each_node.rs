//! `set-full` for the copy at each node.

use std::borrow::Cow;
use std::collections::BTreeSet;

use ordalia_checker::properties::SetFull;
use ordalia_checker::{Budget, Checker, Judgement, Measured, Metric, Scope, View, message, wording};
use ordalia_history::{Name, Operation, Value};

use super::final_reads;

/// Checks each node as a set: every broadcast or add adds an element, and the reads on the node return it.
///
/// Only nodes that were read after all messages had time to arrive are checked. A node with a damaged disk may not run
/// then, and if there are more nodes than threads, some have no client.
pub(super) struct AtEachNode(pub SetFull);

impl Checker for AtEachNode {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn is_about_time(&self, finding: &ordalia_history::verdict::Finding) -> bool {
        finding.kind == "lost"
    }

    fn scope(&self) -> Scope {
        Scope::Clients
    }

    fn metrics(&self, run: &Measured<'_>) -> Vec<Metric> {
        [super::stable_latency::metrics(run), super::spread::metrics(run)].concat()
    }

    fn judge(&self, seen: &View<'_>, _: &Budget) -> Judgement {
        let nodes: BTreeSet<&Name> =
            final_reads(&seen.operations).filter_map(|read| read.node.as_ref()).collect();
        let at = |one: &Operation, node: &Name| {
            let key = Some(Value::from(node.as_str()));
            Operation { key, ..one.clone() }
        };
        let operations = seen.operations.iter().flat_map(|one| match one.f.as_str() {
            "broadcast" | "add" => nodes.iter().map(|node| at(one, node)).collect(),
            "read" => {
                nodes.iter().filter(|of| one.node.as_ref() == Some(**of)).map(|of| at(one, of)).collect()
            }
            _ => Vec::new(),
        });
        let view = View { events: seen.events, operations: Cow::Owned(operations.collect()) };
        let add = if seen.operations.iter().any(|one| one.f == "broadcast") { "broadcast" } else { "add" };
        let mut judgement = self.0.judge_additions(add, &view);
        // This detail is about single nodes. The metrics have the stable latency of the cluster.
        judgement.details.remove("stable_latency_ns");
        for finding in &mut judgement.findings {
            // The keys are nodes here.
            if let Some(Value::String(name)) = finding.facts.key.take() {
                let view = message!("in the view of {}: ", wording::node(&name));
                finding.message.splice(..1, view.parts);
            }
        }
        judgement
    }
}
