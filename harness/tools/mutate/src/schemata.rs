//! Writes all mutants into the sources, so that one build is enough: mutant schemata (Untch, Offutt and Harrold, 1993).
//!
//! Each changed expression becomes `(if is(17) { changed } else { original })`. The environment chooses the mutant when
//! the program starts.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::crates::Source;
use crate::find::ACTIVE;

/// The environment variable that selects the active mutant by number, or 0 for none.
pub const CHOICE: &str = "ORDALIA_MUTANT";

/// Stands before the first line of a crate. The lints are not meant for generated code.
const LINTS: &str = "#![allow(warnings, unused_must_use, arithmetic_overflow, unconditional_panic)] ";

/// Stands after the last line of a crate.
const SWITCH: &str = r#"
pub(crate) mod ordalia_mutant {
    static ACTIVE: std::sync::LazyLock<u32> = std::sync::LazyLock::new(|| {
        std::env::var("ORDALIA_MUTANT").ok().and_then(|number| number.parse().ok()).unwrap_or(0)
    });

    #[inline]
    pub(crate) fn is(mutant: u32) -> bool {
        *ACTIVE == mutant
    }
}
"#;

/// A source file with its mutants.
#[derive(Debug)]
pub struct Schemata {
    /// The source text, with all mutants written into it.
    pub text: String,
    /// Where each mutant is in the text, in bytes, with the original.
    spans: Vec<(u32, Range<usize>)>,
}

impl Schemata {
    /// Returns the innermost mutant at a byte offset.
    pub fn mutant_at(&self, byte: usize) -> Option<u32> {
        let around = self.spans.iter().filter(|(_, span)| span.contains(&byte));
        around.min_by_key(|(_, span)| span.len()).map(|(number, _)| *number)
    }
}

/// Inserts a file's mutants into its source text, skipping any in `left_out`.
pub fn schemata(source: &Source, left_out: &BTreeSet<u32>) -> Schemata {
    let edits: Vec<_> = source.edits.iter().filter(|(number, _)| !left_out.contains(number)).collect();
    let mut insertions = Vec::with_capacity(2 * edits.len());
    for (at, (number, edit)) in edits.iter().enumerate() {
        let text = |text: &str| text.replace(ACTIVE, &format!("crate::ordalia_mutant::is({number})"));
        // At one place, what ends there comes before what begins. Inner parts end first, and outer parts begin first.
        insertions.push((edit.range.end, false, edits.len() - at, at, text(&edit.after)));
        insertions.push((edit.range.start, true, at, at, text(&edit.before)));
    }
    insertions.sort();
    let mut spans: Vec<_> = edits.iter().map(|(number, _)| (*number, 0..0)).collect();
    let mut text = if source.is_root { LINTS.to_owned() } else { String::new() };
    let mut copied = 0;
    for (offset, begins, _, at, inserted) in insertions {
        text += &source.text[copied..offset];
        copied = offset;
        if begins {
            spans[at].1.start = text.len();
        }
        text += &inserted;
        if !begins {
            spans[at].1.end = text.len();
        }
    }
    text += &source.text[copied..];
    if source.is_root {
        text += SWITCH;
    }
    Schemata { text, spans }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::find::find;

    fn source(text: &str) -> Source {
        let edits = find("src/lib.rs", text).unwrap().edits;
        let edits = (1..).zip(edits).collect();
        Source { path: "src/lib.rs".to_owned(), text: text.to_owned(), is_root: false, edits }
    }

    const NEXT: &str = "fn next(&self) -> u64 {\n    self.last + 1\n}\n";

    #[test]
    fn mutants_are_nested_around_the_original() {
        let expected = "\
fn next(&self) -> u64 { if is(1) { return 0; }
    (if is(2) { self.last - 1 } else { (if is(3) { self.last + 0 } else { self.last + 1 }) })
}
";
        let written = schemata(&source(NEXT), &BTreeSet::new());
        assert_eq!(written.text.replace("crate::ordalia_mutant::", ""), expected);
    }

    #[test]
    fn mutants_that_do_not_compile_can_be_found_and_left_out() {
        let written = schemata(&source(NEXT), &BTreeSet::from([3]));
        assert_eq!(written.mutant_at(written.text.find("last - 1").unwrap()), Some(2));
        assert_eq!(written.mutant_at(written.text.find("return").unwrap()), Some(1));
        assert_eq!(written.mutant_at(0), None);
        assert!(!written.text.contains("is(3)"), "{}", written.text);
    }

    #[test]
    fn the_own_sources_stay_valid_and_keep_their_lines() {
        for text in [
            include_str!("schemata.rs"),
            include_str!("find/mod.rs"),
            include_str!("find/values.rs"),
            include_str!("find/booleans.rs"),
            include_str!("find/bugs.rs"),
        ] {
            let source = source(text);
            assert!(source.edits.len() > 10, "{}", source.edits.len());
            let written = schemata(&source, &BTreeSet::new()).text;
            assert_eq!(written.lines().count(), text.lines().count());
            let functions = |text: &str| syn::parse_file(text).unwrap().items.len();
            assert_eq!(functions(&written), functions(text));
        }
    }

    #[test]
    fn the_root_of_a_crate_gets_the_switch() {
        let root = Source { is_root: true, ..source("//! A crate.\nfn quiet() {}\n") };
        let written = schemata(&root, &BTreeSet::new()).text;
        assert!(written.starts_with("#![allow(") && written.contains(CHOICE), "{written}");
        assert_eq!(written.lines().nth(1), Some("fn quiet() {}"));
        syn::parse_file(&written).unwrap();
    }
}
