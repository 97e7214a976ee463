//! The most common error of a history in which most operations have one. It is the likely cause of an unknown verdict.

use std::collections::BTreeMap;

use ordalia_history::verdict::text::{abridge, count, many, one_line};
use ordalia_history::{EventType, OpError, Operations};

use crate::check::Check;

#[derive(Default)]
struct Tally {
    operations: u64,
    /// For each kind of error, its number and its first example. Messages often differ only in a key or a time.
    errors: BTreeMap<String, (u64, OpError)>,
}

impl Tally {
    fn add(&mut self, error: Option<&OpError>) {
        self.operations += 1;
        if let Some(error) = error {
            self.errors.entry(error.kind.clone()).or_insert_with(|| (0, error.clone())).0 += 1;
        }
    }

    fn note(&self, check: &Check) {
        let with_error: u64 = self.errors.values().map(|(number, _)| number).sum();
        let commonest = self.errors.values().max_by_key(|(number, _)| *number);
        if let Some((number, example)) = commonest
            && with_error > self.operations / 2
        {
            check.note(&format!(
                "the most common error ({} of {}) is {}",
                count(*number),
                many(self.operations, "operation"),
                abridge(&one_line(&example.to_string()), 200)
            ));
        }
    }
}

/// Notes the most common error of the clients' operations, if most have an error.
pub fn note_in(check: &Check, operations: Operations<'_>) {
    let mut tally = Tally::default();
    operations.find(&mut |_, operation| {
        if operation.is_client() {
            tally.add(operation.error.as_ref());
        }
        false
    });
    tally.note(check);
}

/// Like [`note_in`], for transactions. Their errors are not kept, so the file is read again, unless it is a pipe.
pub fn note_in_file(check: &Check) {
    if !check.file.is_file() {
        return;
    }
    let Ok((events, _)) = check.reader().read_packed(&check.file) else { return };
    let mut tally = Tally::default();
    let completions =
        events.iter().filter(|event| event.process.is_client() && event.kind != EventType::Invoke);
    for event in completions {
        tally.add(event.error.as_ref());
    }
    tally.note(check);
}
