//! Preloads data before the load phase, so that the system's snapshots are large enough to be sent in chunks, and its
//! indexes and logs are long.
//!
//! The data uses keys that no workload touches, and is not part of the history. It is [read back](read_back) at the end
//! of the run.

pub(crate) mod old_keys;
pub(crate) mod read_back;

use std::cell::RefCell;
use std::ops::Range;
use std::time::Duration;

use futures_util::future::try_join_all;
use ordalia_generator::{LoadShape, Reply};
use ordalia_history::Value;
use ordalia_node::{Body, NodeId};
use serde_json::json;
use thiserror::Error;
use tokio::time::{Instant, sleep};

use self::read_back::StoredKey;
use crate::target::Client;
use crate::world::World;

/// The size of each large value. It fits in a URL and within the default limits of common stores.
const VALUE_BYTES: u64 = 4_000;
/// The size of the first string value, which any system that stores strings can handle.
const SHORT_VALUE_BYTES: u64 = 8;
/// The key whose value is a small number. It is written first.
const NUMBER_KEY: u64 = 0;
/// The key whose value is a short string.
const SHORT_KEY: u64 = 1;
/// The first of the keys with large values.
const FIRST_LARGE_KEY: u64 = 2;
/// The first of the many keys with short values. No preload has so many large values.
const FIRST_SMALL_KEY: u64 = 1_000_000_000;
/// So many of those keys are read back.
const SAMPLED_SMALL_KEYS: u64 = 500;
/// The number of concurrent writers.
const WRITERS: u64 = 6;
/// How long to retry a request once the cluster has acknowledged its first write.
const RETRY_LIMIT: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Why the data could not be written.
#[derive(Debug, Error)]
pub(crate) enum PreloadError {
    /// The system rejected a request or did not respond as expected.
    #[error("a {request} for the preload failed: {cause}")]
    Failed { request: String, cause: String },
    /// A node exited unexpectedly.
    #[error("{0} exited during the preload, which writes values of up to 4,000 bytes")]
    Exited(NodeId),
    /// After a large write, the system stopped serving a request that previously succeeded.
    #[error("after a write of 4,000 bytes, the system stopped serving: {0}")]
    Stuck(Box<PreloadError>),
}

/// Writes the preloaded data. Keys are identified by number.
pub(crate) struct Preloader<'w> {
    world: &'w World<'w>,
    /// The timeout of each request.
    timeout: Duration,
    /// The keys whose writes were acknowledged.
    acknowledged: RefCell<Vec<u64>>,
}

impl<'w> Preloader<'w> {
    pub(crate) fn new(world: &'w World<'w>, timeout: Duration) -> Self {
        Self { world, timeout, acknowledged: RefCell::default() }
    }

    /// Returns the writer that finds a serving node for the others.
    pub(crate) fn first_writer(&self) -> Writer<'w> {
        Writer::new(self.world, self.timeout)
    }

    /// Returns whether the target or its client is broken, so that no retry can help.
    pub(crate) fn has_target_error(&self) -> bool {
        self.world.check_target().is_err()
    }

    /// Checks that a short string round-trips, so that later corruption can be blamed on the system.
    pub(crate) async fn check_short_values(&self, first: &mut Writer<'_>) -> Result<(), PreloadError> {
        first.call(&write(SHORT_KEY), RETRY_LIMIT, is_ok).await?;
        first.call(&read(SHORT_KEY), RETRY_LIMIT, |reply| has_value(reply, SHORT_KEY)).await?;
        self.acknowledged.borrow_mut().push(SHORT_KEY);
        // Check the numeric key at the end only if it reads back correctly now. A client that returns numbers as
        // strings would otherwise make it look corrupt.
        if first.call(&read(NUMBER_KEY), Duration::ZERO, |reply| has_value(reply, NUMBER_KEY)).await.is_ok() {
            self.acknowledged.borrow_mut().push(NUMBER_KEY);
        }
        Ok(())
    }

    /// Writes so many keys with short values, and returns the throughput in keys per second.
    pub(crate) async fn write_small(
        &self,
        first: &Writer<'_>,
        keys: u64,
        limit: Duration,
    ) -> Result<u64, PreloadError> {
        let begun = Instant::now();
        let numbers = FIRST_SMALL_KEY..FIRST_SMALL_KEY + keys;
        self.write_all(first, numbers, keys.div_ceil(SAMPLED_SMALL_KEYS), limit).await?;
        Ok((keys as f64 / begun.elapsed().as_secs_f64()) as u64)
    }

    /// Writes about `bytes` of incompressible values, and returns the throughput in bytes per second. Waits up to
    /// `limit` for an unavailable cluster.
    ///
    /// # Errors
    /// Fails if the system cannot store the values.
    pub(crate) async fn write_large(
        &self,
        first: &mut Writer<'_>,
        bytes: u64,
        limit: Duration,
    ) -> Result<u64, PreloadError> {
        let begun = Instant::now();
        let Err(error) = self.try_large(first, bytes, limit).await else {
            return Ok((bytes as f64 / begun.elapsed().as_secs_f64()) as u64);
        };
        // Report any exit, even if the target has a watchdog. The watchdog is not running yet, so the node stays down.
        if let Some(node) = self.world.nodes.iter().find(|node| self.world.has_died(**node)) {
            return Err(PreloadError::Exited(*node));
        }
        // Distinguish a system that rejects large values, which still serves a small read, from one that is stuck.
        match first.call(&read(SHORT_KEY), limit, Reply::is_handled).await {
            Ok(()) => Err(error),
            Err(exited @ PreloadError::Exited(_)) => Err(exited),
            Err(other) => Err(PreloadError::Stuck(Box::new(other))),
        }
    }

    async fn try_large(
        &self,
        first: &mut Writer<'_>,
        bytes: u64,
        limit: Duration,
    ) -> Result<(), PreloadError> {
        first.call(&write(FIRST_LARGE_KEY), RETRY_LIMIT, is_ok).await?;
        // The client may be unable to read a large value. Accept any response here, even an error, and judge it at the
        // end.
        let is_response = |reply: &Reply| matches!(reply, Reply::Response(_) | Reply::Refused(_));
        first.call(&read(FIRST_LARGE_KEY), RETRY_LIMIT, is_response).await?;
        self.acknowledged.borrow_mut().push(FIRST_LARGE_KEY);

        self.write_all(first, FIRST_LARGE_KEY + 1..FIRST_LARGE_KEY + bytes.div_ceil(VALUE_BYTES), 1, limit)
            .await
    }

    /// Writes these keys concurrently, and remembers one in `stride` for reading back.
    async fn write_all(
        &self,
        first: &Writer<'_>,
        numbers: Range<u64>,
        stride: u64,
        limit: Duration,
    ) -> Result<(), PreloadError> {
        let numbers = RefCell::new(numbers);
        let take = || numbers.borrow_mut().next();
        let write_some = async |_| {
            let mut writer = Writer { position: first.position, ..Writer::new(self.world, self.timeout) };
            while let Some(number) = take() {
                writer.call(&write(number), limit, is_ok).await?;
                if number.is_multiple_of(stride) {
                    self.acknowledged.borrow_mut().push(number);
                }
            }
            Ok(())
        };
        try_join_all((0..WRITERS).map(write_some)).await.map(drop)
    }

    /// Returns the keys whose writes were acknowledged, in ascending order.
    pub(crate) fn into_acknowledged(self) -> Vec<StoredKey> {
        let mut numbers = self.acknowledged.into_inner();
        numbers.sort_unstable();
        numbers.into_iter().map(StoredKey::Preloaded).collect()
    }
}

fn key(number: u64) -> String {
    format!("preload-{number}")
}

/// Returns a key's value. Keys are never overwritten, so every lost write is detectable.
fn value(number: u64) -> Value {
    match number {
        NUMBER_KEY => 0.into(),
        SHORT_KEY | FIRST_SMALL_KEY.. => padded(number, SHORT_VALUE_BYTES),
        _ => padded(number, VALUE_BYTES),
    }
}

fn padded(number: u64, bytes: u64) -> Value {
    LoadShape { value_bytes: Some(bytes), ..LoadShape::default() }.padded(number.into())
}

fn write(number: u64) -> Body {
    Body::new(&json!({"type": "write", "key": key(number), "value": value(number)}))
}

fn read(number: u64) -> Body {
    Body::new(&json!({"type": "read", "key": key(number)}))
}

fn is_ok(reply: &Reply) -> bool {
    matches!(reply, Reply::Response(_))
}

fn has_value(reply: &Reply, number: u64) -> bool {
    matches!(reply, Reply::Response(response) if response.get("value") == Some(&value(number)))
}

/// Describes an unexpected reply.
fn describe(reply: &Reply) -> String {
    match reply {
        Reply::Response(_) => "it did not return the value that was written".to_owned(),
        Reply::Refused(refusal) => format!("{} ({})", refusal.code.name(), refusal.text),
        Reply::NotSent(error) | Reply::Lost(error) => error.to_string(),
    }
}

/// Sends requests to one node, and moves on to the next node after a failure.
pub(crate) struct Writer<'w> {
    world: &'w World<'w>,
    clients: Vec<Box<dyn Client>>,
    /// The index of the client in use.
    position: usize,
    timeout: Duration,
}

impl<'w> Writer<'w> {
    fn new(world: &'w World<'w>, timeout: Duration) -> Self {
        let clients = world.for_clients.iter().map(|node| world.helper_client(*node));
        Self { world, clients: clients.collect(), position: 0, timeout }
    }

    /// Writes a small number, which distinguishes a cluster that is still starting from one that rejects large values.
    pub(crate) async fn write_number(&mut self, limit: Duration) -> Result<(), PreloadError> {
        self.call(&write(NUMBER_KEY), limit, is_ok).await
    }

    /// Returns whether any node responds to a read.
    pub(crate) async fn is_read_served(&mut self) -> bool {
        self.call(&read(NUMBER_KEY), Duration::ZERO, Reply::is_handled).await.is_ok()
    }

    /// Retries a request until its reply is correct, a node exits, or `retry_limit` has elapsed and every node
    /// has been tried.
    async fn call(
        &mut self,
        request: &Body,
        retry_limit: Duration,
        is_expected: impl Fn(&Reply) -> bool,
    ) -> Result<(), PreloadError> {
        let begun = Instant::now();
        let mut attempts = 0;
        // Report the first node's error, because the others may only say that they are not the leader.
        let trusted = self.position;
        let mut cause = String::new();
        loop {
            let reply = self.clients[self.position].call(request, self.timeout).await;
            if is_expected(&reply) {
                return Ok(());
            }
            if let Some(node) = self.world.nodes.iter().find(|node| self.world.has_crashed(**node)) {
                return Err(PreloadError::Exited(*node));
            }
            if self.position == trusted {
                cause = describe(&reply);
            }
            attempts += 1;
            let has_target_error = self.world.check_target().is_err();
            if has_target_error || (begun.elapsed() > retry_limit && attempts >= self.clients.len()) {
                return Err(PreloadError::Failed { request: request.kind().to_owned(), cause });
            }
            self.position = (self.position + 1) % self.clients.len();
            sleep(RETRY_DELAY).await;
        }
    }
}
