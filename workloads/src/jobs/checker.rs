//! Compares the submitted jobs with their effects.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_checker::wording::{at, by_key, describe, wrong};
use ordalia_checker::{Budget, Checker, Judgement, Message, Verdict, View, message};
use ordalia_history::verdict::Finding;
use ordalia_history::verdict::text::{count, many};
use ordalia_history::{Operation, Outcome};
use serde::Deserialize;

use super::Effects;

/// The kinds of finding for a job without an effect: the system no longer has it, still has it, or the client cannot tell.
const LOST: &str = "lost-job";
const STUCK: &str = "stuck-job";
const MISSING: &str = "missing-job";
const DUPLICATED: &str = "duplicated-job";

/// The number of jobs that a finding names.
const MAX_NAMED: usize = 10;

pub(super) struct JobEffects {
    pub allows_duplicates: bool,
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
    /// The number of accepted jobs that no final read accounts for.
    unread: usize,
    /// The number of jobs that have taken effect and are still pending.
    may_repeat: usize,
}

impl<'a> Fates<'a> {
    /// Adds the operations of a batch. Reads that were invoked from `final_ns` on are final.
    fn add_batch(&mut self, operations: &[&'a Operation], final_ns: u64) {
        let submits = operations
            .iter()
            .filter(|operation| operation.f == "submit" && operation.outcome != Outcome::Fail);
        let submits =
            BTreeMap::from_iter(submits.filter_map(|submit| Some((submit.input.as_u64()?, *submit))));
        let mut last = None;
        let mut is_confirmed = false;
        for &read in operations.iter().filter(|operation| operation.f == "read") {
            is_confirmed = read.outcome == Outcome::Ok;
            if is_confirmed && let Ok(effects) = Effects::deserialize(&read.output) {
                self.add_read(read, &effects, &submits);
                last = Some((read, effects));
            }
        }

        let last = last.filter(|(read, _)| read.invoked_ns >= final_ns);
        for (job, submit) in submits.into_iter().filter(|(_, submit)| submit.outcome == Outcome::Ok) {
            self.accepted += 1;
            let is_pending =
                last.as_ref().and_then(|(_, effects)| Some(effects.pending.as_ref()?.contains(&job)));
            match &last {
                Some((_, effects)) if effects.values.contains(&job) => {
                    self.may_repeat += usize::from(is_pending == Some(true))
                }
                Some((read, _)) if is_confirmed => {
                    let kind = is_pending.map_or(MISSING, |is_pending| if is_pending { STUCK } else { LOST });
                    self.anomalies.entry(kind).or_default().insert(job, (submit, read));
                }
                _ => self.unread += 1,
            }
        }
    }

    fn add_read(&mut self, read: &'a Operation, effects: &Effects, submits: &BTreeMap<u64, &'a Operation>) {
        self.last_pending.extend(effects.pending.iter().flatten().map(|job| (*job, read)));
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
        "Job #{job} of {key} was submitted at {}{}, and checked at {}",
        at(submit.invoked_ns),
        pending,
        at(read.invoked_ns)
    );
    Some(message!("{share} {what}: {names}. {}", example).with([describe(submit), wrong(read)]))
}

impl Checker for JobEffects {
    fn name(&self) -> &str {
        Self::NAME
    }

    fn judge(&self, seen: &View<'_>, _: &Budget) -> Judgement {
        let submits = seen.operations.iter().filter(|operation| operation.f == "submit");
        let final_ns = submits.filter_map(|submit| submit.completed_ns).max().unwrap_or(0);
        let mut fates = Fates::default();
        for batch in by_key(&seen.operations) {
            fates.add_batch(&batch.operations, final_ns);
        }

        let mut judgement = Judgement::new(Verdict::Valid);
        judgement.detail("accepted", fates.accepted);
        for (kind, what) in [
            (LOST, "disappeared without taking effect"),
            (MISSING, "did not take effect within the time that --liveness allows"),
            (STUCK, "stayed pending for longer than --liveness allows"),
            (DUPLICATED, "took effect more than once"),
        ] {
            let Some(cases) = fates.anomalies.get(kind) else { continue };
            judgement.detail(kind, Vec::from_iter(cases.keys().copied()));
            if kind != DUPLICATED || !self.allows_duplicates {
                judgement.broken(kind, describe_cases(&fates, kind, what).unwrap_or_default());
            }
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
            judgement.unknown("nothing", "no job was accepted");
        }
        if fates.may_repeat > 0 && !self.allows_duplicates {
            let jobs = many(fates.may_repeat, "job");
            judgement.unknown(
                "unread",
                format!("{jobs} took effect but stayed pending, and may run again; raise --liveness"),
            );
        }
        judgement
    }

    fn relies_on_recovery(&self, finding: &Finding) -> bool {
        [LOST, MISSING, STUCK].contains(&finding.kind.as_str())
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::{Process, Value};
    use serde_json::json;

    use super::*;

    /// The findings after job 0 was accepted, job 1 timed out and job 2 was rejected. A read of null has failed.
    fn kinds(allows_duplicates: bool, reads: &[Value]) -> String {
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
        let seen = View { events: &[], operations: operations.as_slice().into() };
        JobEffects { allows_duplicates }.judge(&seen, &Budget::default()).kinds().join(" ")
    }

    #[test]
    fn a_late_job_is_not_lost() {
        assert_eq!(kinds(false, &[json!({"values": []}), json!({"values": [1, 0]})]), "");
    }

    #[test]
    fn a_job_is_called_lost_only_if_the_system_no_longer_has_it() {
        for (pending, kind) in [(json!([]), LOST), (json!([0]), STUCK), (Value::Null, MISSING)] {
            assert_eq!(kinds(true, &[json!({"values": [], "pending": pending})]), kind);
        }
    }

    #[test]
    fn a_job_may_have_run_since_the_last_successful_read() {
        assert_eq!(kinds(true, &[json!({"values": []}), Value::Null]), "unread");
    }

    #[test]
    fn a_second_effect_violates_only_exactly_once() {
        assert_eq!([true, false].map(|allows| kinds(allows, &[json!({"values": [0, 0]})])), ["", DUPLICATED]);
    }

    #[test]
    fn exactly_once_is_unknown_while_a_finished_job_is_pending() {
        assert_eq!(kinds(false, &[json!({"values": [0], "pending": [0]})]), "unread");
    }

    #[test]
    fn a_rejected_job_must_not_run() {
        assert_eq!(kinds(true, &[json!({"values": [0, 2]})]), "unexpected-job");
    }
}
