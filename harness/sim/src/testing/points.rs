//! Finds the coverage points in the source code of a target, to compare them with those that it declares.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use super::golden::manifest;

/// Returns the distinct messages of all `reachable`, `sometimes` and `always` calls in a source directory of
/// the crate under test, in order. The messages must be literals. Compare the result with
/// [`Node::POINTS`](ordalia_node::Node::POINTS).
///
/// # Panics
/// Panics if a file cannot be read.
pub fn points_in(directory: &str) -> Vec<String> {
    let mut points = BTreeSet::new();
    collect(&manifest().join(directory), &mut points);
    points.into_iter().collect()
}

fn collect(directory: &Path, points: &mut BTreeSet<String>) {
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            collect(&path, points);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            points.extend(messages(&fs::read_to_string(&path).unwrap()));
        }
    }
}

fn messages(code: &str) -> impl Iterator<Item = String> {
    let calls = [".reachable(", ".sometimes(", ".always("];
    let arguments = calls.into_iter().flat_map(move |call| code.split(call).skip(1));
    arguments.filter_map(|rest| Some(rest.trim_start().strip_prefix('"')?.split_once('"')?.0.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_found_after_a_line_break_too() {
        let code = "env.reachable(\"one\");\ncx.sometimes(\n    \"two\",\n    x > 1,\n);\nself.env.reachable(point);";
        assert_eq!(messages(code).collect::<Vec<_>>(), ["one", "two"]);
    }
}
