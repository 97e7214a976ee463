//! Metrics of lost writes, which must not read as "nothing was lost" if some writes could not be read.

use ordalia_checker::{Metric, MetricUnit};

/// The metrics of `losses`, and the number of acknowledged writes without a final read, if there are any. In that case a loss of
/// zero is left out, because it is not known.
pub(crate) fn with_unread(mut losses: Vec<Metric>, unread: usize) -> Vec<Metric> {
    if unread > 0 {
        losses.retain(|loss| loss.value > 0.0);
        let title = "acknowledged writes that could not be read";
        losses.push(Metric::cost("unread", title, MetricUnit::Count, unread as f64));
    }
    losses
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_loss_is_claimed_only_if_all_writes_were_read() {
        let names = |lost: f64, unread: usize| {
            let metrics = with_unread(vec![Metric::cost("lost", "", MetricUnit::Count, lost)], unread);
            Vec::from_iter(metrics.into_iter().map(|metric| metric.name))
        };
        assert_eq!(names(0.0, 0), ["lost"]);
        assert_eq!(names(0.0, 98), ["unread"]);
        assert_eq!(names(2.0, 98), ["lost", "unread"]);
    }
}
