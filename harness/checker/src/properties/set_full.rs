//! `set-full`: elements that were added to a set stay in it.
//!
//! Source: Jepsen's `checker/set-full`.
//!
//! Assumes: `add` with an element; `read` completes with the list of all elements; elements are never
//! removed. Each key is checked alone.
//!
//! An element is *known* after its add was acknowledged, or a read has shown it. It is *stable* if the last
//! reads show it. It is *lost* if it was known, and the last reads, at least one of which began later, do not
//! show it. Otherwise it is *never read*. A stable element is *stale* if a read did not show it after it was
//! known; this violates only linearizability. An element is *duplicated* if a read shows it twice. It is
//! *made up* if its add failed, or began after the read had completed. A lost element means that acknowledged
//! data are lost.
//!
//! The stable latency of an element is the time from when it was known to the invocation of the last read
//! without it, or 0 if there was none. The lost latency is the time to the invocation of the last read with
//! it.
//!
//! Cost: linear in the number of elements in all reads.

use std::collections::HashMap;

use ordalia_history::verdict::quantile;
use ordalia_history::{Operation, Outcome, Value};
use serde::Serialize;

use crate::wording::{OfKey, by_key, describe, expected, found, of_key, show, wrong};
use crate::{Budget, Checker, Findings, Judgement, Message, Scope, View, message, wording};

/// Checks that no element is lost, duplicated or made up.
#[derive(Clone, Copy, Debug, Default)]
pub struct SetFull {
    /// Whether a stale element is a violation.
    pub linearizable: bool,
}

/// The operations on an element.
#[derive(Default)]
struct Element<'a> {
    /// The first add that did not fail, and the first one that failed.
    added: Option<&'a Operation>,
    failed: Option<&'a Operation>,
    /// The event and the time when it became known.
    known: Option<(u64, u64)>,
    /// The reads that show it, by position.
    shown_by: Vec<usize>,
}

impl Element<'_> {
    fn known_at(&mut self, operation: &Operation) {
        let Some(at) = operation.complete_index.zip(operation.completed_ns) else { return };
        self.known = Some(self.known.map_or(at, |known| known.min(at)));
    }

    /// The last read that does not show it.
    fn last_absent(&self, reads: usize) -> Option<usize> {
        let mut last = reads;
        for shown in self.shown_by.iter().rev() {
            if *shown + 1 < last {
                break;
            }
            last = *shown;
        }
        last.checked_sub(1)
    }
}

/// The numbers of elements over all keys.
#[derive(Default, Serialize)]
struct Counts {
    attempted: usize,
    acknowledged: usize,
    stable: usize,
    never_read: usize,
    reads: usize,
    #[serde(skip)]
    stable_ns: Vec<u64>,
    #[serde(skip)]
    lost_ns: Vec<u64>,
}

impl Checker for SetFull {
    fn name(&self) -> &str {
        if self.linearizable { "set-full-linearizable" } else { "set-full" }
    }

    fn scope(&self) -> Scope {
        Scope::Clients
    }

    fn judge(&self, seen: &View<'_>, _budget: &Budget) -> Judgement {
        self.judge_additions("add", seen)
    }
}

impl SetFull {
    /// Judges a history in which the operation that adds an element has this name.
    pub fn judge_additions(&self, add: &str, seen: &View<'_>) -> Judgement {
        let mut kinds = vec!["lost", "duplicated", "made-up"];
        kinds.extend(self.linearizable.then_some("stale"));
        let mut findings = Findings::of(&kinds);
        let (mut counts, mut stale) = (Counts::default(), 0);
        for of in by_key(&seen.operations) {
            stale += self.check_key(add, &of, &mut counts, &mut findings);
        }
        if counts.stable == 0 && findings.count("lost") == 0 {
            findings
                .unknown("nothing", || "no element is in the last reads, so nothing shows that any stays");
        }
        findings.detail("stale_count", stale);
        findings.detail("elements", &counts);
        findings.detail("stable_latency_ns", quantiles(&mut counts.stable_ns));
        findings.detail("lost_latency_ns", quantiles(&mut counts.lost_ns));
        findings.conclude()
    }

    /// Checks one set, and returns the number of its stale elements.
    fn check_key(&self, add: &str, of: &OfKey<'_>, counts: &mut Counts, findings: &mut Findings) -> usize {
        let mut elements: HashMap<&Value, Element<'_>> = HashMap::new();
        let mut in_order: Vec<&Value> = Vec::new();
        let mut reads: Vec<&Operation> = Vec::new();
        for operation in &of.operations {
            match operation.f.as_str() {
                f if f == add => {
                    let element = elements.entry(&operation.input).or_insert_with(|| {
                        in_order.push(&operation.input);
                        Element::default()
                    });
                    note_addition(element, operation);
                }
                "read" if operation.outcome == Outcome::Ok && operation.output.is_array() => {
                    reads.push(operation);
                }
                "read" if operation.outcome != Outcome::Ok => {}
                other => findings.unknown("unsupported", || {
                    let (event, found) = (operation.invoke_index, show(&operation.output));
                    message!(
                        "{}: set-full expected add, or read with a list, found {other:?} with {}",
                        wording::event(event),
                        found
                    )
                }),
            }
        }
        for (at, read) in reads.iter().enumerate() {
            note_read(of.key, read, at, &mut elements, findings);
        }
        counts.reads += reads.len();
        let mut stale = 0;
        for value in in_order {
            if let Some(element) = elements.get(value) {
                stale += usize::from(self.conclude(of.key, value, element, &reads, counts, findings));
            }
        }
        stale
    }

    /// Classifies an element. Returns whether it was stale.
    fn conclude(
        &self,
        key: Option<&Value>,
        value: &Value,
        element: &Element<'_>,
        reads: &[&Operation],
        counts: &mut Counts,
        findings: &mut Findings,
    ) -> bool {
        counts.attempted += 1;
        let Some(added) = element.added else { return false };
        counts.acknowledged += usize::from(added.outcome == Outcome::Ok);
        let present = element.shown_by.last().copied();
        let absent = element.last_absent(reads.len());
        let since = element.known.map_or(0, |(_, time_ns)| time_ns);
        let latency = |read: Option<usize>| {
            read.map_or(0, |at| (reads[at].invoked_ns.saturating_add(1)).saturating_sub(since))
        };
        let later = |read: &Operation| element.known.is_some_and(|(event, _)| event < read.invoke_index);
        let missing = absent.map(|at| reads[at]).filter(|read| later(read));
        if present.is_some() && absent < present {
            counts.stable += 1;
            counts.stable_ns.push(latency(absent));
            if let (Some(read), true) = (missing, self.linearizable) {
                findings.broken("stale", || {
                    lacking("does not show it, although later reads do".into(), key, value, added, read)
                });
            }
            return missing.is_some();
        }
        match missing {
            Some(read) => {
                counts.lost_ns.push(latency(present));
                let seen = present.map_or("no read ever showed it".into(), |at| {
                    message!("the last read that showed it was {}", describe(reads[at]))
                });
                findings.broken("lost", || {
                    lacking(message!("does not show it, and {}", seen), key, value, added, read)
                });
            }
            None => counts.never_read += 1,
        }
        false
    }
}

fn lacking(
    what: Message,
    key: Option<&Value>,
    value: &Value,
    added: &Operation,
    read: &Operation,
) -> Message {
    let known = match added.outcome {
        Outcome::Ok => "acknowledged",
        _ => "shown by a read",
    };
    let (of, value, added, read) = (of_key(key), expected(value), describe(added), wrong(read));
    message!("{}element {}: {} was {known}, but the later {} {}", of, value, added, read, what)
}

fn note_addition<'a>(element: &mut Element<'a>, operation: &'a Operation) {
    if operation.outcome == Outcome::Fail {
        element.failed = element.failed.or(Some(operation));
        return;
    }
    if operation.outcome == Outcome::Ok {
        element.known_at(operation);
    }
    // If an element is added several times, the first invocation counts for reads, and the first
    // acknowledgement makes it known.
    element.added = element.added.or(Some(operation));
}

/// Records the elements that a read shows, and compares them with the adds.
fn note_read<'a>(
    key: Option<&Value>,
    read: &'a Operation,
    at: usize,
    elements: &mut HashMap<&'a Value, Element<'a>>,
    findings: &mut Findings,
) {
    for value in read.output.as_array().into_iter().flatten() {
        let element = elements.entry(value).or_default();
        if element.shown_by.last() == Some(&at) {
            findings.broken("duplicated", || {
                message!("{}{} shows element {} more than once", of_key(key), wrong(read), found(value))
            });
            continue;
        }
        element.shown_by.push(at);
        element.known_at(read);
        let begun = |added: &&Operation| read.complete_index.is_some_and(|end| added.invoke_index < end);
        if element.added.filter(begun).is_none() {
            findings.broken("made-up", || {
                let why = match (element.added, element.failed) {
                    (Some(added), _) => message!("{} began only later", describe(added)),
                    (None, Some(failed)) => message!("{} failed", describe(failed)),
                    (None, None) => "nobody added it".into(),
                };
                message!("{}{} shows element {}, but {}", of_key(key), wrong(read), found(value), why)
            });
        }
    }
}

/// Minimum, median, 95th and 99th percentile, and maximum in nanoseconds; empty if there are no values.
fn quantiles(latencies_ns: &mut [u64]) -> serde_json::Map<String, Value> {
    latencies_ns.sort_unstable();
    let at = |percent: u32| {
        Some((percent.to_string(), quantile(latencies_ns, f64::from(percent) / 100.0)?.into()))
    };
    [0, 50, 95, 99, 100].into_iter().filter_map(at).collect()
}
