//! `one-leader`: each epoch has one leader, and a leader of an earlier epoch does nothing after a later one.
//!
//! Source: fencing by epochs, as in Chubby's sequencers (Burrows, OSDI 2006, §2.4) and in Zab.
//!
//! Assumptions: the node events `lead`, `post`, `release`, and `posted` of the sink, each with epoch and sensor.
//! Without this property a leader that was paused or partitioned releases a round of a later leader.
//!
//! - All events of an epoch come from one sensor, whatever their outcome.
//! - After a successful release of an epoch, no release of a lower epoch that begins later succeeds. A release that
//!   began before may have taken effect before.
//! - A post of a lower epoch that begins later is not recorded as the first of its round either. The ensemble cannot
//!   fence HTTP calls, so a process that was paused between its last check and the post is excused: the post counts
//!   only if the sensor had another event in between. With clock faults a leader cannot know that its session ended;
//!   then posts are not checked.

use std::collections::BTreeMap;

use ordalia_checker::wording::wrong;
use ordalia_checker::{Budget, Checker, Findings, Judgement, Message, Scope, View, message};
use ordalia_history::{FaultEffect, Operation, Outcome, fault_windows};

use super::node_events::{Location, NodeEvents, in_round, location, name, sensor};
use crate::shared::operations::{begun, ended, number};

/// Checks that there is one leader at a time.
#[derive(Clone, Copy, Debug, Default)]
pub struct OneLeader;

impl Checker for OneLeader {
    fn name(&self) -> &str {
        "one-leader"
    }

    fn scope(&self) -> Scope {
        Scope::Everyone
    }

    fn judge(&self, seen: &View<'_>, _budget: &Budget) -> Judgement {
        let mut findings = Findings::new(&["shared-epoch", "stale-release", "stale-post"]);
        let node_events = NodeEvents::new(&seen.operations);
        let mut leaders: BTreeMap<u64, &Operation> = BTreeMap::new();
        for operation in seen.operations.iter() {
            let leads = matches!(operation.f.as_str(), "lead" | "post" | "release" | "posted");
            let (Some(epoch), Some(who), true) = (number(operation, "epoch"), sensor(operation), leads)
            else {
                continue;
            };
            let first = *leaders.entry(epoch).or_insert(operation);
            if sensor(first) != Some(who) {
                let locations = [first, operation].map(|one| locate(&node_events, one));
                findings.broken_at("shared-epoch", &locations, || {
                    let one = describe(&node_events, first);
                    let other = describe(&node_events, operation);
                    message!(
                        "epoch {epoch}: {} ({}) and {who} ({}) both acted as its leader",
                        name(first),
                        one,
                        other
                    )
                });
            }
        }
        let releases = ReleaseLog::new(&seen.operations);
        releases.check_releases(&seen.operations, &mut findings);
        let clocks = fault_windows(seen.events).iter().any(|fault| fault.has(FaultEffect::MovesClock));
        if !clocks {
            releases.check_posts(&seen.operations, &mut findings);
        }
        if releases.ends.is_empty() {
            findings.unknown("no-release", || "no release was ok, so no leader was observed".to_owned());
        }
        findings.detail("epochs", leaders.len());
        findings.detail("posts_judged", !clocks);
        findings.conclude()
    }
}

/// The round and sensor of an event. If the event has no round, the sensor's round at that time.
fn locate<'a>(node_events: &NodeEvents<'a>, event: &'a Operation) -> Location<'a> {
    match (location(event), sensor(event)) {
        (Location { round: None, .. }, Some(who)) => node_events.location_at(who, event.invoked_ns),
        (location, _) => location,
    }
}

/// `release at 3.204 s (events 7–9), in round 12`
fn describe(node_events: &NodeEvents<'_>, event: &Operation) -> Message {
    message!("{} {}{}", &event.f, begun(event), in_round(locate(node_events, event)))
}

/// The successful releases by completion time, each with the release of the highest epoch up to then.
struct ReleaseLog<'a> {
    ends: Vec<(u64, u64, &'a Operation)>,
}

impl<'a> ReleaseLog<'a> {
    fn new(operations: &'a [Operation]) -> Self {
        let ok = operations.iter().filter(|one| one.f == "release" && one.outcome == Outcome::Ok);
        let mut ends: Vec<(u64, u64, &Operation)> =
            ok.filter_map(|one| Some((one.completed_ns?, number(one, "epoch")?, one))).collect();
        ends.sort_by_key(|(time, epoch, _)| (*time, *epoch));
        for at in 1..ends.len() {
            if ends[at].1 < ends[at - 1].1 {
                ends[at] = (ends[at].0, ends[at - 1].1, ends[at - 1].2);
            }
        }
        Self { ends }
    }

    /// The release of a higher epoch that completed before a time.
    fn over(&self, epoch: u64, time: u64) -> Option<&'a Operation> {
        let at = self.ends.partition_point(|(ended, ..)| *ended < time).checked_sub(1)?;
        let (_, highest, release) = self.ends[at];
        (highest > epoch).then_some(release)
    }

    fn check_releases(&self, operations: &[Operation], findings: &mut Findings) {
        for release in operations.iter().filter(|one| one.f == "release" && one.outcome == Outcome::Ok) {
            let Some(epoch) = number(release, "epoch") else { continue };
            if let Some(later) = self.over(epoch, release.invoked_ns) {
                let locations = [location(release), location(later)];
                findings.broken_at("stale-release", &locations, || stale("released", release, epoch, later));
            }
        }
    }

    fn check_posts(&self, operations: &[Operation], findings: &mut Findings) {
        let mut recorded: BTreeMap<(u64, u64), &Operation> = BTreeMap::new();
        for one in operations.iter().filter(|one| one.f == "posted" && one.output["first"] == true) {
            if let Some((epoch, round)) = number(one, "epoch").zip(number(one, "round")) {
                recorded.insert((epoch, round), one);
            }
        }
        let mut posts: BTreeMap<(u64, u64), u64> = BTreeMap::new();
        let mut last: BTreeMap<&str, u64> = BTreeMap::new();
        for one in operations {
            let Some(who) = sensor(one) else { continue };
            let before = last.get(who).copied().unwrap_or(0);
            if one.f != "posted" {
                last.insert(who, one.invoked_ns);
            }
            let Some(at) = number(one, "epoch").zip(number(one, "round")).filter(|_| one.f == "post") else {
                continue;
            };
            *posts.entry(at).or_default() += 1;
            let Some(later) = self.over(at.0, one.invoked_ns) else { continue };
            let is_excused = later.completed_ns.is_none_or(|ended| ended >= before);
            // Only the record of a first attempt certainly belongs to this post.
            let own = recorded.get(&at).filter(|_| posts[&at] == 1);
            let own = own.filter(|record| record.invoked_ns >= one.invoked_ns);
            if !is_excused && own.is_some() {
                let locations = [location(one), location(later)];
                findings.broken_at("stale-post", &locations, || {
                    stale("posted the recorded mean", one, at.0, later)
                });
            }
        }
    }
}

fn stale(what: &str, operation: &Operation, epoch: u64, later: &Operation) -> Message {
    let round = number(operation, "round").map_or(String::new(), |round| format!("round {round}: "));
    let who = name(operation);
    let when = begun(operation).with([wrong(operation)]);
    let next = name(later);
    let over = number(later, "epoch").unwrap_or(0);
    let next_round = number(later, "round").map_or(String::new(), |round| format!("round {round} "));
    message!(
        "{round}{} {what} for epoch {epoch} {}, after {} had released {next_round}for epoch {over} {}",
        who,
        when,
        next,
        ended(later)
    )
}
