//! Measures how fast some histories of the example `speed` are decided.

#![allow(missing_docs, reason = "criterion's macros write undocumented functions")]

#[path = "../examples/speed/histories.rs"]
mod histories;

use std::hint::black_box;
use std::time::Duration;

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use ordalia_checker::Budget;
use ordalia_checker::linearizable::{BudgetTracker, Finding, algorithm};
use ordalia_checker::models::Register;
use serde_json::Value;

/// The names of the rows that are measured.
const MEASURED: [&str; 7] =
    ["10c 10k", "16c 10k never", "20c 1k", "5c 100k", "10c 10k unique", "6c 500 25cr", "6c 500 25cr never"];

fn cas_register(c: &mut Criterion) {
    let mut group = c.benchmark_group("cas-register");
    group.sample_size(10).measurement_time(Duration::from_secs(2)).warm_up_time(Duration::from_millis(200));
    let model = Register::with_cas(Value::Null);
    let search = algorithm(&model, "auto").expect("every model has this algorithm");
    let budget = Budget { time: Duration::from_secs(60), memory_bytes: 8 << 30 };
    for row in histories::rows().into_iter().filter(|row| MEASURED.contains(&row.name)) {
        let (task, _) = histories::generate(7, &row);
        let decide = || search.search(&model, black_box(&task), &BudgetTracker::new(&budget));
        match (decide(), row.broken) {
            (Finding::Linearizable { .. }, "") | (Finding::NotLinearizable(_), "never") => {}
            _ => panic!("{} has the wrong verdict", row.name),
        }
        group.throughput(Throughput::Elements(row.count as u64));
        group.bench_function(row.name, |bencher| bencher.iter(decide));
    }
    group.finish();
}

criterion_group!(benches, cas_register);
criterion_main!(benches);
