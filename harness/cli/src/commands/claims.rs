//! `ordalia list claims`: what each target claims, and what the tests showed.

use std::io::Write;

use ordalia::Catalog;
use ordalia::claims::{self, TargetClaim};

use crate::args::ListArgs;
use crate::commands::table::table;
use crate::exit::Outcome;
use crate::streams::{note, stdout};

/// Prints the claims with their stored results.
pub fn list(catalog: &Catalog, list: &ListArgs) -> Outcome {
    let args = &list.claims;
    let mut rows = claims::read(catalog, args.results())?;
    rows.retain(|row| list.includes(row.target.info.name));
    if rows.iter().any(|row| row.tested.is_none()) {
        note!(
            "some claims have no results in {}; the ordalia-detection tool in Ordalia's repository tests them",
            args.results().display()
        );
    }
    let text = if args.markdown { claims::markdown(catalog.program(), &rows) } else { text(&rows) };
    write!(stdout(), "{text}")?;
    Ok(None)
}

/// A paragraph for each target with its options.
fn text(rows: &[TargetClaim]) -> String {
    let paragraph = |rows: &[TargetClaim]| {
        let cells =
            |row: &TargetClaim| [String::new(), row.claim.about.to_owned(), row.within(), row.beyond()];
        format!("{} assumes {}\n{}", rows[0].name(), rows[0].assumes(), table(rows.iter().map(cells), &[]))
    };
    rows.chunk_by(|a, b| a.name() == b.name()).map(paragraph).collect::<Vec<_>>().join("\n")
}
