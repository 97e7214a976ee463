//! Fault injectors for real processes, and the [`FaultInjector`] that drives the [`Nemesis`] with them in real time.
//!
//! All faults run concurrently in one task, and may overlap. A node killed by two faults restarts when both have ended,
//! and changes to the same link are cumulative.

mod budget;
mod byzantine;
mod calibration;
mod crash_points;
mod custom;
pub(crate) mod data;
mod disks;
mod evidence;
mod failover;
pub(crate) mod first_start;
mod host;
mod membership;
mod processes;
mod retry;
mod rounds;
mod sessions;
mod supervised;
mod upgrades;
mod watchdog;

use crate::load::availability::Availability;
use crate::world::heal::works;
use crate::world::signals::LoadSignal;
use std::cell::{Cell, RefCell};
use std::io;
use std::pin::pin;
use std::time::Duration;

use budget::BudgetEnd;
pub(crate) use calibration::Calibration;
use crash_points::CrashPoints;
pub(crate) use failover::AwaitedFailovers;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use host::HostFaults;
use membership::Membership;
use ordalia_history::nanos;
use ordalia_host::HostFault;
use ordalia_nemesis::{
    AffectedNodes, ClusterView, Fault, FaultHandle, FaultStartTime, Injection, Input, Link, Listener,
    Nemesis, NemesisAction, Outcome, PollingConfig, Role, Schedule, Step, TimedFault, Upgrade, WakeReason,
};
use ordalia_node::NodeId;
use ordalia_node::byzantine::ByzantineDirective;
use ordalia_supervisor::{InterceptOptions, Skew, SyscallFault};
use processes::Processes;
pub(crate) use sessions::SessionLimits;
pub(crate) use supervised::keeps_names;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{Notify, broadcast, watch};
use tokio::time::{Instant, sleep, sleep_until};
pub(crate) use watchdog::watchdog;

use crate::network::ClientFault;
use crate::network::NO_CLIENT_PROXIES;
use crate::placement::allow_many_files;
use crate::recording::journal::Journal;
use crate::world::trigger_events::TriggerEvent;
use crate::world::{POLL_INTERVAL, World};
use crate::{RunError, TestSettings, lock};

/// The timeout for status requests that determine the nodes' roles.
const ROLE_TIMEOUT: Duration = Duration::from_millis(100);

/// Used instead of [`ROLE_TIMEOUT`] for remote nodes, where a request may need several round trips. Local nodes are
/// also retried with it if no leader responded in time, because on a busy machine the leader is the slowest node.
const LONG_ROLE_TIMEOUT: Duration = Duration::from_millis(400);

/// How long before its start time a fault is handed to the nemesis, which then sets a timer for the exact start.
const LEAD_TIME: Duration = Duration::from_millis(10);

/// Installs the launch hooks that the scheduled faults need. Fails if the faults could damage files other than the
/// nodes' data.
pub(crate) async fn prepare(world: &mut World<'_>, settings: &TestSettings) -> Result<(), RunError> {
    let schedule = &settings.schedule;
    let mut launch_hooks = vec![byzantine::launch_hook(world)];
    if !world.is_external() && has(schedule, |fault| matches!(fault, Fault::Clock(_) | Fault::Crash(_))) {
        launch_hooks.push(host::launch_hook(world));
    }
    if has(schedule, |fault| matches!(fault, Fault::Upgrade(Upgrade { to: Some(_), .. }))) {
        upgrades::check(world).await?;
    }
    let mut intercept = supervised::intercept_options(schedule, &world.info.data, world.is_external());
    if let Some(cluster) = &settings.cluster {
        assert_eq!(
            cluster.intercept.union(intercept),
            cluster.intercept,
            "a shared cluster must suit its test"
        );
        intercept = cluster.intercept;
    }
    // The capture needs to see the nodes' writes, so enable `steps`, which observes them without modifying files.
    intercept.steps |= settings.plan.capture && world.info.site.is_here();
    if data::is_modified(world, schedule) {
        data::check_exclusive(world).await?;
    }
    world.is_supervised = intercept != InterceptOptions::default();
    if world.is_supervised {
        // Raise the open file limit, because a supervisor keeps unsynced files open.
        allow_many_files();
        launch_hooks.push(Box::new(move |_, launch| launch.intercept = Some(intercept)));
    }
    world.launch_hooks = launch_hooks;
    Ok(())
}

/// Checks that a newly started cluster meets the scheduled faults' prerequisites.
pub(crate) async fn check_cluster(world: &World<'_>, schedule: &Schedule) -> Result<(), RunError> {
    let kinds = Vec::from_iter(schedule.faults.iter().map(|timed| timed.fault.kind()));
    world.check_client_proxies().await?;
    world.network.prepare(&kinds).await.map_err(|why| RunError::Settings(why.to_string()))?;
    match has(schedule, |fault| matches!(fault, Fault::Membership(_))) {
        true => membership::check_members(world).await,
        false => Ok(()),
    }
}

fn has(schedule: &Schedule, predicate: impl Fn(&Fault) -> bool) -> bool {
    schedule.faults.iter().any(|timed| predicate(&timed.fault))
}

/// Runs all faults to completion, even after an error, so that each is healed. Stores the first error in `outcome`.
async fn finish_all(
    running: &mut FuturesUnordered<impl Future<Output = io::Result<()>>>,
    outcome: &mut io::Result<()>,
) {
    while let Some(ended) = running.next().await {
        if outcome.is_ok() {
            *outcome = ended;
        }
    }
}

/// Sleeps until [`LEAD_TIME`] before a fault starts. Avoids reading the clock, because each read advances virtual time
/// in the deterministic engine, and a fault must not affect earlier events.
async fn sleep_until_lead_time(load_start: Instant, at_ms: u64) {
    let offset = Duration::from_millis(at_ms).saturating_sub(LEAD_TIME);
    // Skip the sleep if the offset is zero, because even an expired timer may not fire until the next millisecond.
    if !offset.is_zero() {
        sleep_until(load_start + offset).await;
    }
}

/// Executes the nemesis's decisions against real processes.
pub(crate) struct FaultInjector<'a> {
    pub world: &'a World<'a>,
    /// The state machine that schedules faults. It is never borrowed across an `await`.
    pub nemesis: RefCell<Nemesis>,
    journal: &'a Journal,
    start: Instant,
    /// How long the cluster must keep working to count as recovered. It is checked at the start and end of this period.
    pub steady_time: Duration,
    /// How long recovery waits for a node that accepted writes before the first fault but no longer does.
    pub rejoin_time: Duration,
    /// Whether the cluster has failed the recovery check before a series of rounds, or has not failed over. If so, the verdict is
    /// already decided, and the remaining faults are skipped so that each does not wait again.
    pub has_failed: Cell<bool>,
    /// `None` if a stage does not wait for sessions that have hung.
    pub session_limits: Option<SessionLimits>,
    /// Notified when a fault has waited in vain for the cluster to recover.
    pub missed_recovery: Notify,
    pub budget_end: BudgetEnd,
    pub failovers: AwaitedFailovers,
    /// Present during a calibration.
    pub calibration: Option<Calibration>,
    /// Tracks which nodes are serving clients. `None` if there is no load.
    availability: Option<&'a RefCell<Availability>>,
    processes: Processes<'a>,
    hosts: HostFaults,
    crash_points: CrashPoints<'a>,
    membership: Membership<'a>,
    restarts: upgrades::Restarts,
    custom: custom::CustomFaultInjector,
    /// The number of faults that are waiting for the cluster to make progress before they can end.
    waiting: Cell<usize>,
}

/// The result of advancing a fault as far as currently possible.
pub(crate) struct StepOutcome {
    /// The delay before the fault's next step and the reason for waking it, or `None` if it has finished.
    wait: Option<(Duration, WakeReason)>,
    /// The first error in the steps just taken, if any.
    pub problem: Option<String>,
}

impl<'a> FaultInjector<'a> {
    /// Creates an injector. Times in the schedule are relative to `start`.
    pub(crate) fn new(
        world: &'a World<'a>,
        journal: &'a Journal,
        schedule: &Schedule,
        start: std::time::Instant,
        availability: Option<&'a RefCell<Availability>>,
    ) -> Self {
        let triggers = world.info.fault_model.triggers.to_vec();
        let polling = PollingConfig { interval_ns: nanos(POLL_INTERVAL), triggers };
        Self {
            world,
            nemesis: RefCell::new(Nemesis::new(schedule, polling)),
            journal,
            start: start.into(),
            steady_time: Duration::ZERO,
            rejoin_time: Duration::ZERO,
            has_failed: Cell::new(false),
            session_limits: None,
            missed_recovery: Notify::new(),
            budget_end: BudgetEnd::default(),
            failovers: AwaitedFailovers::default(),
            calibration: None,
            availability,
            processes: Processes::new(world),
            hosts: HostFaults::default(),
            crash_points: CrashPoints::new(world),
            membership: Membership::new(world),
            restarts: upgrades::Restarts::default(),
            custom: custom::CustomFaultInjector::default(),
            waiting: Cell::new(0),
        }
    }

    /// Executes the planned faults, and applies their membership changes. Each is healed at its end, or when `stop` becomes true.
    pub(crate) async fn run(&self, stop: watch::Receiver<bool>) -> io::Result<()> {
        let is_disturbed = || self.is_disturbed();
        tokio::select! {
            biased;
            ended = self.run_planned(stop) => ended,
            never = self.membership.administrate(&is_disturbed) => match never {},
        }
    }

    /// Waits until the cluster is healthy and acknowledges a write. Returns false after `limit`, or when `stop` becomes
    /// true.
    async fn wait_for_recovery(&self, limit: Duration, stop: &watch::Receiver<bool>) -> bool {
        let begun = self.start.elapsed();
        while !*stop.borrow() && self.start.elapsed() - begun < limit {
            if Box::pin(self.has_recovered(nanos(begun), self.rejoin_time)).await {
                return true;
            }
            sleep(POLL_INTERVAL).await;
        }
        false
    }

    /// Starts each planned fault when it is due, and returns once all have finished.
    ///
    /// A fault allocates no memory and sets no timer until it is due, so it cannot affect earlier events in the
    /// deterministic engine.
    async fn run_planned(&self, mut stop: watch::Receiver<bool>) -> io::Result<()> {
        let planned = self.nemesis.borrow().planned();
        let mut running = FuturesUnordered::new();
        let mut outcome = Ok(());
        for fault in planned {
            let turn = self.nemesis.borrow().turn(fault);
            match turn {
                FaultStartTime::WithPrevious => {}
                FaultStartTime::AfterEarlier => finish_all(&mut running, &mut outcome).await,
                FaultStartTime::AtMs(at_ms) => {
                    let run_earlier = async {
                        finish_all(&mut running, &mut outcome).await;
                        std::future::pending().await
                    };
                    tokio::select! {
                        biased;
                        () = run_earlier => {}
                        _ = stop.wait_for(|stop| *stop) => {}
                        () = sleep_until_lead_time(self.start, at_ms) => {}
                    }
                }
            }
            let has_timed_out = self.calibration.as_ref().is_some_and(Calibration::has_timed_out);
            let has_failed = self.has_failed.get() || self.has_stuck_session();
            if *stop.borrow() || has_timed_out || has_failed {
                break;
            }
            running.push(self.run_fault(fault, stop.clone()));
        }
        finish_all(&mut running, &mut outcome).await;
        outcome
    }

    /// Returns whether any active fault will end regardless of the cluster's progress. Other faults can safely wait for
    /// such a fault to end.
    fn is_disturbed(&self) -> bool {
        self.nemesis.borrow().in_force().count() > self.waiting.get()
    }

    /// Ends a fault that depends on the cluster's progress. Meanwhile, [`Self::is_disturbed`] ignores the fault, so
    /// that two such faults cannot wait for each other forever.
    async fn end_when_cluster_allows(&self, end: impl Future<Output = Outcome>) -> Outcome {
        self.waiting.update(|count| count + 1);
        let outcome = end.await;
        self.waiting.update(|count| count - 1);
        outcome
    }

    async fn run_fault(&self, fault: FaultHandle, mut stop: watch::Receiver<bool>) -> io::Result<()> {
        let Some(id) = self.nemesis.borrow().id(fault) else { return Ok(()) };
        let mut input = Input::Start;
        let mut events = None;
        loop {
            let wait = self.advance(fault, input).await?.wait;
            let listener = self.nemesis.borrow().listener(fault);
            // The fault may still be waiting for a trigger, for example because it fired while no node had the target
            // role. If the nemesis has set no timer, keep listening until the fault's end time.
            let until_end = Duration::from_millis(self.nemesis.borrow().end_ms(fault))
                .saturating_sub(self.start.elapsed());
            let Some((wait, alarm)) = wait.or(listener.as_ref().map(|_| (until_end, WakeReason::GiveUp)))
            else {
                return Ok(());
            };
            let mut timer = pin!(sleep(wait));
            let awaits_stage = self.nemesis.borrow().awaits_stage(fault);
            input = loop {
                let reached = tokio::select! {
                    biased;
                    // The sender outlives this future, so `wait_for` returns only once `stop` is true.
                    _ = stop.wait_for(|stop| *stop) => break Input::Stop,
                    () = &mut timer => break Input::Alarm(alarm),
                    // The stage may have opened meanwhile, so this only makes the fault look again.
                    () = self.budget_end.wait(), if awaits_stage => break Input::Alarm(alarm),
                    Some(fired) = self.fired(listener.as_ref(), &mut events) => break fired,
                    Some(reached) = self.crash_points.next_stopped(id) => reached,
                };
                Box::pin(self.crash_points.crash(id, &reached)).await;
            };
            if matches!(input, Input::Alarm(_)) {
                Box::pin(self.await_failover(fault, &stop)).await;
            }
        }
    }

    /// Waits until one of a fault's triggers fires. Returns `None` if there is nothing to wait for. `events` keeps the
    /// event subscription alive between calls, so that a fault that counts events does not miss any.
    async fn fired(
        &self,
        listener: Option<&Listener>,
        events: &mut Option<broadcast::Receiver<TriggerEvent>>,
    ) -> Option<Input> {
        let listener = listener?;
        let (counted, polled): (Vec<&str>, Vec<&str>) = listener
            .triggers
            .iter()
            .map(String::as_str)
            .partition(|name| TimedFault::COUNTED_TRIGGERS.contains(name));
        let next_event = async {
            let events = events.get_or_insert_with(|| self.world.trigger_events.subscribe());
            loop {
                match events.recv().await {
                    Ok(event) if event.cause_ns >= listener.since_ns && counted.contains(&event.trigger) => {
                        return Some(event);
                    }
                    Ok(_) | Err(RecvError::Lagged(_)) => {}
                    Err(RecvError::Closed) => return None,
                }
            }
        };
        let (trigger, node, receiver) = tokio::select! {
            biased;
            Some(event) = next_event, if !counted.is_empty() => (event.trigger, event.node, None),
            Some((node, receiver)) = self.poll_trigger(polled.first().copied()) => (polled[0], node, receiver),
            else => return None,
        };

        // Look up the leader only if necessary, because the lookup delays a fault that should follow its trigger
        // closely.
        let view = match listener.timed.fault.role() {
            Some(Role::Leader) if receiver.is_none() && listener.timed.round.is_none() => {
                self.observe(listener.timed.group.as_deref()).await
            }
            _ => ClusterView::default(),
        };
        Some(Input::Fired { trigger: trigger.to_owned(), node, receiver, view })
    }

    /// Polls until a trigger fires. Returns the node that fired it and, for a message, the receiver. Returns `None` if
    /// the trigger can never fire.
    async fn poll_trigger(&self, trigger: Option<&str>) -> Option<(NodeId, Option<NodeId>)> {
        Some(match trigger? {
            TimedFault::MESSAGE => {
                let Link { from, to } = self.wait_for_traffic().await;
                (from, Some(to))
            }
            TimedFault::SERVED => (self.wait_until_served(self.availability?).await, None),
            custom => (self.world.target.probes()?.wait_for_trigger(custom).await, None),
        })
    }

    /// Waits for traffic on any link, and returns one of the active links.
    async fn wait_for_traffic(&self) -> Link {
        let before = self.world.network.activity().await;
        loop {
            sleep(POLL_INTERVAL).await;
            let mut busy = self.world.network.activity().await;
            busy.retain(|link, count| before.get(link).is_some_and(|earlier| *count > *earlier));
            // Choose a link using the traffic counters rather than an RNG, so that deterministic runs stay
            // reproducible.
            if let Some(index) = busy.values().sum::<u64>().checked_rem(busy.len() as u64) {
                return Vec::from_iter(busy.into_keys())[index as usize];
            }
        }
    }

    /// Waits until a node that is unaffected by faults serves clients, and returns that node.
    async fn wait_until_served(&self, availability: &RefCell<Availability>) -> NodeId {
        let since_ns = nanos(self.start.elapsed());
        loop {
            let (_, injections) = self.in_force();
            let affected =
                Vec::from_iter(injections.iter().flat_map(|injection| injection.removed(&self.world.nodes)));
            if let Some(node) = availability.borrow().serving_node(since_ns, &affected) {
                return node;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Whether a node has served its clients within the last `period`.
    fn has_served(&self, node: NodeId, period: Duration) -> bool {
        let since_ns = nanos(self.start.elapsed().saturating_sub(period));
        self.availability.is_some_and(|availability| availability.borrow().serves(node, since_ns))
    }

    /// Returns whether the clients' writes since `since_ns` show that the cluster has recovered. Always true if there
    /// is no load.
    fn serves_again(&self, since_ns: u64, rejoin_time: Duration) -> bool {
        let Some(availability) = self.availability else { return true };
        let availability = availability.borrow();
        // Wait up to `rejoin_time` for every node to accept writes again. Injecting the next fault before a node has
        // rejoined could cost the cluster its quorum.
        let waited = self.start.elapsed().saturating_sub(Duration::from_nanos(since_ns));
        if waited < rejoin_time && availability.lacks_writer_since(since_ns) {
            return false;
        }
        availability.has_write_since(since_ns)
    }

    /// Returns whether the cluster is healthy and has acknowledged a write invoked at or after `since_ns`. Until
    /// `rejoin_time` has elapsed, every node that normally accepts writes must have acknowledged one.
    async fn has_recovered(&self, since_ns: u64, rejoin_time: Duration) -> bool {
        if !self.serves_again(since_ns, rejoin_time) {
            return false;
        }
        if !works(self.world).await {
            // Back off, because probes may spawn processes that would slow down the recovery.
            sleep(5 * POLL_INTERVAL).await;
            return false;
        }
        // Check again after `steady_time`, because a node may pass its probes briefly before it discovers that its data
        // needs repair.
        if self.steady_time.is_zero() {
            return true;
        }
        sleep(self.steady_time).await;
        works(self.world).await
    }

    /// Returns whether the cluster has recovered. If it has, signals the clients to read back their earlier writes, and
    /// remaps the next stage (`fault` and the faults that follow it up to the next wait) from the leader that the schedule
    /// assumed to the actual leader.
    async fn prepare_stage(&self, fault: FaultHandle, since_ns: u64, rejoin_time: Duration) -> bool {
        if !self.has_recovered(since_ns, rejoin_time).await {
            return false;
        }
        self.audit_sessions(since_ns).await;
        let assumes_leader = self.nemesis.borrow().assumed_leader(fault).is_some();
        if assumes_leader && let Some(leader) = self.observe(None).await.roles().leader {
            self.nemesis.borrow_mut().follow_leader(fault, leader);
        }
        self.world.load_signals.send_replace(LoadSignal::Audit);
        true
    }

    async fn observe(&self, group: Option<&str>) -> ClusterView {
        if self.world.info.site.is_here() {
            let view = self.world.group_view(group, ROLE_TIMEOUT).await;
            if view.roles().leader.is_some() {
                return view;
            }
        }
        self.world.group_view(group, LONG_ROLE_TIMEOUT).await
    }

    /// Passes an input to the nemesis and executes the resulting actions until the fault finishes or has to wait.
    pub(crate) async fn advance(&self, fault: FaultHandle, mut input: Input) -> io::Result<StepOutcome> {
        let mut problem = None;
        let is_series = self.nemesis.borrow().is_series(fault);
        loop {
            // Both take effect between two stages, so this stops only faults that have not begun.
            if (self.has_stuck_session() || self.is_too_late(fault)) && !matches!(input, Input::Done(_)) {
                input = Input::Stop;
            }
            let Step { records, next } =
                self.nemesis.borrow_mut().step(fault, nanos(self.start.elapsed()), input);
            for record in records {
                problem = problem.or_else(|| record.error.clone());
                if let Some(calibration) = &self.calibration {
                    calibration.note(&record);
                }
                if record.evidence.recovery_wait().is_some_and(|wait| !wait.has_recovered) {
                    self.missed_recovery.notify_one();
                }
                self.journal.write(record)?;
            }
            input = match next {
                NemesisAction::Observe => {
                    let group = self.nemesis.borrow().group(fault).map(str::to_owned);
                    Input::View(self.observe(group.as_deref()).await)
                }
                NemesisAction::CheckRecovery { since_ns } if self.gives_up_recovery(since_ns) => Input::Stop,
                NemesisAction::CheckRecovery { since_ns } if is_series => {
                    Input::Recovered(Box::pin(self.audit(fault, since_ns)).await)
                }
                NemesisAction::CheckRecovery { since_ns } => {
                    Input::Recovered(Box::pin(self.prepare_stage(fault, since_ns, self.rejoin_time)).await)
                }
                NemesisAction::Begin(number, injection) => {
                    self.note_fault();
                    Input::Done(if is_series {
                        Box::pin(self.begin_in_round(number, &injection)).await
                    } else {
                        self.begin(number, &injection).await
                    })
                }
                NemesisAction::End(number, injection) => {
                    let outcome = if is_series {
                        Box::pin(self.end_in_round(number, &injection)).await
                    } else {
                        self.end(number, &injection).await
                    };
                    self.world.holds.end_excuse(number, injection.nodes().unwrap_or_default());
                    Input::Done(outcome)
                }
                NemesisAction::Request { node, count } => {
                    self.world.load_signals.send_replace(LoadSignal::Burst { node, count });
                    Input::Done(Outcome::default())
                }
                NemesisAction::Wait(until_ns, alarm) => {
                    let wait = Duration::from_nanos(until_ns).saturating_sub(self.start.elapsed());
                    return Ok(StepOutcome { wait: Some((wait, alarm)), problem });
                }
                NemesisAction::Idle => return Ok(StepOutcome { wait: None, problem }),
            };
        }
    }

    /// Milliseconds since the start of the load.
    pub(crate) fn now_ms(&self) -> u64 {
        ordalia_store::plan::span::in_ms(self.start.elapsed())
    }

    /// Returns the labels of the active faults, and their injections in the same order.
    pub(crate) fn in_force(&self) -> (Vec<String>, Vec<Injection>) {
        self.nemesis
            .borrow()
            .in_force()
            .map(|(label, injection)| (label.to_owned(), injection.clone()))
            .unzip()
    }

    /// Records that a fault is starting. The first call ends the baseline period, whose requests show how the healthy
    /// cluster behaves.
    fn note_fault(&self) {
        lock(&self.world.followers).freeze();
        if let Some(availability) = self.availability {
            availability.borrow_mut().note_fault();
        }
    }

    async fn begin(&self, fault: u64, injection: &Injection) -> Outcome {
        let in_proxies = |nodes: &[NodeId], what| match self.world.client_proxies() {
            Some(proxies) => proxies.begin(fault, nodes, what),
            None => Outcome::failed(NO_CLIENT_PROXIES),
        };
        match injection {
            Injection::Leave { nodes, one_by_one } => self.membership.begin(fault, nodes, *one_by_one),
            Injection::Restart { .. } => Outcome::default(),
            Injection::Custom { name, nodes, repeats } => {
                self.custom.begin(self.world, (fault, name, nodes), *repeats).await
            }
            Injection::CutClients(nodes) => match self.world.client_proxies() {
                Some(proxies) => proxies.begin(fault, nodes, ClientFault::Cut),
                None => self.world.network.cut_clients(fault, nodes).await,
            },
            Injection::ResetClients { nodes, resets } => in_proxies(nodes, ClientFault::Reset(*resets)),
            Injection::DelayClients { nodes, delay_ms } => {
                in_proxies(nodes, ClientFault::Delay(Duration::from_millis(*delay_ms)))
            }
            Injection::Kill(nodes) => self.processes.kill(fault, nodes).await,
            Injection::Pause(nodes) => self.processes.pause(fault, nodes).await,
            Injection::Stall { nodes, stall_ms } => {
                supervised::begin_stalls(self.world, fault, nodes, Duration::from_millis(*stall_ms)).await
            }
            Injection::Byzantine { nodes, strategy } => {
                byzantine::begin(self.world, nodes, ByzantineDirective { fault, strategy: *strategy }).await
            }
            Injection::Links { links, change } => {
                self.world.network.change_links(fault, links, *change).await
            }
            Injection::PowerLoss { nodes, loses, directories } => {
                let directories = supervised::loses_names(*directories, &self.world.info.data);
                supervised::cut_power(&self.processes, fault, nodes, (*loses, directories)).await
            }
            Injection::Disk { nodes, fault: what } => {
                disks::begin(&self.processes, fault, nodes, *what).await
            }
            &Injection::Clock { ref nodes, jump_ms, drift_ppm, strobe_ms } if self.world.is_external() => {
                let skew = Skew { offset_ms: jump_ms, drift_ppm, strobe_ms };
                supervised::begin(self.world, fault, nodes, SyscallFault::Clock(skew)).await
            }
            &Injection::Clock { ref nodes, jump_ms, drift_ppm, .. } => {
                self.hosts.begin(self.world, fault, nodes, HostFault::Clock { jump_ms, drift_ppm }).await
            }
            &Injection::Crash { ref nodes, after, point, loses } if self.world.is_external() => {
                self.crash_points.begin(fault, nodes, point, after, loses).await
            }
            &Injection::Crash { ref nodes, after, .. } => {
                self.world.holds.excuse(fault, nodes);
                self.hosts.begin(self.world, fault, nodes, HostFault::Crash { after }).await
            }
        }
    }

    /// Ends a crash fault and restarts the nodes that crashed. A node can still crash until it rereads its fault file,
    /// so this waits briefly before it collects the crashed nodes.
    async fn end_crash(&self, fault: u64, nodes: &[NodeId]) -> Result<Outcome, Outcome> {
        self.hosts.end(self.world, fault, nodes).await?;
        sleep(POLL_INTERVAL).await;
        let hit = self.hosts.end(self.world, fault, nodes).await?;
        Ok(Outcome::gather(vec![
            Outcome::on(&hit, AffectedNodes::Killed),
            self.processes.restart_now(fault, &hit).await,
        ]))
    }

    async fn end(&self, fault: u64, injection: &Injection) -> Outcome {
        match injection {
            Injection::Links { .. } => self.world.network.end(fault).await,
            Injection::CutClients(_) | Injection::ResetClients { .. } | Injection::DelayClients { .. } => {
                match self.world.client_proxies() {
                    Some(proxies) => proxies.end(fault),
                    None => self.world.network.end(fault).await,
                }
            }
            Injection::Kill(nodes) | Injection::PowerLoss { nodes, .. } => {
                self.processes.restart_in_turn(fault, nodes).await
            }
            Injection::Leave { nodes, .. } => {
                self.end_when_cluster_allows(self.membership.end(fault, nodes)).await
            }
            Injection::Restart { nodes, to, when } => {
                Box::pin(self.restarts.run(&self.processes, fault, nodes, (*to, *when))).await
            }
            Injection::Custom { name, nodes, .. } => {
                self.end_when_cluster_allows(
                    self.custom.end(self.world, (fault, name, nodes), &|| self.is_disturbed()),
                )
                .await
            }
            Injection::Pause(nodes) => self.processes.resume(fault, nodes).await,
            Injection::Stall { nodes, .. } => {
                Outcome::gather(supervised::end(self.world, fault, nodes).await)
            }
            Injection::Byzantine { nodes, strategy } => {
                byzantine::end(self.world, nodes, ByzantineDirective { fault, strategy: *strategy }).await
            }
            Injection::Disk { nodes, fault: what } => {
                let has_served = |node, period| self.has_served(node, period);
                disks::end(&self.processes, fault, nodes, *what, &has_served).await
            }
            Injection::Clock { nodes, .. } if self.world.is_external() => {
                Outcome::gather(supervised::end(self.world, fault, nodes).await)
            }
            Injection::Clock { nodes, .. } => match self.hosts.end(self.world, fault, nodes).await {
                Ok(hit) => Outcome::on(&hit, AffectedNodes::ClocksChanged),
                Err(failure) => failure,
            },
            Injection::Crash { nodes, .. } if self.world.is_external() => {
                Box::pin(self.crash_points.end(fault, nodes)).await
            }
            Injection::Crash { nodes, .. } => {
                self.end_crash(fault, nodes).await.unwrap_or_else(|failure| failure)
            }
        }
    }
}
