//! `ordalia bench TARGET --beside …`: compares the target with installed systems on the same workload.
//!
//! All systems get the same operations from the same clients. Each round measures every system once, and ratios are
//! computed within a round. The first half of each measurement is ignored, because a JVM is slow until it has compiled
//! the hot code.

use std::io::Write;

use ordalia::Catalog;
use ordalia::Failure;
use ordalia::catalog::{Startable, SystemEntry, is_required};
use ordalia_node::Declaration;
use ordalia_store::plan::{TestPlan, unknown};
use serde::Serialize;

use super::halves::Halves;
use super::{Metrics, conditions, measure_target, median, row, typical};
use crate::args::BenchArgs;
use crate::exit::Outcome;
use crate::streams::{note, print_json, stdout};

/// The share of a measurement that is ignored as warm-up.
const WARM_UP: f64 = 0.5;

/// A system with one setting for its reads.
struct Subject {
    name: String,
    system: Startable,
    plan: TestPlan,
}

/// One measurement.
#[derive(Clone, Debug, Serialize)]
struct Measured {
    subject: String,
    round: u32,
    #[serde(flatten)]
    metrics: Metrics,
}

/// Measures, and prints a table.
pub fn bench(catalog: &Catalog, args: &BenchArgs) -> Outcome {
    let (subjects, skipped) = subjects(catalog, args)?;
    let mut measurements: Vec<Measured> = Vec::new();
    for round in 1..=args.rounds {
        for &clients in &args.clients {
            for subject in &subjects {
                let target = subject.system.make(&subject.plan)?;
                let metrics = measure_target(args, target.as_ref(), &Halves, clients, false, WARM_UP)?;
                note!("round {round}: {:24} {}", subject.name, row(&metrics));
                measurements.push(Measured { subject: subject.name.clone(), round, metrics });
            }
        }
    }
    let mut out = stdout();
    if args.json {
        print_json(&measurements)?;
        return Ok(None);
    }
    writeln!(out, "half reads, half writes, {}", conditions(args))?;
    for &clients in &args.clients {
        for subject in &subjects {
            writeln!(out, "{}", line(&measurements, &subject.name, &subjects[0].name, clients))?;
        }
    }
    for why in skipped {
        writeln!(out, "skipped: {why}")?;
    }
    Ok(None)
}

/// The target and all systems to compare it with, one subject for each kind of read; and why systems were skipped.
fn subjects(catalog: &Catalog, args: &BenchArgs) -> Result<(Vec<Subject>, Vec<String>), Failure> {
    let plan = args.plan();
    let system = catalog.startable(&plan.target)?;
    system.check(catalog, &plan.options, &plan.bugs)?;
    let own = Subject { name: plan.target.clone(), system, plan };
    let mut subjects = vec![own];
    let mut skipped = Vec::new();
    for name in &args.beside {
        let Some(real) = catalog.systems().iter().find(|real| real.info().name == *name) else {
            let known = catalog.systems().iter().map(|real| real.info().name.as_str());
            return Err(Failure::usage(unknown("system", name, known)));
        };
        Startable::System(real.clone()).check_size(args.nodes, &[].into())?;
        match real.missing() {
            None => subjects.extend(kinds_of_reads(real)),
            Some(why) if is_required() => return Err(anyhow::Error::msg(why).into()),
            Some(why) => {
                note!("skipped: {why}");
                skipped.push(why);
            }
        }
    }
    Ok((subjects, skipped))
}

/// One subject for each value of the option `reads`.
fn kinds_of_reads(real: &SystemEntry) -> Vec<Subject> {
    let Declaration { name, options, .. } = real.info();
    let reads = options.iter().filter(|option| option.name == "reads").flat_map(|option| &option.values);
    let subject = |value: &String| Subject {
        name: format!("{name}, {value} reads"),
        system: Startable::System(real.clone()),
        plan: TestPlan { options: [("reads".to_owned(), value.clone())].into(), ..TestPlan::default() },
    };
    let subjects: Vec<_> = reads.map(subject).collect();
    let only =
        || Subject { name: name.clone(), system: Startable::System(real.clone()), plan: TestPlan::default() };
    if subjects.is_empty() { vec![only()] } else { subjects }
}

/// The medians of a subject, and the ratios of its throughput and median latency to those of the first subject.
fn line(measurements: &[Measured], name: &str, first: &str, clients: usize) -> String {
    let metrics_for = |name: &str| -> Vec<Metrics> {
        let matching = measurements
            .iter()
            .filter(|measurement| measurement.subject == name && measurement.metrics.clients == clients);
        matching.map(|measurement| measurement.metrics).collect()
    };
    let own = metrics_for(name);
    let reference = metrics_for(first);
    let ratio = |metric: fn(&Metrics) -> f64| {
        median(own.iter().zip(&reference).map(|(own, first)| metric(own) / metric(first).max(1.0)))
    };
    let throughput = ratio(|f| f.ops_per_s);
    let latency = ratio(|f| f.p50_us as f64);
    format!("{name:28} {}   {throughput:.2}x throughput, {latency:.2}x p50 of {first}", row(&typical(&own)))
}
