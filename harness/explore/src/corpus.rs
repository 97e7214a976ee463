//! One moment for each behaviour, and the choice among them.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::distr::Distribution;
use rand::distr::weighted::WeightedIndex;
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use crate::{Moment, Observation, Path, Point, Root};

/// The most behaviours that are kept. This bounds the memory and the file of a search.
pub(crate) const MAX_BEHAVIOURS: usize = 10_000;

/// The most points of a path.
const MAX_POINTS: usize = 8;

/// The usual length of a continuation with the final phase of its test, in milliseconds.
const CONTINUATION_MS: f64 = 4_000.0;

/// How much the rarity of a behaviour counts. With 1, a common moment such as a vote would hardly ever get a branch.
const RARITY_EXPONENT: f64 = 0.6;

/// What is known about one behaviour.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Entry {
    /// The number of tests that have shown it.
    tests: u32,
    /// The number of branches from its moments.
    branches: u32,
    /// `None` if no test that has shown it can be continued.
    origin: Option<Origin>,
}

/// How to return to a behaviour.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Origin {
    path: Path,
    moment: Moment,
    /// The expected effort of a branch.
    cost: u64,
    /// The number of branches from the root of the path. All origins with that root have the same number.
    root_branches: u32,
}

/// The behaviours of all tests so far.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Corpus {
    entries: BTreeMap<u64, Entry>,
}

impl Corpus {
    pub fn behaviours(&self) -> usize {
        self.entries.len()
    }

    /// The number of behaviours that only one test has shown.
    pub fn singletons(&self) -> usize {
        self.entries.values().filter(|entry| entry.tests == 1).count()
    }

    /// Adds the behaviours of a test, whose run has taken `effort_per_ms` for each millisecond of its time.
    pub fn add(&mut self, path: &Path, observation: &Observation, effort_per_ms: f64, rng: &mut ChaCha8Rng) {
        let sibling = self.origins().find(|origin| origin.path.root == path.root);
        let root_branches = sibling.map_or(0, |origin| origin.root_branches);

        for (&behaviour, &moment) in &observation.moments {
            if self.entries.len() >= MAX_BEHAVIOURS && !self.entries.contains_key(&behaviour) {
                continue;
            }
            let entry =
                self.entries.entry(behaviour).or_insert(Entry { tests: 0, branches: 0, origin: None });
            entry.tests = entry.tests.saturating_add(1);
            if path.points.len() >= MAX_POINTS {
                continue;
            }

            // A bug may need other settings than the first test had, so new origins often replace old ones, the cheaper ones more
            // often.
            let cost = ((effort_per_ms * (f64::from(moment.at_ms) + CONTINUATION_MS)) as u64).max(1);
            let saving = entry.origin.as_ref().map_or(f64::MAX, |old| old.cost as f64 / cost as f64);
            if rng.random_bool((0.5 * saving * saving).min(1.0)) {
                entry.origin = Some(Origin { path: path.clone(), moment, cost, root_branches });
            }
        }
    }

    /// Drops all moments of a root. After a finding, its other branches would only repeat that finding.
    pub fn forget(&mut self, root: Root) {
        for entry in self.entries.values_mut() {
            entry.origin.take_if(|origin| origin.path.root == root);
        }
    }

    /// Chooses a moment, and returns a test that branches there. `None` if there is no moment.
    pub fn branch(&mut self, rng: &mut ChaCha8Rng) -> Option<Path> {
        let weights = WeightedIndex::new(self.entries.values().map(Entry::weight)).ok()?;
        let entry = self.entries.values_mut().nth(weights.sample(rng))?;
        entry.branches = entry.branches.saturating_add(1);
        let origin = entry.origin.as_ref()?;
        let mut path = origin.path.clone();
        path.points.push(Point { moment: origin.moment, seed: rng.random() });

        for origin in self.entries.values_mut().filter_map(|entry| entry.origin.as_mut()) {
            if origin.path.root == path.root {
                origin.root_branches = origin.root_branches.saturating_add(1);
            }
        }
        Some(path)
    }

    fn origins(&self) -> impl Iterator<Item = &Origin> {
        self.entries.values().filter_map(|entry| entry.origin.as_ref())
    }
}

impl Entry {
    /// A moment is chosen more often if its behaviour is rare, if it is cheap to return to, and if its root has had few branches.
    /// Without the last rule, one cheap root soon has all moments, and the search stays with its settings.
    fn weight(&self) -> f64 {
        let Some(origin) = &self.origin else { return 0.0 };
        let visits = f64::from(self.tests.max(1)).powf(RARITY_EXPONENT) + 2.0 * f64::from(self.branches);
        let crowding = 3.0 + f64::from(origin.root_branches);
        let cost = (origin.cost.max(1) as f64).powf(0.7);
        1.0 / (visits * crowding * cost)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use ordalia_node::NodeId;
    use rand::SeedableRng;

    use super::*;

    /// A run with these behaviours. The time of each is its number.
    pub fn observation(behaviours: impl IntoIterator<Item = u32>) -> Observation {
        let moment =
            |at_ms| Moment { at_ms, suspect: NodeId::new(1), peer: None, leader: None, first_leader: None };
        Observation {
            moments: behaviours.into_iter().map(|number| (number.into(), moment(number))).collect(),
        }
    }

    fn rng() -> ChaCha8Rng {
        ChaCha8Rng::seed_from_u64(1)
    }

    /// How many of 20 branches have this root.
    fn branches_from(corpus: &mut Corpus, seed: u64) -> usize {
        let mut rng = rng();
        let paths = (0..20).filter_map(|_| corpus.branch(&mut rng));
        paths.filter(|path| path.root == Root::Seed(seed)).count()
    }

    #[test]
    fn a_rare_behaviour_is_chosen_more_often() {
        let mut corpus = Corpus::default();
        for _ in 0..100_000 {
            corpus.add(&Path::plain(1), &observation([1]), 1.0, &mut rng());
        }
        corpus.add(&Path::plain(2), &observation([2]), 1.0, &mut rng());
        assert!(branches_from(&mut corpus, 2) >= 15);
    }

    #[test]
    fn a_cheap_moment_is_chosen_more_often() {
        let mut corpus = Corpus::default();
        corpus.add(&Path::plain(1), &observation([1]), 100_000.0, &mut rng());
        corpus.add(&Path::plain(2), &observation([2]), 1.0, &mut rng());
        assert!(branches_from(&mut corpus, 2) >= 15);
    }

    #[test]
    fn a_forgotten_root_has_no_branches() {
        let mut corpus = Corpus::default();
        corpus.add(&Path::plain(1), &observation([1]), 1.0, &mut rng());
        corpus.forget(Root::Seed(1));
        assert_eq!(corpus.branch(&mut rng()), None);
    }

    #[test]
    fn the_number_of_behaviours_is_bounded() {
        let mut corpus = Corpus::default();
        corpus.add(&Path::plain(1), &observation(0..2 * MAX_BEHAVIOURS as u32), 1.0, &mut rng());
        assert_eq!(corpus.behaviours(), MAX_BEHAVIOURS);
    }

    #[test]
    fn the_length_of_paths_is_bounded() {
        let mut corpus = Corpus::default();
        let mut path = Path::plain(1);
        let mut rng = rng();
        for behaviour in 0..200 {
            corpus.add(&path, &observation([behaviour]), 1.0, &mut rng);
            path = corpus.branch(&mut rng).unwrap();
            assert!(path.points.len() <= MAX_POINTS);
        }
    }
}
