//! Thins out a scatter plot: of points on the same spot only one is drawn.

use std::collections::{HashMap, HashSet};

/// A point of a series, in pixels.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Dot {
    /// The distance from the left edge, in pixels.
    pub x: f64,
    /// The distance from the top edge, in pixels.
    pub y: f64,
    /// The number of the series.
    pub series: usize,
}

/// Keeps one point of each series in each cell of a grid, and the highest and lowest point of each series in each
/// column. The cells grow until at most `most` points are left, but not beyond 12 pixels.
pub(crate) fn thin(dots: &[Dot], most: usize) -> Vec<Dot> {
    let mut kept = Vec::new();
    for cell in [1.0, 1.5, 2.0, 3.0, 4.0, 6.0, 8.0, 12.0] {
        kept = in_cells(dots, cell);
        if kept.len() <= most {
            break;
        }
    }
    kept
}

/// Thins out the points with cells of one size.
fn in_cells(dots: &[Dot], cell: f64) -> Vec<Dot> {
    let cell_of = |at: f64| (at / cell).floor() as i64;
    let mut taken: HashSet<(usize, i64, i64)> = HashSet::new();
    let mut extremes: HashMap<(usize, i64), (usize, usize)> = HashMap::new();
    let mut keep = vec![false; dots.len()];
    for (at, dot) in dots.iter().enumerate() {
        keep[at] = taken.insert((dot.series, cell_of(dot.x), cell_of(dot.y)));
        let (top, bottom) = extremes.entry((dot.series, cell_of(dot.x))).or_insert((at, at));
        if dot.y < dots[*top].y {
            *top = at;
        }
        if dot.y > dots[*bottom].y {
            *bottom = at;
        }
    }
    for (top, bottom) in extremes.into_values() {
        keep[top] = true;
        keep[bottom] = true;
    }
    dots.iter().zip(keep).filter_map(|(dot, keep)| keep.then_some(*dot)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_points_are_thinned_out_and_extremes_are_kept() {
        let mut dots: Vec<Dot> = (0..200_000u32)
            .map(|at| {
                let noise = f64::from(at.wrapping_mul(2_654_435_761) >> 16) / 65_536.0;
                Dot { x: f64::from(at % 1000), y: 100.0 + 200.0 * noise, series: (at % 3) as usize }
            })
            .collect();
        // Each extreme is the second point in its cell; the first point of a cell is always kept.
        dots.push(Dot { x: 500.4, y: 3.5, series: 1 });
        dots.push(Dot { x: 500.4, y: 3.25, series: 1 });
        dots.push(Dot { x: 501.0, y: 399.25, series: 2 });
        dots.push(Dot { x: 501.0, y: 399.75, series: 2 });
        let kept = thin(&dots, 30_000);
        assert!(kept.len() <= 30_000, "{}", kept.len());
        for extreme in [3.25, 399.75] {
            assert!(kept.iter().any(|dot| dot.y == extreme), "{extreme}");
        }
        for series in 0..3 {
            assert!(kept.iter().any(|dot| dot.series == series));
        }
    }

    #[test]
    fn few_points_are_all_kept() {
        let dots: Vec<Dot> = (0..50).map(|at| Dot { x: f64::from(at) * 3.0, y: 1.0, series: 0 }).collect();
        assert_eq!(thin(&dots, 100), dots);
    }
}
