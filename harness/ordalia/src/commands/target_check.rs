//! `ordalia target check`: tries the description of a system step by step, and says what is wrong or missing.

use std::fmt::Display;
use std::io::Write;
use std::time::{Duration, Instant};

use ordalia_node::{Body, NodeId, Value};
use ordalia_plan::{Mode, TestPlan};
use ordalia_record::RunFolder;
use ordalia_runner::{Live, RunError};
use ordalia_target::{Client, Sample, Samples, Target};
use ordalia_verdict::text::many;
use ordalia_workload::Reply;
use tokio::time::sleep;

use crate::Catalog;
use crate::args::{TargetArgs, TestArgs};
use crate::catalog::Startable;
use crate::exit::{Failure, Outcome};
use crate::streams::stdout;
use crate::test::{RealTest, as_usage, block_on};

/// The time-out of a request.
const TIMEOUT: Duration = Duration::from_secs(3);
/// How long a request to a paused node is under way. It is shorter than usual election time-outs.
const MOMENT: Duration = Duration::from_millis(300);
/// How long a cluster may refuse requests after a start.
const PATIENCE: Duration = Duration::from_secs(8);

/// Checks a target. A problem is wrong usage.
pub fn check(catalog: &Catalog, args: &TargetArgs, nodes: Option<u16>) -> Outcome {
    let Startable::System(system) = catalog.startable(&args.target)? else {
        return Err(Failure::usage(format!(
            "{} is built in; expected a file such as my-kv.toml",
            args.target
        )));
    };
    let plan =
        TestPlan { nodes, faults: Some("none".to_owned()), ..args.plan(&TestArgs::default(), Mode::Real) };
    let files = std::env::temp_dir().join(format!("ordalia-check-{:08x}", rand::random::<u32>()));
    let test = RealTest::new(catalog, &plan, &files)?;
    let (target, folder) = (test.target(), RunFolder::create(&files, system.info().name, "check", 0)?);
    test.note().inspect(|note| line("note", note));
    let problems = block_on(target, async || {
        let begun = Instant::now();
        let live = Live::start(target, test.settings(), &folder).await?;
        line("ok", format!("{} ready after {:.2?}", many(live.nodes().count(), "node"), begun.elapsed()));
        Check { live, target, problems: 0 }.run(&system.samples()).await
    })?;
    let logs = folder.root().join("nodes");
    // The logs explain a problem. The data do not, and may be large.
    for node in logs.read_dir().into_iter().flatten().flatten() {
        let _ = std::fs::remove_dir_all(node.path().join("data"));
    }
    match problems.map_err(as_usage)? {
        0 => std::fs::remove_dir_all(&files)?,
        count => {
            return Err(Failure::usage(format!(
                "{}; the logs are in {}",
                many(count, "problem"),
                logs.display()
            )));
        }
    }
    let faults: Vec<_> = target.supported_faults().iter().map(|kind| kind.name()).collect();
    line("faults", faults.join(", "));
    line("workloads", catalog.workloads_for(system.info()));
    line("next", format!("{} run {}", catalog.program(), plan.target_words()));
    Ok(None)
}

fn line(head: &str, text: impl Display) {
    // It never fails.
    let _ = writeln!(stdout(), "{head:10}{text}");
}

struct Check<'t> {
    live: Live<'t>,
    target: &'t dyn Target,
    problems: usize,
}

impl Check<'_> {
    /// Returns the number of problems.
    async fn run(mut self, samples: &Samples) -> Result<usize, RunError> {
        for (node, address) in self.live.nodes() {
            let role = self
                .target
                .status(address, TIMEOUT)
                .await
                .map_or_else(|why| why, |report| report.status.role);
            line("", format!("{node} at {address}: {role}"));
        }
        let Some((node, mut client)) = self.serving(samples.update.as_ref()).await else {
            return Ok(self.problems);
        };
        for sample in &samples.in_order {
            let reply = client.call(&sample.request, TIMEOUT).await;
            self.report(
                fits(sample, &reply),
                &format!("{node}: {} → {}", sample.request, describe(&reply)),
                &advise(sample),
            );
        }
        if let Some(update) = samples.update.as_ref().filter(|_| self.problems == 0) {
            for (other, mut client) in self.live.clients().into_iter().filter(|(other, _)| *other != node) {
                let reply = client.call(update, TIMEOUT).await;
                let advice = if reply.is_answered() {
                    ""
                } else {
                    "; if this means \"ask the leader\", list it under `redirect` in [errors]"
                };
                line(
                    if reply.is_answered() { "ok" } else { "note" },
                    format!("{other}: {update} → {}{advice}", describe(&reply)),
                );
            }
            self.disturb(node, client.as_mut(), update).await?;
            self.restart(node, samples.after_restart.as_ref()).await?;
        }
        if self.live.proxied_bytes() == Some(0) {
            line(
                "note",
                "the nodes sent each other nothing through the proxies, so partitions would change nothing",
            );
        }
        samples.advice.iter().for_each(|advice| line("note", advice));
        self.target
            .complaint()
            .filter(|_| self.problems == 0)
            .map_or(Ok(self.problems), |why| Err(RunError::Target(why)))
    }

    fn report(&mut self, is_ok: bool, what: &str, remedy: &str) {
        line(if is_ok { "ok" } else { "PROBLEM" }, what);
        if !is_ok {
            line("", remedy);
            self.problems += 1;
        }
    }

    /// A node that serves this request, the leader if possible. If none does, the first one.
    async fn serving(&self, request: Option<&Body>) -> Option<(NodeId, Box<dyn Client>)> {
        let begun = Instant::now();
        while let Some(request) =
            request.filter(|_| begun.elapsed() < PATIENCE && self.target.complaint().is_none())
        {
            let (mut clients, leader) = (self.live.clients(), self.live.leader().await);
            clients.sort_by_key(|(node, _)| Some(*node) != leader);
            for (node, mut client) in clients {
                if client.call(request, TIMEOUT).await.is_answered() {
                    return Some((node, client));
                }
            }
            sleep(MOMENT).await;
        }
        self.live.clients().into_iter().next()
    }

    /// Tests what the client makes of requests whose outcome nobody can know. It leaves the node down.
    async fn disturb(
        &mut self,
        node: NodeId,
        client: &mut dyn Client,
        update: &Body,
    ) -> Result<(), RunError> {
        const REMEDY: &str =
            "the request may still take effect, so the client must say that its outcome is unknown";
        self.live.pause(node).await?;
        let reply = client.call(update, TIMEOUT).await;
        self.report(
            !is_definite_failure(&reply),
            &format!("an answer that never comes → {}", describe(&reply)),
            REMEDY,
        );
        self.live.resume(node).await?;
        // A request that cannot even connect has certainly failed. So the client connects before the pause.
        let begun = Instant::now();
        while matches!(client.call(update, TIMEOUT).await, Reply::NotSent(_) | Reply::Lost(_))
            && begun.elapsed() < PATIENCE
        {
            sleep(MOMENT).await;
        }
        self.live.pause(node).await?;
        let kill = async {
            sleep(MOMENT).await;
            self.live.kill(node).await
        };
        let (reply, killed) = tokio::join!(client.call(update, TIMEOUT), kill);
        self.report(
            !is_definite_failure(&reply),
            &format!("a connection that is cut during a request → {}", describe(&reply)),
            REMEDY,
        );
        line("ok", format!("{node} is down → {}", describe(&client.call(update, TIMEOUT).await)));
        killed
    }

    async fn restart(&self, node: NodeId, kept: Option<&Sample>) -> Result<(), RunError> {
        let begun = Instant::now();
        self.live.restart(node).await?;
        line("ok", format!("{node} is ready again after {:.2?}", begun.elapsed()));
        let Some(kept) = kept else { return Ok(()) };
        let Some((node, mut client)) = self.serving(Some(&kept.request)).await else { return Ok(()) };
        let reply = client.call(&kept.request, TIMEOUT).await;
        line(
            if fits(kept, &reply) { "ok" } else { "note" },
            format!("{node}: {} → {}", kept.request, describe(&reply)),
        );
        if !fits(kept, &reply) {
            line("", advise(kept));
        }
        Ok(())
    }
}

fn fits(sample: &Sample, reply: &Reply) -> bool {
    match (&sample.expected, reply) {
        (Ok(expected), Reply::Answer(found)) => {
            let fields: serde_json::Map<String, Value> = expected.read().unwrap_or_default();
            fields.iter().all(|(name, value)| found.get(name) == Some(value))
        }
        (Err(code), _) => reply.refusal() == Some(*code),
        _ => false,
    }
}

fn advise(sample: &Sample) -> String {
    let expected = sample.expected.as_ref().map_or_else(|code| code.name().to_owned(), Body::to_string);
    format!("expected {expected}; {}", sample.remedy)
}

fn is_definite_failure(reply: &Reply) -> bool {
    matches!(reply, Reply::NotSent(_)) || reply.refusal().is_some_and(|code| code.is_definite())
}

fn describe(reply: &Reply) -> String {
    let outcome = if is_definite_failure(reply) { "no effect" } else { "outcome unknown" };
    match reply {
        Reply::Answer(body) => body.to_string(),
        Reply::Refused(refusal) if reply.is_answered() => {
            format!("{} ({})", refusal.code.name(), refusal.text)
        }
        Reply::Refused(refusal) => format!("{outcome} ({})", refusal.text),
        Reply::NotSent(error) | Reply::Lost(error) => {
            format!("{outcome} ({})", error.text.as_ref().unwrap_or(&error.kind))
        }
    }
}
