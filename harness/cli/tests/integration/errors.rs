//! Trait methods and public items must not return string errors: callers cannot match on them, and they have no source.

use std::fs;
use std::path::Path;

use crate::support::{ROOT, sources};

const STRINGS: [&str; 5] = ["String", "&str", "&'static str", "Cow<'static, str>", "Cow<'_, str>"];

/// Whether a declaration has a string as its associated error type, or as the error type of a `Result`.
fn has_string_error(declaration: &str) -> bool {
    let associated =
        ["type Err = ", "type Error = "].iter().find_map(|start| declaration.strip_prefix(start));
    let results = declaration.match_indices("Result<").filter_map(|(at, found)| {
        let arguments = &declaration[at + found.len()..];
        let mut depth = 0;
        let end = arguments.find(|letter| {
            depth += i32::from(letter == '<') - i32::from(letter == '>');
            depth < 0
        })?;
        Some(arguments[..end].trim_end_matches([',', ' ']))
    });
    let results = Vec::from_iter(results);
    STRINGS.iter().any(|string| {
        associated == Some(&format!("{string};"))
            || results.iter().any(|arguments| arguments.ends_with(&format!(", {string}")))
    })
}

/// The line numbers of the offending declarations. The scan relies on rustfmt's indentation.
fn string_errors(text: &str) -> Vec<usize> {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let lines = Vec::from_iter(text.lines());
    let mut found = Vec::new();
    // The indentation of the enclosing trait or trait implementation.
    let mut within = None;
    for (at, line) in lines.iter().enumerate() {
        let code = line.trim_start();
        let starts = |words: &[&str]| words.iter().any(|word| code.starts_with(word));
        if starts(&["trait ", "pub trait ", "pub(crate) trait ", "pub(super) trait "])
            || starts(&["impl"]) && code.contains(" for ")
        {
            within = Some(indent(line));
        }
        if within == Some(indent(line)) && code.ends_with('}') {
            within = None;
        }
        if starts(&["pub "]) || within.is_some() && starts(&["fn ", "async fn ", "type "]) {
            let is_last = |next: &&str| {
                next.ends_with(['{', ';']) || indent(next) <= indent(line) && next.ends_with([',', '}'])
            };
            let last = at + lines[at..].iter().position(is_last).unwrap_or(0);
            if has_string_error(&Vec::from_iter(lines[at..=last].iter().map(|line| line.trim())).join(" ")) {
                found.push(at + 1);
            }
        }
    }
    found
}

#[test]
fn the_scan_finds_only_trait_items_and_public_items() {
    let text = "\
impl FromStr for A {
    type Err = String;
    fn a() -> Async<'_, Result<Vec<u8>, String>> {}
}
fn private() -> Result<(), String> {}
pub fn typed() -> io::Result<BTreeMap<String, String>> {}
pub fn long(
    a: u8,
) -> Result<(), &'static str> {}";
    assert_eq!(string_errors(text), [2, 3, 7]);
}

#[test]
fn no_trait_method_or_public_function_returns_a_string_error() {
    let mut files = Vec::new();
    for directory in ["harness", "harness/examples", "workloads", "targets"] {
        sources(&Path::new(ROOT).join(directory), &mut files);
    }
    files.retain(|file| file.extension().is_some_and(|extension| extension == "rs"));
    assert!(files.len() > 200, "{}", files.len());

    let mut found = Vec::new();
    for file in &files {
        let lines = string_errors(&fs::read_to_string(file).unwrap());
        found.extend(lines.iter().map(|line| format!("{}:{line}", file.display())));
    }
    assert!(found.is_empty(), "return an error type instead of a string:\n{}", found.join("\n"));
}
