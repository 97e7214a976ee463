//! `ordalia list claims` and `ordalia bench claims`: what each target claims, and what the tests showed.

use std::io::Write;

use ordalia::Catalog;
use ordalia::campaign::Campaign;
use ordalia::claims::{self, TargetClaim};
use ordalia_checker::Verdict;

use crate::args::{BenchClaimsArgs, ListArgs};
use crate::commands::batch::Outputs;
use crate::commands::campaign;
use crate::commands::table::table;
use crate::exit::Outcome;
use crate::streams::{note, print_json, stdout};

/// Prints the claims with their stored results.
pub fn list(catalog: &Catalog, list: &ListArgs) -> Outcome {
    let args = &list.claims;
    let mut rows = claims::read(catalog, args.results())?;
    rows.retain(|row| list.includes(row.target.info.name));
    if rows.iter().any(|row| row.tested.is_none()) {
        note!("some claims have no results in {}; run `bench claims` to test them", args.results().display());
    }
    let text = if args.markdown { claims::markdown(catalog.program(), &rows) } else { text(&rows) };
    write!(stdout(), "{text}")?;
    Ok(None)
}

/// Tests the claims, stores their results, and prints them.
pub fn bench(catalog: &Catalog, args: &BenchClaimsArgs) -> Outcome {
    for name in &args.targets {
        catalog.find_target(name)?;
    }
    let is_wanted = |row: &TargetClaim| {
        args.targets.is_empty() || args.targets.iter().any(|name| name == row.target.info.name)
    };
    let outputs = Outputs::new(&args.batch, &args.output);
    let mut rows = claims::read(catalog, crate::storage::local(&outputs.results))?;
    let wanted: Vec<&TargetClaim> = rows.iter().filter(|row| is_wanted(row)).collect();
    let plan = claims::campaign(catalog, &wanted, &args.seeds)?;
    let campaign =
        Campaign { stores_simulated: false, ..campaign::new(catalog, &plan, &args.batch.limits, &outputs) };
    if !args.batch.is_local() {
        return campaign::distribute(campaign, &args.batch, &outputs, Vec::new());
    }

    let (_, summary) = campaign::run_here(&campaign, &outputs)?;
    for row in &mut rows {
        row.add_results(&summary);
    }
    // The results of a part of the seeds must not replace complete ones.
    let is_complete = !summary.interrupted && summary.stopped.is_none();
    if is_complete {
        claims::write(&rows, &outputs.results)?;
    }

    rows.retain(is_wanted);
    if outputs.json {
        print_json(&Vec::from_iter(rows.iter().map(|row| &row.tested)))?;
    } else {
        write!(stdout(), "{}", text(&rows))?;
    }
    let min_verdict = if is_complete { Verdict::Valid } else { Verdict::Unknown };
    Ok(Some(rows.iter().map(TargetClaim::verdict).fold(min_verdict, Verdict::max)))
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
