//! `ordalia bench sim`: how fast the simulator runs and checks tests.
//!
//! Each measurement is a sweep over the same seeds, as `ordalia sim` does it, including the checkers.

use std::io::Write;
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use ordalia::Catalog;
use ordalia::Error;
use ordalia::run::SimTests;
use ordalia::sweep::processors;
use ordalia_campaign::pool;
use ordalia_checker::{Budget, Verdict};
use ordalia_history::verdict::text::many;
use ordalia_sim::Effort;
use ordalia_store::metrics::statistics;
use ordalia_store::plan::{Mode, TestPlan};
use serde::Serialize;

use crate::args::BenchSimArgs;
use crate::exit::Outcome;
use crate::streams::{note, print_json, stdout};

/// One measurement.
#[derive(Clone, Copy, Debug, Default, Serialize)]
struct Metrics {
    /// Whether the tests had random faults, or none.
    faults: bool,
    /// How many tests ran in parallel.
    cores: usize,
    runs: u64,
    valid: u64,
    wall_s: f64,
    /// The processor time of the tests; 0 if the system does not report it.
    processor_s: f64,
    virtual_s: f64,
    messages: u64,
    operations: u64,
    events: u64,
}

/// Measures, and prints a table.
pub fn bench(catalog: &Catalog, args: &BenchSimArgs) -> Outcome {
    crate::commands::note_if_unoptimised();
    let all_cores = processors();
    let mut kinds = Vec::new();
    for faults in [false, true] {
        kinds.push((faults, 1));
        if all_cores > 1 {
            kinds.push((faults, all_cores));
        }
    }
    let mut measurements = Vec::new();
    for round in 1..=args.rounds {
        for &(faults, cores) in &kinds {
            let metrics = measure(catalog, args, faults, cores)?;
            note!("round {round}: {}", metrics.row());
            measurements.push(metrics);
        }
    }
    let mut out = stdout();
    if args.json {
        print_json(&measurements)?;
        return Ok(None);
    }
    writeln!(
        out,
        "{}, {}, medians of {}",
        args.target.target,
        many(args.nodes, "node"),
        many(args.rounds, "round")
    )?;
    for kind in kinds {
        let of_kind = measurements.iter().filter(|metrics| (metrics.faults, metrics.cores) == kind);
        writeln!(out, "{}", typical(&of_kind.copied().collect::<Vec<_>>()).row())?;
    }
    Ok(None)
}

/// Runs and checks all seeds once.
fn measure(catalog: &Catalog, args: &BenchSimArgs, faults: bool, cores: usize) -> Result<Metrics, Error> {
    let plan = TestPlan {
        mode: Mode::Sim,
        nodes: Some(args.nodes),
        rate: Some(args.rate),
        time_limit: args.time_limit,
        faults: (!faults).then(|| "none".to_owned()),
        ..args.plan()
    };
    let tests = SimTests::new(catalog, &plan)?;
    let mut metrics = Metrics { faults, cores, ..Metrics::default() };
    let run = |seed: &u64| -> Result<_, Error> {
        let before = processor_time();
        let judged = tests.test(*seed).check(&Budget::default())?;
        Ok((judged, processor_time().saturating_sub(before)))
    };
    let started = Instant::now();
    pool::run_each(args.seeds.clone(), cores, run, |_, ((verdict, effort), took)| {
        metrics.add(verdict.valid, &effort);
        metrics.processor_s += took.as_secs_f64();
        Ok(ControlFlow::Continue(()))
    })?;
    metrics.wall_s = started.elapsed().as_secs_f64();
    Ok(metrics)
}

/// The median; 0 if there are no values.
fn median(values: impl Iterator<Item = f64>) -> f64 {
    statistics::median(&values.collect::<Vec<_>>()).unwrap_or_default()
}

/// The processor time of this thread so far; 0 if the system does not report it.
fn processor_time() -> Duration {
    let stat = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    let ran = stat.split_whitespace().next().and_then(|ns| ns.parse().ok());
    Duration::from_nanos(ran.unwrap_or(0))
}

/// The metrics of repeated measurements of the same tests, with the medians of their times.
fn typical(metrics: &[Metrics]) -> Metrics {
    let of = |time: fn(&Metrics) -> f64| median(metrics.iter().map(time));
    Metrics { wall_s: of(|f| f.wall_s), processor_s: of(|f| f.processor_s), ..metrics[0] }
}

impl Metrics {
    fn add(&mut self, verdict: Verdict, effort: &Effort) {
        self.runs += 1;
        self.valid += u64::from(verdict == Verdict::Valid);
        self.virtual_s += effort.virtual_ns as f64 / 1e9;
        self.messages += effort.messages;
        self.operations += effort.operations;
        self.events += effort.events;
    }

    fn row(&self) -> String {
        let wall_s = self.wall_s.max(1e-9);
        let cores_s = if self.processor_s > 0.0 { self.processor_s } else { wall_s * self.cores as f64 };
        format!(
            "{:9} {} core{} {:>5.0} runs/min, {:>4.0}x real time; per core-second: {:>5.1} runs, \
             {:>7.0} messages, {:>6.0} operations ({} of {} valid)",
            if self.faults { "faults" } else { "no faults" },
            self.cores,
            if self.cores == 1 { " " } else { "s" },
            self.runs as f64 / wall_s * 60.0,
            self.virtual_s / wall_s,
            self.runs as f64 / cores_s,
            self.messages as f64 / cores_s,
            self.operations as f64 / cores_s,
            self.valid,
            self.runs,
        )
    }
}
