//! `ordalia merge`: prints and stores what the shards of a command have found together, as that command does on one machine.

use std::io::Write;

use ordalia::comparison::MergedComparison;
use ordalia::shard::{Tests, as_failure};
use ordalia::{Catalog, Failure};
use ordalia_campaign::Division;
use ordalia_campaign::shard::{ShardSet, Shards};

use crate::args::{GateOutputArgs, MergeArgs};
use crate::commands::shard::print_note;
use crate::commands::{campaign, compare, gate, sim};
use crate::exit::Outcome;
use crate::streams::{note, stdout};
use crate::view::waiting;

/// Merges the shards in the given places.
pub fn merge(catalog: &Catalog, args: &MergeArgs) -> Outcome {
    let shards = find(args)?;
    let results = args.results.as_path();
    let tests = shards.settings::<Tests>().map_err(as_failure)?.tests;
    check_flags(args, matches!(tests, Tests::Gate { .. }))?;
    match &tests {
        Tests::Campaign(settings) => {
            campaign::merge(catalog, (&shards, settings), results, args.json).map(Some)
        }
        Tests::Gate { campaign, baseline, any_machine } => {
            let merged = waiting("merging", || {
                ordalia::campaign::merge(
                    catalog,
                    (&shards, campaign),
                    Division::of_gate,
                    results,
                    &print_note,
                )
            })?;
            gate::conclude_merged(&merged, (baseline, *any_machine), results, &args.gate)
        }
        Tests::Sweep(settings) => sim::merge(catalog, &shards, settings, results, args.json),
        Tests::Comparison(settings) => {
            match waiting("merging", || {
                ordalia::comparison::merge(catalog, &shards, settings, results, &print_note)
            })? {
                MergedComparison::Compared(comparison, directory) => {
                    compare::conclude(&comparison, &directory, args.json)
                }
                MergedComparison::Nothing { verdict, gaps } => {
                    for gap in &gaps {
                        note!("incomplete: {gap}");
                    }
                    match args.json {
                        true => crate::streams::print_json(
                            &serde_json::json!({ "verdict": verdict, "gaps": gaps }),
                        )?,
                        false => writeln!(stdout(), "verdict     {verdict}: there are no runs to compare")?,
                    }
                    Ok(Some(verdict))
                }
            }
        }
    }
}

/// A place without shards is no error, because its worker may have died before it wrote anything. Its shard is then missing.
fn find(args: &MergeArgs) -> Result<Shards, Failure> {
    let mut sets = Vec::new();
    for place in &args.places {
        let found = ShardSet::find(&crate::storage::open(place)?.storage)?;
        if found.is_empty() && args.places.len() > 1 {
            note!("{} has no results of shards", place.display());
        }
        sets.extend(found);
    }
    let places: Vec<String> = args.places.iter().map(|place| place.display().to_string()).collect();
    Shards::open(sets, &places.join(", ")).map_err(as_failure)
}

fn check_flags(args: &MergeArgs, is_gate: bool) -> Result<(), Failure> {
    if is_gate && args.json {
        return Err(Failure::usage(
            "--json: these are the shards of a gate, which has --junit and --markdown",
        ));
    }
    if !is_gate && args.gate != GateOutputArgs::default() {
        return Err(Failure::usage(
            "--junit, --markdown, --github and --results-url are for the shards of a gate",
        ));
    }
    Ok(())
}
