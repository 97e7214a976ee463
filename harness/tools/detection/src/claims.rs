//! Tests the targets' claims, and stores the results for `ordalia list claims`.

use ordalia::claims::{self, TargetClaim};
use ordalia::{Catalog, Error};
use ordalia_checker::Verdict;

use crate::args::ClaimsArgs;

/// Tests the claims of the chosen targets, and prints the results.
pub fn test(catalog: &Catalog, args: &ClaimsArgs) -> Result<Verdict, Error> {
    for name in &args.targets {
        catalog.find_target(name)?;
    }
    let is_chosen = |row: &&TargetClaim| {
        args.targets.is_empty() || args.targets.iter().any(|name| name == row.target.info.name)
    };
    let results = &args.campaign.results;
    let mut rows = claims::read(catalog, results)?;
    let plan = claims::campaign(catalog, &Vec::from_iter(rows.iter().filter(is_chosen)), &args.seeds)?;
    let summary = crate::campaign::run(catalog, &plan, &args.campaign)?;
    for row in &mut rows {
        row.add_results(&summary);
    }
    claims::write(&rows, results)?;

    let mut verdict = Verdict::Valid;
    for row in rows.iter().filter(is_chosen) {
        println!("{}: {}: {}; {}", row.name(), row.claim.about, row.within(), row.beyond());
        verdict = verdict.max(row.verdict());
    }
    Ok(verdict)
}
