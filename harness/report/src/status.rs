//! Reads a run's status samples. A long run has millions, nearly all identical to their predecessor.

use std::collections::BTreeMap;

use ordalia_node::{NodeId, Status};
use ordalia_store::record::{ConfinedPath, RecordError, StatusSample, each_json_line};

/// The maximum number of changes to read (about 150 MB).
const MAX_CHANGES: usize = 1_000_000;

/// The samples of a file that the report shows, in their order: those with a new role or term of a node, and the last ones.
pub(crate) fn changes(path: &ConfinedPath) -> Result<Vec<StatusSample>, RecordError> {
    let mut changes = Changes::default();
    each_json_line(path, "a node's status", |sample| changes.add(sample))?;
    if changes.kept.len() > MAX_CHANGES {
        let expected = format!("at most {MAX_CHANGES} role or term changes");
        return Err(RecordError::TooLarge { path: path.path().to_owned(), expected });
    }
    Ok(changes.finish())
}

/// A sample with its position in the file.
type NumberedSample = (usize, StatusSample);

#[derive(Default)]
struct Changes {
    count: usize,
    /// The samples that show a change, without the other fields of their status.
    kept: Vec<NumberedSample>,
    /// The last sample of each node.
    last: BTreeMap<NodeId, NumberedSample>,
    /// The last response from each node that has since gone silent.
    last_responses: BTreeMap<NodeId, NumberedSample>,
}

impl Changes {
    fn add(&mut self, sample: StatusSample) {
        let node = sample.node;
        let before = self.last.remove(&sample.node);
        if before.as_ref().is_none_or(|(_, before)| state(before) != state(&sample))
            && self.kept.len() <= MAX_CHANGES
        {
            let status = state(&sample).map(|(role, term)| Status { term, ..Status::new(role) });
            self.kept.push((self.count, StatusSample { time: sample.time, node, status, pid: None }));
        }
        if sample.status.is_some() {
            self.last_responses.remove(&node);
        } else if let Some(response) = before.filter(|(_, before)| before.status.is_some()) {
            self.last_responses.insert(node, response);
        }
        self.last.insert(node, (self.count, sample));
        self.count += 1;
    }

    fn finish(mut self) -> Vec<StatusSample> {
        self.kept.extend(self.last_responses.into_values().chain(self.last.into_values()));
        // The sort is stable, so a whole sample comes after its short form.
        self.kept.sort_by_key(|(at, _)| *at);
        self.kept.into_iter().map(|(_, sample)| sample).collect()
    }
}

/// Returns the role and term, or `None` if the node did not respond.
fn state(sample: &StatusSample) -> Option<(&str, Option<u64>)> {
    sample.status.as_ref().map(|status| (status.role.as_str(), status.term))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_are_kept_and_the_last_response_keeps_its_fields() {
        let terms = [Some(1), Some(1), None, None, Some(1), Some(2), Some(2), Some(2), None, None, None];
        let mut changes = Changes::default();
        for (time, term) in (0..).zip(terms) {
            let status = term.map(|_| Status { term, ..Status::new("leader").with("commit_index", time) });
            changes.add(StatusSample { time, node: NodeId::new(1), status, pid: None });
        }
        let fields = |sample: StatusSample| (sample.time, sample.status.map(|status| status.fields.len()));
        let kept: Vec<_> = changes.finish().into_iter().map(fields).collect();
        assert_eq!(
            kept,
            [(0, Some(0)), (2, None), (4, Some(0)), (5, Some(0)), (7, Some(1)), (8, None), (10, None)]
        );
    }
}
