//! Bursts of operations, with lulls between them.

use ordalia_history::Event;

use crate::{Bursts, Context, Generator, NextOp};

/// The share of the operations that come in bursts, in percent.
const IN_BURSTS: u64 = 90;

/// Turns a steady load into a bursty one by speeding up its clock during bursts and slowing it down between
/// them. The mean rate is unchanged.
pub fn in_bursts<G: Generator>(bursts: Bursts, inner: G) -> impl Generator {
    InBursts::new(bursts, inner)
}

/// The generator behind [`in_bursts`]. All times are in nanoseconds. In each period, the clock of the load has reached
/// `share` when the burst ends.
struct InBursts<G> {
    period: u64,
    burst: u64,
    share: u64,
    inner: G,
}

impl<G> InBursts<G> {
    fn new(bursts: Bursts, inner: G) -> Self {
        let period = bursts.every_ms.clamp(1, 1_000_000_000) * 1_000_000;
        let burst = bursts.for_ms.saturating_mul(1_000_000).clamp(1, period - 1);
        Self { period, burst, share: period / 100 * IN_BURSTS, inner }
    }

    /// The time of the load at a real time.
    fn load_time(&self, real: u64) -> u64 {
        self.convert(real, self.burst, self.share, |time, span| time / span)
    }

    /// The first real time at which the load has reached a time.
    fn real_time(&self, load: u64) -> u64 {
        self.convert(load, self.share, self.burst, u128::div_ceil)
    }

    /// Converts a time from one clock to the other. The burst ends at `knee` on the first clock and at
    /// `other` on the second.
    fn convert(&self, time: u64, knee: u64, other: u64, divide: fn(u128, u128) -> u128) -> u64 {
        let rest = time % self.period;
        let (start, rest, from, to) = match rest <= knee {
            true => (0, rest, knee, other),
            false => (other, rest - knee, self.period - knee, self.period - other),
        };
        let converted = divide(u128::from(rest) * u128::from(to), u128::from(from)) as u64;
        (time - time % self.period).saturating_add(start + converted)
    }

    fn within<'a>(&self, context: &Context<'a>) -> Context<'a> {
        Context { time: self.load_time(context.time), ..*context }
    }
}

impl<G: Generator> Generator for InBursts<G> {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        let within = self.within(context);
        match self.inner.next(&within) {
            NextOp::Op { op, thread, intended } => {
                NextOp::Op { op, thread, intended: self.real_time(intended) }
            }
            NextOp::Pending { until } => NextOp::Pending { until: until.map(|at| self.real_time(at)) },
            NextOp::Done => NextOp::Done,
        }
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        let within = self.within(context);
        self.inner.update(&within, event);
    }
}

#[cfg(test)]
mod tests {
    use super::super::source::repeat;
    use super::super::testing::{op, play};
    use super::super::timing::stagger;
    use super::*;

    #[test]
    fn most_operations_come_in_bursts_at_the_same_mean_rate() {
        // One operation per millisecond, in bursts of 200 ms.
        let load = in_bursts(Bursts { every_ms: 1_000, for_ms: 200 }, stagger(1_000_000, 3, repeat(op(0))));
        let steps = play(load, 50, 10_000);
        let seconds = steps[9_999].time / 1_000_000_000;
        assert!((9..=10).contains(&seconds), "{seconds}");
        let in_bursts = steps.iter().filter(|step| step.time % 1_000_000_000 <= 200_000_000).count();
        assert!((8_700..=9_400).contains(&in_bursts), "{in_bursts}");
    }

    #[test]
    fn an_operation_is_due_at_the_time_for_which_it_waited() {
        for (every_ms, for_ms) in [(1, 0), (7, 3), (1_000, 999), (0, u64::MAX), (u64::MAX, u64::MAX)] {
            let clock = InBursts::new(Bursts { every_ms, for_ms }, ());
            for due in (0..5_000_000_000).step_by(7_919_003) {
                let real = clock.real_time(due);
                assert!(clock.load_time(real) >= due, "{every_ms} {for_ms}: {due}");
            }
        }
    }
}
