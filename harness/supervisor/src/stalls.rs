//! Stalls single threads just before their system calls, as a busy scheduler or a page fault would.
//!
//! Many races need one thread to stand still while another completes a whole request. The window is usually next to a call that
//! takes or releases a lock, or that changes a file or a mapping.
//!
//! Each system call rests for a while after a stall. Frequent calls therefore cannot crowd out rare ones, and the node makes
//! progress. Within that limit, calls are chosen at random, so that the stall does not always hit the first call of a request.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use nix::libc;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::seccomp::{Condition, Rule};

/// One in so many calls stalls, unless its system call is resting.
const ODDS: u32 = 8;

/// A system call rests for this multiple of a stall's length, counted from the start of the stall.
const REST_FACTOR: u32 = 4;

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
    rules.push(futex_wake());
    rules
}

/// The call that a thread makes just after it has released a contended mutex.
pub(crate) fn futex_wake() -> Rule {
    Rule::always(libc::SYS_futex)
        .only_if(Condition::equal(1, libc::FUTEX_WAKE).ignoring(libc::FUTEX_PRIVATE_FLAG))
}

/// Chooses the calls that one fault stalls.
#[derive(Debug)]
pub(crate) struct Stalls {
    longest: Duration,
    rng: ChaCha8Rng,
    /// When each system call may stall again, by its number.
    rests_until: BTreeMap<i64, Instant>,
}

impl Stalls {
    pub(crate) fn new(longest: Duration, seed: u64) -> Self {
        Self {
            longest: longest.max(SHORTEST),
            rng: ChaCha8Rng::seed_from_u64(seed),
            rests_until: BTreeMap::new(),
        }
    }

    /// Returns the time until which a call with this number stalls, if it does.
    pub(crate) fn choose(&mut self, number: i64, now: Instant) -> Option<Instant> {
        let is_resting = self.rests_until.get(&number).is_some_and(|until| now < *until);
        if is_resting || !self.rng.random_ratio(1, ODDS) {
            return None;
        }
        let length = self.rng.random_range(SHORTEST..=self.longest);
        self.rests_until.insert(number, now + REST_FACTOR * length);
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
        assert!(lengths().into_iter().sum::<Duration>() < Duration::from_secs(3));
    }

    #[test]
    fn a_resting_call_does_not_protect_others() {
        let mut stalls = Stalls::new(LONGEST, 1);
        let now = Instant::now();
        let counts = [0, 1].map(|number| (0..1000).filter_map(|_| stalls.choose(number, now)).count());
        assert_eq!(counts, [1, 1]);
    }
}
