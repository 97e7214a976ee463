//! Finds a minimal failing subset, when every superset of a failing set fails too.

/// Returns indices from `0..count` that fail together, while without any one of them the others do not fail.
/// The whole range must fail, and every superset of a failing set must fail. Prefers low indices.
///
/// The shortest failing prefix ends with an index that is needed; it is found by doubling and bisection. The
/// next needed index is searched below it. So k indices cost about 2k log count tests, most of them of short
/// prefixes. If a test returns an error, the smallest set that is known to fail is returned.
pub(super) fn minimal<E>(count: usize, fails: &mut dyn FnMut(&[usize]) -> Result<bool, E>) -> Vec<usize> {
    let mut needed: Vec<usize> = Vec::new();
    // Invariant: `needed` and all indices below `bound` fail together.
    let mut bound = count;
    loop {
        match least_prefix(&needed, bound, fails) {
            Ok(0) => return needed,
            Ok(length) => {
                needed.push(length - 1);
                bound = length - 1;
            }
            Err(best) => {
                needed.extend(0..best);
                return needed;
            }
        }
    }
}

/// The length of the shortest prefix of `0..bound` that fails together with `needed`. If a test returns an
/// error: the shortest length that is known to fail.
fn least_prefix<E>(
    needed: &[usize],
    bound: usize,
    fails: &mut dyn FnMut(&[usize]) -> Result<bool, E>,
) -> Result<usize, usize> {
    let mut test = |length: usize| {
        let part: Vec<usize> = needed.iter().copied().chain(0..length).collect();
        fails(&part)
    };
    // No length below `low` fails, and `high` fails.
    let mut low = 0;
    let mut high = bound;
    let mut doubling = true;
    while low < high {
        let middle = low + (high - low) / 2;
        let next = if doubling { low.saturating_mul(2).min(middle) } else { middle };
        match test(next) {
            Ok(true) => (high, doubling) = (next, false),
            Ok(false) => low = next + 1,
            Err(_) => return Err(high),
        }
    }
    Ok(high)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_needed_indices_are_kept() {
        for wanted in [vec![], vec![0], vec![99], vec![3, 4, 90], vec![0, 50, 98, 99]] {
            let mut tests = 0;
            let mut found = minimal(100, &mut |part| {
                tests += 1;
                Ok::<_, ()>(wanted.iter().all(|index| part.contains(index)))
            });
            found.sort_unstable();
            assert_eq!(found, wanted);
            assert!(tests <= 1 + wanted.len() * 15, "{tests}");
        }
    }

    #[test]
    fn the_first_of_several_failing_subsets_is_found() {
        let found = minimal(100, &mut |part| Ok::<_, ()>(part.contains(&7) || part.contains(&60)));
        assert_eq!(found, [7]);
    }

    #[test]
    fn without_budget_all_possibly_needed_indices_are_kept() {
        assert_eq!(minimal(4, &mut |_| Err(())).len(), 4);
        let mut left = 5;
        let found = minimal(64, &mut |part| {
            left -= 1;
            if left == 0 { Err(()) } else { Ok(part.contains(&20)) }
        });
        assert!(found.contains(&20), "{found:?}");
    }
}
