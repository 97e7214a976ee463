//! What a run has shown of a system, as far as it can be seen from outside.
//!
//! As in Mallory (Meng et al. 2023), a test is worth repeating if it made the system do something new. Mallory instruments the
//! code. Here the sources are those that every system has: the lines of its logs, and the status of its nodes.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::{NodeId, Status};
use ordalia_store::record::{RunDirectory, StatusSample, each_json_line, each_line};

/// The words of a line that tell it from others. What follows them is mostly data.
const WORDS: usize = 10;

/// The checksums of the kinds of lines in the logs of a run, and of the changes of its cluster.
pub(super) fn features(run: &RunDirectory, nodes: u16) -> BTreeSet<u32> {
    let mut features = BTreeSet::new();
    // Features only steer the search, so a file that cannot be read has none.
    for node in NodeId::all(nodes) {
        let _ = each_line(&run.node(node).join("log"), |_, line| {
            features.insert(kind_of_line(line));
            Ok(())
        });
    }
    let mut statuses = BTreeMap::new();
    let mut before = String::new();
    let _ = each_json_line(&run.status(), "a status", |StatusSample { node, status, .. }| {
        statuses.insert(node, status);
        // All nodes are polled in each round.
        if node.number() == nodes {
            let now = shape(&statuses);
            features.insert(crc32fast::hash(format!("{before} {now}").as_bytes()));
            before = now;
        }
    });
    features
}

/// The checksum of the first words without digits. Those with digits are times, numbers and names.
fn kind_of_line(line: &[u8]) -> u32 {
    let words = line
        .split(|byte| !byte.is_ascii_alphanumeric())
        .filter(|word| word.len() > 2 && word.iter().all(u8::is_ascii_alphabetic));
    crc32fast::hash(&words.take(WORDS).collect::<Vec<_>>().join(&b' '))
}

/// The roles of the nodes and which of them are in an old term, without their names and numbers.
fn shape(statuses: &BTreeMap<NodeId, Option<Status>>) -> String {
    let latest = statuses.values().flatten().filter_map(|status| status.term).max();
    let of_node = |status: &Option<Status>| match status {
        Some(status) if status.term.is_some() && status.term < latest => format!("old-{}", status.role),
        Some(status) => status.role.clone(),
        None => "silent".to_owned(),
    };
    let mut roles = Vec::from_iter(statuses.values().map(of_node));
    roles.sort();
    roles.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_that_differ_only_in_numbers_and_names_are_of_one_kind() {
        let kind = |line: &str| kind_of_line(line.as_bytes());
        assert_eq!(
            kind("12:00:01 8e9e05c5 became leader at term 2"),
            kind("12:07:59 a41f9e70 became leader at term 13")
        );
        assert_ne!(kind("n1 became leader at term 2"), kind("n1 became candidate at term 2"));
    }

    #[test]
    fn a_cluster_has_the_same_shape_whoever_leads() {
        let shape = |nodes: [(&str, u64); 2]| {
            let statuses = nodes.map(|(role, term)| Some(Status { term: Some(term), ..Status::new(role) }));
            shape(&NodeId::all(2).into_iter().zip(statuses).collect())
        };
        assert_eq!(shape([("leader", 2), ("follower", 2)]), shape([("follower", 7), ("leader", 7)]));
        assert_eq!(shape([("leader", 2), ("leader", 3)]), "leader,old-leader");
    }
}
