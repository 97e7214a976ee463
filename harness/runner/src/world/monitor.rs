//! Polls and records each node's status several times per second.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::Mutex;
use std::time::Duration;

use ordalia_nemesis::ClusterView;
use ordalia_node::{NodeId, Status};
use ordalia_store::plan::{FailoverExpectation, TestPlan};
use ordalia_store::record::{LogSizeSample, RunDirectory, StatusSample};
use ordalia_supervisor::file_length;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

use crate::world::World;
use crate::{Recorder, lock};

/// The default polling interval.
const PERIOD: Duration = Duration::from_millis(200);

/// The maximum back-off after an expensive poll.
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// The timeout of a status request.
pub(crate) const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

/// The latest status of the nodes, shared between the monitor and its readers.
#[derive(Debug, Default)]
pub(crate) struct SharedView {
    /// The nodes that elect a leader.
    pub electing: Mutex<ClusterView>,
    /// Each node's latest status, or `None` if the node did not respond.
    pub statuses: Mutex<BTreeMap<NodeId, Option<Status>>>,
}

/// Polls the nodes' statuses, publishes them to a [`SharedView`] and appends them to `status.jsonl`.
pub(crate) struct Monitor<'a> {
    world: &'a World<'a>,
    view: &'a SharedView,
    recorder: &'a Recorder,
    file: BufWriter<File>,
    period: Duration,
}

impl<'a> Monitor<'a> {
    /// Creates a monitor that writes to a new file at `path`.
    pub(crate) fn new(
        world: &'a World<'a>,
        view: &'a SharedView,
        recorder: &'a Recorder,
        plan: &TestPlan,
        path: &Path,
    ) -> io::Result<Self> {
        Ok(Self { world, view, recorder, file: BufWriter::new(File::create(path)?), period: period(plan) })
    }

    /// Polls until the future is dropped. Returns only if the file cannot be written.
    pub(crate) async fn watch(&mut self) -> io::Result<std::convert::Infallible> {
        let mut ticks = interval(self.period);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                biased;
                _ = ticks.tick() => {}
                () = self.world.early_poll.notified() => ticks.reset(),
            }
            let begun = Instant::now();
            self.poll().await?;
            // Back off after an expensive poll, such as one that spawns a process, to leave CPU time for the system. Do
            // not back off if a node failed to respond, because the time was then spent waiting.
            let have_all_responded = lock(&self.view.statuses).values().all(Option::is_some);
            if have_all_responded && begun.elapsed() > PERIOD / 2 {
                sleep((2 * begun.elapsed()).min(MAX_PAUSE)).await;
            }
        }
    }

    /// Polls each node once.
    pub(crate) async fn poll(&mut self) -> io::Result<()> {
        let world = self.world;
        // Ignore PID 0, which is a placeholder for nodes that Ordalia did not start.
        let pid_of = |node| world.placement.pid(node).filter(|pid| *pid > 0);
        let before = Vec::from_iter(world.addresses.keys().map(|node| pid_of(*node)));
        let (reports, ()) = tokio::join!(biased; world.reports(&world.addresses, STATUS_TIMEOUT), world.network.follow_ports());
        for ((node, report), before) in reports.into_iter().zip(before) {
            if let Some(report) = &report {
                world.disks.note(node, report);
            }
            let status = report.map(|report| report.status);
            let pid = pid_of(node).filter(|pid| before == Some(*pid));
            let sample = StatusSample { time: self.recorder.now_ns(), node, status: status.clone(), pid };
            serde_json::to_writer(&mut self.file, &sample)?;
            self.file.write_all(b"\n")?;
            let role = describe_role(sample.status.as_ref());
            let previous = lock(&self.view.statuses).insert(node, sample.status);
            if previous.is_none_or(|previous| describe_role(previous.as_ref()) != role) {
                tracing::info!("status of {node}: {role}");
            }
            if world.electing.contains_key(&node) {
                lock(&self.view.electing).update(node, status);
            }
        }
        self.file.flush()
    }
}

fn describe_role(status: Option<&Status>) -> String {
    match status {
        Some(Status { role, term: Some(term), .. }) => format!("{role} in term {term}"),
        Some(status) => status.role.to_string(),
        None => "no response".to_owned(),
    }
}

/// Returns the polling interval for a test.
///
/// In the deterministic engine and on a compressed clock, polling would account for most of a slow system's work, so the
/// interval is scaled to about twenty polls per failover.
fn period(plan: &TestPlan) -> Duration {
    match plan.failover_time.and_then(FailoverExpectation::time) {
        Some(failover) if plan.is_deterministic() || plan.is_compressed() => {
            (failover / 20).clamp(PERIOD, MAX_PAUSE)
        }
        _ => PERIOD,
    }
}

/// Samples the size of each node's log until the future is dropped.
pub(crate) async fn sample_log_sizes(
    world: &World<'_>,
    recorder: &Recorder,
    directory: &RunDirectory,
) -> io::Result<()> {
    let mut file = directory.file(LogSizeSample::FILE).open_to_append()?;
    let logs =
        Vec::from_iter(world.nodes.iter().map(|&node| (node, world.environment(node).records.join("log"))));
    let mut lengths = BTreeMap::new();
    loop {
        for &(node, ref log) in &logs {
            let bytes = file_length(log).unwrap_or(0);
            if lengths.insert(node, bytes) != Some(bytes) {
                file.write_all(
                    (serde_json::to_string(&LogSizeSample { time: recorder.now_ns(), node, bytes })? + "\n")
                        .as_bytes(),
                )?;
            }
        }
        tokio::time::sleep(Duration::from_nanos(LogSizeSample::PERIOD_NS)).await;
    }
}
