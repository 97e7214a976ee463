//! Finds what can be changed in a source file.
//!
//! | module | finds |
//! |---|---|
//! | `items` | functions that run in the program: no tests, no constants, no texts |
//! | `values` | statements, branches and numbers |
//! | `booleans` | conditions |
//! | `bugs` | conditions that depend on planted bugs, which are left alone |
//!
//! A change needs no knowledge of types beyond the syntax, so nearly all of them compile. The build finds the others.

mod booleans;
mod bugs;
mod items;
#[cfg(test)]
mod tests;
mod values;

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use syn::spanned::Spanned;
use syn::visit::Visit;

/// One change at one source location, as it is reported.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Mutant {
    /// The file path, relative to the workspace root.
    pub file: String,
    /// The line number, counted from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
    /// The name of the function that contains the change.
    pub function: String,
    /// The expression or statement, on one line.
    pub expression: String,
    /// The code that replaces the original; `()` if the original is removed.
    pub replacement: String,
}

/// A placeholder for the condition that tests whether a mutant is active.
pub const ACTIVE: &str = "$ACTIVE";

/// How a mutant is written into the source. The inserted texts have no line breaks, so all lines keep their numbers.
#[derive(Clone, Debug)]
pub struct Edit {
    /// The mutant that this edit makes.
    pub mutant: Mutant,
    /// The range of the original code in the source, in bytes.
    pub range: Range<usize>,
    /// The text that is inserted before the range.
    pub before: String,
    /// The text that is inserted after the range.
    pub after: String,
}

/// The edits and submodules found in a source file.
#[derive(Debug, Default)]
pub struct SourceScan {
    /// The file's edits, with outer edits before nested ones.
    pub edits: Vec<Edit>,
    /// The submodules defined in separate files.
    pub modules: Vec<String>,
}

/// Finds what can be changed in a source file; `file` is its name in the reports.
///
/// # Errors
/// Fails if the source is not valid Rust.
pub fn find(file: &str, source: &str) -> syn::Result<SourceScan> {
    let mut finder = Finder {
        file,
        source,
        found: SourceScan::default(),
        function: String::new(),
        returns: Kind::Other,
        planted: BTreeMap::new(),
    };
    finder.visit_file(&syn::parse_file(source)?);
    Ok(finder.found)
}

/// What is known of the type of an expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Unit,
    Bool,
    Other,
}

struct Finder<'a> {
    file: &'a str,
    source: &'a str,
    found: SourceScan,
    /// The current function.
    function: String,
    /// What the current function returns.
    returns: Kind,
    /// The variables of the current function that depend only on planted bugs, and their values without any.
    planted: BTreeMap<String, bool>,
}

impl Finder<'_> {
    /// The source of a part, on one line and without comments.
    fn text(&self, part: &impl Spanned) -> String {
        one_line(&self.source[part.span().byte_range()])
    }

    /// Replaces an expression by another one of the same type.
    fn replace(&mut self, part: &impl Spanned, by: &str) {
        let before = format!("(if {ACTIVE} {{ {by} }} else {{ ");
        self.edit(part.span().byte_range(), self.text(part), by, [&before, " })"]);
    }

    /// Removes a statement, or an expression without a value.
    fn remove(&mut self, part: &impl Spanned) {
        let text = self.text(part).trim_end_matches(';').to_owned();
        self.edit(part.span().byte_range(), text, "()", [&format!("if !{ACTIVE} {{ "), " }"]);
    }

    fn edit(&mut self, range: Range<usize>, expression: String, by: &str, [before, after]: [&str; 2]) {
        let above = &self.source[..range.start];
        let mutant = Mutant {
            file: self.file.to_owned(),
            line: above.matches('\n').count() + 1,
            column: above.chars().rev().take_while(|letter| *letter != '\n').count() + 1,
            function: self.function.clone(),
            expression,
            replacement: by.to_owned(),
        };
        self.found.edits.push(Edit { mutant, range, before: before.to_owned(), after: after.to_owned() });
    }
}

/// Joins the lines of an expression.
fn one_line(text: &str) -> String {
    if !text.contains('\n') {
        return text.to_owned();
    }
    let lines = text.lines().map(|line| line.split("// ").next().unwrap_or_default().trim());
    lines.filter(|line| !line.is_empty()).fold(String::new(), |joined, line| {
        let is_attached = joined.is_empty() || joined.ends_with('(') || line.starts_with(['.', ')']);
        joined + if is_attached { "" } else { " " } + line
    })
}
