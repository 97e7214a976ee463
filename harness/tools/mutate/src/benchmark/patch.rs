//! Converts the bugs into mutants. The bug at index `i` becomes mutant `i + 1`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::path::Path;

use anyhow::Context;

use super::bugs::{Bug, Change};
use crate::crates::Source;
use crate::find::{ACTIVE, Edit, Mutant};

/// Returns the files that the bugs modify, along with their crate roots.
///
/// # Errors
/// Fails if a file cannot be read or no longer contains the expression that a bug replaces.
pub fn sources(workspace: &Path, bugs: &[Bug]) -> anyhow::Result<Vec<Source>> {
    let mut sources = BTreeMap::new();
    for (number, bug) in (1..).zip(bugs) {
        for change in &bug.changes {
            let (directory, _) = change.file.split_once("/src/").with_context(|| {
                format!("{}: expected a file in a crate's src directory, found {}", bug.name, change.file)
            })?;
            open(&mut sources, workspace, &format!("{directory}/src/lib.rs"))?.is_root = true;

            let source = open(&mut sources, workspace, &change.file)?;
            let edit = edit(&source.text, change).with_context(|| {
                let Change { file, function, original, .. } = change;
                format!("{}: expected `{original}` in the function {function} of {file}", bug.name)
            })?;
            source.edits.push((number, edit));
        }
    }

    // An expression must come before those within it.
    for source in sources.values_mut() {
        source.edits.sort_by_key(|(_, edit)| (edit.range.start, Reverse(edit.range.end)));
    }
    Ok(sources.into_values().collect())
}

/// Returns the source of a file, and reads it first if it is new.
fn open<'a>(
    sources: &'a mut BTreeMap<String, Source>,
    workspace: &Path,
    path: &str,
) -> anyhow::Result<&'a mut Source> {
    let source = match sources.remove(path) {
        Some(source) => source,
        None => {
            let text =
                fs::read_to_string(workspace.join(path)).with_context(|| format!("cannot read {path}"))?;
            Source { path: path.to_owned(), text, is_root: false, edits: Vec::new() }
        }
    };
    Ok(sources.entry(path.to_owned()).or_insert(source))
}

fn edit(text: &str, change: &Change) -> Option<Edit> {
    let range = locate(text, &change.function, &change.original)?;
    let above = &text[..range.start];
    let mutant = Mutant {
        file: change.file.clone(),
        line: above.matches('\n').count() + 1,
        column: above.chars().rev().take_while(|letter| *letter != '\n').count() + 1,
        function: change.function.clone(),
        expression: change.original.clone(),
        replacement: change.replacement.clone(),
    };
    let before = format!("(if {ACTIVE} {{ {} }} else {{ ", change.replacement);
    Some(Edit { mutant, range, before, after: " })".to_owned() })
}

/// The bytes of the first occurrence of an expression after the start of a function. White space does not count, so a change of the
/// formatting breaks no bug.
fn locate(text: &str, function: &str, expression: &str) -> Option<Range<usize>> {
    let heads = [format!("fn {function}("), format!("fn {function}<")];
    let start = heads.iter().filter_map(|head| text.find(head)).min()?;

    // The text without its white space, and the offset that each of its bytes has in the whole text.
    let mut dense = Vec::new();
    let mut offsets = Vec::new();
    for (offset, byte) in text.bytes().enumerate().skip(start) {
        if !byte.is_ascii_whitespace() {
            dense.push(byte);
            offsets.push(offset);
        }
    }

    let wanted = Vec::from_iter(expression.bytes().filter(|byte| !byte.is_ascii_whitespace()));
    let last = wanted.len().checked_sub(1)?;
    let first = dense.windows(wanted.len()).position(|window| window == wanted)?;
    Some(offsets[first]..offsets[first + last] + 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::benchmark::{DIRECTORY, bugs};

    #[test]
    fn an_expression_is_found_after_its_function_whatever_its_white_space() {
        let text = "fn first() { a + b }\nfn second() {\n    a\n        + b\n}";
        let range = locate(text, "second", "a + b").unwrap();
        assert_eq!(&text[range], "a\n        + b");
        assert_eq!(locate(text, "second", "a - b"), None);
    }

    #[test]
    fn every_bug_of_the_benchmark_still_applies() {
        let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
        let bugs = bugs::read(&workspace.join(DIRECTORY)).unwrap();
        assert!(bugs.len() >= 40);
        sources(&workspace, &bugs).unwrap();
    }
}
