//! Reads back the data from before the load from every serving node after the faults have healed.
//!
//! If the consistency model under test allows replicas to lag, a missing key is reread until it appears or the cluster
//! stops making progress. A key with an incorrect value is never reread, so that a later read cannot hide the error.

use std::cell::RefCell;
use std::time::Duration;

use futures_util::future::join_all;
use ordalia_generator::{Reply, Settle};
use ordalia_history::nanos;
use ordalia_node::{Body, ErrorCode, NodeId, Value};
use ordalia_store::record::{PreloadCheck, PreloadKeys, PreloadReads};
use tokio::time::{Instant, sleep_until};

use super::old_keys::OldKey;
use super::{describe, key, read, value};
use crate::target::Client;

/// One client reads alone unless it would need longer than this, because each further one may have to start a program.
const MAX_SOLO_TIME: Duration = Duration::from_secs(2);

/// The latest result of reading a key from a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KeyStatus {
    Unread,
    Intact,
    Lost,
    Changed,
}

/// A key that must keep its value throughout a test.
#[derive(Clone, Debug)]
pub(crate) enum StoredKey {
    /// The key of the preload with this number.
    Preloaded(u64),
    Old(Box<OldKey>),
}

impl StoredKey {
    fn name(&self) -> String {
        match self {
            Self::Preloaded(number) => key(*number),
            Self::Old(old) => old.name(),
        }
    }

    fn read(&self) -> Body {
        match self {
            Self::Preloaded(number) => read(*number),
            Self::Old(old) => old.read(),
        }
    }

    fn status(&self, reply: &Reply) -> KeyStatus {
        let found = match (self, reply) {
            (Self::Preloaded(_), Reply::Response(response)) => response.get("value"),
            (Self::Old(old), Reply::Response(response)) => old.value_in(response),
            _ => (reply.refusal() == Some(ErrorCode::KeyDoesNotExist)).then_some(&Value::Null),
        };
        match (self, found) {
            (_, None) => KeyStatus::Unread,
            (Self::Preloaded(number), Some(found)) if *found == value(*number) => KeyStatus::Intact,
            (Self::Old(old), Some(found)) if *found == old.value => KeyStatus::Intact,
            // Another value of an overwritten key may be an earlier one, as on a replica that lags.
            (Self::Old(_), Some(_)) | (_, Some(Value::Null)) => KeyStatus::Lost,
            (Self::Preloaded(_), Some(_)) => KeyStatus::Changed,
        }
    }
}

/// Reads the stored keys from one node.
pub(crate) struct Reader {
    node: NodeId,
    /// At least one. The others are used only if it would take too long alone.
    clients: Vec<Box<dyn Client>>,
    /// Whether the node must return a result for every key. If not, it may reject reads, as some followers do.
    must_serve: bool,
    /// The latest result for each key.
    found: Vec<KeyStatus>,
    /// The index of the key that was read last.
    last_read: Option<usize>,
    last_error: Option<String>,
}

/// Settings for reading back the stored keys.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadBack {
    /// The timeout of each read.
    pub timeout: Duration,
    /// Reading stops once no key has returned a new result for this long.
    pub progress_timeout: Duration,
    pub missing_keys: MissingKeyPolicy,
}

/// How to treat a missing key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MissingKeyPolicy {
    /// The key may not have been replicated yet, so it is read again.
    Retried,
    /// The key is not read again, because stale reads are forbidden or the replica has had enough time to catch up.
    Final,
}

impl ReadBack {
    /// Reads the given keys until every reader is done, or no progress is made for [`Self::progress_timeout`].
    pub(crate) async fn run(self, keys: &[StoredKey], readers: &mut [Reader]) -> PreloadCheck {
        for reader in &mut *readers {
            reader.found = vec![KeyStatus::Unread; keys.len()];
        }
        let start = Instant::now();
        let now_ns = || nanos(start.elapsed());
        let settle = RefCell::new(Settle::new(0, nanos(self.progress_timeout)));
        let note_progress = || settle.borrow_mut().note_progress(now_ns());
        loop {
            let begun_ns = now_ns();
            join_all(readers.iter_mut().map(|reader| reader.read_round(keys, self, &note_progress))).await;

            let is_unread =
                |index: &usize| readers.iter().all(|reader| reader.found[*index] == KeyStatus::Unread);
            let unread = (0..keys.len()).filter(is_unread).count() as u64;
            let is_done = unread == 0 && readers.iter().all(|reader| reader.is_done(keys, self));
            if settle.borrow().outcome(begun_ns, is_done).is_some() {
                let nodes = readers.iter().map(|reader| reader.record(keys)).collect();
                let has_old_keys = keys.iter().any(|key| matches!(key, StoredKey::Old(_)));
                return PreloadCheck {
                    keys: keys.len() as u64,
                    has_old_keys,
                    allows_loss: false,
                    unread,
                    nodes,
                };
            }
            let retry_ns = settle.borrow().retry_ns(now_ns());
            sleep_until(start + Duration::from_nanos(retry_ns)).await;
        }
    }

    /// Returns the keys that have their value at some node, and no other value at any.
    pub(crate) async fn confirm(self, keys: Vec<StoredKey>, readers: &mut [Reader]) -> Vec<StoredKey> {
        self.run(&keys, readers).await;
        let is_confirmed = |index: usize| {
            let found = || readers.iter().map(|reader| reader.found[index]);
            found().any(|found| found == KeyStatus::Intact)
                && found().all(|found| matches!(found, KeyStatus::Intact | KeyStatus::Unread))
        };
        keys.into_iter().enumerate().filter(|(index, _)| is_confirmed(*index)).map(|(_, key)| key).collect()
    }

    /// Returns whether a result is final, so that the key need not be reread.
    fn is_final(self, key: &StoredKey, found: KeyStatus) -> bool {
        // The policy comes from this test's workload, whose claim may not cover an earlier test's transactions.
        let may_be_stale = matches!(key, StoredKey::Old(old) if old.is_transactional);
        match found {
            KeyStatus::Intact | KeyStatus::Changed => true,
            KeyStatus::Lost => self.missing_keys == MissingKeyPolicy::Final && !may_be_stale,
            KeyStatus::Unread => false,
        }
    }
}

impl Reader {
    pub(crate) fn new(node: NodeId, clients: Vec<Box<dyn Client>>, must_serve: bool) -> Self {
        assert!(!clients.is_empty(), "a reader has a client");
        Self { node, clients, must_serve, found: Vec::new(), last_read: None, last_error: None }
    }

    /// Reads each unresolved key once. Returns early once the total time spent on failed reads reaches the read
    /// timeout, in which case the next round resumes at the following key.
    async fn read_round(&mut self, keys: &[StoredKey], settings: ReadBack, note_progress: &impl Fn()) {
        let mut open = Vec::from_iter(
            (0..keys.len()).filter(|index| !settings.is_final(&keys[*index], self.found[*index])),
        );
        let done_last_time = open.partition_point(|index| Some(*index) <= self.last_read);
        open.rotate_left(done_last_time);

        let mut failing_for = Duration::ZERO;
        let mut remaining = &open[..];
        let mut width = 1;
        // The first read may include the start of a program, so the quickest one shows the node's speed.
        let mut quickest = Duration::MAX;
        while !remaining.is_empty() && failing_for < settings.timeout {
            let (indexes, later) = remaining.split_at(width.min(remaining.len()));
            let sent = Instant::now();
            let call = async |(client, index): (&mut Box<dyn Client>, &usize)| {
                client.call(&keys[*index].read(), settings.timeout).await
            };
            let replies = join_all(self.clients.iter_mut().zip(indexes).map(call)).await;

            let mut has_failed = false;
            for (&index, reply) in indexes.iter().zip(replies) {
                self.last_read = Some(index);
                let found = keys[index].status(&reply);
                if found == KeyStatus::Unread {
                    self.last_error = Some(describe(&reply));
                    has_failed = true;
                } else if std::mem::replace(&mut self.found[index], found) == KeyStatus::Unread
                    || settings.is_final(&keys[index], found)
                {
                    note_progress();
                }
            }
            if has_failed {
                failing_for += sent.elapsed();
            }
            quickest = quickest.min(sent.elapsed());
            if remaining.len() < open.len() && quickest.saturating_mul(later.len() as u32) > MAX_SOLO_TIME {
                width = self.clients.len();
            }
            remaining = later;
        }
    }

    fn is_done(&self, keys: &[StoredKey], settings: ReadBack) -> bool {
        keys.iter().zip(&self.found).all(|(key, found)| {
            settings.is_final(key, *found) || (*found == KeyStatus::Unread && !self.must_serve)
        })
    }

    fn record(&self, keys: &[StoredKey]) -> PreloadReads {
        let with = |wanted| {
            let mut chosen = keys.iter().zip(&self.found).filter(|(_, found)| **found == wanted);
            let (first, _) = chosen.next()?;
            Some(PreloadKeys { first: first.name(), count: 1 + chosen.count() as u64 })
        };
        let unread = if self.must_serve { with(KeyStatus::Unread) } else { None };
        PreloadReads {
            node: self.node.to_string(),
            lost: with(KeyStatus::Lost),
            changed: with(KeyStatus::Changed),
            unread: unread.map_or(0, |keys| keys.count),
            last_error: self.last_error.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::AtomicU32;
    use std::sync::atomic::Ordering::Relaxed;

    use ordalia_history::EventType;
    use ordalia_node::ErrorReply;
    use serde_json::json;

    use super::*;
    use crate::load::preload::old_keys::WrittenKeys;
    use crate::target::BoxedFuture;

    /// A node that stores only key 1, and whose reply depends on how many reads it has received.
    struct ScriptedNode {
        replies: fn(u32) -> Reply,
        reads: u32,
    }

    impl Client for ScriptedNode {
        fn call<'a>(&'a mut self, _: &'a Body, _: Duration) -> BoxedFuture<'a, Reply> {
            self.reads += 1;
            Box::pin(async move { (self.replies)(self.reads - 1) })
        }
    }

    fn intact(_: u32) -> Reply {
        Reply::Response(Body::new(&json!({"type": "read_ok", "value": value(1)})))
    }

    fn absent(_: u32) -> Reply {
        Reply::Refused(ErrorReply::new(ErrorCode::KeyDoesNotExist, ""))
    }

    fn failing(_: u32) -> Reply {
        Reply::Refused(ErrorReply::new(ErrorCode::Crash, ""))
    }

    /// Reads from an intact node and a scripted node, and returns the scripted node's results.
    async fn second_node(
        replies: fn(u32) -> Reply,
        must_serve: bool,
        progress_timeout: Duration,
    ) -> PreloadReads {
        let settings = ReadBack {
            timeout: Duration::from_secs(1),
            progress_timeout,
            missing_keys: MissingKeyPolicy::Retried,
        };
        second_node_with(settings, replies, must_serve).await
    }

    async fn second_node_with(
        settings: ReadBack,
        replies: fn(u32) -> Reply,
        must_serve: bool,
    ) -> PreloadReads {
        let mut readers = [reader(1, intact, must_serve), reader(2, replies, must_serve)];
        settings.run(&[StoredKey::Preloaded(1)], &mut readers).await.nodes.remove(1)
    }

    fn reader(node: u16, replies: fn(u32) -> Reply, must_serve: bool) -> Reader {
        Reader::new(NodeId::new(node), vec![Box::new(ScriptedNode { replies, reads: 0 })], must_serve)
    }

    #[tokio::test]
    async fn a_key_is_confirmed_if_the_nodes_that_respond_all_have_its_value() {
        let timeout = Duration::from_secs(1);
        let once =
            ReadBack { timeout, progress_timeout: Duration::ZERO, missing_keys: MissingKeyPolicy::Final };
        let confirmed = async |first, second| {
            let mut readers = [reader(1, first, false), reader(2, second, false)];
            once.confirm(vec![StoredKey::Preloaded(1)], &mut readers).await.len()
        };
        assert_eq!(confirmed(intact, failing).await, 1);
        assert_eq!(confirmed(intact, absent).await, 0);
        assert_eq!(confirmed(failing, failing).await, 0);
    }

    #[tokio::test]
    async fn key_missing_from_one_node_is_lost() {
        let reads = second_node(absent, true, Duration::ZERO).await;
        assert_eq!(reads.lost, Some(PreloadKeys { count: 1, first: "preload-1".to_owned() }));
    }

    #[tokio::test]
    async fn key_that_appears_on_retry_is_not_lost() {
        let late = |reads| if reads == 0 { absent(reads) } else { intact(reads) };
        assert_eq!(second_node(late, true, Duration::from_secs(3_600)).await.lost, None);
    }

    #[tokio::test]
    async fn missing_key_is_not_retried_if_stale_reads_are_forbidden() {
        let late = |reads| if reads == 0 { absent(reads) } else { intact(reads) };
        let hour = Duration::from_secs(3_600);
        let settings =
            ReadBack { timeout: hour, progress_timeout: hour, missing_keys: MissingKeyPolicy::Final };
        assert!(second_node_with(settings, late, true).await.lost.is_some());
    }

    #[tokio::test]
    async fn a_key_of_an_earlier_transaction_may_always_be_stale() {
        let mut written = WrittenKeys::default();
        written.note(&Body::new(&json!({"type": "txn", "txn": [["w", 7, 1]]})), EventType::Ok, &(1..2));
        let key = StoredKey::Old(Box::new(written.into_sample([].iter()).remove(0)));
        let late = |reads| Reply::Response(Body::new(&json!({"type": "txn_ok", "txn": [["r", 7, reads]]})));
        let hour = Duration::from_secs(3_600);
        let settings =
            ReadBack { timeout: hour, progress_timeout: hour, missing_keys: MissingKeyPolicy::Final };
        assert_eq!(settings.run(&[key], &mut [reader(1, late, true)]).await.nodes[0].lost, None);
    }

    #[tokio::test]
    async fn later_read_does_not_hide_truncated_value() {
        let truncated_once = |reads| match reads {
            0 => Reply::Response(Body::new(&json!({"type": "read_ok", "value": "1-"}))),
            _ => intact(reads),
        };
        assert!(second_node(truncated_once, true, Duration::from_secs(3_600)).await.changed.is_some());
    }

    #[tokio::test]
    async fn unread_keys_are_reported_only_if_node_must_serve() {
        assert_eq!(second_node(failing, true, Duration::ZERO).await.unread, 1);
        assert_eq!(second_node(failing, false, Duration::from_secs(3_600)).await.unread, 0);
    }

    /// A client of a node that takes 20 ms for each read. It counts its reads.
    struct SlowClient(Arc<AtomicU32>);

    impl Client for SlowClient {
        fn call<'a>(&'a mut self, _: &'a Body, _: Duration) -> BoxedFuture<'a, Reply> {
            Box::pin(async {
                tokio::time::sleep(Duration::from_millis(20)).await;
                absent(self.0.fetch_add(1, Relaxed))
            })
        }
    }

    #[tokio::test]
    async fn a_slow_node_is_read_by_several_clients_at_once() {
        let counts = [(); 50].map(|()| Arc::new(AtomicU32::new(0)));
        let clients = counts.iter().map(|count| Box::new(SlowClient(Arc::clone(count))) as Box<dyn Client>);
        let reader = Reader::new(NodeId::new(1), clients.collect(), true);
        let timeout = Duration::from_secs(3_600);
        let settings = ReadBack { timeout, progress_timeout: timeout, missing_keys: MissingKeyPolicy::Final };
        let check = settings.run(&Vec::from_iter((0..202).map(StoredKey::Preloaded)), &mut [reader]).await;
        assert_eq!(check.nodes[0].lost.as_ref().map(|keys| keys.count), Some(202));
        assert_eq!([counts[0].load(Relaxed), counts[49].load(Relaxed)], [6, 4]);
    }
}
