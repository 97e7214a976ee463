//! Time and randomness, as a node sees them.

use std::fmt;
use std::ops::{Add, Sub};
use std::time::Duration;

use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

use crate::assertion::{Assertion, AssertionEvent, Recorder};
use crate::{InvariantInfo, InvariantViolation};

/// A reading of a node's local monotonic clock, in nanoseconds since an arbitrary origin.
///
/// Faults can make the clock jump or drift. Readings are not comparable across nodes or across restarts.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Time(u64);

impl Time {
    /// The clock's origin.
    pub const ZERO: Time = Time(0);

    /// Creates a reading from a number of nanoseconds since the origin.
    pub const fn from_nanos(nanos: u64) -> Self {
        Self(nanos)
    }

    /// Returns the number of nanoseconds since the origin.
    pub const fn as_nanos(self) -> u64 {
        self.0
    }

    /// Returns the time elapsed since `earlier`, saturating at zero.
    #[inline]
    pub const fn since(self, earlier: Time) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

impl Add<Duration> for Time {
    type Output = Time;

    #[inline]
    fn add(self, span: Duration) -> Time {
        Time(self.0.saturating_add(u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)))
    }
}

impl Sub<Duration> for Time {
    type Output = Time;

    fn sub(self, span: Duration) -> Time {
        Time(self.0.saturating_sub(u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)))
    }
}

impl fmt::Debug for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:06}ms", self.0 / 1_000_000, self.0 % 1_000_000)
    }
}

/// A node's only source of time and randomness. It also collects the node's Antithesis-style assertions,
/// which cost nothing unless the driver records them.
pub struct Env {
    now: Time,
    rng: ChaCha8Rng,
    asserted: Option<Box<Recorder>>,
}

impl Env {
    /// Creates an environment whose random numbers depend only on `seed`.
    pub fn new(seed: u64) -> Self {
        Self { now: Time::ZERO, rng: ChaCha8Rng::seed_from_u64(seed), asserted: None }
    }

    /// Reads the node's local clock, which does not advance while the node handles an input.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Returns the node's random number generator. In the simulator, the same seed produces the same numbers.
    pub fn rng(&mut self) -> &mut ChaCha8Rng {
        &mut self.rng
    }

    /// Marks a coverage point as reached. A simulator sweep reports the points in
    /// [`Node::POINTS`](crate::Node::POINTS) that no run reached.
    pub fn reachable(&mut self, point: &'static str) {
        self.assert(point, Assertion::REACHABLE, true, "");
    }

    /// Asserts that `condition` is true here in at least one run of a sweep.
    pub fn sometimes(&mut self, point: &'static str, condition: bool) {
        self.assert(point, Assertion::SOMETIMES, condition, "");
    }

    /// Asserts that `condition` is true here every time. Otherwise the run is invalid.
    pub fn always(&mut self, point: &'static str, condition: bool) {
        self.assert(point, Assertion::ALWAYS, condition, "");
    }

    /// Marks code that no run may reach. A run that reaches it is invalid, and its finding includes `details`.
    pub fn unreachable(&mut self, point: &'static str, details: &str) {
        self.assert(point, Assertion::UNREACHABLE, false, details);
    }

    /// Reports that the node has found a violation of an invariant, which makes the run invalid. Declare the invariant
    /// with [`Invariant::asserted`](crate::Invariant::asserted).
    pub fn violated(&mut self, violation: &InvariantViolation) {
        if let Some(recorder) = &mut self.asserted {
            recorder.note_violation(violation);
        }
    }

    /// Reports an invariant as [violated](Self::violated) unless it holds. `facts` builds the description.
    pub fn check(&mut self, invariant: InvariantInfo, holds: bool, facts: impl FnOnce() -> String) {
        if !holds {
            self.violated(&InvariantViolation { invariant, facts: facts() });
        }
    }

    /// Returns true if the driver records assertions. If it does not, the node can skip expensive checks.
    pub fn records_assertions(&self) -> bool {
        self.asserted.is_some()
    }

    fn assert(&mut self, point: &'static str, kind: Assertion, condition: bool, details: &str) {
        if let Some(recorder) = &mut self.asserted {
            recorder.note(point, kind, condition, details);
        }
    }

    /// For drivers: sets the clock before an input is handed to the node.
    pub fn set_now(&mut self, now: Time) {
        self.now = now;
    }

    /// For drivers: starts recording the node's assertions.
    pub fn record_assertions(&mut self) {
        self.asserted = Some(Box::default());
    }

    /// For drivers: returns true if there are assertions to [take](Self::take_asserted).
    #[inline]
    pub fn has_asserted(&self) -> bool {
        self.asserted.as_ref().is_some_and(|recorder| !recorder.new.is_empty())
    }

    /// For drivers: takes the assertion outcomes that were first observed since the last call.
    pub fn take_asserted(&mut self) -> Vec<AssertionEvent> {
        self.asserted.as_mut().map_or_else(Vec::new, |recorder| recorder.take())
    }
}
