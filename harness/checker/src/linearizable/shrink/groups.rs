//! Shrinks by leaving out whole groups of operations that share values.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::super::{Model, OperationDependency, ValueId};
use super::{Trial, minimal};

/// The pieces that remain after all unnecessary groups are left out.
pub(super) fn without_groups<M: Model>(trial: &Trial<'_, M>, stuck: usize) -> Vec<usize> {
    let all_pieces: Vec<usize> = (0..trial.pieces.pieces.len()).collect();
    let link = |at: &usize| {
        let piece = trial.piece(*at);
        Link {
            dependency: &piece.dependency,
            observation: piece.observation,
            distance: trial.distance(*at, stuck),
        }
    };
    let links: Vec<Link<'_>> = all_pieces.iter().map(link).collect();
    let suspects = || [trial.suspects(&all_pieces), vec![stuck]].concat();
    let Some(groups) = Groups::from_links(&links, &suspects) else { return all_pieces };
    let every: Vec<usize> = (0..groups.members.len()).collect();
    // Operations that observe all values must be left out first.
    let unswept = groups.assemble(&links, &every);
    if unswept.len() < all_pieces.len() && !matches!(trial.fails(&unswept), Ok(true)) {
        return all_pieces;
    }
    let needed = minimal(every.len(), &mut |few| trial.fails(&groups.assemble(&links, few)));
    groups.assemble(&links, &needed)
}

/// What grouping needs of a piece. It is the same for all models, so grouping is compiled once.
struct Link<'a> {
    dependency: &'a OperationDependency,
    observation: bool,
    /// The number of events between the piece and the failure.
    distance: u64,
}

/// The mutators, grouped such that no two groups share a value.
struct Groups {
    /// The pieces of each group. The groups that are most likely needed come first.
    members: Vec<Vec<usize>>,
    /// The group that each value belongs to.
    of_value: HashMap<ValueId, usize>,
    /// The pieces that are never left out.
    always: Vec<usize>,
}

impl Groups {
    /// `None` if an operation depends on all others.
    fn from_links(links: &[Link<'_>], suspects: &dyn Fn() -> Vec<usize>) -> Option<Self> {
        let mutators = (0..links.len()).filter(|at| !links[*at].observation);
        let (always, mutators): (Vec<usize>, Vec<usize>) =
            mutators.partition(|at| *links[*at].dependency == OperationDependency::Kept);
        let mut joined = UnionFind((0..mutators.len()).collect());
        let mut first: HashMap<ValueId, usize> = HashMap::new();
        for (number, at) in mutators.iter().enumerate() {
            let OperationDependency::Values(values) = links[*at].dependency else { return None };
            for value in values {
                joined.join(number, *first.entry(*value).or_insert(number));
            }
        }
        let mut groups: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (number, at) in mutators.iter().enumerate() {
            groups.entry(joined.root(number)).or_default().push(*at);
        }
        Some(Self { always, ..Self::ranked(links, &suspects(), groups.into_values().collect()) })
    }

    /// Sorts the groups in `members`: first those that share a value with a suspect, then by distance from the failure. The
    /// order matters because `minimal` looks for the shortest prefix that fails. The result has an empty `always`.
    ///
    /// `suspects` are the stuck piece and those that a decision procedure names as the reason. Like the pieces in `members`,
    /// they are positions in `links`.
    fn ranked(links: &[Link<'_>], suspects: &[usize], mut members: Vec<Vec<usize>>) -> Self {
        let spoken_of: HashSet<&ValueId> =
            suspects.iter().flat_map(|at| named(links[*at].dependency)).collect();
        members.sort_by_cached_key(|group| {
            let values = || group.iter().flat_map(|at| named(links[*at].dependency));
            let unspoken = !values().any(|value| spoken_of.contains(value));
            (unspoken, group.iter().map(|at| links[*at].distance).min())
        });
        let mut of_value = HashMap::new();
        for (number, group) in members.iter().enumerate() {
            let values = group.iter().flat_map(|at| named(links[*at].dependency));
            of_value.extend(values.map(|value| (*value, number)));
        }
        Self { members, of_value, always: Vec::new() }
    }

    /// The pieces of some groups, and the observations that name no value of the other groups.
    fn assemble(&self, links: &[Link<'_>], few: &[usize]) -> Vec<usize> {
        let mut stays = vec![false; self.members.len()];
        for group in few {
            stays[*group] = true;
        }
        let stays = |value: &ValueId| self.of_value.get(value).is_none_or(|group| stays[*group]);
        let observes = |at: &usize| {
            links[*at].observation
                && matches!(links[*at].dependency, OperationDependency::Values(values) if values.iter().all(stays))
        };
        let mut kept: Vec<usize> = (0..links.len()).filter(observes).collect();
        kept.extend(few.iter().flat_map(|group| &self.members[*group]));
        kept.extend(&self.always);
        kept.sort_unstable();
        kept
    }
}

/// The values that a dependency names.
fn named(dependency: &OperationDependency) -> &[ValueId] {
    match dependency {
        OperationDependency::Values(values) => values,
        OperationDependency::All | OperationDependency::AllValues | OperationDependency::Kept => &[],
    }
}

/// Union-find: the parent of each element; a root is its own parent.
struct UnionFind(Vec<usize>);

impl UnionFind {
    fn root(&mut self, mut at: usize) -> usize {
        while self.0[at] != at {
            self.0[at] = self.0[self.0[at]];
            at = self.0[at];
        }
        at
    }

    fn join(&mut self, left: usize, right: usize) {
        let left = self.root(left);
        let right = self.root(right);
        self.0[left.max(right)] = left.min(right);
    }
}
