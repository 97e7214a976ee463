//! Gathers the measurements for one round.

use std::collections::BTreeMap;

use ordalia_coordination::client::{CallId, Session, SessionEvent};
use ordalia_coordination::recipes::{View, WatchedNode};
use ordalia_node::ErrorReply;
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, WatchMode};

use super::mean::{Mean, tenths};
use crate::bugs::{Bug, Bugs};
use crate::paths;

/// A round and the measurements received so far.
#[derive(Debug, Default)]
pub(super) struct Round {
    number: u64,
    expected: Vec<String>,
    values: BTreeMap<String, i64>,
    /// A watch on the round's children, which include the measurement znodes.
    children: Option<WatchedNode>,
    pending_reads: BTreeMap<CallId, String>,
    /// Measurements from earlier rounds. Only the `mean-of-all` bug uses them.
    leftovers: BTreeMap<String, i64>,
}

impl Round {
    /// Starts gathering the measurements.
    pub fn new(
        number: u64,
        expected: Vec<String>,
        leftovers: BTreeMap<String, i64>,
        session: &mut Session,
    ) -> Self {
        let children = WatchedNode::new(paths::round(number), View::Children, WatchMode::Once, session);
        Self { number, expected, children: Some(children), leftovers, ..Self::default() }
    }

    /// Takes all measurements, so that the `mean-of-all` bug can carry them into the next round.
    pub fn leftovers(&mut self) -> BTreeMap<String, i64> {
        let mut measurements = std::mem::take(&mut self.leftovers);
        measurements.append(&mut self.values);
        measurements
    }

    /// Processes a session event. Returns true if there is a new measurement.
    pub fn on(&mut self, event: &SessionEvent, session: &mut Session) -> bool {
        // `getChildren` returns only names, so each new measurement needs a separate read.
        if let Some(Ok(CoordinationResponse::Listing { names, .. })) =
            self.children.as_mut().and_then(|children| children.on(event, session))
        {
            self.read_new(&names, session);
        }

        let SessionEvent::Completed { call, result } = event else { return false };
        let Some(name) = self.pending_reads.remove(call) else { return false };
        self.store(name, result)
    }

    /// Starts a read for each listed measurement that has not been read or requested yet.
    fn read_new(&mut self, names: &[String], session: &mut Session) {
        for name in names.iter().filter_map(|name| name.strip_prefix(paths::MEASUREMENT_PREFIX)) {
            let is_known =
                self.values.contains_key(name) || self.pending_reads.values().any(|other| other == name);
            if !is_known {
                let path = paths::measurement(self.number, name);
                let call = session.ask(CoordinationRequest::Get { path, watch: None, session: None });
                self.pending_reads.insert(call, name.to_owned());
            }
        }
    }

    /// Stores a measurement and returns whether it is new. A znode that was deleted in the meantime is ignored; if
    /// it is recreated, the watch fires again.
    fn store(&mut self, name: String, result: &Result<CoordinationResponse, ErrorReply>) -> bool {
        match result {
            Ok(CoordinationResponse::Got { value, .. }) => match tenths(value) {
                Some(value) => self.values.insert(name, value).is_none(),
                None => false,
            },
            _ => false,
        }
    }

    /// Returns the expected sensors that have left.
    pub fn absent(&self, live_sensors: &[String]) -> impl Iterator<Item = String> {
        self.expected.iter().filter(|name| !live_sensors.contains(name)).cloned()
    }

    /// Returns the round's result once every expected sensor that is still alive has written its measurement.
    pub fn complete(&self, live_sensors: &[String], bugs: &Bugs) -> Option<Mean> {
        // Do not wait for sensors that have left, and exclude their measurements.
        let expected = self.expected.iter().filter(|name| live_sensors.contains(name));
        let expected: Vec<String> = expected.cloned().collect();
        let written = expected.iter().filter_map(|name| Some((name.clone(), *self.values.get(name)?)));
        let mut values: BTreeMap<String, i64> = written.collect();

        let is_enough = match bugs.has(Bug::EarlyRelease) {
            true => values.len() * 2 > expected.len() || expected.is_empty(),
            false => values.len() == expected.len(),
        };
        if bugs.has(Bug::MeanOfAll) {
            for (name, value) in &self.leftovers {
                values.entry(name.clone()).or_insert(*value);
            }
        }
        is_enough.then_some(Mean { round: self.number, expected, values })
    }
}
