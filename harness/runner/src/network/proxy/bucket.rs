//! A token bucket that limits the bandwidth, with a short burst.

use std::time::{Duration, Instant};

/// The burst is the number of bytes at the full rate in this time. It is short enough for the limit to take effect at
/// once, and long enough that a timer resolution of one millisecond does not lower the rate.
const BURST_TIME: Duration = Duration::from_millis(10);

/// A token is one byte. The bucket fills at the rate, up to the size of the burst.
#[derive(Debug)]
pub(crate) struct Bucket {
    rate: u64,
    tokens: f64,
    filled: Instant,
}

impl Bucket {
    /// A bucket with a rate in bytes per second, which must be at least 1. It is full if `jam` is zero, and otherwise gets
    /// its first tokens after that time.
    pub fn new(rate: u64, jam: Duration, now: Instant) -> Self {
        let mut bucket = Self { rate, tokens: 0.0, filled: now };
        // A jam is a debt of tokens, which takes exactly that long to pay off at this rate.
        bucket.tokens = if jam.is_zero() { bucket.burst() } else { -(rate as f64) * jam.as_secs_f64() };
        bucket
    }

    pub fn rate(&self) -> u64 {
        self.rate
    }

    /// The bytes that may be written now.
    pub fn available(&mut self, now: Instant) -> usize {
        let elapsed = now.saturating_duration_since(self.filled).as_secs_f64();
        self.tokens = (self.tokens + elapsed * self.rate as f64).min(self.burst());
        self.filled = now;
        // The cast turns the negative tokens of a jam into 0.
        self.tokens as usize
    }

    /// Removes the tokens for written bytes.
    pub fn take(&mut self, bytes: usize) {
        self.tokens -= bytes as f64;
    }

    /// When there will be tokens for `wanted` bytes, or for half a burst if that is less.
    pub fn ready_at(&self, wanted: usize) -> Instant {
        // With half a burst, the bucket can still fill up if the timer is late.
        let target = (wanted as f64).min(self.burst() / 2.0).max(1.0);
        let missing = (target - self.tokens).max(0.0);
        self.filled + Duration::from_secs_f64(missing / self.rate as f64)
    }

    fn burst(&self) -> f64 {
        (self.rate as f64 * BURST_TIME.as_secs_f64()).max(1.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_is_kept() {
        let start = Instant::now();
        let mut bucket = Bucket::new(100_000, Duration::ZERO, start);
        let mut now = start;
        let mut written = 0;
        while written < 200_000 {
            let free = bucket.available(now);
            bucket.take(free);
            written += free;
            now = now.max(bucket.ready_at(200_000));
        }
        let took = now.duration_since(start).as_secs_f64();
        assert!((1.98..2.02).contains(&took), "{took}");
    }

    #[test]
    fn an_idle_bucket_holds_at_most_a_burst() {
        let start = Instant::now();
        let mut bucket = Bucket::new(100_000, Duration::ZERO, start);
        assert_eq!(bucket.available(start + Duration::from_secs(60)), 1000);
    }

    #[test]
    fn a_jammed_bucket_is_empty_at_first() {
        let start = Instant::now();
        let mut bucket = Bucket::new(1000, Duration::from_secs(2), start);
        assert_eq!(bucket.available(start + Duration::from_secs(1)), 0);
        assert!(bucket.ready_at(5) >= start + Duration::from_secs(2));
        assert_eq!(bucket.available(start + Duration::from_secs(3)), 10, "a burst");
    }

    #[test]
    fn a_rate_of_one_byte_per_second_works() {
        let start = Instant::now();
        let mut bucket = Bucket::new(1, Duration::ZERO, start);
        assert_eq!(bucket.available(start), 1);
        bucket.take(1);
        assert_eq!(bucket.ready_at(500), start + Duration::from_secs(1));
    }
}
