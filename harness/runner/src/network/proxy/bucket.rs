//! A token bucket for bandwidth limits.

use std::time::{Duration, Instant};

/// The bucket's capacity, expressed as time at the full rate. It is short enough for the limit to take effect promptly,
/// but long enough that the 1 ms timer resolution does not reduce throughput.
const BURST_TIME: Duration = Duration::from_millis(10);

/// Each token is one byte. The bucket refills at `rate` bytes per second, up to the burst size.
#[derive(Debug)]
pub(crate) struct Bucket {
    rate: u64,
    tokens: f64,
    refilled_at: Instant,
}

impl Bucket {
    /// Creates a bucket with a `rate` in bytes per second, which must be at least 1. The bucket starts full if `jam` is
    /// zero; otherwise, it has no tokens until `jam` has elapsed.
    pub fn new(rate: u64, jam: Duration, now: Instant) -> Self {
        let mut bucket = Self { rate, tokens: 0.0, refilled_at: now };
        // Model the initial stall as a token debt that takes exactly `jam` to repay.
        bucket.tokens = if jam.is_zero() { bucket.burst() } else { -(rate as f64) * jam.as_secs_f64() };
        bucket
    }

    pub fn rate(&self) -> u64 {
        self.rate
    }

    /// Refills the bucket and returns how many bytes may be written now.
    pub fn available(&mut self, now: Instant) -> usize {
        let elapsed = now.saturating_duration_since(self.refilled_at).as_secs_f64();
        self.tokens = (self.tokens + elapsed * self.rate as f64).min(self.burst());
        self.refilled_at = now;
        // The cast saturates, so a negative balance becomes 0.
        self.tokens as usize
    }

    /// Consumes tokens for bytes that were written.
    pub fn take(&mut self, bytes: usize) {
        self.tokens -= bytes as f64;
    }

    /// Returns when tokens will be available for `wanted` bytes or half a burst, whichever is less.
    pub fn ready_at(&self, wanted: usize) -> Instant {
        // Wake when the bucket is half full, so that it does not overflow and waste tokens if the timer fires late.
        let target = (wanted as f64).min(self.burst() / 2.0).max(1.0);
        let missing = (target - self.tokens).max(0.0);
        self.refilled_at + Duration::from_secs_f64(missing / self.rate as f64)
    }

    fn burst(&self) -> f64 {
        (self.rate as f64 * BURST_TIME.as_secs_f64()).max(1.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throughput_matches_the_rate() {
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
    fn jammed_bucket_starts_empty() {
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
