//! The order of effects and disk writes.

use std::cell::RefCell;
use std::io;
use std::path::Path;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ordalia_node::Key;
use ordalia_node::process::program;

use super::*;
use crate::storage::Directory;

#[path = "../../tests/integration/ledger/mod.rs"]
mod ledger;
use ledger::{Ledger, Request};

type Journal = Arc<Mutex<Vec<String>>>;

/// A directory that records its writes and syncs in a journal.
struct RecordingDisk {
    directory: Directory,
    journal: Journal,
    fails: bool,
}

impl Disk for RecordingDisk {
    fn list(&mut self) -> io::Result<Vec<String>> {
        self.directory.list()
    }
    fn read(&mut self, file: &str) -> io::Result<Vec<u8>> {
        self.directory.read(file)
    }
    fn create(&mut self, file: &str) -> io::Result<()> {
        self.directory.create(file)
    }
    fn append(&mut self, file: &str, bytes: &[u8]) -> io::Result<()> {
        self.journal.lock().unwrap().push(format!("append {file}"));
        self.directory.append(file, bytes)
    }
    fn sync(&mut self, file: &str) -> io::Result<()> {
        if self.fails {
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.journal.lock().unwrap().push(format!("sync {file}"));
        self.directory.sync(file)
    }
    fn truncate(&mut self, file: &str, length: u64) -> io::Result<()> {
        self.directory.truncate(file, length)
    }
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.journal.lock().unwrap().push(format!("rename {to}"));
        self.directory.rename(from, to)
    }
    fn remove(&mut self, file: &str) -> io::Result<()> {
        self.directory.remove(file)
    }
    fn sync_directory(&mut self) -> io::Result<()> {
        self.directory.sync_directory()
    }
}

type Outlet = Box<dyn FnMut(Vec<Outbound>) -> Result<(), HostError>>;

/// A driver with its inbox and a journal of its effects.
struct Fixture {
    driver: NodeLoop<RecordingDisk, Outlet>,
    inbox: Inbox,
    journal: Journal,
    status: Rc<RefCell<Status>>,
}

fn describe(outbound: &Outbound) -> String {
    match outbound {
        Outbound::Send { to, .. } => format!("send {to}"),
        Outbound::Reply { handle, result } => format!("reply {} {}", handle.0, result.is_ok()),
        Outbound::Status { handle, .. } => format!("status {}", handle.0),
        Outbound::NodeEvent(event) => format!("event {}", event.f),
        Outbound::HttpCall { url, .. } => format!("call {url}"),
    }
}

impl Fixture {
    fn over(path: &Path) -> Self {
        let journal = Journal::default();
        let status = Rc::<RefCell<Status>>::default();
        let seen = Arc::clone(&journal);
        let shown = Rc::clone(&status);
        let outlet: Outlet = Box::new(move |batch| {
            seen.lock().unwrap().extend(batch.iter().map(describe));
            for outbound in batch {
                if let Outbound::Status { status, .. } = outbound {
                    shown.replace(status);
                }
            }
            Ok(())
        });
        let nodes = NodeId::all(2);
        let config =
            NodeConfig { id: nodes[0], nodes, options: Default::default(), bugs: Default::default() };
        let directory = Directory::open(path).unwrap();
        let disk = RecordingDisk { directory, journal: Arc::clone(&journal), fails: false };
        let driver = NodeLoop::start(program::<Ledger>(), &config, 1, disk, Clock::start(), outlet).unwrap();
        Fixture { driver, inbox: Inbox::new(100), journal, status }
    }

    /// Adds requests to the inbox, with handles from 0.
    fn request(&self, requests: impl IntoIterator<Item = Body>) {
        for (handle, request) in requests.into_iter().enumerate() {
            assert!(self.inbox.push(Inbound::Request { handle: RequestHandle(handle as u64), request }));
        }
    }

    /// Handles all waiting inputs as one batch; returns the journal.
    fn batch(&mut self) -> Vec<String> {
        self.driver.batch(&self.inbox).unwrap();
        std::mem::take(&mut *self.journal.lock().unwrap())
    }

    fn ticks(&mut self) -> serde_json::Value {
        assert!(self.inbox.push(Inbound::Status { handle: RequestHandle(99) }));
        self.batch();
        self.status.borrow().fields["ticks"].clone()
    }
}

fn read(key: &str) -> Body {
    Body::new(&Request::Read { key: Key::new(key) })
}

fn write(key: &str, value: u64) -> Body {
    Body::new(&Request::Write { key: Key::new(key), value: value.into() })
}

fn delete(key: &str) -> Body {
    Body::new(&Request::Delete { key: Key::new(key) })
}

#[test]
fn one_sync_commits_a_batch_and_the_effects_after_it_wait() {
    let directory = tempfile::tempdir().unwrap();
    let mut fixture = Fixture::over(directory.path());
    fixture.request([read("x"), write("x", 1), read("x"), write("y", 2)]);
    assert!(fixture.inbox.push(Inbound::Status { handle: RequestHandle(9) }));
    assert_eq!(
        fixture.batch(),
        [
            "reply 0 false",
            "append log-0",
            "sync log-0",
            "reply 1 true",
            "send n2",
            "reply 2 true",
            "reply 3 true",
            "send n2",
            "status 9",
        ]
    );
    fixture.request([read("x")]);
    assert_eq!(fixture.batch(), ["reply 0 true"], "the next batch does not wait");
}

#[test]
fn no_effect_is_carried_out_after_a_failed_sync() {
    let directory = tempfile::tempdir().unwrap();
    let mut fixture = Fixture::over(directory.path());
    fixture.driver.storage.disk_mut().fails = true;
    fixture.request([read("x"), write("x", 1), read("x")]);
    let error = fixture.driver.batch(&fixture.inbox).unwrap_err();
    assert!(error.to_string().contains("sync log-0"), "{error}");
    assert_eq!(*fixture.journal.lock().unwrap(), ["reply 0 false", "append log-0"]);
}

#[test]
fn records_written_behind_become_durable_with_the_next_persist() {
    let directory = tempfile::tempdir().unwrap();
    let mut fixture = Fixture::over(directory.path());
    fixture.request([write("x", 1), write("y", 2), delete("x")]);
    fixture.batch();
    // Another driver on the same directory sees the same state as a restart after a crash.
    let mut crashed = Fixture::over(directory.path());
    crashed.request([read("x"), read("y")]);
    assert_eq!(crashed.batch(), ["reply 0 true", "reply 1 true"]);
    drop(crashed);
    fixture.request([write("z", 3)]);
    fixture.batch();
    let mut crashed = Fixture::over(directory.path());
    crashed.request([read("x"), read("z")]);
    assert_eq!(crashed.batch(), ["reply 0 false", "reply 1 true"]);
}

#[test]
fn effects_after_a_snapshot_wait_until_it_is_durable() {
    let directory = tempfile::tempdir().unwrap();
    let mut fixture = Fixture::over(directory.path());
    fixture.request([write("x", 1), Body::new(&Request::Compact), write("y", 2)]);
    let happened = fixture.batch();
    assert_eq!(
        happened[..5],
        ["append log-1", "sync log-1", "append snapshot-1.tmp", "sync snapshot-1.tmp", "rename snapshot-1"]
    );
    assert_eq!(happened[5..], ["reply 0 true", "send n2", "reply 1 true", "reply 2 true", "send n2"]);
    let mut again = Fixture::over(directory.path());
    again.request([read("x"), read("y")]);
    assert_eq!(again.batch(), ["reply 0 true", "reply 1 true"]);
}

const HOUR_MS: u64 = 3_600_000;

#[test]
fn a_timer_fires_once_at_its_deadline() {
    let directory = tempfile::tempdir().unwrap();
    let mut fixture = Fixture::over(directory.path());
    fixture.request([write("tick", HOUR_MS)]);
    assert_eq!(fixture.ticks(), 0);
    fixture.driver.clock.advance(Duration::from_millis(HOUR_MS));
    fixture.batch();
    assert_eq!(fixture.ticks(), 1);
    fixture.driver.clock.advance(Duration::from_millis(HOUR_MS));
    fixture.batch();
    assert_eq!(fixture.ticks(), 1);
}

#[test]
fn an_input_can_cancel_or_reset_a_timer_that_is_due_in_the_same_batch() {
    for (stopping, again) in [(delete("tick"), 0), (write("tick", HOUR_MS), 1)] {
        let directory = tempfile::tempdir().unwrap();
        let mut fixture = Fixture::over(directory.path());
        fixture.request([write("tick", HOUR_MS)]);
        fixture.batch();
        fixture.driver.clock.advance(Duration::from_millis(HOUR_MS));
        fixture.request([stopping]);
        fixture.batch();
        assert_eq!(fixture.ticks(), 0);
        fixture.driver.clock.advance(Duration::from_millis(HOUR_MS));
        fixture.batch();
        assert_eq!(fixture.ticks(), again);
    }
}

#[tokio::test]
async fn the_driver_wakes_up_for_a_timer() {
    let directory = tempfile::tempdir().unwrap();
    let mut fixture = Fixture::over(directory.path());
    fixture.request([write("tick", 1)]);
    fixture.batch();
    while fixture.driver.process.timers() > 0 {
        fixture.driver.wait(&fixture.inbox).await;
        assert!(fixture.inbox.is_empty());
        fixture.batch();
    }
    assert_eq!(fixture.ticks(), 1);
}

#[tokio::test]
async fn inputs_that_did_not_fit_into_a_batch_are_handled_in_the_next_one() {
    let directory = tempfile::tempdir().unwrap();
    let mut fixture = Fixture::over(directory.path());
    fixture.inbox = Inbox::new(2 * BATCH);
    fixture.request((0..BATCH + 1).map(|_| read("x")));
    fixture.driver.wait(&fixture.inbox).await;
    assert_eq!(fixture.batch().len(), BATCH);
    let waited = timeout(Duration::from_secs(30), fixture.driver.wait(&fixture.inbox)).await;
    waited.expect("there is an input left");
    assert_eq!(fixture.batch(), [format!("reply {BATCH} false")]);
}
