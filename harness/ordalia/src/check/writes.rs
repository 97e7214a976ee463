//! What the writes to registers have returned. Models do not look at it, but it may be the value that was replaced.

use crate::check::Source;
use std::collections::{HashMap, HashSet};
use std::mem::discriminant;
use std::path::Path;

use crate::Error;
use anyhow::anyhow;
use ordalia_checker::History;
use ordalia_history::verdict::text::value;
use ordalia_history::{Operation, Operations, Outcome, Value};

use super::appends;
use super::results::has_result;

/// The models in which a write returns nothing, and that have `swap`.
pub const MODELS: [&str; 4] = ["register", "cas-register", "kv", "kv-append"];

const WRITES: [&str; 3] = ["write", "put", "set"];

fn is_write(operation: &Operation) -> bool {
    operation.is_client() && WRITES.contains(&operation.f.as_str())
}

/// Whether a cas has returned another pair than its argument.
fn is_other_cas(operation: &Operation) -> bool {
    operation.f == "cas" && operation.output.get(1).is_some() && operation.output != operation.input
}

/// Whether there is anything to [`interpret`].
pub fn have_results(operations: Operations<'_>) -> bool {
    let has_any =
        |operation: &Operation| is_other_cas(operation) || operation.f != "cas" && has_result(operation);
    operations.find_result(&[&WRITES[..], &["append", "cas"]].concat(), &has_any).is_some()
}

/// Turns writes into swaps if they return the values that they replace, and appends that return values into cas operations.
///
/// # Errors
/// Fails if a result may be an outcome, or contradicts its invocation.
pub fn interpret(
    file: &Path,
    history: &mut History,
    initial: Option<&Value>,
    source: &mut Source,
) -> Result<(), Error> {
    appends::interpret(&mut history.operations, initial, source);
    let ok = || history.operations.iter().filter(|operation| operation.outcome == Outcome::Ok);
    let location = |operation: &Operation| {
        source.lines.location(file, operation.complete_index.unwrap_or(operation.invoke_index))
    };
    let differs = |operation: &Operation| {
        anyhow!(
            "{}: expected the {} of {} that was invoked, found {}",
            location(operation),
            operation.f,
            value(&operation.input),
            value(&operation.output)
        )
    };

    // If the file has no separate output field, a cas completion must echo its invocation's pair.
    let has_outputs = source.reading.used.values().any(|ours| *ours == "output");
    if let Some(cas) = ok().find(|operation| is_other_cas(operation))
        && !has_outputs
    {
        return Err(differs(cas).into());
    }

    // Writes that return the values that they replace also observe the register, so they are checked as swaps.
    let results: Vec<&Operation> =
        ok().filter(|operation| is_write(operation) && has_result(operation)).collect();
    let Some(first) = results.first() else { return Ok(()) };
    if are_replaced_values(&history.operations, &results, initial) {
        let is_swap = |operation: &&mut Operation| {
            is_write(operation)
                && operation.outcome == Outcome::Ok
                && (finds_nothing(operation, initial) || has_result(operation))
        };
        for write in history.operations.iter_mut().filter(is_swap) {
            write.f = "swap".into();
        }
        source.notice(
            "writes return previously written values, so each is checked as a swap, which returns the \
             value it replaces",
        );
        return Ok(());
    }

    // If the reader had to assume that operations were ok, a result without digits may really be an outcome.
    let is_word = |operation: &&&Operation| {
        operation.output.as_str().is_some_and(|text| !text.contains(|letter: char| letter.is_ascii_digit()))
    };
    if let Some(write) = results.iter().find(is_word)
        && source.reading.assumed_ok > 0
    {
        let location = location(write);
        let word = value(&write.output);
        return Err(Error::usage(format!(
            "{location}: the result {word} of a {} looks like an outcome; specify its meaning with \
             --rename WORD=ok, WORD=fail or WORD=info",
            write.f
        )));
    }

    // If the other writes echo their arguments, a different result of the same type is probably an error in
    // the file.
    let echoes = ok().filter(|operation| is_write(operation) && operation.output == operation.input).count();
    let is_like_argument = discriminant(&first.input) == discriminant(&first.output);
    if !has_outputs && is_like_argument && results.len() <= echoes.max(1) {
        return Err(differs(first).into());
    }
    Ok(())
}

/// Whether a write has returned nil, or the empty string that its key begins with.
fn finds_nothing(write: &Operation, initial: Option<&Value>) -> bool {
    write.output.is_null() || write.output == "" && Some(&write.output) == initial
}

/// Whether these results are values that their keys had, and not revisions or counts that happen to be equal to some.
fn are_replaced_values(operations: &[Operation], results: &[&Operation], initial: Option<&Value>) -> bool {
    let mut written = HashMap::new();
    for operation in operations.iter().filter(|operation| is_write(operation) || operation.f == "cas") {
        written
            .entry((
                &operation.key,
                if operation.f == "cas" { &operation.input[1] } else { &operation.input },
            ))
            .or_insert(operation.invoke_index);
    }
    let was_written = |operation: &&&Operation| {
        Some(&operation.output) == initial
            || written
                .get(&(&operation.key, &operation.output))
                .is_some_and(|at| Some(*at) < operation.complete_index)
    };
    let held = results.iter().filter(was_written).count();
    // The first write to a key finds nothing, or a value of which the history does not know.
    let has_first = operations.iter().any(|operation| {
        is_write(operation) && operation.outcome == Outcome::Ok && finds_nothing(operation, initial)
    });
    let keys: HashSet<_> = results.iter().map(|operation| &operation.key).collect();
    let vary = results.iter().any(|operation| operation.output != results[0].output);
    2 * held >= results.len() && (has_first || vary && held + keys.len() >= results.len())
}
