//! The view service: it removes silent replicas from the view, adds those that are back, and promotes a backup.
//!
//! A backup is *eligible* once a primary has reported that it has its checkpoint, and as long as it stays in every view.
//! From then on each primary has waited for it, so it has all synchronous writes. If none is eligible, the service waits.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_node::{NodeConfig, NodeId, RecoveredState, Time};

use crate::primary_backup::{Bug, Bugs, Message, Out, Position, Record, TICKS, Tick, View};

#[derive(Debug)]
pub(crate) struct ViewService {
    view: View,
    eligible: BTreeSet<NodeId>,
    /// The last report of each replica.
    reports: BTreeMap<NodeId, (Time, Position)>,
    /// The time after which a silent replica is taken to be down.
    timeout: Duration,
    bugs: Bugs,
}

impl ViewService {
    pub fn start(
        config: &NodeConfig,
        timeout: Duration,
        mut disk: RecoveredState<Record>,
        now: Time,
    ) -> Self {
        let (view, eligible) = match disk.records.pop() {
            Some(Record::Decided(view, eligible)) => (view, eligible),
            _ => (View::first(config), BTreeSet::new()),
        };
        let reports = view.backups.iter().chain([&view.primary]).map(|node| (*node, (now, (0, 0)))).collect();
        Self { view, eligible, reports, timeout, bugs: Bugs::among(&config.bugs) }
    }

    pub fn on_report(
        &mut self,
        from: NodeId,
        position: Position,
        synced: BTreeSet<NodeId>,
        now: Time,
        out: &mut Out,
    ) {
        self.reports.insert(from, (now, position));
        if (from, position.0) == (self.view.primary, self.view.number) && !synced.is_subset(&self.eligible) {
            self.eligible.extend(synced);
            self.store(out);
        }
        out.send(from, Message::View(self.view.clone()));
    }

    pub fn on_tick(&mut self, now: Time, out: &mut Out) {
        out.set_timer(Tick, self.timeout / TICKS);
        self.reports.retain(|_, (at, _)| now.since(*at) <= self.timeout);
        let Some(primary) = self.primary() else { return };
        let backups: BTreeSet<NodeId> =
            self.reports.keys().copied().filter(|node| *node != primary).collect();
        if (primary, &backups) != (self.view.primary, &self.view.backups) {
            self.eligible.retain(|node| backups.contains(node));
            self.view = View { number: self.view.number + 1, primary, backups };
            self.store(out);
            out.trace("view", format!("{:?}", self.view));
        }
    }

    /// The primary if it is alive, or else the eligible backup that is furthest.
    fn primary(&self) -> Option<NodeId> {
        if self.reports.contains_key(&self.view.primary) {
            return Some(self.view.primary);
        }
        let candidates = self
            .reports
            .iter()
            .filter(|(node, _)| self.eligible.contains(node) || self.bugs.has(Bug::PromoteStale));
        candidates.max_by_key(|(_, (_, position))| *position).map(|(node, _)| *node)
    }

    fn store(&self, out: &mut Out) {
        out.snapshot(Vec::new(), vec![Record::Decided(self.view.clone(), self.eligible.clone())]);
    }
}
