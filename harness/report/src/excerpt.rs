//! The operations of a long history that the report shows one by one: those that findings cite, and those on failing keys.

use std::collections::{BTreeSet, HashSet};

use ordalia_history::Operation;
use ordalia_history::verdict::{
    KeyVisualization, LinearizabilityVisualization, OperationSource, TestVerdict, Verdict,
};

use crate::load::LoadedRun;
use crate::{format, violation};

/// The maximum number of failing keys rendered for a long history.
const MAX_KEYS: usize = 20;

/// The operations on the first failing keys of a history.
#[derive(Debug)]
pub(crate) struct Excerpt {
    /// The operations, in order of invocation.
    pub operations: Vec<Operation>,
    /// The number of keys that they are about.
    keys: usize,
}

impl Excerpt {
    /// Removes all but the first failing keys from the visualization, and makes its positions refer to the excerpt.
    pub fn from_failing_keys(
        visualization: &mut LinearizabilityVisualization,
        history: &dyn OperationSource,
    ) -> Self {
        let keys = &mut visualization.keys;
        let invocations = std::mem::take(&mut visualization.invocations);
        keys.retain(|key| key.verdict == Verdict::Invalid && key.stuck.is_some());
        keys.sort_by_key(|key| (key.minimal.is_empty(), key.failure.is_none(), key.stuck));
        keys.truncate(MAX_KEYS);
        keys.shrink_to_fit();

        let names: HashSet<_> = keys.iter().map(|key| &key.key).collect();
        let mut operations = Vec::new();
        let mut positions = Vec::new();
        let mut at = 0;
        history.each(&mut |operation| {
            if operation.is_client() && names.contains(&operation.key) {
                let position = if invocations.is_empty() {
                    Ok(at)
                } else {
                    invocations.binary_search(&operation.invoke_index)
                };
                if position.is_ok() {
                    operations.push(operation.clone());
                }
                positions.extend(position);
            }
            at += 1;
        });
        for key in keys.iter_mut() {
            renumber(key, &positions);
        }
        Self { operations, keys: keys.len() }
    }
}

/// Replaces each position by its place in `positions`. One that is not there names no operation afterwards.
fn renumber(key: &mut KeyVisualization, positions: &[usize]) {
    let lists = key.order.iter_mut().chain(&mut key.core).chain(&mut key.minimal);
    let setter = key.failure.as_mut().and_then(|failure| failure.setter.as_mut());
    for at in lists.chain(&mut key.stuck).chain(setter).chain(key.shown.iter_mut().map(|(at, _)| at)) {
        *at = positions.binary_search(at).unwrap_or(positions.len());
    }
}

/// Returns the linearizability page's title, which indicates whether it shows only an excerpt.
pub(crate) fn title(loaded: &LoadedRun) -> String {
    let title = loaded.title();
    let Some(excerpt) = &loaded.excerpt else { return title };
    let total = format::many(loaded.history.operation_count(), "operation");
    format!("{title} · {} out of a history of {total}", format::many(excerpt.keys, "failing key"))
}

/// The operations that the violations in a verdict cite, in order of invocation.
pub(crate) fn cited(verdict: Option<&TestVerdict>, history: &dyn OperationSource) -> Vec<Operation> {
    let mut indices = BTreeSet::new();
    for (name, judgement) in verdict.iter().flat_map(|verdict| &verdict.checkers) {
        for facts in judgement.findings.iter().map(|finding| &finding.facts) {
            indices.extend(facts.operations.iter().chain(&facts.wrong));
        }
        if name == violation::CHECKER {
            indices.extend(violation::cited(judgement));
        }
    }
    let mut operations = Vec::new();
    history.each(&mut |operation| {
        if indices.contains(&operation.invoke_index) {
            operations.push(operation.clone());
        }
    });
    operations
}
