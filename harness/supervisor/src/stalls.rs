//! Stalls single threads just before their system calls, as a busy scheduler or a page fault would.
//!
//! Many races need one thread to stand still while another completes a whole request. The window is usually next to a call that
//! takes or releases a lock, or that changes a file or a mapping.
//!
//! Only one call stalls at a time, so that the other threads can overtake it. A stall is followed by an equally long rest, in which
//! the node makes progress. Only a rarer system call can stall during that rest, so frequent calls do not crowd out rare ones.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use nix::libc;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::seccomp::{Condition, Rule};

/// One in so many calls stalls, for the most frequent system call and for the rarest ones.
const MAX_ODDS: u64 = 128;
const MIN_ODDS: u64 = 2;

const SHORTEST: Duration = Duration::from_millis(1);

/// The calls that are intercepted only for stalls. None of them waits, so it is always right to
/// [restart](crate::restarts) one that a signal has interrupted.
pub(crate) fn rules() -> Vec<Rule> {
    let mut rules = vec![Rule::always(libc::SYS_munmap), Rule::always(libc::SYS_pread64)];
    for command in [libc::F_SETLK, libc::F_OFD_SETLK] {
        rules.push(Rule::always(libc::SYS_fcntl).only_if(Condition::equal(1, command)));
    }
    for flag in [libc::LOCK_NB, libc::LOCK_UN] {
        rules.push(Rule::always(libc::SYS_flock).only_if(Condition::has_flag(1, flag)));
    }
    // A thread makes this call just after it has released a contended mutex.
    let is_wake = Condition::equal(1, libc::FUTEX_WAKE).ignoring(libc::FUTEX_PRIVATE_FLAG);
    rules.push(Rule::always(libc::SYS_futex).only_if(is_wake));
    rules
}

/// Chooses the calls that one fault stalls.
#[derive(Debug)]
pub(crate) struct Stalls {
    longest: Duration,
    rng: ChaCha8Rng,
    /// How often each system call has been made, by its number.
    counts: BTreeMap<i64, u64>,
    last: Option<Stall>,
}

#[derive(Clone, Copy, Debug)]
struct Stall {
    /// The number of the system call.
    number: i64,
    end: Instant,
    length: Duration,
}

impl Stalls {
    pub(crate) fn new(longest: Duration, seed: u64) -> Self {
        Self {
            longest: longest.max(SHORTEST),
            rng: ChaCha8Rng::seed_from_u64(seed),
            counts: BTreeMap::new(),
            last: None,
        }
    }

    /// Returns the time until which a call with this number stalls, if it does.
    pub(crate) fn choose(&mut self, number: i64, now: Instant) -> Option<Instant> {
        *self.counts.entry(number).or_default() += 1;
        if self.last.is_some_and(|last| now < last.end) {
            return None;
        }
        if let Some(last) = self.last
            && now < last.end + last.length
            && self.counts[&number] >= self.counts[&last.number]
        {
            return None;
        }

        // Each system call gets a similar number of stalls, however rare it is.
        let most = self.counts.values().copied().max().unwrap_or(1);
        let odds = (MAX_ODDS * self.counts[&number] / most).max(MIN_ODDS);
        if self.rng.random_range(0..odds) > 0 {
            return None;
        }
        let length = self.rng.random_range(SHORTEST..=self.longest);
        self.last = Some(Stall { number, end: now + length, length });
        Some(now + length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONGEST: Duration = Duration::from_millis(30);

    /// The stalls of a system call that is made every 100 µs for ten seconds.
    fn lengths() -> Vec<Duration> {
        let mut stalls = Stalls::new(LONGEST, 1);
        let start = Instant::now();
        let times = (0..100_000).map(|call| start + call * Duration::from_micros(100));
        times.filter_map(|now| Some(stalls.choose(0, now)? - now)).collect()
    }

    #[test]
    fn no_stall_exceeds_the_limit() {
        assert!((LONGEST / 2..=LONGEST).contains(&lengths().into_iter().max().unwrap()));
    }

    #[test]
    fn a_frequent_call_stalls_for_only_a_part_of_the_time() {
        assert!(lengths().into_iter().sum::<Duration>() < Duration::from_secs(5));
    }

    #[test]
    fn only_one_call_stalls_at_a_time() {
        let mut stalls = Stalls::new(LONGEST, 1);
        let now = Instant::now();
        assert_eq!((0..10_000).filter_map(|call| stalls.choose(call % 2, now)).count(), 1);
    }

    #[test]
    fn a_rare_call_stalls_about_as_often_as_a_frequent_one() {
        let mut stalls = Stalls::new(LONGEST, 1);
        let start = Instant::now();
        let mut counts = [0, 0];
        for call in 0..100_000 {
            let number = usize::from(call % 100 == 0);
            let now = start + call * Duration::from_micros(100);
            counts[number] += u32::from(stalls.choose(number as i64, now).is_some());
        }
        assert!(2 * counts[1] > counts[0], "{counts:?}");
    }
}
