//! Trait methods and public items must not return string errors: callers cannot match on them, and they have no source.

use std::fs;
use std::path::{Path, PathBuf};

use crate::support::ROOT;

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
        let is_trait =
            starts(&["trait ", "pub", "unsafe "]) && code.split(' ').take(4).any(|word| word == "trait");
        let wraps_before_for = lines.get(at + 1).is_some_and(|next| next.trim_start().starts_with("for "));
        if is_trait || starts(&["impl", "unsafe impl"]) && (code.contains(" for ") || wraps_before_for) {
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
) -> Result<(), &'static str> {}
pub(in crate::a) trait B {
    fn b() -> Result<(), String>;
}
impl<T> B
    for C<T>
{
    fn b() -> Result<(), String> {}
}";
    assert_eq!(string_errors(text), [2, 3, 7, 11, 16]);
}

/// Lists the Rust files under a directory, except for build output and integration tests. It does not ask Git, because a
/// source archive has no repository.
fn rust_files(directory: &Path) -> Vec<PathBuf> {
    // Anywhere else, these are the names of ordinary modules.
    let skipped: &[&str] = if directory.join("Cargo.toml").exists() { &["target", "tests"] } else { &[] };
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).unwrap().map(Result::unwrap) {
        let path = entry.path();
        if entry.file_type().unwrap().is_dir() && !skipped.iter().any(|name| path.ends_with(name)) {
            files.extend(rust_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

#[test]
fn no_trait_method_or_public_function_returns_a_string_error() {
    let root = Path::new(ROOT);
    let mut files = ["harness", "workloads", "targets"].map(|name| rust_files(&root.join(name))).concat();
    // The benchmark's subjects stand for third-party systems.
    files.retain(|file| !file.starts_with(root.join("harness/tools/blackbox")));
    assert!(files.contains(&root.join("harness/runner/src/target/mod.rs")));

    let mut found = Vec::new();
    for file in &files {
        let lines = string_errors(&fs::read_to_string(file).unwrap());
        found.extend(lines.iter().map(|line| format!("{}:{line}", file.display())));
    }
    assert!(found.is_empty(), "return an error type instead of a string:\n{}", found.join("\n"));
}
