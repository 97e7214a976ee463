//! Deletes old rounds.
//!
//! Recent rounds are retained because a sensor needs a round's znode in order to count its pass through that
//! round's barrier, and it may be partitioned for several rounds before it can do so. Each older round is deleted
//! together with its children in one `multi`. A failed deletion is retried after the next release.

use ordalia_coordination::client::{CallId, SessionEvent};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, WriteOp};

use crate::paths;
use crate::sensor::Cx;

/// The number of released rounds to retain. A sensor that is disconnected for more rounds than this can no longer
/// count its last pass through the barrier.
const RETAINED_ROUNDS: u64 = 64;
/// The maximum number of children to delete in one `multi`.
const MAX_DELETES_PER_MULTI: usize = 500;

/// Deletes old rounds in the background after each release.
#[derive(Debug, Default)]
pub(super) struct Cleanup {
    limit: u64,
    fence: Vec<WriteOp>,
    /// The rounds to delete, with the oldest last.
    due: Vec<u64>,
    listing_rounds: Option<CallId>,
    /// The round whose children are being listed.
    listing_children: Option<(CallId, u64)>,
    /// The round being deleted, and whether it has more children than fit in this `multi`.
    removing: Option<(CallId, u64, bool)>,
}

impl Cleanup {
    /// Starts deleting old rounds, unless a previous cleanup is still running.
    pub fn begin(&mut self, released: u64, fence: Vec<WriteOp>, cx: &mut Cx<'_>) {
        if self.listing_rounds.is_some() || self.listing_children.is_some() || self.removing.is_some() {
            return;
        }
        self.limit = released.saturating_sub(RETAINED_ROUNDS);
        self.fence = fence;
        self.listing_rounds = Some(children(paths::ROUNDS.to_owned(), cx));
    }

    /// Processes a session event.
    pub fn on(&mut self, event: &SessionEvent, cx: &mut Cx<'_>) {
        if let Some(result) = event.response_to(self.listing_rounds) {
            // Got the list of rounds. Queue the ones that are old enough.
            self.listing_rounds = None;
            let Ok(CoordinationResponse::Listing { names, .. }) = result else { return };
            let numbers = names.iter().filter_map(|name| name.parse::<u64>().ok());
            self.due = numbers.filter(|number| *number <= self.limit).collect();
            self.due.sort_unstable_by(|a, b| b.cmp(a));
            self.next(cx);
        } else if let Some((call, round)) = self.listing_children
            && let Some(result) = event.response_to(Some(call))
        {
            // Got the round's children, so delete them.
            self.listing_children = None;
            match result {
                Ok(CoordinationResponse::Listing { names, .. }) => self.remove(round, names, cx),
                _ => self.next(cx),
            }
        } else if let Some((call, round, has_more_children)) = self.removing
            && let Some(result) = event.response_to(Some(call))
        {
            // A deletion has finished. Requeue the round if it had too many children for one `multi`.
            self.removing = None;
            if has_more_children && result.is_ok() {
                self.due.push(round);
            }
            self.next(cx);
        }
    }

    fn next(&mut self, cx: &mut Cx<'_>) {
        if let Some(round) = self.due.pop() {
            self.listing_children = Some((children(paths::round(round), cx), round));
        }
    }

    fn remove(&mut self, round: u64, names: &[String], cx: &mut Cx<'_>) {
        let directory = paths::round(round);
        let remove = |path| WriteOp::Remove { path, version: None };
        let mut ops = self.fence.clone();
        ops.extend(
            names.iter().take(MAX_DELETES_PER_MULTI).map(|name| remove(format!("{directory}/{name}"))),
        );
        let has_more_children = names.len() > MAX_DELETES_PER_MULTI;
        if !has_more_children {
            ops.push(remove(directory));
        }
        let call = cx.session.ask(CoordinationRequest::Multi { ops, session: None, seq: None });
        self.removing = Some((call, round, has_more_children));
    }
}

fn children(path: String, cx: &mut Cx<'_>) -> CallId {
    cx.session.ask(CoordinationRequest::Children { path, watch: None, session: None })
}
