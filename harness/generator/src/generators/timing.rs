//! Generators that control operation timing.

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::closures::{around, from_fn};
use crate::{Generator, NextOp};

/// Spaces operations across all threads at exponentially distributed intervals, like requests from many
/// independent clients.
///
/// If the threads cannot keep up, an operation starts as soon as a thread is free, and its `intended` time
/// records when it should have started. Intended times depend only on the seed. A mean of 0 disables pacing.
pub fn stagger<G: Generator>(mean_ns: u64, seed: u64, inner: G) -> impl Generator {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    // A random interval between two operations, by inversion of the exponential distribution.
    let mut gap = move || (-(1.0 - rng.random::<f64>()).ln() * mean_ns as f64) as u64;
    // The intended time of the next operation.
    let mut due = gap();
    around(inner, move |inner, context| {
        if context.time < due {
            return NextOp::Pending { until: Some(due) };
        }
        match inner.next(context) {
            NextOp::Op { op, thread, intended } => {
                let intended = if mean_ns == 0 { intended } else { due };
                due = due.saturating_add(gap());
                NextOp::Op { op, thread, intended }
            }
            other => other,
        }
    })
}

/// Enforces a minimum interval between operations, across all threads.
pub fn delay<G: Generator>(gap_ns: u64, inner: G) -> impl Generator {
    let mut due = 0;
    around(inner, move |inner, context| {
        if context.time < due {
            return NextOp::Pending { until: Some(due) };
        }
        let next = inner.next(context);
        if matches!(next, NextOp::Op { .. }) {
            due = context.time.saturating_add(gap_ns);
        }
        next
    })
}

/// Emits nothing and never finishes, so the phase lasts until the test's time limit.
pub fn idle() -> impl Generator {
    from_fn(|_| NextOp::Pending { until: None })
}

/// Emits nothing for `for_ns` nanoseconds, measured from the first call, and then finishes.
pub fn sleep(for_ns: u64) -> impl Generator {
    let mut end = None;
    from_fn(move |context| {
        let end = *end.get_or_insert(context.time.saturating_add(for_ns));
        if context.time < end { NextOp::Pending { until: Some(end) } } else { NextOp::Done }
    })
}

/// Runs `inner` for at most `for_ns` nanoseconds, measured from the first call.
pub fn time_limit<G: Generator>(for_ns: u64, inner: G) -> impl Generator {
    let mut end = None;
    around(inner, move |inner, context| {
        let end = *end.get_or_insert(context.time.saturating_add(for_ns));
        if context.time >= end {
            return NextOp::Done;
        }
        match inner.next(context) {
            NextOp::Pending { until } => NextOp::Pending { until: Some(until.map_or(end, |at| at.min(end))) },
            other => other,
        }
    })
}

#[cfg(test)]
mod tests {
    use super::super::source::{ops, repeat};
    use super::super::testing::{Step, op, play, play_for, values};
    use super::*;

    #[test]
    fn stagger_keeps_the_mean_rate() {
        let steps = play(stagger(1_000, 3, repeat(op(0))), 50, 4_000);
        let mean = steps[3_999].time / 4_000;
        assert!(mean.abs_diff(1_000) < 60, "{mean}");
        let distinct: std::collections::BTreeSet<u64> =
            steps.windows(2).map(|pair| pair[1].time - pair[0].time).collect();
        assert!(distinct.len() > 1_000, "the gaps vary");
    }

    #[test]
    fn intended_times_do_not_depend_on_latency() {
        let intended = |latency| -> Vec<u64> {
            let steps = play_for(stagger(1_000, 3, repeat(op(0))), 2, 300, latency);
            steps.iter().map(|step| step.intended).collect()
        };
        assert_eq!(intended(1), intended(50_000));
        let late = play_for(stagger(1_000, 3, repeat(op(0))), 2, 300, 50_000);
        assert!(late.iter().all(|step| step.intended <= step.time));
        assert!(late[299].time - late[299].intended > 1_000_000);
    }

    #[test]
    fn delay_is_a_minimum_interval_and_time_limit_ends() {
        let times = |steps: &[Step]| -> Vec<u64> { steps.iter().map(|step| step.time).collect() };
        assert_eq!(times(&play(delay(500, ops((0..3).map(op))), 4, 10)), [0, 500, 1_000]);
        let steps = play(time_limit(1_200, delay(500, repeat(op(0)))), 4, 10);
        assert_eq!(times(&steps), [0, 500, 1_000]);
    }

    #[test]
    fn with_a_mean_of_zero_there_is_no_pacing() {
        let steps = play(stagger(0, 1, ops((0..5).map(op))), 8, 10);
        assert_eq!(values(&steps), [0, 1, 2, 3, 4]);
        assert!(steps.iter().all(|step| step.time == 0 && step.intended == 0));
    }
}
