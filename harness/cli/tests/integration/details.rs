//! No code may read the details of a judgement by name: a renamed detail would then go unnoticed. `Judgement::get` is typed.

use std::fs;
use std::path::Path;

use crate::support::{ROOT, sources, without_tests};

/// The files that may use a field named `details`, with the reason.
const ALLOWED: [(&str, &str); 5] = [
    ("history/src/verdict/judgement.rs", "it defines the map"),
    ("report/src/page/details.rs", "it displays all details, whatever their names are"),
    ("campaign/src/junit.rs", "a test case has details too"),
    ("cli/src/commands/batch/junit.rs", "a test case has details too"),
    ("node/src/assertion.rs", "an assertion has details too"),
];

/// Whether a line accesses a field named `details`, as opposed to a method or a variable.
fn accesses_details(line: &str) -> bool {
    line.match_indices(".details").any(|(at, found)| {
        let rest = &line[at + found.len()..];
        !line[..at].ends_with('.')
            && !rest.starts_with(|next: char| next == '(' || next == '_' || next.is_alphanumeric())
    })
}

#[test]
fn details_are_read_only_through_their_types() {
    let mut files = Vec::new();
    for directory in ["harness", "workloads", "targets"] {
        sources(&Path::new(ROOT).join(directory), &mut files);
    }
    files.retain(|file| file.extension().is_some_and(|extension| extension == "rs"));
    files.retain(|file| !ALLOWED.iter().any(|(allowed, _)| file.ends_with(allowed)));
    assert!(files.len() > 200, "{}", files.len());

    let mut found = Vec::new();
    for file in &files {
        let text = fs::read_to_string(file).unwrap();
        // Tests may check the format of `verdict.json`.
        for (at, line) in without_tests(&text).lines().enumerate() {
            if accesses_details(line) && !line.trim_start().starts_with("//") {
                found.push(format!("{}:{}: {}", file.display(), at + 1, line.trim()));
            }
        }
    }
    assert!(found.is_empty(), "use Judgement::get with a shared struct:\n{}", found.join("\n"));
}
