//! Checks that the persistent state in Figure 2 is stored before any message that depends on it is sent.

use ordalia_node::{Effect, InvariantInfo, InvariantViolation, NodeId};

use super::step::{State, Step};
use crate::message::{AppendResponse, AppendResult, Message};
use crate::{Record, StateMachine};

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "persist-before-send",
    source: "Raft, Figure 2",
    about: "the term, vote and log are written to stable storage before a node responds",
    otherwise: "a node breaks its promises after a crash",
};

/// The node's durable state, reconstructed from the records that it has persisted.
#[derive(Debug, Default)]
pub(super) struct Disk {
    /// The current term and vote.
    hard: (u64, Option<NodeId>),
    /// The last entry's index and term.
    end: (u64, u64),
    snapshot: u64,
}

impl Disk {
    pub fn new(state: &State) -> Self {
        Self { hard: (state.term, state.vote), end: (state.last, state.last_term), snapshot: state.snapshot }
    }

    pub fn check<S: StateMachine>(&mut self, step: &Step<'_, S>) -> Result<(), InvariantViolation> {
        for effect in step.effects {
            match effect {
                Effect::Persist(record) => self.store(record),
                Effect::Snapshot { records, .. } => {
                    *self = Self { snapshot: step.after.snapshot, ..Self::default() };
                    for record in records {
                        self.store(record);
                    }
                }
                Effect::Send { to, message } => self.check_message(step.raft.id, *to, message)?,
                _ => {}
            }
        }
        let memory = Self::new(&step.after);
        ensure!(INFO, self.hard == memory.hard, "did not store term {} and its vote", memory.hard.0);
        ensure!(INFO, self.end == memory.end, "did not store its log, which ends at {}", memory.end.0);
        ensure!(INFO, self.snapshot == memory.snapshot, "did not store its snapshot at {}", memory.snapshot);
        Ok(())
    }

    fn store<C>(&mut self, record: &Record<C>) {
        match record {
            Record::HardState { term, vote } => self.hard = (*term, *vote),
            Record::Base { index, term } => self.end = (*index, *term),
            Record::Entries { first, entries } => {
                let ends = (*first..).zip(entries).map(|(index, entry)| (index, entry.term));
                self.end = ends.last().unwrap_or(self.end);
            }
        }
    }

    fn check_message<S: StateMachine>(
        &self,
        id: NodeId,
        to: NodeId,
        message: &Message<S>,
    ) -> Result<(), InvariantViolation> {
        match message {
            Message::RequestVote(request) if !request.pre => {
                ensure!(
                    INFO,
                    self.hard == (request.term, Some(id)),
                    "requested votes before storing its own"
                );
            }
            Message::VoteResponse(vote) if vote.granted && !vote.pre => {
                ensure!(INFO, self.hard == (vote.term, Some(to)), "sent its vote before storing it");
            }
            Message::AppendResponse(AppendResponse { result: AppendResult::Match(index), .. }) => {
                ensure!(INFO, self.end.0 >= *index, "acknowledged entry {index} before storing it");
            }
            _ => {}
        }
        Ok(())
    }
}
