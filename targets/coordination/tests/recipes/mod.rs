//! The client and the recipes against a real member of the ensemble, in a simulation with faults.
//!
//! Each property is tested with many seeds; a failure message names the seed. To run more seeds:
//! `SEEDS=2000 cargo test -p ordalia-coordination recipes`.

mod counting;
mod holding;
mod lagging;
mod queueing;
mod scenarios;
mod waiting;
mod world;
mod writing;

use world::{Actor, Faults, World};

/// Tests a property with many seeds: the first without faults, every fourth without clock jumps.
fn with_seeds<A: Actor>(actors: impl Fn() -> Vec<A>, mut property: impl FnMut(&mut World<A>)) {
    let seeds = std::env::var("SEEDS").ok().and_then(|seeds| seeds.parse().ok()).unwrap_or(24);
    for seed in 0..seeds {
        let mut faults = if seed == 0 { Faults::NONE } else { Faults::new(seed) };
        if seed % 4 == 0 {
            faults.jumps = 0;
        }
        property(&mut World::new(seed, faults, actors()));
    }
}
