//! Quantiles of what was measured.

/// Returns the nearest-rank quantile `q` (0 to 1) of values sorted in ascending order, or `None` if the slice
/// is empty. The result is always one of the input values.
pub fn quantile(ascending: &[u64], q: f64) -> Option<u64> {
    let rank = (ascending.len() as f64 * q).ceil() as usize;
    ascending.get(rank.saturating_sub(1)).or(ascending.last()).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranks_are_exact() {
        let all: Vec<u64> = (1..=1000).collect();
        let found = [0.0, 0.5, 0.9, 0.99, 0.999, 1.0].map(|q| quantile(&all, q));
        assert_eq!(found, [1, 500, 900, 990, 999, 1000].map(Some));
        assert_eq!((quantile(&[7], 0.5), quantile(&[], 0.5)), (Some(7), None));
    }
}
