//! Writes data before the load, so that the system has snapshots that are large enough to be sent in parts.
//!
//! The data has keys that no workload uses, and it is not part of the history.

use std::cell::Cell;
use std::time::Duration;

use futures_util::future::try_join_all;
use ordalia_generator::{LoadShape, Reply};
use ordalia_history::Value;
use ordalia_node::Body;
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::target::Client;
use crate::world::World;

/// The length of each value, in bytes. It fits into a URL, and into the default limits of common stores.
const VALUE_BYTES: u64 = 4_000;
/// The number of writes that are under way at a time.
const WRITERS: u64 = 6;
/// The longest time for which one request is repeated, once the cluster has acknowledged a write.
const PATIENCE: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Writes about `bytes` of values that do not compress. `limit` is the longest wait for the first write.
///
/// # Errors
/// Fails if the system does not store such values. The text says what it did.
pub(crate) async fn preload(
    world: &World<'_>,
    bytes: u64,
    timeout: Duration,
    limit: Duration,
) -> Result<(), String> {
    let shape = LoadShape { value_bytes: Some(VALUE_BYTES), ..LoadShape::default() };
    let key = |number: u64| format!("preload-{number}");
    let write =
        |number: u64, value: Value| Body::new(&json!({"type": "write", "key": key(number), "value": value}));

    // A small value comes first. So a cluster that does not serve yet is not taken for one that refuses large values.
    let mut first = Writer::new(world, timeout);
    first.call(&write(0, 0.into()), limit, |_| true).await?;
    let large = shape.padded(0.into());
    first.call(&write(0, large.clone()), PATIENCE, |_| true).await?;
    let read = Body::new(&json!({"type": "read", "key": key(0)}));
    first.call(&read, PATIENCE, |answer| answer.get("value") == Some(&large)).await?;

    let count = bytes.div_ceil(VALUE_BYTES);
    let taken = Cell::new(1);
    let write_some = async |_| {
        let mut writer = Writer { position: first.position, ..Writer::new(world, timeout) };
        while taken.get() < count {
            let number = taken.replace(taken.get() + 1);
            // The cluster may be electing a leader, so these writes get more time than the trial.
            writer.call(&write(number, shape.padded(number.into())), limit, |_| true).await?;
        }
        Ok(())
    };
    try_join_all((0..WRITERS).map(write_some)).await.map(drop)
}

/// Sends requests to one node until it fails, and then to the next one.
struct Writer<'w> {
    world: &'w World<'w>,
    clients: Vec<Box<dyn Client>>,
    /// The position of the client that has succeeded last.
    position: usize,
    timeout: Duration,
}

impl<'w> Writer<'w> {
    fn new(world: &'w World<'w>, timeout: Duration) -> Self {
        let clients =
            world.for_clients.iter().map(|node| world.target.client(*node, world.addresses[node], "c0"));
        Self { world, clients: clients.collect(), position: 0, timeout }
    }

    /// Repeats a request until its answer is right, or until `patience` is over and each node has been asked.
    async fn call(
        &mut self,
        request: &Body,
        patience: Duration,
        is_right: impl Fn(&Body) -> bool,
    ) -> Result<(), String> {
        let begun = Instant::now();
        let mut attempts = 0;
        // The other nodes may only say that they do not lead.
        let trusted = self.position;
        let mut cause = String::new();
        loop {
            let why = match self.clients[self.position].call(request, self.timeout).await {
                Reply::Answer(answer) if is_right(&answer) => return Ok(()),
                Reply::Answer(_) => "it did not return the value that was written".to_owned(),
                Reply::Refused(refusal) => format!("{} ({})", refusal.code.name(), refusal.text),
                Reply::NotSent(error) | Reply::Lost(error) => error.to_string(),
            };
            if self.position == trusted {
                cause = why;
            }
            attempts += 1;
            let is_hopeless = self.world.check_target().is_err();
            if is_hopeless || (begun.elapsed() > patience && attempts >= self.clients.len()) {
                return Err(format!("a {} for the preload failed: {cause}", request.kind()));
            }
            self.position = (self.position + 1) % self.clients.len();
            sleep(RETRY_DELAY).await;
        }
    }
}
