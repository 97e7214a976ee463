//! The progress of a campaign.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use ordalia_campaign::batch::TimeBudget;
use ordalia_campaign::{CampaignObserver, Cell, Job, Limits, Row};
use ordalia_checker::Verdict;
use ordalia_store::plan::span;

use crate::streams::{lock, note};
use crate::view::{BatchProgress, View};

/// The estimated time of a real test beyond its load, until the first test is done: start, heal, final phase, report.
const REAL_EXTRA_MS: u64 = 5_000;

/// How many running jobs a line names.
const NAMED: usize = 2;

/// Shows the progress. Findings are only counted, because the summary describes them.
pub struct Display {
    view: View,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    total: u64,
    done: u64,
    thin: u64,
    unknown: u64,
    invalid: u64,
    running: BTreeMap<Job, String>,
    sim: Estimate,
    real: Estimate,
    budget: Option<TimeBudget>,
    /// Whether only the budget ends the campaign.
    is_endless: bool,
    findings: BTreeMap<String, u64>,
}

/// Estimates the remaining time of the simulated tests, or of the real ones.
#[derive(Default)]
struct Estimate {
    parallel: u64,
    left: u64,
    done: u64,
    done_ms: u64,
    guess_ms: u64,
}

impl Estimate {
    /// `left` has one cell for each test that is left, of both modes.
    fn new(is_simulated: bool, left: &[&Cell], parallel: usize) -> Self {
        let loads = left.iter().filter(|cell| cell.plan.is_simulated() == is_simulated);
        let loads: Vec<u64> = loads.map(|cell| span::in_ms(cell.plan.time_limit())).collect();
        let left = loads.len() as u64;
        let guess_ms = if is_simulated { 0 } else { loads.iter().sum::<u64>() / left.max(1) + REAL_EXTRA_MS };
        Self { parallel: parallel as u64, left, guess_ms, ..Self::default() }
    }

    /// The remaining time in milliseconds, if it can be estimated already.
    fn left_ms(&self) -> Option<u64> {
        let ms_per_test = self.done_ms.checked_div(self.done).unwrap_or(self.guess_ms);
        (ms_per_test > 0 || self.left == 0)
            .then(|| self.left.saturating_mul(ms_per_test) / self.parallel.max(1))
    }
}

impl Display {
    /// The display for a campaign that is about to start.
    pub fn new(plain: bool) -> Self {
        Self { view: View::new("campaign", plain), state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }
}

impl CampaignObserver for Display {
    fn note(&self, text: &str) {
        note!("{text}");
    }

    fn starts(&self, jobs: usize, left: &[&Cell], limits: Limits) {
        let mut state = self.state();
        *state = State {
            total: jobs as u64,
            done: (jobs - left.len()) as u64,
            sim: Estimate::new(true, left, limits.jobs),
            real: Estimate::new(false, left, limits.real_jobs),
            budget: Some(limits.budget),
            ..State::default()
        };

        self.view.count(state.tally());
    }

    fn begun(&self, cell: &Cell, job: Job) {
        let mut state = self.state();
        // Each seed of a range without an end is followed by another, until the budget is used up.
        if cell.plan.seeds.open_start().is_some() {
            state.total += 1;
            state.is_endless = true;
        }
        state.running.insert(job, format!("{} · seed {}", cell.name, job.seed));
        self.view.count(state.tally());
    }

    fn done(&self, cell: &Cell, job: Job, result: &Row) {
        let mut state = self.state();
        state.running.remove(&job);
        state.done += 1;
        let estimate = if cell.plan.is_simulated() { &mut state.sim } else { &mut state.real };
        estimate.left = estimate.left.saturating_sub(1);
        estimate.done += 1;
        estimate.done_ms = estimate.done_ms.saturating_add(result.wall_ms);
        match result.verdict {
            Verdict::Valid => {}
            Verdict::Unknown if result.is_thin() => state.thin += 1,
            Verdict::Unknown => state.unknown += 1,
            Verdict::Invalid => state.invalid += 1,
        }
        if let Some(worst) = result.not_valid.first().filter(|_worst| !result.is_thin()) {
            *state.findings.entry(format!("{} in {}", worst.checker, cell.name)).or_default() += 1;
        }
        self.view.count(state.tally());
    }

    fn skipped(&self, cell: &Cell, jobs: u64) {
        let mut state = self.state();
        state.total = state.total.saturating_sub(jobs);
        let estimate = if cell.plan.is_simulated() { &mut state.sim } else { &mut state.real };
        estimate.left = estimate.left.saturating_sub(jobs);
    }

    fn interrupted(&self, _: &Cell, job: Job) {
        self.state().running.remove(&job);
    }
}

impl State {
    fn tally(&self) -> BatchProgress {
        let left = self.sim.left_ms().zip(self.real.left_ms()).map(|(sim, real)| sim.saturating_add(real));
        let ms_to_deadline = self.budget.and_then(|budget| budget.remaining()).map(span::in_ms);
        let left = if self.is_endless { ms_to_deadline } else { left };
        let left = left.map(|ms| Duration::from_millis(ms.min(ms_to_deadline.unwrap_or(u64::MAX))));
        let mut now: Vec<&str> = self.running.values().take(NAMED).map(String::as_str).collect();
        let more = format!("{} more", self.running.len().saturating_sub(NAMED));
        if self.running.len() > NAMED {
            now.push(&more);
        }
        let now = if now.is_empty() { String::new() } else { format!(" · {}", now.join(", ")) };
        let Self { done, total, invalid, unknown, thin, .. } = self;
        let thin = if *thin > 0 { format!(", {thin} thin") } else { String::new() };
        BatchProgress {
            left,
            findings: self.findings.clone(),
            now: format!("{invalid} invalid, {unknown} unknown{thin}{now}"),
            ..BatchProgress::new(*done, *total, "run")
        }
    }
}
