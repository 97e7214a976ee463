//! Splits the stream into messages at newlines, and drops, delays, duplicates or reorders them.
//!
//! Faults apply only to complete messages. If the start of a message has already been forwarded, either under an
//! earlier rule or because the message exceeds [`MAX_MESSAGE`], the rest is forwarded unchanged.

use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use memchr::memmem;
use ordalia_node::MessageTypes;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use crate::network::proxy::Rule;
use crate::network::proxy::counters::Counters;
use crate::network::proxy::queue::Queue;

/// Maximum number of bytes to buffer while waiting for the end of a message.
const MAX_MESSAGE: usize = 16 * 1024 * 1024;

/// How long a message selected for reordering waits for a successor to swap with.
const REORDER_TIMEOUT: Duration = Duration::from_millis(50);

/// The maximum number of held messages. Further messages are forwarded.
const MAX_HELD: usize = 4096;

/// No more copies are saved for replay once this many messages are held, so only the earliest messages are replayed.
const MAX_REPLAYED: usize = 16;

/// The body of a ping, which a node's runtime sends to keep an idle link alive. Pings are never held by type.
const PING: &[u8] = br#"{"type":"ping"}"#;

/// Counts the message terminators (newlines) in `bytes`.
pub(crate) fn count_messages(bytes: &[u8]) -> u64 {
    memchr::memchr_iter(b'\n', bytes).count() as u64
}

/// A message that is held back so that the next one can overtake it.
#[derive(Debug)]
struct PostponedMessage {
    bytes: Vec<u8>,
    release_at: Instant,
}

/// Applies a rule to messages.
pub(crate) struct Shaper<'a> {
    pub rule: &'a Rule,
    pub rng: &'a mut ChaCha8Rng,
    pub counters: &'a Counters,
    pub now: Instant,
}

impl Shaper<'_> {
    /// Returns true with the given probability. Does not advance the RNG if the probability is 0.
    fn happens(&mut self, probability: f64) -> bool {
        probability > 0.0 && self.rng.random_bool(probability)
    }

    /// Samples a message's delivery time: now, plus the delay, plus random jitter.
    fn due(&mut self) -> Instant {
        let jitter = match self.rule.jitter {
            Duration::ZERO => Duration::ZERO,
            max_jitter => max_jitter.mul_f64(self.rng.random_range(0.0..=1.0)),
        };
        self.now + self.rule.delay + jitter
    }
}

/// Framing state that persists between reads.
#[derive(Debug, Default)]
pub(crate) struct Frames {
    /// The start of an incomplete message.
    partial: Vec<u8>,
    /// Whether the data forwarded so far ends in the middle of a message.
    is_inside_message: bool,
    postponed: Option<PostponedMessage>,
    /// Messages held until the rule is lifted.
    held: Vec<Vec<u8>>,
    types: MessageTypes,
}

/// Returns a message's body, skipping the sender and receiver fields.
fn body(line: &[u8]) -> &[u8] {
    const BODY: &[u8] = br#""body":"#;
    memmem::find(line, BODY).map_or(line, |at| &line[at + BODY.len()..])
}

impl Frames {
    /// Tracks message boundaries in bytes that bypassed [`Self::split`].
    pub fn passed(&mut self, bytes: &[u8]) {
        if let Some(last) = bytes.last() {
            self.is_inside_message = *last != b'\n';
        }
    }

    /// Splits bytes into messages, applies the rule, and queues the result.
    pub fn split(&mut self, mut bytes: &[u8], shaper: &mut Shaper<'_>, queue: &mut Queue) {
        while let Some(end) = memchr::memchr(b'\n', bytes) {
            let (head, tail) = bytes.split_at(end + 1);
            bytes = tail;
            let mut message = std::mem::take(&mut self.partial);
            message.extend_from_slice(head);
            if self.is_inside_message {
                // The start of this message was already forwarded, so the rest must follow unchanged.
                self.is_inside_message = false;
                queue.push(shaper.due(), message);
            } else {
                self.decide(message, shaper, queue);
            }
        }

        // Buffer the incomplete tail, unless its message is already partly forwarded or too long.
        self.partial.extend_from_slice(bytes);
        if self.is_inside_message || self.partial.len() > MAX_MESSAGE {
            self.flush_partial(shaper.due(), queue);
        }
    }

    /// Holds, drops, postpones or queues one complete message, according to the rule.
    fn decide(&mut self, message: Vec<u8>, shaper: &mut Shaper<'_>, queue: &mut Queue) {
        if shaper.rule.held_types != 0 && self.is_held(body(&message), shaper.rule.held_types) {
            self.held.push(message);
            return;
        }
        if shaper.happens(shaper.rule.loss) {
            shaper.counters.held.subtract(1, message.len());
            shaper.counters.dropped.add(1, message.len());
            return;
        }

        // Reorder by postponing this message and queueing it behind the next one.
        if self.postponed.is_none() && shaper.happens(shaper.rule.reorder) {
            let release_at = shaper.now + REORDER_TIMEOUT;
            self.postponed = Some(PostponedMessage { bytes: message, release_at });
            return;
        }

        self.queue_copies(message, shaper, queue);
        if let Some(late) = self.postponed.take() {
            shaper.counters.reordered.fetch_add(1, Relaxed);
            self.queue_copies(late.bytes, shaper, queue);
        }
    }

    fn is_held(&mut self, body: &[u8], types: u16) -> bool {
        self.held.len() < MAX_HELD && !body.starts_with(PING) && self.types.is_selected(body, types)
    }

    /// Queues a message. Depending on the rule, also queues a duplicate or saves a copy for replay.
    fn queue_copies(&mut self, message: Vec<u8>, shaper: &mut Shaper<'_>, queue: &mut Queue) {
        let due = shaper.due();
        if shaper.happens(shaper.rule.duplicate) {
            shaper.counters.held.add(1, message.len());
            shaper.counters.duplicated.add(1, message.len());
            queue.push(due, message.clone());
        }
        if self.held.len() < MAX_REPLAYED && shaper.happens(shaper.rule.replay) {
            shaper.counters.held.add(1, message.len());
            shaper.counters.duplicated.add(1, message.len());
            self.held.push(message.clone());
        }
        queue.push(due, message);
    }

    /// Queues the held messages; called when the rule stops holding them. If the stream is in the middle of a message,
    /// inserting them would corrupt it, so they stay held until the next rule change.
    pub fn release_held(&mut self, due: Instant, queue: &mut Queue) {
        if !self.is_inside_message {
            self.types.clear();
            for message in self.held.drain(..) {
                queue.push(due, message);
            }
        }
    }

    /// Returns the deadline for sending the postponed message if no successor arrives.
    pub fn next_release(&self) -> Option<Instant> {
        self.postponed.as_ref().map(|late| late.release_at)
    }

    /// Queues the postponed message if its deadline has passed.
    pub fn release(&mut self, shaper: &mut Shaper<'_>, queue: &mut Queue) {
        if let Some(late) = self.postponed.take_if(|late| late.release_at <= shaper.now) {
            self.queue_copies(late.bytes, shaper, queue);
        }
    }

    /// Queues all buffered data. Called when the stream ends or the rule no longer shapes messages.
    pub fn flush(&mut self, due: Instant, queue: &mut Queue) {
        self.release_held(due, queue);
        if let Some(late) = self.postponed.take() {
            queue.push(due, late.bytes);
        }
        self.flush_partial(due, queue);
    }

    /// Queues the start of an incomplete message. The rest will be forwarded unchanged.
    fn flush_partial(&mut self, due: Instant, queue: &mut Queue) {
        if !self.partial.is_empty() {
            self.is_inside_message = true;
            queue.push(due, std::mem::take(&mut self.partial));
        }
    }

    /// Iterates over all buffered data.
    pub fn remaining(&self) -> impl Iterator<Item = &[u8]> {
        let late = self.postponed.iter().map(|late| late.bytes.as_slice());
        let held = self.held.iter().map(Vec::as_slice);
        late.chain(held).chain(std::iter::once(self.partial.as_slice()))
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    /// Splits each chunk under its own rule, and returns the queued bytes.
    fn split(frames: &mut Frames, chunks: &[(&[u8], Rule)]) -> Vec<u8> {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let counters = Counters::default();
        let mut queue = Queue::default();
        let now = Instant::now();
        for (bytes, rule) in chunks {
            counters.held.add(count_messages(bytes), bytes.len());
            let mut shaper = Shaper { rule, rng: &mut rng, counters: &counters, now };
            frames.split(bytes, &mut shaper, &mut queue);
        }
        queue.remaining().flatten().copied().collect()
    }

    fn drop_all() -> Rule {
        Rule { loss: 1.0, ..Rule::pass() }
    }

    fn keep_all() -> Rule {
        Rule { delay: Duration::from_nanos(1), ..Rule::pass() }
    }

    #[test]
    fn loss_drops_whole_messages_across_read_boundaries() {
        let chunks: [(&[u8], Rule); 4] =
            [(b"a\nbb", keep_all()), (b"b", keep_all()), (b"b\nc\nd", drop_all()), (b"d\ne\n", keep_all())];
        assert_eq!(split(&mut Frames::default(), &chunks), b"a\ndd\ne\n");
    }

    #[test]
    fn partly_forwarded_message_is_not_dropped() {
        let mut frames = Frames::default();
        frames.passed(b"x\nbegin");
        assert_eq!(split(&mut frames, &[(b"ni", drop_all()), (b"ng\nlost\n", drop_all())]), b"ning\n");
    }

    #[test]
    fn oversized_message_is_forwarded() {
        let long = vec![b'x'; MAX_MESSAGE + 1];
        let passed = split(&mut Frames::default(), &[(&long, drop_all()), (b"y\nlost\n", drop_all())]);
        assert_eq!((passed.len(), &passed[MAX_MESSAGE + 1..]), (MAX_MESSAGE + 3, &b"y\n"[..]));
    }

    #[test]
    fn reorder_probability_of_one_swaps_every_pair() {
        let rule = Rule { reorder: 1.0, ..Rule::pass() };
        assert_eq!(split(&mut Frames::default(), &[(b"1\n2\n3\n4\n", rule)]), b"2\n1\n4\n3\n");
    }

    #[test]
    fn a_duplicate_follows_its_original() {
        let rule = Rule { duplicate: 1.0, ..Rule::pass() };
        assert_eq!(split(&mut Frames::default(), &[(b"1\n2\n", rule)]), b"1\n1\n2\n2\n");
    }

    /// Releases the held messages and returns them.
    fn released(frames: &mut Frames) -> Vec<u8> {
        let mut queue = Queue::default();
        frames.release_held(Instant::now(), &mut queue);
        queue.remaining().flatten().copied().collect()
    }

    #[test]
    fn selected_message_type_is_held_until_released() {
        let rule = Rule { held_types: 0b10, ..Rule::pass() };
        let line = |kind: &str| format!("{{\"src\":\"n1\",\"body\":{{\"type\":\"{kind}\"}}}}\n");
        let lines = |kinds: &[&str]| kinds.iter().map(|kind| line(kind)).collect::<String>().into_bytes();
        let mut frames = Frames::default();
        let passed = split(&mut frames, &[(&lines(&["ping", "vote", "append", "vote", "append"]), rule)]);
        assert_eq!(passed, lines(&["ping", "vote", "vote"]));
        assert_eq!(released(&mut frames), lines(&["append", "append"]));
        assert_eq!(released(&mut frames), b"");
    }

    #[test]
    fn only_the_earliest_messages_are_replayed() {
        let rule = Rule { replay: 1.0, ..Rule::pass() };
        let mut frames = Frames::default();
        let text = "0\n1\n2\n3\n4\n5\n6\n7\n8\n9\n".repeat(2);
        assert_eq!(split(&mut frames, &[(text.as_bytes(), rule)]), text.as_bytes());
        assert_eq!(released(&mut frames), &text.as_bytes()[..2 * MAX_REPLAYED]);
    }
}
