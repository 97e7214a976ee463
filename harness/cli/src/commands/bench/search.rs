//! `ordalia bench --search`: what a search reaches and finds, beside fresh seeds.
//!
//! Both get the same number of simulated events, and the events that a variation repeats count too. No search shares
//! anything with the others, so the counts are the same on every machine; only the rates are not.

use std::io::Write;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use ordalia::Catalog;
use ordalia::Failure;
use ordalia::mutants::{Mutant, ROUND, run_seed};
use ordalia::sweep::processors;
use ordalia::test::{Searched, SimTests};
use ordalia_history::verdict::text::{count, many};
use ordalia_sim::{Go, try_sweep};
use ordalia_store::plan::{Mode, TestPlan};
use serde::Serialize;
use serde_json::json;

use crate::args::BenchArgs;
use crate::commands::table::table;
use crate::exit::Outcome;
use crate::streams::{print_json, stdout};
use crate::view::{Tally, View};

/// One search: for a planted bug, until it is found or the events are used up, or for states if there is none.
struct Search<'a> {
    mutant: Option<&'a Mutant>,
    round: u64,
    /// Whether tests are varied, or all seeds are fresh.
    vary: bool,
}

/// The results of all searches of one kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
struct Total {
    /// The states that were reached without a bug.
    states: u64,
    /// How often a bug was found.
    bugs: u64,
    /// The seconds that it took to reach the states, and to find the bugs.
    states_s: f64,
    bugs_s: f64,
}

/// Measures, and prints a table.
pub fn bench(catalog: &Catalog, args: &BenchArgs) -> Outcome {
    let plan = TestPlan {
        mode: Mode::Sim,
        time_limit: args.time_limit,
        no_invariants: args.no_invariants,
        ..args.plan()
    };
    let mutants = Mutant::all(catalog, Some(&plan.target), &plan.bugs)?;
    let mut searches = Vec::new();
    for round in 0..u64::from(args.rounds) {
        for mutant in [None].into_iter().chain(mutants.iter().map(Some)) {
            searches.extend([false, true].map(|vary| Search { mutant, round, vary }));
        }
    }
    let [fresh, search] = run_all(&searches, |search| search.run(catalog, &plan, args.events))?;
    let mut out = stdout();
    if args.json {
        print_json(&json!({ "fresh": fresh, "search": search }))?;
        return Ok(None);
    }
    let (events, rounds) = (many(args.events, "event"), many(args.rounds, "round"));
    writeln!(out, "{}, {rounds}, at most {events} for each search", plan.target)?;
    let planted = mutants.len() as u64 * u64::from(args.rounds);
    write!(out, "{}", table(rows(&fresh, &search, planted), &[1, 2, 3]))?;
    Ok(None)
}

/// Runs all searches in parallel, and returns the totals of fresh seeds and of varied tests.
fn run_all(
    searches: &[Search<'_>],
    run: impl Fn(&Search<'_>) -> Result<Total, Failure> + Sync,
) -> Result<[Total; 2], Failure> {
    let all = searches.len() as u64;
    let view = View::new("bench", true);
    let (mut totals, mut done) = ([Total::default(); 2], 0);
    let run = |at: u64| run(&searches[at as usize]);
    try_sweep(0..all, processors(), &AtomicBool::new(false), run, |at, found| {
        totals[usize::from(searches[at as usize].vary)].add(&found);
        done += 1;
        view.count(Tally::of(done, all, "round"));
        Go::On
    })?;
    Ok(totals)
}

impl Search<'_> {
    /// Runs tests until a bug is found, or this number of events was simulated.
    fn run(&self, catalog: &Catalog, plan: &TestPlan, most: u64) -> Result<Total, Failure> {
        let tests = match self.mutant {
            Some(mutant) => mutant.tests(catalog, plan)?,
            None => {
                vec![SimTests::with_all_workloads(catalog, &TestPlan { bugs: Vec::new(), ..plan.clone() })?]
            }
        };
        let tests: Vec<SimTests> = tests.into_iter().map(|tests| tests.searching(self.vary)).collect();
        let sum = |of: fn(Searched) -> u64| tests.iter().filter_map(SimTests::searched).map(of).sum::<u64>();
        let (mut seed, mut is_found) = (self.round * ROUND, false);
        let started = Instant::now();
        while !is_found && sum(|searched| searched.events) < most {
            is_found = run_seed(&tests, seed)?.is_some();
            seed += 1;
        }
        let took_s = started.elapsed().as_secs_f64();
        Ok(match self.mutant {
            None => Total { states: sum(|searched| searched.states), states_s: took_s, ..Total::default() },
            Some(_) => Total { bugs: u64::from(is_found), bugs_s: took_s, ..Total::default() },
        })
    }
}

impl Total {
    fn add(&mut self, more: &Self) {
        self.states += more.states;
        self.bugs += more.bugs;
        self.states_s += more.states_s;
        self.bugs_s += more.bugs_s;
    }
}

/// The totals side by side, with their ratios. `planted` is how many bugs there were to find.
fn rows(fresh: &Total, search: &Total, planted: u64) -> [[String; 4]; 5] {
    let ratio = |fresh: f64, search: f64| {
        if fresh > 0.0 { format!("{:.2}", search / fresh) } else { "–".to_owned() }
    };
    let counts = |what: &str, fresh: u64, search: u64| {
        [what.to_owned(), count(fresh), count(search), ratio(fresh as f64, search as f64)]
    };
    let rates = |what: &str, rate: fn(&Total) -> f64| {
        let (fresh, search) = (rate(fresh), rate(search));
        [what.to_owned(), format!("{fresh:.1}"), format!("{search:.1}"), ratio(fresh, search)]
    };
    [
        ["", "fresh seeds", "search", "ratio"].map(ToOwned::to_owned),
        counts("states reached", fresh.states, search.states),
        rates("states per second", |total| total.states as f64 / total.states_s),
        counts(&format!("planted bugs found, of {}", count(planted)), fresh.bugs, search.bugs),
        rates("bugs per minute", |total| 60.0 * total.bugs as f64 / total.bugs_s),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_ways_are_compared_by_what_they_find_with_the_same_events() {
        let fresh = Total { states: 2_000, bugs: 4, states_s: 1.0, bugs_s: 120.0 };
        let search = Total { states: 3_000, bugs: 5, states_s: 1.0, bugs_s: 60.0 };
        let [_, states, _, bugs, rate] = rows(&fresh, &search, 6);
        assert_eq!(states, ["states reached", "2,000", "3,000", "1.50"]);
        assert_eq!(bugs, ["planted bugs found, of 6", "4", "5", "1.25"]);
        assert_eq!(rate, ["bugs per minute", "2.0", "5.0", "2.50"]);
        assert_eq!(rows(&Total::default(), &search, 6)[1][3], "–");
    }
}
