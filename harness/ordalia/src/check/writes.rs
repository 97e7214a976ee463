//! What the writes to registers have returned. Models do not look at it, but it may be the value that was replaced.

use crate::check::Source;
use std::collections::{HashMap, HashSet};
use std::mem::discriminant;
use std::path::Path;

use crate::Failure;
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
fn is_other_cas(one: &Operation) -> bool {
    one.f == "cas" && one.output.get(1).is_some() && one.output != one.input
}

/// Whether there is anything to [`interpret`].
pub fn have_results(operations: Operations<'_>) -> bool {
    let has_any = |one: &Operation| is_other_cas(one) || one.f != "cas" && has_result(one);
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
) -> Result<(), Failure> {
    appends::interpret(&mut history.operations, initial, source);
    let ok = || history.operations.iter().filter(|one| one.outcome == Outcome::Ok);
    let location =
        |one: &Operation| source.lines.location(file, one.complete_index.unwrap_or(one.invoke_index));
    let differs = |one: &Operation| {
        anyhow!(
            "{}: expected the {} of {} that was invoked, found {}",
            location(one),
            one.f,
            value(&one.input),
            value(&one.output)
        )
    };
    let has_outputs = source.reading.used.values().any(|ours| *ours == "output");
    if let Some(cas) = ok().find(|one| is_other_cas(one)).filter(|_| !has_outputs) {
        return Err(differs(cas).into());
    }
    let results: Vec<&Operation> = ok().filter(|one| is_write(one) && has_result(one)).collect();
    let Some(first) = results.first() else { return Ok(()) };
    if are_replaced_values(&history.operations, &results, initial) {
        let is_swap = |one: &&mut Operation| {
            is_write(one) && one.outcome == Outcome::Ok && (finds_nothing(one, initial) || has_result(one))
        };
        for write in history.operations.iter_mut().filter(is_swap) {
            write.f = "swap".into();
        }
        source.notice("writes return values that were written before, so each is checked as a swap, which returns the value that it replaces",
        );
        return Ok(());
    }
    let is_word = |one: &&&Operation| {
        one.output.as_str().is_some_and(|text| !text.contains(|letter: char| letter.is_ascii_digit()))
    };
    if let Some(write) = results.iter().find(is_word).filter(|_| source.reading.assumed_ok > 0) {
        let location = location(write);
        let word = value(&write.output);
        return Err(Failure::usage(format!(
            "{location}: the result {word} of a {} looks like an outcome; --rename WORD=ok, WORD=fail or WORD=info says what it means",
            write.f
        )));
    }
    let echoes = ok().filter(|one| is_write(one) && one.output == one.input).count();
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
    for one in operations.iter().filter(|one| is_write(one) || one.f == "cas") {
        written
            .entry((&one.key, if one.f == "cas" { &one.input[1] } else { &one.input }))
            .or_insert(one.invoke_index);
    }
    let was_written = |one: &&&Operation| {
        Some(&one.output) == initial
            || written.get(&(&one.key, &one.output)).is_some_and(|at| Some(*at) < one.complete_index)
    };
    let held = results.iter().filter(was_written).count();
    // The first write to a key finds nothing, or a value of which the history does not know.
    let has_first = operations
        .iter()
        .any(|one| is_write(one) && one.outcome == Outcome::Ok && finds_nothing(one, initial));
    let keys: HashSet<_> = results.iter().map(|one| &one.key).collect();
    let vary = results.iter().any(|one| one.output != results[0].output);
    2 * held >= results.len() && (has_first || vary && held + keys.len() >= results.len())
}
