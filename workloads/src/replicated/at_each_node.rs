//! Applies `set-full` to each node's replica.

use std::borrow::Cow;
use std::collections::BTreeSet;

use ordalia_checker::properties::SetFull;
use ordalia_checker::{Budget, Checker, HistoryView, Judgement, Metric, MetricInputs, message, wording};
use ordalia_history::{Name, Operation, Value};

use super::final_reads;

/// Checks each node as a set: every broadcast or add adds an element, and the reads on the node return it.
///
/// Only nodes that were read after all messages had time to arrive are checked. A node with a damaged disk may not run
/// then.
pub(super) struct PerNodeChecker(pub SetFull);

impl Checker for PerNodeChecker {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn is_about_time(&self, finding: &ordalia_history::verdict::Finding) -> bool {
        finding.kind == "lost"
    }

    fn relies_on_recovery(&self, finding: &ordalia_history::verdict::Finding) -> bool {
        finding.kind == "lost"
    }

    fn metrics(&self, run: &MetricInputs<'_>) -> Vec<Metric> {
        [super::stable_latency::metrics(run), super::spread::metrics(run)].concat()
    }

    fn judge(&self, history: &HistoryView<'_>, _: &Budget) -> Judgement {
        let nodes: BTreeSet<&Name> =
            final_reads(&history.operations).filter_map(|read| read.node.as_ref()).collect();
        let at = |operation: &Operation, node: &Name| {
            let key = Some(Value::from(node.as_str()));
            Operation { key, ..operation.clone() }
        };
        let operations = history.operations.iter().flat_map(|operation| match operation.f.as_str() {
            "broadcast" | "add" => nodes.iter().map(|node| at(operation, node)).collect(),
            "read" => nodes
                .iter()
                .filter(|of| operation.node.as_ref() == Some(**of))
                .map(|of| at(operation, of))
                .collect(),
            _ => Vec::new(),
        });
        let view = HistoryView { events: history.events, operations: Cow::Owned(operations.collect()) };
        let add = if history.operations.iter().any(|operation| operation.f == "broadcast") {
            "broadcast"
        } else {
            "add"
        };
        let mut judgement = self.0.judge_copies(add, &view);
        for finding in &mut judgement.findings {
            // The keys are nodes here.
            if let Some(Value::String(name)) = finding.facts.key.take() {
                let view = message!("as seen by {}: ", wording::node(&name));
                finding.message.splice(..1, view.parts);
            }
        }
        judgement
    }
}

#[cfg(test)]
mod tests {
    use ordalia_checker::History;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_value_counts_once_however_many_nodes_lack_it() {
        let broadcasts = [1, 2, 3].map(|value| (0, "broadcast", "n1", json!(value)));
        let reads = [("n1", json!([1, 2])), ("n2", json!([1, 9])), ("n3", json!([1, 9]))]
            .map(|(node, values)| (super::super::CONVERGE_NS, "read", node, values));
        let steps =
            broadcasts.into_iter().chain(reads).flat_map(|step| [("invoke", step.clone()), ("ok", step)]);
        let events = (0_u64..).zip(steps).map(|(index, (kind, (ns, f, node, value)))| {
            let event = json!({
                "index": index, "time": ns + index, "process": 0, "type": kind, "f": f, "node": node, "value": value,
            });
            serde_json::from_value(event).unwrap()
        });
        let history = History::new(events.collect()).unwrap();
        let details = json!(PerNodeChecker(SetFull::default()).check(&history, &Budget::default()));
        assert_eq!((&details["lost_count"], &details["made_up_count"]), (&json!(2), &json!(1)));
        let elements = json!({"attempted": 3, "acknowledged": 3, "stable": 1, "never_read": 0, "reads": 3});
        assert_eq!(details["elements"], elements);
    }
}
