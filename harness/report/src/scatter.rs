//! Thins a scatter plot by drawing only one of any coincident points.

use std::collections::{BTreeMap, HashMap, HashSet};

use ordalia_history::{Name, Operation, Outcome};

use crate::quantiles::{Basis, Sample, sample};

/// The outcomes, in the order of their series.
pub(crate) const OUTCOMES: [Outcome; 3] = [Outcome::Ok, Outcome::Fail, Outcome::Info];

/// The spots of a long run: the number of columns, and the number of rows in which the latency doubles. A spot is about as
/// large as a dot.
const COLUMNS: u64 = 400;
const ROWS_PER_DOUBLING: f64 = 12.0;

/// The completed operations of a run, by name and outcome.
#[derive(Debug, Default)]
pub(crate) struct Points {
    /// The width of a spot in nanoseconds; `None` if every operation is kept.
    spot_ns: Option<u64>,
    by_name: BTreeMap<Name, [Series; OUTCOMES.len()]>,
    /// The number of completed operations, whether they are kept or not.
    pub count: usize,
}

#[derive(Debug, Default)]
struct Series {
    samples: Vec<Sample>,
    /// The position of the sample of each spot, by column and row.
    spots: HashMap<(u16, u16), usize>,
}

impl Points {
    /// Keeps only the slowest operation of each name and outcome on each spot, so no outlier and no lone failure is lost.
    pub(crate) fn one_per_spot(end_ns: u64) -> Self {
        Self { spot_ns: Some(end_ns / COLUMNS + 1), ..Self::default() }
    }

    pub(crate) fn add(&mut self, operation: &Operation) {
        let Some(sample) = sample(operation, Basis::Invocation) else { return };
        self.count += 1;
        let outcome = OUTCOMES.iter().position(|outcome| *outcome == operation.outcome).unwrap_or(0);
        let Series { samples, spots } = &mut self.by_name.entry(operation.f.clone()).or_default()[outcome];
        let row = || ((sample.latency_ns as f64).log2() * ROWS_PER_DOUBLING) as u16;
        let spot = self.spot_ns.map(|spot_ns| ((sample.at_ns / spot_ns) as u16, row()));
        let at = spot.map_or(samples.len(), |spot| *spots.entry(spot).or_insert(samples.len()));
        match samples.get_mut(at) {
            Some(kept) if kept.latency_ns < sample.latency_ns => *kept = sample,
            Some(_) => {}
            None => samples.push(sample),
        }
    }

    /// The operations of this name that were kept, each with the position of its outcome in [`OUTCOMES`].
    pub(crate) fn samples<'a>(&'a self, f: &str) -> impl Iterator<Item = (usize, Sample)> + Clone + use<'a> {
        let by_outcome = self.by_name.get(f).into_iter().flatten().enumerate();
        by_outcome.flat_map(|(outcome, series)| series.samples.iter().map(move |sample| (outcome, *sample)))
    }
}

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
/// column. The cells grow until at most `max_dots` points are left, but not beyond 12 pixels.
pub(crate) fn thin(dots: &[Dot], max_dots: usize) -> Vec<Dot> {
    let mut kept = Vec::new();
    for cell in [1.0, 1.5, 2.0, 3.0, 4.0, 6.0, 8.0, 12.0] {
        kept = in_cells(dots, cell);
        if kept.len() <= max_dots {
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
    use ordalia_history::{Process, Value};

    use super::*;

    #[test]
    fn a_long_run_keeps_few_points_with_the_outlier_and_the_lone_failure() {
        let mut points = Points::one_per_spot(20_000);
        for at in 0..20_000 {
            let latency_ns = match at {
                7_777 => 1_000_001,
                7_776 | 7_778 => 1_000_000,
                _ => 1_000 + at % 50,
            };
            points.add(&Operation {
                process: Process::Client(0),
                f: "read".into(),
                key: None,
                input: Value::Null,
                output: Value::Null,
                outcome: if at == 500 { Outcome::Fail } else { Outcome::Ok },
                error: None,
                node: None,
                invoked_ns: at,
                intended_ns: None,
                completed_ns: Some(at + latency_ns),
                invoke_index: 0,
                complete_index: None,
            });
        }
        let kept: Vec<_> = points.samples("read").collect();
        assert!(kept.len() < 1_000 && points.count == 20_000, "{}", kept.len());
        assert!(kept.contains(&(0, Sample { at_ns: 7_777, latency_ns: 1_000_001 })));
        assert!(kept.contains(&(1, Sample { at_ns: 500, latency_ns: 1_000 })));
    }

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
