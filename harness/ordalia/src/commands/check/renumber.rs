//! Names the events in a verdict as the file does. Checkers know them only by their position after sorting.

use ordalia_checker::Judgement;
use ordalia_history::verdict::Part;
use ordalia_history::{Numbering, Value};

/// Replaces the indices of events in the findings, and in the details of linearizability.
pub fn renumber(judgement: &mut Judgement, numbering: &Numbering) {
    let renumber = |index: &mut u64| *index = numbering.of(*index);
    for finding in &mut judgement.findings {
        finding.facts.operations.iter_mut().chain(&mut finding.facts.wrong).for_each(renumber);
        for part in &mut finding.message {
            match part {
                Part::Events { invoke, complete } => {
                    std::iter::once(invoke).chain(complete).for_each(renumber)
                }
                Part::Event(index) | Part::AtEvent(index) => renumber(index),
                _ => {}
            }
        }
    }
    let renumber = |index: &mut Value| *index = index.as_u64().map(|index| numbering.of(index)).into();
    let renumber_operation = |operation: &mut Value| {
        for name in ["invoke_index", "complete_index"] {
            operation.get_mut(name).into_iter().for_each(renumber);
        }
    };
    for (name, detail) in &mut judgement.details {
        match (name.as_str(), detail) {
            ("operation" | "since", operation) => renumber_operation(operation),
            ("concurrent", Value::Array(operations)) => operations.iter_mut().for_each(renumber_operation),
            ("linearized", Value::Array(indices)) => indices.iter_mut().for_each(renumber),
            _ => {}
        }
    }
}
