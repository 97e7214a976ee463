//! `ordalia list claims`: what each target claims, and what the tests showed.

use std::io::Write;

use ordalia::Catalog;
use ordalia::claims::{self, Row, Tester};
use ordalia::sweep::processors;

use crate::args::ListArgs;
use crate::commands::table::table;
use crate::exit::Outcome;
use crate::streams::{note, stdout};

/// Prints the claims. There is a verdict only if they are tested first.
pub fn claims(catalog: &Catalog, list: &ListArgs) -> Outcome {
    let args = &list.claims;
    let is_wanted = |row: &Row| list.includes(row.target.info.name);
    let mut rows = claims::read(catalog, args.results())?;
    let mut tester = Tester::new(catalog, args.seeds.unwrap_or(100), processors());
    for at in 0..rows.len() {
        if args.run && is_wanted(&rows[at]) {
            note!("testing {}: {}", rows[at].name(), rows[at].claim.about);
            rows[at].tested = Some(tester.test(&rows[at])?);
            claims::write(&rows, args.results())?;
        }
    }
    rows.retain(is_wanted);
    if rows.iter().any(|row| row.tested.is_none()) {
        note!("some claims have no results in {}; --run tests them", args.results().display());
    }
    let text = if args.markdown { claims::markdown(catalog.program(), &rows) } else { text(&rows) };
    write!(stdout(), "{text}")?;
    Ok(rows.iter().map(Row::verdict).max().filter(|_| args.run))
}

/// A paragraph for each target with its options.
fn text(rows: &[Row]) -> String {
    let paragraph = |rows: &[Row]| {
        let cells = |row: &Row| [String::new(), row.claim.about.to_owned(), row.within(), row.beyond()];
        format!("{} assumes {}\n{}", rows[0].name(), rows[0].assumes(), table(rows.iter().map(cells), &[]))
    };
    rows.chunk_by(|a, b| a.name() == b.name()).map(paragraph).collect::<Vec<_>>().join("\n")
}
