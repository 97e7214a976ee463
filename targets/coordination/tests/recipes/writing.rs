//! Tests of a session's writes.

use std::collections::BTreeMap;

use ordalia_coordination::client::{CallId, Session, SessionEvent};
use ordalia_coordination::tree::command::View;
use ordalia_node::{Time, Value};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, CreateMode};

use super::with_seeds;
use super::world::{Actor, World};

/// Makes many writes at once in each of its sessions, until all of them succeed in one session.
#[derive(Debug, Default)]
struct Writer {
    name: String,
    session: u64,
    open: BTreeMap<CallId, String>,
    acknowledged: Vec<String>,
    maybe: Vec<String>,
    has_failed: bool,
    is_done: bool,
}

impl Actor for Writer {
    fn begin(&mut self, session: &mut Session) {
        if self.is_done {
            return;
        }
        self.session += 1;
        self.has_failed = false;
        for number in 0..12 {
            let value = format!("{} {} {number:02}", self.name, self.session);
            let call = session.ask(CoordinationRequest::Create {
                path: "/log-".to_owned(),
                value: Value::from(value.as_str()),
                mode: CreateMode::Sequential,
                session: None,
                seq: None,
            });
            self.open.insert(call, value);
        }
    }

    fn on(&mut self, event: &SessionEvent, _: &mut Session, _: Time) {
        let SessionEvent::Completed { call, result } = event else { return };
        let value = self.open.remove(call).unwrap();
        match result {
            Ok(_) => self.acknowledged.push(value),
            Err(refusal) => {
                self.has_failed = true;
                self.maybe.extend((!refusal.code.is_definite()).then_some(value));
            }
        }
        self.is_done |= self.open.is_empty() && !self.has_failed;
    }

    fn is_done(&self) -> bool {
        self.is_done
    }
}

/// The written values, in order.
fn written(world: &World<Writer>) -> Vec<String> {
    let Ok(CoordinationResponse::Listing { names, .. }) = world.read(View::Children, "/") else {
        return Vec::new();
    };
    let value = |name: &String| match world.read(View::Data, &format!("/{name}")) {
        Ok(CoordinationResponse::Got { value, .. }) => value.as_str().unwrap_or_default().to_owned(),
        other => panic!("{other:?}"),
    };
    names.iter().map(value).collect()
}

#[test]
fn writes_are_executed_once_and_in_order() {
    let writer = |n| Writer { name: format!("w{n}"), ..Writer::default() };
    with_seeds(
        || (0..3).map(writer).collect(),
        |world| {
            world.run(|_| {});
            let seed = world.seed;
            let all = written(world);
            for client in &world.clients {
                let Writer { name, acknowledged, maybe, .. } = &client.actor;
                let own: Vec<&String> = all.iter().filter(|value| value.starts_with(name)).collect();
                // In the order of sessions and numbers, without duplicates.
                assert!(own.windows(2).all(|pair| pair[0] < pair[1]), "seed {seed}: {own:?}");
                assert!(
                    acknowledged.iter().all(|value| own.contains(&value)),
                    "seed {seed}: {own:?} {acknowledged:?}"
                );
                let is_known = |value: &&String| acknowledged.contains(value) || maybe.contains(value);
                assert!(own.iter().all(is_known), "seed {seed}: {own:?} {acknowledged:?} {maybe:?}");
            }
        },
    );
}
