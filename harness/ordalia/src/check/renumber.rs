//! Names the events and processes in a verdict as the file does. Checkers know events only by their position after sorting.

use ordalia_checker::Judgement;
use ordalia_history::{Numbering, Process, Value};
use serde_json::Map;

/// Replaces the indices of events and adds the names of processes, in the findings, and in the details of linearizability.
pub fn renumber(judgement: &mut Judgement, numbering: &Numbering) {
    for finding in &mut judgement.findings {
        finding.renumber(numbering);
    }
    let renumber = |index: &mut Value| *index = index.as_u64().map(|index| numbering.number(index)).into();
    let renumber_operation = |operation: &mut Value| {
        for name in ["invoke_index", "complete_index"] {
            operation.get_mut(name).into_iter().for_each(renumber);
        }
        if let Some(name) =
            operation["process"].as_u64().and_then(|number| numbering.name(Process::Client(number)))
        {
            operation["process_name"] = name.into();
        }
    };
    if numbering.lacks_times {
        remove_times(&mut judgement.details);
    }
    for (name, detail) in &mut judgement.details {
        match (name.as_str(), detail) {
            ("operation" | "since", operation) => renumber_operation(operation),
            ("concurrent", Value::Array(operations)) => operations.iter_mut().for_each(renumber_operation),
            ("linearized", Value::Array(indices)) => indices.iter_mut().for_each(renumber),
            _ => {}
        }
    }
}

/// Removes the times and latencies that were computed from the positions of events.
fn remove_times(details: &mut Map<String, Value>) {
    details.retain(|name, _| !name.ends_with("_ns"));
    if let Some(operation) = details.get_mut("operation").and_then(Value::as_object_mut) {
        remove_times(operation);
    }
}
