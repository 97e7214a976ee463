//! The anomalies of logs, by the names of Jepsen's Kafka checker.
//!
//! Offsets may have gaps, so a *skip* needs an offset that is known to exist. A message that no poll returned is *lost* if
//! a poll has returned a later one. Otherwise it is *unseen*. Polls need not be recent, so that is no violation. But the final
//! polls follow a quiet time, so nothing shows that an unseen message was kept, and the verdict is unknown.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use ordalia_checker::wording::{describe, show, wrong};
use ordalia_checker::{Budget, Checker, Findings, Judgement, Message, View, message};
use ordalia_history::{Operation, Outcome, Value};
use serde::Deserialize;

use super::{Messages, NAME};

const KINDS: &[&str] = &[
    "inconsistent-offsets",
    "duplicate",
    "lost-write",
    "G1a",
    "nonmonotonic-send",
    "nonmonotonic-poll",
    "int-nonmonotonic-poll",
    "poll-skip",
    "int-poll-skip",
];

/// The operations on one key.
#[derive(Default)]
struct Log<'a> {
    sends: Vec<&'a Operation>,
    polls: Vec<(&'a Operation, Vec<(i64, Value)>)>,
}

/// The message at each known offset, and the operation that showed it.
type Known<'a> = BTreeMap<i64, (&'a Value, &'a Operation)>;
/// Reports an anomaly: its kind, the operation, and the rest of the sentence.
type Report<'a> = &'a mut dyn FnMut(&'static str, &Operation, Message);

pub(super) struct Anomalies;

impl Checker for Anomalies {
    fn name(&self) -> &str {
        NAME
    }

    fn judge(&self, seen: &View<'_>, _: &Budget) -> Judgement {
        let (logs, mut findings, mut unseen) = (logs(&seen.operations), Findings::of(KINDS), Vec::new());
        for (key, log) in &logs {
            let report: Report<'_> = &mut |kind, one, text| {
                findings.broken(kind, || message!("{kind}: key {key}: {} {}", wrong(one), text))
            };
            let known = log.offsets(report);
            unseen.extend(log.check_sends(report));
            log.check_polls(key, &known, report);
        }
        if logs.values().all(|log| log.polled().next().is_none()) {
            findings.unknown("nothing", || "no poll returned a message".to_owned());
        }
        if let Some(first) = unseen.iter().min_by_key(|send| send.invoke_index) {
            let (count, sent) =
                (unseen.len(), logs.values().map(|log| log.acknowledged().count()).sum::<usize>());
            findings.unknown("unseen", || message!("{count} of {sent} acknowledged messages were never polled, so they may be lost; the first is {}", describe(first)));
        }
        findings.detail("unseen", unseen.len());
        findings.conclude()
    }
}

fn logs(operations: &[Operation]) -> BTreeMap<String, Log<'_>> {
    let mut logs: BTreeMap<String, Log<'_>> = BTreeMap::new();
    for one in operations {
        if let Some(key) = one.key.as_ref().filter(|_| one.f == "send") {
            logs.entry(super::log_name(key)).or_default().sends.push(one);
        } else if one.f == "poll" && one.outcome == Outcome::Ok {
            for (key, pairs) in Messages::deserialize(&one.output).unwrap_or_default() {
                logs.entry(key).or_default().polls.push((one, pairs));
            }
        }
    }
    logs
}

impl Log<'_> {
    fn acknowledged(&self) -> impl Iterator<Item = (i64, &Value, &Operation)> {
        let acknowledged = self.sends.iter().filter(|send| send.outcome == Outcome::Ok);
        acknowledged.filter_map(|send| Some((send.output.as_i64()?, &send.input, *send)))
    }

    fn polled(&self) -> impl Iterator<Item = (i64, &Value, &Operation)> {
        self.polls
            .iter()
            .flat_map(|(poll, pairs)| pairs.iter().map(|(offset, message)| (*offset, message, *poll)))
    }

    /// Each offset must have one message, and each message one offset and a send.
    fn offsets(&self, report: Report<'_>) -> Known<'_> {
        let possible = self.sends.iter().filter(|send| send.outcome != Outcome::Fail);
        let mut first_offsets: HashMap<&Value, Option<i64>> =
            possible.map(|send| (&send.input, None)).collect();
        let mut known = Known::new();
        for (offset, message, one) in self.acknowledged().chain(self.polled()) {
            let shows = || message!("has message {} at offset {offset}", show(message));
            let (other, witness) = *known.entry(offset).or_insert((message, one));
            if other != message {
                report(
                    "inconsistent-offsets",
                    one,
                    message!("{}, but {} has {} there", shows(), describe(witness), show(other)),
                );
            }
            match first_offsets.get_mut(message).map(|first| *first.get_or_insert(offset)) {
                None => report("G1a", one, message!("{}, whose send failed or never happened", shows())),
                Some(first) if first != offset => {
                    report("duplicate", one, message!("{}, but it is also at {first}", shows()))
                }
                Some(_) => {}
            }
        }
        known
    }

    /// Returns the sends of the unseen messages.
    fn check_sends(&self, report: Report<'_>) -> Vec<&Operation> {
        let polled: BTreeSet<i64> = self.polled().map(|(offset, ..)| offset).collect();
        let (mut last, mut unseen) = (HashMap::new(), Vec::new());
        for (offset, _, send) in self.acknowledged() {
            if let Some(before) = last.insert(send.process, offset).filter(|before| *before >= offset) {
                report(
                    "nonmonotonic-send",
                    send,
                    message!("got offset {offset}, after the same process had got {before}"),
                );
            }
            match polled.range(offset..).next() {
                Some(later) if *later > offset => report(
                    "lost-write",
                    send,
                    message!("got offset {offset}; polls returned {later}, but never that one"),
                ),
                Some(_) => {}
                None => unseen.push(send),
            }
        }
        unseen
    }

    fn check_polls(&self, key: &str, known: &Known<'_>, report: Report<'_>) {
        for (poll, pairs) in &self.polls {
            let (mut due, mut kinds) =
                (poll.input[key].as_i64().unwrap_or(0), ("nonmonotonic-poll", "poll-skip"));
            for &(offset, _) in pairs {
                if offset < due {
                    report(
                        kinds.0,
                        poll,
                        message!("returned offset {offset}; expected {due} or a later one"),
                    );
                } else if let Some((skipped, (_, witness))) = known.range(due..offset).next() {
                    report(
                        kinds.1,
                        poll,
                        message!(
                            "returned offset {offset} and skipped {skipped}, which {} shows",
                            describe(witness)
                        ),
                    );
                }
                (due, kinds) = (offset.saturating_add(1), ("int-nonmonotonic-poll", "int-poll-skip"));
            }
        }
    }
}
