//! Assigns operations to rows, one row per client. When a process has ended, a later process takes its row, so there
//! are only as many rows as clients at one time.

use std::collections::{BTreeSet, HashMap};

use ordalia_history::{Operation, Process};

/// The row of each operation, from 0.
pub(super) fn rows(operations: &[Operation]) -> Vec<usize> {
    let mut last: HashMap<Process, usize> = HashMap::new();
    for (at, operation) in operations.iter().enumerate() {
        last.insert(operation.process, at);
    }
    let mut row_of = HashMap::new();
    let mut free = BTreeSet::new();
    let mut rows = 0;
    // Rows of processes whose last operation was invoked, with the event of its completion.
    let mut ending: Vec<(u64, usize)> = Vec::new();
    let mut found = Vec::with_capacity(operations.len());
    for (at, operation) in operations.iter().enumerate() {
        let row = *row_of.entry(operation.process).or_insert_with(|| {
            ending.retain(|(end, row)| {
                let is_busy = *end > operation.invoke_index;
                if !is_busy {
                    free.insert(*row);
                }
                is_busy
            });
            free.pop_first().unwrap_or_else(|| {
                rows += 1;
                rows - 1
            })
        });
        if last.get(&operation.process) == Some(&at) {
            // An operation that never completed frees its row at once: its bar fades out soon.
            ending.push((operation.complete_index.unwrap_or(operation.invoke_index), row));
        }
        found.push(row);
    }
    found
}

#[cfg(test)]
mod tests {
    use ordalia_history::{Outcome, Value};

    use super::*;

    fn operation(process: u64, invoke_index: u64, complete_index: Option<u64>) -> Operation {
        Operation {
            process: Process::Client(process),
            f: "read".into(),
            key: None,
            input: Value::Null,
            output: Value::Null,
            outcome: Outcome::Ok,
            error: None,
            node: None,
            invoked_ns: invoke_index,
            intended_ns: None,
            completed_ns: complete_index,
            invoke_index,
            complete_index,
        }
    }

    #[test]
    fn rows_are_reused_without_overlap() {
        let operations = [
            operation(1, 0, Some(2)),
            operation(2, 1, Some(5)),
            // Process 1 has ended. Process 2 has not: it invokes again at event 8.
            operation(3, 3, Some(4)),
            operation(4, 6, None),
            operation(2, 8, Some(9)),
            operation(5, 10, Some(11)),
        ];
        assert_eq!(rows(&operations), [0, 1, 0, 0, 1, 0]);
    }
}
