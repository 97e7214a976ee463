//! Compares the submitted jobs with their effects.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_checker::wording::{at, by_key, describe, wrong};
use ordalia_checker::{Budget, Checker, HistoryView, Judgement, Message, Verdict, message};
use ordalia_history::verdict::Finding;
use ordalia_history::verdict::text::{count, many, time};
use ordalia_history::{Operation, Outcome};
use ordalia_judge::LossCount;
use serde::Deserialize;

use super::Effects;

/// The kinds of finding for a job without an effect: the system no longer has it, still has it, or the client cannot tell.
const LOST: &str = "lost-job";
const STUCK: &str = "stuck-job";
const MISSING: &str = "missing-job";
/// The kind of finding for a job whose effect was read, but which a node lacks at the end.
const LOST_EFFECT: &str = "lost-effect";
const DUPLICATED: &str = "duplicated-job";
/// The kind of finding that replaces [`STUCK`] if the system may take longer than the test has waited.
const STILL_PENDING: &str = "still-pending";

/// The number of jobs that a finding names.
const MAX_NAMED: usize = 10;

pub(super) struct JobEffects {
    pub allows_duplicates: bool,
    /// A job without an effect is reported only if it was read this long after the last submission. A run needs no such
    /// limit, because it records whether its final phase was complete.
    pub min_wait_ns: u64,
    /// Whether the reads waited as long as the user allows a redelivery to take. Otherwise a pending job may still run.
    pub has_deadline: bool,
}

impl JobEffects {
    pub const NAME: &str = "job-effects";
}

/// The jobs with one anomaly by their numbers, each with its submission and the read that shows the anomaly.
type Cases<'a> = BTreeMap<u64, (&'a Operation, &'a Operation)>;

/// What became of the jobs.
#[derive(Default)]
struct Fates<'a> {
    accepted: usize,
    anomalies: BTreeMap<&'static str, Cases<'a>>,
    /// The last read that showed each job as pending. Only a later fault can have lost it.
    last_pending: BTreeMap<u64, &'a Operation>,
    /// The first effect of a job that was rejected or never submitted, with its read.
    unexpected: Option<(u64, &'a Operation)>,
    /// The jobs whose effect some read has shown.
    effective: BTreeSet<u64>,
    /// The number of accepted jobs that no final read accounts for.
    unread: usize,
    /// Whether a job that has taken effect is still pending.
    may_repeat: bool,
    /// Whether a final read does not say which jobs are pending.
    lacks_pending: bool,
    /// The accepted jobs that some read has shown as neither pending nor done.
    unlisted: BTreeSet<u64>,
    /// A job that took effect although it was unlisted, which proves that the client's `pending` is incomplete.
    overlooked: Option<u64>,
}

/// The last successful read of a batch at one node.
struct LastRead<'a> {
    read: &'a Operation,
    effects: Effects,
    /// When that node was last asked, even if it then failed.
    attempted_ns: u64,
}

impl<'a> Fates<'a> {
    /// Adds the operations of a batch. Reads that were invoked from `final_ns` on are final.
    fn add_batch(&mut self, operations: &[&'a Operation], final_ns: u64) {
        let submits = operations
            .iter()
            .filter(|operation| operation.f == "submit" && operation.outcome != Outcome::Fail);
        let submits =
            BTreeMap::from_iter(submits.filter_map(|submit| Some((submit.input.as_u64()?, *submit))));
        let mut last_reads = BTreeMap::new();
        for &read in operations.iter().filter(|operation| operation.f == "read") {
            if read.outcome == Outcome::Ok
                && let Ok(effects) = Effects::deserialize(&read.output)
            {
                self.add_read(read, &effects, &submits);
                last_reads.insert(&read.node, LastRead { read, effects, attempted_ns: read.invoked_ns });
            } else if let Some(last) = last_reads.get_mut(&read.node) {
                last.attempted_ns = read.invoked_ns;
            }
        }

        last_reads.retain(|_, last| last.read.invoked_ns >= final_ns);
        for (job, submit) in submits.into_iter().filter(|(_, submit)| submit.outcome == Outcome::Ok) {
            self.accepted += 1;
            let mut is_read = false;
            for last in last_reads.values() {
                is_read |= self.add_final_state(job, submit, last, final_ns);
            }
            self.unread += usize::from(!is_read);
        }
    }

    /// Records what a node's last read says about a job. Returns false if that read came too early to tell.
    fn add_final_state(
        &mut self,
        job: u64,
        submit: &'a Operation,
        last: &LastRead<'a>,
        final_ns: u64,
    ) -> bool {
        let is_pending = last.effects.pending.as_ref().map(|pending| pending.contains(&job));
        if last.effects.values.contains(&job) {
            self.may_repeat |= is_pending == Some(true);
            self.lacks_pending |= is_pending.is_none();
            return true;
        }
        // The job may have run while later reads failed, unless that was only a small part of the wait.
        let failing_ns = last.attempted_ns.saturating_sub(last.read.invoked_ns);
        if failing_ns > (last.read.invoked_ns - final_ns) / 3 {
            return false;
        }
        let kind = match is_pending {
            _ if self.effective.contains(&job) => LOST_EFFECT,
            Some(true) => STUCK,
            Some(false) => LOST,
            None => MISSING,
        };
        self.anomalies.entry(kind).or_default().insert(job, (submit, last.read));
        true
    }

    fn note_unlisted(&mut self, read: &Operation, effects: &Effects, submits: &BTreeMap<u64, &Operation>) {
        let Some(pending) = &effects.pending else { return };
        for (job, submit) in submits {
            // Another node may not have heard of the job yet.
            let is_known = submit.outcome == Outcome::Ok
                && submit.node == read.node
                && submit.completed_ns < Some(read.invoked_ns);
            if is_known && !pending.contains(job) && !self.effective.contains(job) {
                self.unlisted.insert(*job);
            }
        }
    }

    /// Why a job may still take effect a second time, after the end of the history.
    fn risk_of_duplicates(&self) -> Option<String> {
        if self.may_repeat {
            return Some(
                "a job took effect but stayed pending, and may run again; raise --liveness".to_owned(),
            );
        }
        if self.lacks_pending {
            return Some(
                "a job may still be redelivered; exactly-once needs `pending` in the response to `effects`"
                    .to_owned(),
            );
        }
        let job = self.overlooked?;
        Some(format!(
            "job #{job} took effect after the client had omitted it from `pending`, so a redelivery could go unnoticed; list running jobs too"
        ))
    }

    fn add_read(&mut self, read: &'a Operation, effects: &Effects, submits: &BTreeMap<u64, &'a Operation>) {
        self.last_pending.extend(effects.pending.iter().flatten().map(|job| (*job, read)));
        if let Some(job) = effects.values.iter().find(|job| self.unlisted.contains(job)) {
            self.overlooked.get_or_insert(*job);
        }
        self.effective.extend(&effects.values);
        self.note_unlisted(read, effects, submits);
        let mut seen = BTreeSet::new();
        for &job in &effects.values {
            let Some(submit) = submits.get(&job) else {
                self.unexpected.get_or_insert((job, read));
                continue;
            };
            if !seen.insert(job) {
                self.anomalies.entry(DUPLICATED).or_default().entry(job).or_insert((submit, read));
            }
        }
    }
}

fn describe_cases(fates: &Fates<'_>, kind: &str, what: &str) -> Option<Message> {
    let cases = fates.anomalies.get(kind)?;
    let (job, (submit, read)) = cases.first_key_value()?;
    let share = format!("{} of {}", count(cases.len() as u64), many(fates.accepted, "accepted job"));
    let mut names = Vec::from_iter(cases.keys().take(MAX_NAMED).map(|job| format!("#{job}"))).join(", ");
    if cases.len() > MAX_NAMED {
        names += " and others";
    }
    let pending = match fates.last_pending.get(job) {
        Some(read) if kind == LOST => {
            message!(", last seen pending at {}", at(read.invoked_ns)).with([describe(read)])
        }
        _ => Message::default(),
    };
    let key = submit.key.clone().unwrap_or_default();
    let example = message!(
        "Job #{job} of {key} was submitted at {}{}, and checked at {} in the {}",
        at(submit.invoked_ns),
        pending,
        at(read.invoked_ns),
        wrong(read)
    );
    Some(message!("{share} {what}: {names}. {}", example).with([describe(submit)]))
}

impl Checker for JobEffects {
    fn name(&self) -> &str {
        Self::NAME
    }

    fn judge(&self, history: &HistoryView<'_>, _: &Budget) -> Judgement {
        let submits = history.operations.iter().filter(|operation| operation.f == "submit");
        let final_ns = submits.filter_map(|submit| submit.completed_ns).max().unwrap_or(0);
        let mut fates = Fates::default();
        for batch in by_key(&history.operations) {
            fates.add_batch(&batch.operations, final_ns);
        }

        let mut judgement = Judgement::new(Verdict::Valid);
        judgement.detail("accepted", fates.accepted);
        for (kind, what) in [
            (LOST, "disappeared without taking effect"),
            (MISSING, "did not take effect within the --liveness limit"),
            (STUCK, "stayed pending for longer than --liveness allows"),
            (LOST_EFFECT, "took effect, but the effect is missing from a node's final read"),
            (DUPLICATED, "took effect more than once"),
        ] {
            let Some(cases) = fates.anomalies.get(kind) else { continue };
            judgement.detail(kind, Vec::from_iter(cases.keys().copied()));
            let waited_ns =
                cases.values().map(|(_, read)| read.invoked_ns.saturating_sub(final_ns)).max().unwrap_or(0);
            if kind != DUPLICATED && waited_ns < self.min_wait_ns {
                let jobs = many(cases.len(), "job");
                let why = format!(
                    "{jobs} may simply be delayed, because the reads ended {} after the last submission",
                    time(waited_ns)
                );
                judgement.unknown("still-arriving", why);
            } else if kind == STUCK && !self.has_deadline {
                let why = format!(
                    "the system still had {} pending {} after the last submission, and may yet redeliver \
                     them; set --liveness to the longest time that a redelivery may take",
                    many(cases.len(), "job"),
                    time(waited_ns)
                );
                judgement.unknown(STILL_PENDING, why);
            } else if kind != DUPLICATED || !self.allows_duplicates {
                judgement.broken(kind, describe_cases(&fates, kind, what).unwrap_or_default());
            }
        }
        if judgement.valid == Verdict::Invalid {
            let is_lost = |kind| kind != DUPLICATED && (kind != STUCK || self.has_deadline);
            let lost = fates.anomalies.iter().filter(|(kind, _)| is_lost(**kind));
            judgement.set(&LossCount { lost_count: lost.map(|(_, cases)| cases.len() as u64).sum() });
        }
        if let Some((job, read)) = fates.unexpected {
            let why = message!(
                "{} shows an effect of job {job}, which was rejected or never submitted with that key",
                wrong(read)
            );
            judgement.broken("unexpected-job", why);
        }
        if fates.unread > 0 {
            judgement.unknown(
                "unread",
                format!("the effects of {} could not be read", many(fates.unread, "accepted job")),
            );
        } else if fates.accepted == 0 {
            judgement.observed_nothing("no job was accepted");
        }
        if !self.allows_duplicates
            && let Some(why) = fates.risk_of_duplicates()
        {
            judgement.unknown("unread", why);
        }
        judgement
    }

    fn relies_on_recovery(&self, finding: &Finding) -> bool {
        [LOST, MISSING, STUCK, LOST_EFFECT].contains(&finding.kind.as_str())
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::{Process, Value};
    use serde_json::json;

    use super::*;

    /// The findings after job 0 was accepted, job 1 timed out and job 2 was rejected. A read of null has failed.
    fn kinds(allows_duplicates: bool, reads: &[Value]) -> String {
        kinds_of(&JobEffects { allows_duplicates, min_wait_ns: 0, has_deadline: true }, reads)
    }

    fn kinds_of(checker: &dyn Checker, reads: &[Value]) -> String {
        let submits =
            [Outcome::Ok, Outcome::Info, Outcome::Fail].map(|outcome| ("submit", outcome, Value::Null));
        let reads = reads.iter().map(|result| {
            ("read", if result.is_null() { Outcome::Fail } else { Outcome::Ok }, result.clone())
        });
        let operation = |(step, (f, outcome, output)): (u64, (&str, _, _))| Operation {
            process: Process::Client(step),
            f: f.into(),
            key: Some("batch-0".into()),
            input: step.into(),
            output,
            outcome,
            error: None,
            node: None,
            invoked_ns: 2 * step,
            intended_ns: None,
            completed_ns: Some(2 * step + 1),
            invoke_index: 2 * step,
            complete_index: Some(2 * step + 1),
        };
        let operations = Vec::from_iter((0..).zip(submits.into_iter().chain(reads)).map(operation));
        let seen = HistoryView { events: &[], operations: operations.as_slice().into() };
        let findings = checker.judge(&seen, &Budget::default()).findings;
        Vec::from_iter(findings.into_iter().map(|finding| finding.kind)).join(" ")
    }

    #[test]
    fn a_late_job_is_not_lost() {
        assert_eq!(kinds(false, &[json!({"values": []}), json!({"values": [1, 0], "pending": []})]), "");
    }

    #[test]
    fn a_job_is_called_lost_only_if_the_system_no_longer_has_it() {
        for (pending, kind) in [(json!([]), LOST), (json!([0]), STUCK), (Value::Null, MISSING)] {
            assert_eq!(kinds(true, &[json!({"values": [], "pending": pending})]), kind);
        }
    }

    #[test]
    fn without_a_deadline_only_a_pending_job_is_excused() {
        let checker = JobEffects { allows_duplicates: true, min_wait_ns: 0, has_deadline: false };
        for (pending, kind) in [(json!([]), LOST), (json!([0]), STILL_PENDING), (Value::Null, MISSING)] {
            assert_eq!(kinds_of(&checker, &[json!({"values": [], "pending": pending})]), kind);
        }
    }

    #[test]
    fn a_job_may_have_run_since_the_last_successful_read() {
        assert_eq!(kinds(true, &[json!({"values": []}), Value::Null]), "unread");
    }

    #[test]
    fn a_second_effect_violates_only_exactly_once() {
        assert_eq!(
            [true, false].map(|allows| kinds(allows, &[json!({"values": [0, 0], "pending": []})])),
            ["", DUPLICATED]
        );
    }

    #[test]
    fn exactly_once_is_unknown_while_a_finished_job_is_pending() {
        assert_eq!(kinds(false, &[json!({"values": [0], "pending": [0]})]), "unread");
    }

    #[test]
    fn a_rejected_job_must_not_run() {
        assert_eq!(kinds(true, &[json!({"values": [0, 2]})]), "unexpected-job");
    }

    #[test]
    fn exactly_once_is_unknown_if_the_client_cannot_list_pending_jobs() {
        assert_eq!(kinds(false, &[json!({"values": [0]})]), "unread");
    }

    #[test]
    fn an_effect_that_vanishes_is_not_blamed_on_the_queue() {
        assert_eq!(kinds(true, &[json!({"values": [0]}), json!({"values": []})]), LOST_EFFECT);
    }

    #[test]
    fn exactly_once_is_unknown_if_the_client_omits_a_pending_job() {
        let reads = [json!({"values": [], "pending": []}), json!({"values": [0], "pending": []})];
        assert_eq!([true, false].map(|allows| kinds(allows, &reads)), ["", "unread"]);
    }

    #[test]
    fn the_backlog_of_a_truncated_history_is_not_a_violation() {
        let checker = (super::super::CHECKERS[0].make)(&Value::Null);
        assert_eq!(kinds_of(checker.as_ref(), &[json!({"values": [], "pending": [0]})]), "still-arriving");
    }
}
