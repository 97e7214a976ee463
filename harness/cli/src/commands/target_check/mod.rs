//! `ordalia target check`: tries the description of a system step by step, and says what is wrong or missing.

mod diagnosis;
mod operations;
mod timing;
mod triggers;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::Write;
use std::time::{Duration, Instant};

use diagnosis::{Problem, describe, fits, is_definite_failure};
use operations::{Attempt, ExchangeLog, OperationKindResult, Operations};
use ordalia::Catalog;
use ordalia::Error;
use ordalia::catalog::RunnableTarget;
use ordalia::run::{RealTest, as_usage, block_on};
use ordalia_generator::Reply;
use ordalia_history::verdict::Verdict;
use ordalia_history::verdict::text::{many, shorten};
use ordalia_node::{Body, NodeId, NodeInfo, Status};
use ordalia_runner::placement::Site;
use ordalia_runner::target::{Client, ClientKind, SampleRequest, SampleRequests, Target, TargetError};
use ordalia_runner::{LiveCluster, RunError};
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{RunDirectory, StateHash};
use tokio::time::sleep;

use crate::args::{HostArgs, LoadArgs, TargetArgs};
use crate::commands::consent;
use crate::exit::Outcome;
use crate::streams::stdout;

/// The request timeout, unless the client timeout is longer.
const TIMEOUT: Duration = Duration::from_secs(3);
/// How long a request to a paused node stays in flight. This is shorter than typical election timeouts.
const MOMENT: Duration = Duration::from_millis(300);
/// How long a cluster may refuse requests after a start.
const PATIENCE: Duration = Duration::from_secs(8);
/// The maximum displayed length of a workload request or reply, in characters.
const SHOWN: usize = 160;

/// Checks a target. A problem of its description is wrong usage, and one of the system itself has a verdict.
pub fn check(catalog: &Catalog, args: &TargetArgs, load: &LoadArgs, hosts: &HostArgs, yes: bool) -> Outcome {
    let plan = TestPlan { hosts: hosts.all(), faults: Some("none".to_owned()), ..args.plan(&load.0) };
    let RunnableTarget::System(system) = catalog.startable_with(&args.target, &plan.options)? else {
        return Err(Error::usage(format!("{} is built in; expected a file such as my-kv.toml", args.target)));
    };
    let files = std::env::temp_dir().join(format!("ordalia-check-{:08x}", rand::random::<u32>()));
    let mut test = RealTest::new(catalog, &plan, &files)?.with_native_execution();
    let samples = system.samples();
    let sampled = samples.in_order.iter().map(|sample| sample.request.kind().to_owned());
    let requests = Vec::from_iter(sampled.chain(test.requests().iter().cloned()));
    if consent::consents_to(&test.settings().hazards(test.target(), &requests), yes)? {
        test.allow_hazards();
    }
    let target = test.target();
    let operations = Operations::prepare(catalog, &test)?;
    let directory = RunDirectory::create(&files, &system.info().name, "check", 0)?;
    test.note().inspect(|note| line("note", note));
    target.info().site.record(test.settings().schedule.nodes).inspect(|placed| line("note", placed));
    let problems = block_on(target, async || {
        let begun = Instant::now();
        let live = LiveCluster::start(target, test.settings(), &directory).await?;
        line("ok", format!("{} ready after {:.2?}", many(live.nodes().count(), "node"), begun.elapsed()));
        let client_timeout = test.settings().plan.real_client_timeout();
        let check = Check {
            live,
            target,
            supports: &system.info().supports,
            operations: &operations,
            client_timeout,
            slowest: Duration::ZERO,
            doubted: Vec::new(),
            problems: Vec::new(),
        };
        Box::pin(check.run(&samples)).await
    })?;
    let logs = directory.root().join("nodes");
    // The logs explain a problem. The data do not, and may be large.
    for node in logs.read_dir().into_iter().flatten().flatten() {
        let _ = std::fs::remove_dir_all(node.path().join("data"));
    }
    let problems = match problems {
        Err(error @ RunError::Unresponsive(_)) => {
            line("PROBLEM", error);
            vec![Some(Verdict::Unknown)]
        }
        problems => problems.map_err(as_usage)?,
    };
    if !problems.is_empty() {
        let summary = format!("{}; the logs are in {}", many(problems.len(), "problem"), logs.display());
        let Some(verdicts) = problems.into_iter().collect::<Option<Vec<Verdict>>>() else {
            return Err(Error::usage(summary));
        };
        line("", summary);
        return Ok(verdicts.into_iter().max());
    }
    match timing::print(catalog, &test)? {
        timing::CalibrationCheck::Fine => std::fs::remove_dir_all(&files)?,
        timing::CalibrationCheck::Violation => {}
        timing::CalibrationCheck::Problem(verdict) => return Ok(Some(verdict)),
    }
    let faults: Vec<_> = target.info().faults.iter().map(|kind| kind.name()).collect();
    line(
        "faults",
        format!("{} can be injected; `search --dry-run` lists the ones that are", faults.join(", ")),
    );
    line("workloads", catalog.workloads_for(system.info()));
    line("next", format!("{} run {}", catalog.program(), plan.target_words()));
    Ok(None)
}

fn line(head: &str, text: impl Display) {
    // It never fails.
    let _ = writeln!(stdout(), "{head:10}{text}");
}

/// Sends an update until the client has a working connection.
async fn connect(client: &mut dyn Client, update: &Body) {
    let begun = Instant::now();
    while matches!(client.call(update, TIMEOUT).await, Reply::NotSent(_) | Reply::Lost(_))
        && begun.elapsed() < PATIENCE
    {
        sleep(MOMENT).await;
    }
}

/// `leader, term 2, commit index 8`, as far as the node reports that.
fn role_of(status: &Status) -> String {
    let term = status.term.map(|term| format!(", term {term}"));
    let index = status.fields.get(Status::COMMIT_INDEX).map(|index| format!(", commit index {index}"));
    format!("{}{}{}", status.role, term.unwrap_or_default(), index.unwrap_or_default())
}

struct Check<'t> {
    live: LiveCluster<'t>,
    target: &'t dyn Target,
    /// The types of request that the description has.
    supports: &'t [String],
    operations: &'t Operations,
    /// The client timeout used in runs.
    client_timeout: Duration,
    /// The highest latency of any expected response.
    slowest: Duration,
    /// The interrupted requests for which the client has reported a definite failure.
    doubted: Vec<String>,
    /// What each problem says about the system; `None` for a problem of the description.
    problems: Vec<Option<Verdict>>,
}

impl Check<'_> {
    /// Runs all steps of the check, and returns a verdict for each problem; `None` for one of the description.
    async fn run(mut self, samples: &SampleRequests) -> Result<Vec<Option<Verdict>>, RunError> {
        for (node, address) in self.live.nodes() {
            let status = self.target.status(address, TIMEOUT).await;
            let role = status.map_or_else(|why| why.to_string(), |report| role_of(&report.status));
            line("", format!("{node} at {address}: {role}"));
        }
        triggers::watch_during(self.target, self.try_all(samples)).await?;
        self.print_notes(samples);
        self.live.end().await?;
        if let Some(why) = self.target.inspector().protocol_error()
            && self.problems.is_empty()
        {
            return Err(RunError::Target(TargetError::Protocol(why)));
        }
        Ok(self.problems)
    }

    /// Tries the samples at a node, then the operations of the workload, and then the faults.
    async fn try_all(&mut self, samples: &SampleRequests) -> Result<(), RunError> {
        let Some((node, mut client)) = self.serving(samples.update.as_ref()).await else { return Ok(()) };
        self.try_samples(node, client.as_mut(), samples).await?;
        let mut tried = ExchangeLog::default();
        if self.problems.is_empty() {
            tried = self.try_workload(samples).await?;
        }
        self.compare_states().await;
        if !self.problems.is_empty() {
            return Ok(());
        }

        if let Some(update) = &samples.update {
            self.try_others(node, update).await;
            return self.try_faults(node, client.as_mut(), update, samples).await;
        }
        let Some(attempt) = tried.likely_update() else { return Ok(()) };
        let clients = self.live.clients();
        let Some((node, mut client)) = clients.into_iter().find(|(node, _)| *node == attempt.node) else {
            return Ok(());
        };
        line("", format!("testing faults with {}", shorten(&attempt.request.to_string(), SHOWN)));
        self.try_faults(node, client.as_mut(), &attempt.request, samples).await
    }

    /// Pauses, kills and restarts a node while its client sends an update.
    async fn try_faults(
        &mut self,
        node: NodeId,
        client: &mut dyn Client,
        update: &Body,
        samples: &SampleRequests,
    ) -> Result<(), RunError> {
        if matches!(self.target.info().site, Site::Running(_)) {
            line(
                "note",
                "the system was already running, so no faults were tested; use a short run to test its \
                 fault commands",
            );
        } else if self.pause(node, client, update).await? && self.kill(node, client, update).await? {
            self.restart(node, samples.after_restart.as_ref()).await?;
            return self.judge_doubted(update, samples).await;
        }
        Ok(())
    }

    /// Reports the definite failures of interrupted requests. They are a problem only if such a request is seen to take
    /// effect, because a client may have been waiting for a handshake.
    async fn judge_doubted(&mut self, update: &Body, samples: &SampleRequests) -> Result<(), RunError> {
        if self.doubted.is_empty() {
            return Ok(());
        }
        let evidence = self.effect_of_failed_update(update, samples).await?;
        for what in std::mem::take(&mut self.doubted) {
            match &evidence {
                Some(evidence) => {
                    self.report(
                        &what,
                        &format!("{evidence}; the client must report such an outcome as unknown"),
                        None,
                    );
                }
                None => line(
                    "note",
                    format!(
                        "{what}; this is correct only if the operation had not been sent, or has no side effects"
                    ),
                ),
            }
        }
        Ok(())
    }

    /// Interrupts an update that the node survives. Describes its effect if the client reports that it had none.
    async fn effect_of_failed_update(
        &self,
        update: &Body,
        samples: &SampleRequests,
    ) -> Result<Option<String>, RunError> {
        let Some((observed, read)) = &samples.observed_update else { return Ok(None) };
        let Some((node, mut reader)) = self.serving(Some(update)).await else { return Ok(None) };
        let mut client = self.live.proxied_client(node);
        connect(client.as_mut(), update).await;
        let reply = self.live.call_interrupted(node, client.as_mut(), observed, MOMENT, TIMEOUT).await?;
        let begun = Instant::now();
        while is_definite_failure(&reply) && begun.elapsed() < TIMEOUT {
            sleep(MOMENT).await;
            let found = reader.call(&read.request, self.timeout()).await;
            if fits(&read.expected, &found) {
                let reply = describe(&reply);
                let found = describe(&found);
                return Ok(Some(format!("{observed} → {reply}, but then {} → {found}", read.request)));
            }
        }
        Ok(None)
    }

    /// Sends the operations of the workload, and prints one of each kind.
    async fn try_workload(&mut self, samples: &SampleRequests) -> Result<ExchangeLog, RunError> {
        let operations = self.operations;
        let serving: Vec<NodeId> = self.live.clients().into_iter().map(|(node, _)| node).collect();
        let addresses: BTreeMap<_, _> =
            self.live.nodes().filter(|(node, _)| serving.contains(node)).collect();
        // After a timeout, a client must have the time to try another node.
        let patience = PATIENCE.max(self.timeout().saturating_mul(2));
        let sent = operations.send(self.target, addresses, self.timeout(), patience);
        let tried = Box::pin(sent).await.map_err(RunError::Target)?;

        let name = &operations.name;
        if tried.kinds.is_empty() {
            let what = format!(
                "the {name} workload generated no operations for {patience:?}, so it cannot be \
                     tested"
            );
            self.report(&what, "run it with --faults none to see whether it works", Some(Verdict::Unknown));
            return Ok(tried);
        }
        let kinds = Vec::from_iter(tried.kinds.keys().copied());
        line("", format!("the {name} workload sent: {}", kinds.join(", ")));
        for kind in tried.kinds.values() {
            self.report_kind(kind);
        }
        if self.problems.is_empty() {
            self.note_untried(samples, &tried);
        }
        Ok(tried)
    }

    /// Prints the best attempt for an operation type. Reports a problem if tests require a response to this
    /// type and none arrived.
    fn report_kind(&mut self, kind: &OperationKindResult) {
        const REMEDY: &str =
            "check the node's log, and compare what the client sends with what the server expects";
        let Attempt { node, request, reply, took, .. } = &kind.best;
        let request = shorten(&request.to_string(), SHOWN);
        let what = format!("{node}: {request} → {}", shorten(&describe(reply), SHOWN));
        if kind.is_answered() {
            self.slowest = self.slowest.max(*took);
            line("ok", what);
        } else if kind.is_required {
            let problem = Problem::new(reply, *took, self.timeout());
            // A client that reports a refusal of the server has done its part.
            let client = match reply {
                Reply::Refused(_) => ClientKind::Described,
                _ => self.target.inspector().client_kind(*node),
            };
            let advice =
                problem.advice_for("at least one operation of this kind to succeed", REMEDY, &client);
            self.report(&what, &advice, problem.verdict());
        } else {
            line("note", format!("{what}; a test can pass without this kind of operation"));
        }
    }

    /// Names the rare operations and the types of request that were not sent.
    fn note_untried(&self, samples: &SampleRequests, tried: &ExchangeLog) {
        for f in self.operations.rare.iter().filter(|f| !tried.has(f)) {
            line(
                "note",
                format!(
                    "{f}: not tried, because the workload generated no such operation in the time available"
                ),
            );
        }
        let mut untried = Vec::new();
        for kind in self.supports {
            let has_sample = samples.in_order.iter().any(|sample| sample.request.kind() == kind.as_str());
            if !has_sample && !tried.requests.contains(kind) && kind != NodeInfo::ANY_REQUEST {
                untried.push(kind.as_str());
            }
        }
        if !untried.is_empty() {
            line(
                "note",
                format!("{}: not tried; use --workload to exercise other operations", untried.join(", ")),
            );
        }
    }

    /// Prints the states of the replicas. Those at the same index must have the same hash.
    async fn compare_states(&mut self) {
        const REMEDY: &str = "either `hash` in [state] selects node-specific data, or the replicas differ";
        let (states, error) = self.live.states().await;
        for StateHash { node, index, hash } in &states {
            line("", format!("{node} has state {hash} at index {index}"));
        }
        error.inspect(|error| line("note", error));
        let differs = |candidate: &&StateHash| {
            states.iter().any(|other| {
                other.node != candidate.node && other.index == candidate.index && other.hash != candidate.hash
            })
        };
        if let Some(StateHash { index, .. }) = states.iter().find(differs) {
            self.report(&format!("the states at index {index} differ"), REMEDY, None);
        }
    }

    fn timeout(&self) -> Duration {
        self.client_timeout.max(TIMEOUT)
    }

    /// Sends the samples in order. It stops at a problem after which the others would only mislead.
    async fn try_samples(
        &mut self,
        node: NodeId,
        client: &mut dyn Client,
        samples: &SampleRequests,
    ) -> Result<(), RunError> {
        let inspector = self.target.inspector();
        for sample in &samples.in_order {
            let (reply, took) = self.send_sample(client, sample).await;
            let what = format!("{node}: {} → {}", sample.request, describe(&reply));
            if fits(&sample.expected, &reply) {
                self.slowest = self.slowest.max(took);
                line("ok", what);
                continue;
            }
            let is_outdated = self.problems.is_empty() && sample.outdated.iter().any(|old| fits(old, &reply));
            let problem = match Problem::new(&reply, took, self.timeout()) {
                _ if is_outdated && self.can_read_writes(client, &samples.control).await => Problem::Stale,
                problem => problem,
            };
            if let Some(why) = inspector.protocol_error()
                && problem != Problem::Denied
            {
                return Err(RunError::Target(TargetError::Protocol(why)));
            }
            self.report(&what, &problem.advice(sample, &inspector.client_kind(node)), problem.verdict());
            if !matches!(problem, Problem::Unexpected | Problem::Unreadable) {
                break;
            }
        }
        Ok(())
    }

    /// Sends a sample request, retrying while its result is still pending. Returns the last reply and its
    /// latency.
    async fn send_sample(&self, client: &mut dyn Client, sample: &SampleRequest) -> (Reply, Duration) {
        let first_sent = Instant::now();
        loop {
            let sent = Instant::now();
            let reply = client.call(&sample.request, self.timeout()).await;
            let is_pending = sample.is_awaited && sample.outdated.iter().any(|old| fits(old, &reply));
            if !is_pending || first_sent.elapsed() >= PATIENCE {
                return (reply, sent.elapsed());
            }
            sleep(MOMENT).await;
        }
    }

    /// Whether a written value can be read back, sooner or later.
    async fn can_read_writes(&self, client: &mut dyn Client, control: &[SampleRequest]) -> bool {
        let Some((read, updates)) = control.split_last() else { return false };
        for update in updates {
            client.call(&update.request, self.timeout()).await;
        }
        let begun = Instant::now();
        while !fits(&read.expected, &client.call(&read.request, self.timeout()).await) {
            if begun.elapsed() > PATIENCE {
                return false;
            }
            sleep(MOMENT).await;
        }
        true
    }

    /// Sends an update to each of the other nodes.
    async fn try_others(&self, node: NodeId, update: &Body) {
        for (other, mut client) in self.live.clients().into_iter().filter(|(other, _)| *other != node) {
            let reply = client.call(update, self.timeout()).await;
            let advice = match reply {
                Reply::Refused(_) if !reply.is_handled() => {
                    "; if this means \"retry on the leader\", list it under `redirect` in [errors]"
                }
                _ => "",
            };
            line(
                if reply.is_handled() { "ok" } else { "note" },
                format!("{other}: {update} → {}{advice}", describe(&reply)),
            );
        }
    }

    fn print_notes(&self, samples: &SampleRequests) {
        if self.slowest > self.client_timeout {
            let slowest = self.slowest;
            let timeout = self.client_timeout;
            line(
                "note",
                format!(
                    "a response took {slowest:.2?}, but clients time out after {timeout:?}; raise \
                     --client-timeout"
                ),
            );
        }
        // After a problem the nodes had too few requests to show that.
        if self.live.proxied_bytes() == Some(0) && self.problems.is_empty() {
            line(
                "note",
                "no traffic between nodes passed through the proxies, so partitions would have no effect",
            );
        }
        for advice in &samples.advice {
            line("note", advice);
        }
    }

    fn report(&mut self, what: &str, remedy: &str, verdict: Option<Verdict>) {
        line("PROBLEM", what);
        line("", remedy);
        self.problems.push(verdict);
    }

    /// A node that serves this request, the leader if possible. If none does, the first one.
    async fn serving(&self, request: Option<&Body>) -> Option<(NodeId, Box<dyn Client>)> {
        let begun = Instant::now();
        while let Some(request) = request
            && begun.elapsed() < PATIENCE
            && self.target.inspector().protocol_error().is_none()
        {
            let mut clients = self.live.clients();
            let leader = self.live.leader().await;
            clients.sort_by_key(|(node, _)| Some(*node) != leader);
            for (node, mut client) in clients {
                let reply = client.call(request, self.timeout()).await;
                if reply.is_handled() || Problem::new(&reply, Duration::ZERO, TIMEOUT) == Problem::Unreadable
                {
                    return Some((node, client));
                }
            }
            sleep(MOMENT).await;
        }
        self.live.clients().into_iter().next()
    }

    /// Tests how the client handles a response that never arrives. Returns whether the pause had an effect.
    async fn pause(
        &mut self,
        node: NodeId,
        client: &mut dyn Client,
        update: &Body,
    ) -> Result<bool, RunError> {
        self.live.pause(node).await?;
        let (reply, still_answers) = self.live.call_stopped(node, client, update, TIMEOUT).await;
        match still_answers {
            true => self.report_no_effect(node, "paused", &reply),
            false => self.expect_unknown("a response that never arrives", &reply),
        }
        self.live.resume(node).await.map(|()| !still_answers)
    }

    /// Tests what the client makes of a node that dies, and leaves the node down. Returns whether the kill had an effect.
    async fn kill(&mut self, node: NodeId, client: &mut dyn Client, update: &Body) -> Result<bool, RunError> {
        // A request that cannot even connect has certainly failed. So the client connects before the pause.
        connect(client, update).await;
        self.live.pause(node).await?;
        let kill = async {
            sleep(MOMENT).await;
            self.live.kill(node).await
        };
        let (reply, killed) = tokio::join!(client.call(update, TIMEOUT), kill);
        killed?;
        self.expect_unknown("a connection that drops during a request", &reply);
        let (reply, still_answers) = self.live.call_stopped(node, client, update, TIMEOUT).await;
        match still_answers {
            true => self.report_no_effect(node, "killed", &reply),
            false if reply.is_handled() => {
                line("note", format!("{node} is down, and the client contacted another node"))
            }
            false => line("ok", format!("{node} is down → {}", describe(&reply))),
        }
        Ok(!still_answers)
    }

    fn expect_unknown(&mut self, case: &str, reply: &Reply) {
        let what = format!("{case} → {}", describe(reply));
        match reply {
            // A stopped node cannot complete a TLS handshake, so a client that needs a new connection sends nothing.
            Reply::NotSent(_) => {
                line("note", format!("{what}; no connection could be opened, so this case was not tried"))
            }
            _ if is_definite_failure(reply) => self.doubted.push(what),
            _ => line("ok", what),
        }
    }

    fn report_no_effect(&mut self, node: NodeId, state: &str, reply: &Reply) {
        const REMEDY: &str = "the fault had no effect. Faults reach only the processes that `command` starts, so it \
             must launch the server directly, not through a wrapper such as `docker run` or `ssh`. For \
             containers or remote nodes, use a Compose file or --hosts";
        self.report(&format!("{node} is {state}, but still responds → {}", describe(reply)), REMEDY, None);
    }

    async fn restart(&self, node: NodeId, kept: Option<&SampleRequest>) -> Result<(), RunError> {
        let begun = Instant::now();
        self.live.restart(node).await?;
        line("ok", format!("{node} is ready again after {:.2?}", begun.elapsed()));
        let Some(kept) = kept else { return Ok(()) };
        let Some((node, mut client)) = self.serving(Some(&kept.request)).await else { return Ok(()) };
        let begun = Instant::now();
        let reply = client.call(&kept.request, self.timeout()).await;
        let what = format!("{node}: {} → {}", kept.request, describe(&reply));
        if fits(&kept.expected, &reply) {
            line("ok", what);
        } else {
            line("note", what);
            // The remedy of this sample is about lost data, whatever the client is.
            line(
                "",
                Problem::new(&reply, begun.elapsed(), self.timeout()).advice(kept, &ClientKind::Described),
            );
        }
        Ok(())
    }
}
