//! Range scans. A scan is served like a single-key read, so it has the same freshness guarantees, and all of its
//! rows come from the same state.

use std::collections::BTreeMap;

use ordalia_node::{Key, Value};
use ordalia_vocabulary::scan::{Row, Scan};
use serde::{Deserialize, Serialize};

ordalia_node::bugs! {
    TornScan = "torn-scan", "the contacted node reads the first rows of a scan immediately, and the leader reads the rest \
         later";
}

/// The number of rows that the `torn-scan` bug reads early.
const FIRST_PAGE: usize = 2;

/// A range scan, as submitted to the state machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RangeQuery {
    /// Rows already read by the node that received the request. Empty unless `torn-scan` is enabled.
    first_page: Vec<Row>,
    /// The range that remains to be read.
    rest: Scan,
}

impl RangeQuery {
    /// Builds the query for a scan. `state` is the receiving node's local state.
    pub(crate) fn new(scan: Scan, state: &BTreeMap<Key, Value>, bugs: Bugs) -> Self {
        if !bugs.has(Bug::TornScan) {
            return Self { first_page: Vec::new(), rest: scan };
        }
        let mut first_page = scan.rows(state);
        let Some((next_key, _)) = first_page.get(FIRST_PAGE).cloned() else {
            return Self { first_page: Vec::new(), rest: scan };
        };
        first_page.truncate(FIRST_PAGE);
        Self { first_page, rest: Scan { start_key: next_key, end_key: scan.end_key } }
    }

    /// Executes the scan against `state`.
    pub(crate) fn rows(&self, state: &BTreeMap<Key, Value>) -> Vec<Row> {
        let mut rows = self.first_page.clone();
        rows.extend(self.rest.rows(state));
        rows
    }
}
