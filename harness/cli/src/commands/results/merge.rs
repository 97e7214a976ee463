//! `ordalia results merge`: prints and stores what the shards of a command have found together, as that command does on one
//! machine.

use std::path::Path;

use ordalia::shard::{ShardedBatch, as_failure};
use ordalia::{Catalog, Error};
use ordalia_campaign::shard::{ShardSet, Shards};

use crate::args::{GateOutputArgs, MergeArgs};
use crate::commands::batch::Outputs;
use crate::commands::{campaign, compare, gate, search, sim};
use crate::exit::Outcome;
use crate::streams::note;

/// Merges the shards in the given places into the directory `results`.
pub fn merge(catalog: &Catalog, results: &Path, args: &MergeArgs) -> Outcome {
    let outputs = Outputs {
        results: results.to_owned(),
        json: args.json,
        plain: false,
        junit: args.junit.clone(),
        gate: args.gate.clone(),
    };
    conclude(catalog, &find(args)?, &outputs)
}

/// Merges shards of any kind, and prints the result.
pub fn conclude(catalog: &Catalog, shards: &Shards, outputs: &Outputs) -> Outcome {
    let tests = shards.settings::<ShardedBatch>().map_err(as_failure)?.tests;
    let is_gate = matches!(tests, ShardedBatch::Gate { .. });
    if is_gate && outputs.json {
        return Err(Error::usage("--json is not supported for gate shards; use --junit or --markdown"));
    }
    if !is_gate && outputs.gate != GateOutputArgs::default() {
        return Err(Error::usage("--markdown, --github and --results-url apply only to gate shards"));
    }
    match &tests {
        ShardedBatch::Campaign(settings) => campaign::merge(catalog, shards, settings, outputs),
        ShardedBatch::Gate { campaign, expectations } => {
            gate::merge(catalog, shards, campaign, expectations, outputs)
        }
        ShardedBatch::Sweep(settings) => sim::merge(catalog, shards, settings, outputs),
        ShardedBatch::Comparison(settings) => compare::merge(catalog, shards, settings, outputs),
        ShardedBatch::Search(settings) => search::merge(catalog, shards, settings, outputs),
    }
}

/// A place without shards is no error, because its worker may have died before it wrote anything. Its shard is then missing.
fn find(args: &MergeArgs) -> Result<Shards, Error> {
    let mut sets = Vec::new();
    for place in &args.places {
        let found = ShardSet::find(&crate::storage::open(place)?.storage)?;
        if found.is_empty() && args.places.len() > 1 {
            note!("{} contains no shard results", place.display());
        }
        sets.extend(found);
    }
    let places: Vec<String> = args.places.iter().map(|place| place.display().to_string()).collect();
    Shards::open(sets, &places.join(", ")).map_err(as_failure)
}
