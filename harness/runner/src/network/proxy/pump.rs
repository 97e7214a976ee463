//! Pumps one direction of a connection: reads, queues and writes data according to the link's rule.
//!
//! Each read and write holds a borrow of the rule's watch channel. `set_rule` therefore waits for any (non-blocking)
//! system call in progress, which guarantees that the new rule is in effect when it returns.

use std::convert::Infallible;
use std::io;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use rand::RngExt;
use tokio::net::TcpStream;
use tokio::sync::watch;

use crate::network::proxy::close_reason::CloseReason;
use crate::network::proxy::frames::{Frames, Shaper, count_messages};
use crate::network::proxy::link::Direction;
use crate::network::proxy::queue::Queue;
use crate::network::proxy::traffic::{Ports, ports};
use crate::network::proxy::{Mode, Rule};

/// The maximum size of a read.
const BUFFER_BYTES: usize = 64 * 1024;
/// Reading pauses while the queue is at least this large.
const QUEUE_BYTES: usize = 8 * 1024 * 1024;
/// The queue limit on a bandwidth-limited link, kept small to bound the queueing delay.
const LIMITED_QUEUE_BYTES: usize = 256 * 1024;

/// The events that wake a pump for its next step. A rule change always wakes it.
#[derive(Clone, Copy, Debug, Default)]
struct Wait {
    readable: bool,
    writable: bool,
    until: Option<Instant>,
}

impl Wait {
    /// Moves the deadline up to `time`, unless it is already earlier.
    fn wake_by(&mut self, time: Instant) {
        self.until = Some(self.until.map_or(time, |earlier| earlier.min(time)));
    }

    /// Waits for a rule change, socket readiness or the deadline. Fails if the network was dropped.
    async fn pause(
        self,
        rules: &mut watch::Receiver<Rule>,
        source: &TcpStream,
        sink: &TcpStream,
    ) -> Result<(), CloseReason> {
        let due = async {
            match self.until {
                Some(time) => tokio::time::sleep_until(time.into()).await,
                None => std::future::pending().await,
            }
        };
        // Socket errors can be ignored here, because the next read or write returns them again.
        tokio::select! {
            changed = rules.changed() => changed.map_err(|_| CloseReason::Shutdown),
            _ = source.readable(), if self.readable => Ok(()),
            _ = sink.writable(), if self.writable => Ok(()),
            () = due => Ok(()),
        }
    }
}

/// Calls `step` with the current rule on every wakeup, until the connection ends.
async fn run(
    mut rules: watch::Receiver<Rule>,
    source: &TcpStream,
    sink: &TcpStream,
    mut step: impl FnMut(&Rule) -> Result<Wait, CloseReason>,
) -> Result<Infallible, CloseReason> {
    loop {
        let wait = step(&rules.borrow_and_update())?;
        wait.pause(&mut rules, source, sink).await?;
    }
}

/// Forwards bytes in one direction until that direction ends. Bytes that were read but not delivered are moved to
/// `undelivered`, even if the future is dropped.
pub(crate) async fn forward(
    direction: &Direction,
    rules: watch::Receiver<Rule>,
    from: &TcpStream,
    to: &TcpStream,
    undelivered: &mut Vec<u8>,
) -> CloseReason {
    let mut pump = Pump {
        direction,
        from,
        to,
        ports: ports(from, to),
        undelivered,
        buffer: vec![0; BUFFER_BYTES],
        queue: Queue::default(),
        frames: Frames::default(),
        source_ended: None,
        last_rule: Rule::pass(),
    };
    let Err(reason) = run(rules, from, to, |rule| pump.step(rule)).await;
    reason
}

struct Pump<'a> {
    direction: &'a Direction,
    from: &'a TcpStream,
    to: &'a TcpStream,
    ports: Ports,
    undelivered: &'a mut Vec<u8>,
    buffer: Vec<u8>,
    queue: Queue,
    frames: Frames,
    /// How the sender ended the connection, if it has. Queued bytes are still delivered first.
    source_ended: Option<CloseReason>,
    /// The rule used in the previous step, for detecting changes.
    last_rule: Rule,
}

impl Pump<'_> {
    /// Reads and writes once, without blocking.
    fn step(&mut self, rule: &Rule) -> Result<Wait, CloseReason> {
        let now = Instant::now();
        if self.last_rule != *rule {
            self.change_rule(rule, now);
        }

        // A dropping link stops reading and writing rather than discarding data, because TCP would retransmit it.
        match rule.mode {
            Mode::Pass => {}
            Mode::Drop => return Ok(Wait::default()),
            Mode::Reject => return Err(CloseReason::Rejected),
        }

        let mut wait = Wait::default();
        self.read(rule, now, &mut wait)?;
        self.release(rule, now, &mut wait);
        self.write(rule, now, &mut wait)?;

        // Propagate the close only after all queued bytes have been delivered.
        match self.source_ended {
            Some(reason) if self.queue.is_empty() => Err(reason),
            _ => Ok(wait),
        }
    }

    /// Applies a new rule to the queue.
    fn change_rule(&mut self, rule: &Rule, now: Instant) {
        self.last_rule = *rule;
        if !rule.shapes_messages() {
            self.frames.flush(now, &mut self.queue);
        } else if !rule.keeps_messages() {
            self.frames.release_held(now, &mut self.queue);
        }
        self.queue.limit_due(now + rule.delay + rule.jitter);
    }

    /// Reads once from the sender, unless it has ended the connection or the queue is full.
    fn read(&mut self, rule: &Rule, now: Instant, wait: &mut Wait) -> Result<(), CloseReason> {
        if self.source_ended.is_some() || !self.has_room(rule) {
            return Ok(());
        }
        match self.from.try_read(&mut self.buffer) {
            Ok(0) => self.end_source(CloseReason::Closed, rule, now),
            Ok(count) => {
                wait.readable = true;
                self.direction.note_offer(&self.buffer[..count]);
                self.accept(count, rule, now)?;
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => wait.readable = true,
            Err(_) => self.end_source(CloseReason::Broken, rule, now),
        }
        Ok(())
    }

    /// Returns whether more bytes may be read. Under a [plain](Rule::is_plain) rule, new bytes bypass the queue, so the
    /// queue must drain first to preserve order.
    fn has_room(&self, rule: &Rule) -> bool {
        if rule.is_plain() {
            self.queue.is_empty()
        } else if rule.bandwidth.is_some() {
            self.queue.bytes() < LIMITED_QUEUE_BYTES
        } else {
            self.queue.bytes() < QUEUE_BYTES
        }
    }

    fn end_source(&mut self, reason: CloseReason, rule: &Rule, now: Instant) {
        self.source_ended = Some(reason);
        self.frames.flush(now + rule.delay, &mut self.queue);
    }

    /// Handles `count` newly read bytes: writes them immediately if the rule neither alters messages nor limits
    /// bandwidth, and queues them otherwise.
    fn accept(&mut self, count: usize, rule: &Rule, now: Instant) -> Result<(), CloseReason> {
        let bytes = &self.buffer[..count];
        if rule.truncates {
            // All of the data may pass, because a response can span several reads.
            let kept = self.direction.rng().random_range(1..=count);
            let written = write_some(self.to, &bytes[..kept])?;
            self.direction.note_delivery(&bytes[..written], self.ports, Duration::ZERO);
            return Err(CloseReason::Rejected);
        }

        let counters = &self.direction.counters;
        if rule.shapes_messages() {
            counters.held.add(count_messages(bytes), count);
            let rng = &mut *self.direction.rng();
            self.frames.split(bytes, &mut Shaper { rule, rng, counters, now }, &mut self.queue);
            if self.direction.is_stream.load(Relaxed) {
                self.frames.flush(now + rule.delay, &mut self.queue);
            }
            return Ok(());
        }

        // No per-message faults are active. Queue whatever cannot be written immediately.
        self.frames.passed(bytes);
        let written = if rule.is_plain() { write_some(self.to, bytes)? } else { 0 };
        let (done, left) = bytes.split_at(written);
        self.direction.note_delivery(done, self.ports, Duration::ZERO);
        if !left.is_empty() {
            counters.held.add(count_messages(left), left.len());
            self.queue.push(now, left.to_vec());
        }
        Ok(())
    }

    /// Queues the message that was postponed for reordering, if no other message has arrived in time.
    fn release(&mut self, rule: &Rule, now: Instant, wait: &mut Wait) {
        let Some(time) = self.frames.next_release() else { return };
        if time > now {
            wait.wake_by(time);
            return;
        }
        let rng = &mut *self.direction.rng();
        let counters = &self.direction.counters;
        self.frames.release(&mut Shaper { rule, rng, counters, now }, &mut self.queue);
    }

    /// Writes the bytes that are due, up to one buffer per step so that rule changes are not held up.
    fn write(&mut self, rule: &Rule, now: Instant, wait: &mut Wait) -> Result<(), CloseReason> {
        let mut budget = BUFFER_BYTES;
        while let Some(bytes) = self.queue.due_bytes(now) {
            let allowed = match rule.bandwidth {
                Some(rate) => self.direction.with_bucket(rate, rule.jam, now, |bucket| bucket.available(now)),
                None => usize::MAX,
            };
            let wanted = bytes.len();
            if allowed == 0
                && let Some(rate) = rule.bandwidth
            {
                // Out of tokens, so wait for the bucket to refill.
                wait.wake_by(
                    self.direction.with_bucket(rate, rule.jam, now, |bucket| bucket.ready_at(wanted)),
                );
                return Ok(());
            }

            let written = write_some(self.to, &bytes[..wanted.min(allowed).min(budget)])?;
            if written > 0 {
                self.delivered(written, rule, now);
            }
            budget -= written;
            if written == 0 || budget == 0 {
                // The socket is full or the budget is spent. Continue when the socket is writable.
                wait.writable = true;
                return Ok(());
            }
        }

        // These writes may have made room in a full queue.
        wait.readable = self.source_ended.is_none() && self.has_room(rule);
        if let Some(due) = self.queue.next_due() {
            wait.wake_by(due);
        }
        Ok(())
    }

    /// Accounts for `count` bytes that were written from the front of the queue.
    fn delivered(&mut self, count: usize, rule: &Rule, now: Instant) {
        let bytes = &self.queue.due_bytes(now).unwrap_or_default()[..count];
        self.direction.counters.held.subtract(count_messages(bytes), count);
        self.direction.note_delivery(bytes, self.ports, self.queue.waited(now));
        self.queue.advance(count);
        if let Some(rate) = rule.bandwidth {
            self.direction.with_bucket(rate, rule.jam, now, |bucket| bucket.take(count));
        }
    }
}

impl Drop for Pump<'_> {
    /// Counts undelivered bytes as discarded, and hands them to the caller.
    fn drop(&mut self) {
        let counters = &self.direction.counters;
        for bytes in self.queue.remaining().chain(self.frames.remaining()) {
            let messages = count_messages(bytes);
            counters.held.subtract(messages, bytes.len());
            counters.discarded.add(messages, bytes.len());
            self.undelivered.extend_from_slice(bytes);
        }
    }
}

/// Writes as much as the socket accepts now, which may be nothing.
fn write_some(sink: &TcpStream, bytes: &[u8]) -> Result<usize, CloseReason> {
    if bytes.is_empty() {
        return Ok(0);
    }
    match sink.try_write(bytes) {
        Ok(count) => Ok(count),
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(0),
        Err(_) => Err(CloseReason::Broken),
    }
}
