//! Executes a fault schedule on real processes, and collects evidence.
//!
//! All faults run concurrently in one task. Each waits for its time or trigger, resolves its roles, begins, waits,
//! and ends. Faults may overlap: a node that two faults have killed is restarted when the second one ends, and the
//! changes of a link add up.

mod agenda;
mod liars;
mod links;
mod packets;
mod processes;
mod trigger;

use std::io;
use std::time::Duration;

pub(crate) use agenda::Agenda;
use futures_util::future::join_all;
use links::Links;
use ordalia_history::FaultPhase;
use ordalia_nemesis::{Injection, TimedFault};
use ordalia_node::byzantine::Order;
use ordalia_store::record::FaultRecord;
use packets::{Change, Filter};
use processes::Processes;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::journal::Journal;
use crate::world::World;

/// The error for a fault that needs the simulator. Such schedules are refused before the start.
const SIMULATED: &str =
    "faults of clocks, disks and single effects are not possible with real processes; use the simulator";

/// The result of beginning or ending a fault.
#[derive(Clone, Debug, Default)]
pub(crate) struct Effect {
    /// Whether the fault was effective, if that is known.
    effective: Option<bool>,
    evidence: Value,
    error: Option<String>,
}

impl Effect {
    fn failed(error: &(impl ToString + ?Sized)) -> Self {
        Self { effective: Some(false), evidence: Value::Null, error: Some(error.to_string()) }
    }

    /// Combines several effects. The result failed if one failed, and is effective if one is.
    fn gather(effects: Vec<Self>) -> Self {
        let effective = effects.iter().filter_map(|effect| effect.effective).min();
        let errors: Vec<String> = effects.iter().filter_map(|effect| effect.error.clone()).collect();
        Self {
            effective,
            evidence: Value::from_iter(effects.into_iter().flat_map(|effect| match effect.evidence {
                Value::Array(of_several) => of_several,
                of_one => vec![of_one],
            })),
            error: (!errors.is_empty()).then(|| errors.join("; ")),
        }
    }
}

/// Executes one schedule.
pub(crate) struct Nemesis<'a> {
    pub world: &'a World<'a>,
    pub journal: &'a Journal,
    pub agenda: Agenda<'a>,
    start: Instant,
    stop: watch::Receiver<bool>,
    processes: Processes<'a>,
    links: Links<'a>,
    filter: Option<Filter<'a>>,
}

impl<'a> Nemesis<'a> {
    /// The times of the schedule count from `start`. All faults end early when `stop` becomes true.
    pub(crate) fn new(
        world: &'a World<'a>,
        journal: &'a Journal,
        agenda: Agenda<'a>,
        start: std::time::Instant,
        stop: watch::Receiver<bool>,
    ) -> Self {
        let (processes, links) =
            (Processes::new(world), Links::new(world.network.as_ref(), world.target.wiring().transport));
        Self {
            world,
            journal,
            agenda,
            start: start.into(),
            stop,
            processes,
            links,
            filter: world.router.as_ref().map(Filter::new),
        }
    }

    /// Executes all faults. Each is healed at its end, or when the nemesis is stopped.
    pub(crate) async fn run(&self) -> io::Result<()> {
        let faults = self.agenda.planned.faults.iter().map(|fault| self.run_fault(fault));
        join_all(faults).await.into_iter().collect()
    }

    /// Executes one fault from beginning to end.
    async fn run_fault(&self, fault: &TimedFault) -> io::Result<()> {
        let begin = self.start + Duration::from_millis(fault.at_ms);
        let end = begin + Duration::from_millis(fault.for_ms);
        if self.stopped_before(begin).await {
            return Ok(());
        }
        let fault = &self.agenda.due(fault);
        let Some(injection) = self.wait_until_due(fault, end).await else {
            return self.skip(fault);
        };
        let label = fault.label(Some(&injection));
        self.inject(fault, &injection).await?;
        let (left, effects) = self.end_in_steps(fault, injection, end).await;
        self.lift(fault, &label, &left, effects).await.map(drop)
    }

    /// Milliseconds since the start of the load.
    pub(crate) fn now_ms(&self) -> u64 {
        ordalia_store::plan::span::in_ms(self.start.elapsed())
    }

    /// Begins a fault and records that. Returns what went wrong with it.
    pub(crate) async fn inject(
        &self,
        fault: &TimedFault,
        injection: &Injection,
    ) -> io::Result<Option<String>> {
        let label = fault.label(Some(injection));
        self.note(fault, FaultPhase::Start, &label, Some(injection), Effect::default())?;
        let effect = self.begin(fault.id, injection).await;
        let problem = effect.error.clone();
        self.note(fault, FaultPhase::Started, &label, None, effect).map(|()| problem)
    }

    /// Ends what is left of a fault, and records that with the effects of earlier steps. Returns what went wrong with it.
    pub(crate) async fn lift(
        &self,
        fault: &TimedFault,
        label: &str,
        left: &Injection,
        mut effects: Vec<Effect>,
    ) -> io::Result<Option<String>> {
        self.note(fault, FaultPhase::Heal, label, None, Effect::default())?;
        let mut effect = self.end(fault.id, left).await;
        if !effects.is_empty() {
            effects.push(effect);
            effect = Effect::gather(effects);
        }
        let problem = effect.error.clone();
        self.note(fault, FaultPhase::Healed, label, None, effect).map(|()| problem)
    }

    /// Waits until the end of a fault. If it ends for one node after the other, all nodes but the last are healed by
    /// then, unless it is stopped. Returns what is left of the fault, and the effects of the steps.
    async fn end_in_steps(
        &self,
        fault: &TimedFault,
        mut injection: Injection,
        end: Instant,
    ) -> (Injection, Vec<Effect>) {
        let mut effects = Vec::new();
        loop {
            let steps = fault.fault.steps_to_end(&injection);
            let now = Instant::now();
            if self.stopped_before(now + end.saturating_duration_since(now) / steps).await || steps == 1 {
                return (injection, effects);
            }
            if let Some(part) = injection.split_first() {
                effects.push(self.end(fault.id, &part).await);
            }
        }
    }

    async fn begin(&self, fault: u64, injection: &Injection) -> Effect {
        if let Some((filter, change)) = self.filter.as_ref().zip(Change::of(injection)) {
            return filter.begin(fault, change).await.unwrap_or_else(|error| Effect::failed(&error));
        }
        match injection {
            Injection::CutClients(nodes) => {
                self.world.client_cuts.begin(fault, nodes);
                Effect::default()
            }
            Injection::Kill(nodes) => self.processes.kill(fault, nodes).await,
            Injection::Pause(nodes) => self.processes.pause(fault, nodes).await,
            Injection::Lie { nodes, strategy } => {
                liars::begin(self.world, nodes, Order { fault, strategy: *strategy })
            }
            Injection::Links { links, change } => self.links.change(fault, links, *change),
            Injection::Crash { .. } | Injection::Clock { .. } | Injection::Disk { .. } => {
                Effect::failed(SIMULATED)
            }
        }
    }

    async fn end(&self, fault: u64, injection: &Injection) -> Effect {
        if let Some((filter, _)) = self.filter.as_ref().zip(Change::of(injection)) {
            return filter.end(fault).await.unwrap_or_else(|error| Effect::failed(&error));
        }
        match injection {
            Injection::CutClients(_) => {
                let dropped = self.world.client_cuts.end(fault);
                Effect {
                    effective: (dropped > 0).then_some(true),
                    evidence: json!({"dropped": dropped}),
                    error: None,
                }
            }
            Injection::Kill(nodes) => self.processes.restart(fault, nodes).await,
            Injection::Pause(nodes) => self.processes.resume(fault, nodes).await,
            Injection::Lie { nodes, strategy } => {
                liars::end(self.world, nodes, Order { fault, strategy: *strategy })
            }
            Injection::Links { links, change } => self.links.restore(fault, links, *change),
            Injection::Crash { .. } | Injection::Clock { .. } | Injection::Disk { .. } => Effect::default(),
        }
    }

    /// Skips a fault because no node had its role or its trigger did not fire. The record says neither that it was
    /// effective nor that it failed.
    fn skip(&self, fault: &TimedFault) -> io::Result<()> {
        let label = fault.label(None);
        let why = match fault.trigger {
            None => "no node had the role that it targets",
            Some(_) => "its trigger did not fire in time",
        };
        let error = Some(format!("{why}; the fault was skipped"));
        self.note(fault, FaultPhase::Healed, &label, None, Effect { error, ..Effect::default() })
    }

    /// Waits until this time. True if the nemesis is stopped before.
    async fn stopped_before(&self, time: Instant) -> bool {
        let mut stop = self.stop.clone();
        tokio::select! {
            () = sleep_until(time) => false,
            // The sender outlives the nemesis, so this returns only when the value is true.
            _ = stop.wait_for(|stop| *stop) => true,
        }
    }

    fn note(
        &self,
        fault: &TimedFault,
        phase: FaultPhase,
        label: &str,
        resolved: Option<&Injection>,
        effect: Effect,
    ) -> io::Result<()> {
        self.journal.write(FaultRecord {
            time: 0,
            fault: fault.id,
            kind: fault.fault.kind().name().to_owned(),
            phase,
            label: label.to_owned(),
            resolved: resolved.and_then(|injection| serde_json::to_value(injection).ok()).unwrap_or_default(),
            effective: effect.effective,
            evidence: effect.evidence,
            error: effect.error,
        })
    }
}
