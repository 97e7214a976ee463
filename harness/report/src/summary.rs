//! The summary that the command line prints after a run.

use std::collections::BTreeSet;

use ordalia_checker::transactions::{IsolationChecker, IsolationDetails};
use ordalia_history::verdict::FaultRecoverySummary;
use ordalia_history::verdict::details::{ConsistencyLevelVerdicts, VerdictCaveat};
use ordalia_history::verdict::{self, Judgement, TestVerdict};
use ordalia_judge::{
    CLIENTS, ClientExceptions, Coverage, FailingOperationTypes, FaultLimitations, LIVENESS, STATUS, Stats,
    StatusCheckCaveats, WriteDetails,
};
use ordalia_store::record::{ConfinedPath, DeterministicRunInfo, RunInfo, UNOPTIMISED_NOTE};

use crate::finding::Explanation;
use crate::format::{self, one_line};
use crate::load::LoadedRun;
use crate::quantiles::Basis;

/// Formats the summary of a run as plain text.
pub(crate) fn text(loaded: &LoadedRun, reporter: &crate::Reporter<'_>, report: &ConfinedPath) -> String {
    let mut lines = Vec::new();
    let explanation = Explanation::new(loaded);
    lines.push(format!("verdict     {}", one_line(&headline(loaded, explanation.as_ref()))));
    lines.extend(
        explanation.as_ref().map(|finding| crate::FindingSummary::new(finding, reporter).to_string()),
    );
    other_reasons(loaded, explanation.as_ref(), &mut lines);
    let unresponsive = loaded.info.iter().map(|info| &info.unresponsive).filter(|logs| !logs.is_empty());
    lines.extend(unresponsive.map(|logs| ordalia_store::record::NodeLog::describe_all(logs)));
    let claim = crate::claim::chosen(loaded).map(|claim| format!("claim       {}", one_line(&claim)));
    lines.extend(isolation(loaded).or(claim));
    lines.extend(loaded.verdict.as_ref().map(tested).unwrap_or_default());
    if let Some(determinism) = loaded.info.as_ref().and_then(|info| info.determinism.as_ref()) {
        lines.push(format!("engine      {}", one_line(&determinism.to_string())));
        lines.push(format!("            the engine does not model {}", DeterministicRunInfo::LIMITS));
    }
    if let Some(time) = loaded.info.as_ref().and_then(|info| info.compressed_time) {
        lines.push(format!("clock       {time}"));
        lines.push(format!("{:12}other times are on the test's clock, which stretches latencies; --compress-time 1 keeps real time", ""));
    }
    lines.extend(earlier_tests(loaded).map(|text| format!("cluster     {text}")));
    lines.extend(loaded.info.as_ref().and_then(groups));
    // What a workload measures says more than its operations, of which it may have only a few.
    for (at, metric) in loaded.verdict.iter().flat_map(|verdict| &verdict.metrics).enumerate() {
        let head = if at == 0 { "metrics" } else { "" };
        lines.push(format!("{head:12}{}: {}", one_line(&metric.title), metric.unit.text(metric.value)));
    }
    let counts = loaded.statistics.clients.counts;
    lines.push(format!(
        "operations  {}: {} ok, {} fail, {} info",
        format::count(counts.total()),
        format::count(counts.ok),
        format::count(counts.fail),
        format::count(counts.info)
    ));
    if 4 * counts.ok < counts.total() {
        lines.extend(commonest_error(loaded));
    }
    lines.extend(loaded.verdict.as_ref().and_then(exceptions));
    lines.extend(loaded.verdict.as_ref().and_then(commits));
    latency(loaded, Basis::Invocation, "latency     ", &mut lines);
    latency(loaded, Basis::Intended, "  intended  ", &mut lines);
    if loaded.info.as_ref().is_some_and(|info| info.unoptimised) {
        lines.push(format!("            {UNOPTIMISED_NOTE}"));
    }
    lines.extend(recovery(loaded));
    lines.extend(messages(loaded));
    lines.extend(loaded.info.as_ref().and_then(final_leaders));
    lines.extend(loaded.info.as_ref().and_then(|info| info.targeted_read_count).map(targeted_reads));
    lines.extend(loaded.verdict.as_ref().map(fault_limits).unwrap_or_default());
    lines.extend(loaded.verdict.as_ref().and_then(not_compared));
    lines.extend(loaded.verdict.as_ref().map(checker_notes).unwrap_or_default());
    if loaded.info.as_ref().is_some_and(RunInfo::has_failed_fast) {
        lines.push(
            "note        the test stopped soon after the violation; use --no-fail-fast to run it to \
             completion"
                .to_owned(),
        );
    }
    // A run that ended early has said why, which explains the files that it never wrote.
    if loaded.info.as_ref().is_none_or(|info| info.ended_early.is_none()) {
        lines.extend(loaded.missing.iter().map(|missing| format!("note        {}", one_line(missing))));
    }
    if let Some(minimal) = &loaded.minimal {
        lines.push(format!("minimal     {}", minimal.display()));
    }
    if loaded.capture().is_some() && loaded.info.as_ref().is_some_and(|info| info.plan.capture) {
        lines.push(format!("traffic     {}", report.with_file_name(crate::pcapng::FILE).display()));
    }
    lines.push(format!("report      {}", report.display()));
    lines.join("\n") + "\n"
}

/// The verdict, with what held or what was violated.
fn headline(loaded: &LoadedRun, explanation: Option<&Explanation<'_>>) -> String {
    match (&loaded.verdict, explanation) {
        (None, _) => "none: the run was not judged".to_owned(),
        // An invariant has only this kind of finding.
        (_, Some(explanation)) if explanation.finding.kind == verdict::Finding::GENERIC_KIND => {
            format!("INVALID: violation of {}", explanation.checker)
        }
        (_, Some(explanation)) => format!("INVALID: {} ({})", explanation.finding.kind, explanation.checker),
        (Some(verdict), _) if verdict.valid == verdict::Verdict::Valid => {
            format!("VALID: {}", what_held(loaded, verdict))
        }
        (Some(verdict), _) => verdict.valid.to_string().to_uppercase(),
    }
}

/// The properties of a valid run, and its evidence: `linearizable, 10,142 operations, 3 failovers`.
pub(crate) fn what_held(loaded: &LoadedRun, verdict: &TestVerdict) -> String {
    let mut parts = Vec::from_iter(verdict.claim.as_ref().map(|claim| claim.name.clone()));
    let [_, general @ ..] = ordalia_checker::CHECKERS;
    for name in verdict.checkers.keys() {
        let is_general = general.iter().chain(&ordalia_judge::JUDGEMENTS).any(|(known, _)| known == name);
        let is_invariant = loaded.info.as_ref().is_some_and(|info| info.invariants.contains(name));
        if !is_general && !is_invariant && crate::claim::for_checker(loaded, name).is_none() {
            parts.push(name.clone());
        }
    }
    parts.push(format::many(loaded.statistics.clients.counts.total(), "operation"));
    if let Some(coverage) = Coverage::from_verdict(verdict) {
        parts.push(match (coverage.failovers(), coverage.faults) {
            (0, 0) => "no faults".to_owned(),
            (0, faults) => format::many(faults, "fault"),
            (failovers, _) => format::many(failovers, "failover"),
        });
    }
    parts.join(", ")
}

/// Adds the results that the main finding does not cover, the worst first.
fn other_reasons(loaded: &LoadedRun, explanation: Option<&Explanation<'_>>, lines: &mut Vec<String>) {
    let Some(verdict) = &loaded.verdict else { return };
    let mut printed = BTreeSet::new();
    let mut label = if explanation.is_some() { "also        " } else { "  " };
    for (name, judgement) in by_severity(verdict) {
        let mut reasons =
            explanation.map_or_else(|| judgement.reasons(), |main| main.other_reasons(judgement));
        // One cause, such as a controller stall, can make several judgements unknown.
        reasons.retain(|reason| printed.insert(reason.clone()));
        // Each node reports a violated invariant in nearly the same words.
        if loaded.info.iter().flat_map(|info| &info.findings).any(|found| found.property == *name) {
            reasons.truncate(usize::from(explanation.is_none_or(|main| main.checker != name)));
        }
        // Next to a violation, only different violations matter, and one line per checker is enough. The report has the rest.
        if let Some(main) = explanation {
            let is_repetition = main.checker == name && main.has_one_kind();
            reasons.truncate(usize::from(judgement.valid == verdict::Verdict::Invalid && !is_repetition));
        }
        for reason in reasons {
            lines.push(format!("{label}{name} ({}): {}", judgement.valid, one_line(&reason)));
            if explanation.is_some() {
                label = "            ";
            }
        }
    }
}

/// What the run has tested, and what it has not.
fn tested(verdict: &TestVerdict) -> Vec<String> {
    let Some(coverage) = Coverage::from_verdict(verdict) else { return Vec::new() };
    let mut lines = Vec::new();
    for phrase in coverage.tested() {
        let head = if lines.is_empty() { "tested" } else { "" };
        lines.push(format!("{head:12}{}", one_line(&phrase)));
    }
    let not_tested = coverage.not_tested();
    // After a violation, what else could have been tried matters little.
    if verdict.valid != ordalia_history::verdict::Verdict::Invalid && !not_tested.is_empty() {
        lines.push(format!("not tested  {}", one_line(&not_tested.join("; "))));
    }
    lines
}

/// Says what the cluster had done before the run, unless it was new.
pub(crate) fn earlier_tests(loaded: &LoadedRun) -> Option<String> {
    let tests = verdict::text::many(loaded.info.as_ref()?.earlier_tests?.get(), "test");
    Some(format!("had served {tests} before; the command to reproduce the run repeats that first"))
}

/// The nodes of each group, if there are several groups: `groups      app: n3 n4; db: n1; cache: n2`.
fn groups(info: &RunInfo) -> Option<String> {
    let mut parts = Vec::new();
    for group in &info.groups {
        let nodes = match &group.nodes[..] {
            [first, _, _, _, _, .., last] => format!("{first} to {last}"),
            few => Vec::from_iter(few.iter().map(ToString::to_string)).join(" "),
        };
        parts.push(format!("{}: {nodes}", one_line(&group.name)));
    }
    (!parts.is_empty()).then(|| format!("roles       {}", parts.join("; ")))
}

/// Lists the leaders under which the final reads were served, if leader rotation was requested.
fn final_leaders(info: &RunInfo) -> Option<String> {
    let names = Vec::from_iter(info.final_leaders.iter().map(ToString::to_string));
    let led = names.len();
    let names = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
    info.plan.rotate_leaders.then(|| {
        format!("leaders     {led} of {} nodes served the final reads as leader: {names}", info.nodes)
    })
}

fn targeted_reads(count: u64) -> String {
    match count {
        0 => "note        no targeted reads were sent: either no node lagged or the workload cannot \
             read back a write"
            .to_owned(),
        _ => format!("targeted    {count} of the reads went to a node that may have missed a write"),
    }
}

/// The exceptions that the client program has raised, by their type.
fn exceptions(verdict: &TestVerdict) -> Option<String> {
    let by_type = verdict.get::<ClientExceptions>(CLIENTS)?.exceptions;
    let counts =
        Vec::from_iter(by_type.iter().map(|(name, count)| format!("{} {name}", format::count(*count))));
    Some(format!("exceptions  in the client: {}", one_line(&counts.join(", "))))
}

/// What the faults could not do.
fn fault_limits(verdict: &TestVerdict) -> Vec<String> {
    let FaultLimitations { never_fired, spared } = FaultLimitations::from_verdict(verdict);
    let mut lines = Vec::new();
    if !never_fired.is_empty() {
        let names = Vec::from_iter(never_fired).join(", ");
        lines.push(format!("note        faults waited for triggers that never fired: {}", one_line(&names)));
    }
    if !spared.is_empty() {
        let changes = Vec::from_iter(spared).join("; ");
        lines.push(format!(
            "note        not tested, because a power loss cannot undo it: {}",
            one_line(&changes)
        ));
    }
    lines
}

fn not_compared(verdict: &TestVerdict) -> Option<String> {
    let caveats: StatusCheckCaveats = verdict.get(STATUS)?;
    [
        (caveats.states_not_compared, "replica states were not compared"),
        (caveats.state_left_out, "not all replicas were compared"),
        (caveats.doubtful_leader, "one status report was ignored"),
    ]
    .into_iter()
    .find_map(|(why, what)| Some(format!("note        {what}: {}", one_line(&why?))))
}

/// What the checkers say about the limits of their verdicts.
fn checker_notes(verdict: &TestVerdict) -> Vec<String> {
    let mut lines = Vec::new();
    for (name, judgement) in &verdict.checkers {
        if let Some(VerdictCaveat { note }) = judgement.get() {
            lines.push(format!("note        {}: {}", one_line(name), one_line(&note)));
        }
    }
    lines
}

/// The numbers of messages, if the harness has seen each of them.
fn messages(loaded: &LoadedRun) -> Option<String> {
    let traffic = loaded.info.as_ref()?.traffic?;
    let [nodes, services, clients] =
        [traffic.between_nodes, traffic.with_services, traffic.with_clients].map(format::count);
    Some(format!("messages    {nodes} between nodes, {services} with services, {clients} with clients"))
}

/// The most common error. If few operations succeed, it usually says why.
fn commonest_error(loaded: &LoadedRun) -> Option<String> {
    let (error, count) = loaded.statistics.error_texts.iter().max_by_key(|(_, count)| **count)?;
    Some(format!(
        "  errors    most common ({}): {}",
        format::many(*count, "time"),
        format::shorten(error, 200)
    ))
}

/// The judgements, the worst first.
pub(crate) fn by_severity(verdict: &TestVerdict) -> Vec<(&String, &Judgement)> {
    let mut judgements: Vec<_> = verdict.checkers.iter().collect();
    judgements.sort_by_key(|(_, judgement)| std::cmp::Reverse(judgement.valid));
    judgements
}

/// A line of quantiles, if there are latencies.
fn latency(loaded: &LoadedRun, basis: Basis, title: &str, lines: &mut Vec<String>) {
    if let Some(found) = loaded.statistics.clients.latency(basis) {
        let [p50, p99, max] = [found.p50, found.p99, found.max].map(format::duration);
        let note = match basis {
            Basis::Invocation if !loaded.statistics.is_exact => "ok operations; quantiles within 0.4 %",
            Basis::Invocation => "ok operations",
            Basis::Intended => "from the intended start, including the wait for earlier operations",
        };
        lines.push(format!("{title}p50 {p50}, p99 {p99}, max {max} ({note})"));
    }
}

/// How many writes committed, and how many operations saw one.
fn commits(verdict: &TestVerdict) -> Option<String> {
    let counts = verdict.get::<WriteDetails>(Stats::NAME)?.writes;
    let committed = format::count(counts.committed);
    let invoked = format::many(counts.invoked, "write");
    Some(format!(
        "commits     {committed} of {invoked}, seen by {}",
        format::many(counts.seen_by, "operation")
    ))
}

/// After how many faults the system recovered, and the slowest recovery. A fault that had no effect is not counted.
fn recovery(loaded: &LoadedRun) -> Option<String> {
    let without_effect = loaded.faults.iter().filter(|record| record.effective == Some(false));
    let mut without_effect = BTreeSet::from_iter(without_effect.map(|record| record.fault));
    // A skipped fault has no duration.
    let skipped = loaded.windows.iter().filter(|window| window.end_ns == Some(window.start_ns));
    without_effect.extend(skipped.map(|window| window.fault));
    let verdict = loaded.verdict.as_ref()?;
    // The measured times end when any node responds, so they would contradict a node that never recovered.
    let is_live =
        verdict.checkers.get(LIVENESS).is_none_or(|liveness| liveness.valid != verdict::Verdict::Invalid);
    let mut recoveries = recoveries(verdict);
    recoveries.retain(|recovery| {
        !without_effect.contains(&recovery.fault) && (is_live || recovery.recovery_ns.is_none())
    });
    if recoveries.is_empty() {
        return None;
    }
    let mut parts = Vec::new();
    let measured = recoveries.iter().filter(|recovery| recovery.recovery_ns.is_some()).count();
    if let Some(Recovery { recovery_ns: Some(slowest_ns), label, .. }) =
        recoveries.iter().max_by_key(|recovery| recovery.recovery_ns)
    {
        let slowest = format::duration(*slowest_ns);
        parts.push(format!(
            "within {slowest} ({}), measured after {}",
            one_line(label),
            format::many(measured, "fault")
        ));
    }
    let overlapped = recoveries.iter().filter(|recovery| recovery.is_interrupted()).count();
    if overlapped > 0 {
        parts.push(format!("{} without recovery before the next fault", format::many(overlapped, "fault")));
    }
    if let failed @ 1.. = recoveries.len() - measured - overlapped {
        parts.push(format!("not observed after {}", format::many(failed, "fault")));
    }
    Some(format!("recovery    {}", parts.join("; ")))
}

/// A recovery, from the details of the recovery checker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Recovery {
    /// The fault's number.
    pub fault: u64,
    /// The fault in words.
    pub label: String,
    /// The time from the heal until each kind of operation worked again, in nanoseconds; `None` if that did not happen.
    pub recovery_ns: Option<u64>,
    /// The fault that began before the recovery was complete.
    pub interrupted_by: Option<u64>,
}

impl Recovery {
    /// Whether another fault began before the recovery could be measured.
    pub fn is_interrupted(&self) -> bool {
        self.recovery_ns.is_none() && self.interrupted_by.is_some()
    }
}

/// The recoveries in the verdict.
pub(crate) fn recoveries(verdict: &TestVerdict) -> Vec<Recovery> {
    let Some(FaultRecoverySummary { recoveries }) = verdict.get(verdict::RecoveryTimeChecker::NAME) else {
        return Vec::new();
    };
    let failing = verdict.get::<FailingOperationTypes>(LIVENESS).unwrap_or_default().failing_kinds;
    let mut listed = Vec::new();
    for recovery in recoveries {
        let has_recovered = !recovery.unconfirmed.iter().any(|kind| failing.contains(kind));
        listed.push(Recovery {
            fault: recovery.fault,
            label: recovery.label,
            recovery_ns: recovery.recovery_ns.filter(|_| has_recovered),
            interrupted_by: recovery.interrupted_by,
        });
    }
    listed
}

/// The level that was demanded of transactions, and the strongest ones that hold.
fn isolation(loaded: &LoadedRun) -> Option<String> {
    let verdict = loaded.verdict.as_ref()?;
    let IsolationDetails { level, .. } = verdict.get(IsolationChecker::NAME)?;
    let ConsistencyLevelVerdicts { strongest, .. } = verdict.get(IsolationChecker::NAME)?;
    let holds = if strongest.is_empty() { "no level".to_owned() } else { strongest.join(", ") };
    Some(format!("isolation   required: {level}; holds: {holds}"))
}
