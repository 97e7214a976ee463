//! Client sessions, which provide exactly-once semantics by caching each command's response in the replicated state
//! (Ongaro's dissertation §6.3).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::StateMachine;
use crate::message::{Proposal, SessionId};
use crate::settings::MAX_SESSIONS;

/// The responses that one session may still need.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Session<R> {
    id: SessionId,
    /// The lowest sequence number that the client is still waiting for. Lower numbers are late duplicates.
    oldest: u64,
    /// The log index of the session's last command, for LRU eviction.
    used: u64,
    responses: Vec<(u64, R)>,
}

/// The table of client sessions.
///
/// The table is bounded. A new session evicts the least recently used one in log order, so all nodes evict the same
/// session. If an evicted session's node later retried a command, the command would be applied twice. Each session
/// is one incarnation of one node, so this can happen only if nodes restart about `MAX_SESSIONS` times while a
/// single request is pending.
#[derive(Clone, Debug, PartialEq)]
pub struct Sessions<R> {
    /// Sorted by id. There are few, and a list is faster to search than a tree.
    sessions: Vec<Session<R>>,
}

impl<R> Default for Sessions<R> {
    fn default() -> Self {
        Self { sessions: Vec::new() }
    }
}

impl<R: Clone> Sessions<R> {
    /// Applies a command, or returns the cached response if it is a retry. Returns `None` for a late duplicate that
    /// the client is no longer waiting for.
    pub fn apply<S: StateMachine<Response = R>>(
        &mut self,
        proposal: &Proposal<S::Command>,
        index: u64,
        machine: &mut S,
    ) -> Option<R> {
        let session = self.open(proposal.session);
        session.used = index;
        if proposal.oldest > session.oldest {
            session.oldest = proposal.oldest;
            session.responses.retain(|(seq, _)| *seq >= proposal.oldest);
        }
        if proposal.seq < session.oldest {
            return None;
        }
        match session.responses.binary_search_by_key(&proposal.seq, |(seq, _)| *seq) {
            Ok(position) => Some(session.responses[position].1.clone()),
            Err(position) => {
                let response = machine.apply(&proposal.command);
                session.responses.insert(position, (proposal.seq, response.clone()));
                Some(response)
            }
        }
    }

    fn open(&mut self, id: SessionId) -> &mut Session<R> {
        let position = self.position(id).unwrap_or_else(|| {
            if self.sessions.len() >= MAX_SESSIONS
                && let Some(oldest) = (0..self.sessions.len()).min_by_key(|at| self.sessions[*at].used)
            {
                self.sessions.remove(oldest);
            }
            let position = self.sessions.partition_point(|session| session.id < id);
            self.sessions.insert(position, Session { id, oldest: 0, used: 0, responses: Vec::new() });
            position
        });
        &mut self.sessions[position]
    }

    fn position(&self, id: SessionId) -> Option<usize> {
        // A single number is compared without branches.
        let number = |id: SessionId| u128::from(id.node) << 64 | u128::from(id.incarnation);
        self.sessions.binary_search_by_key(&number(id), |session| number(session.id)).ok()
    }

    fn get(&self, id: SessionId) -> Option<&Session<R>> {
        self.sessions.get(self.position(id)?)
    }

    /// Returns whether a command is protected from being applied again, either because its response is cached or
    /// because the client is no longer waiting for it.
    pub(crate) fn has_applied(&self, id: SessionId, seq: u64) -> bool {
        self.get(id).is_some_and(|session| {
            seq < session.oldest || session.responses.binary_search_by_key(&seq, |(seq, _)| *seq).is_ok()
        })
    }

    /// Returns the responses retained for a session.
    pub fn responses(&self, id: SessionId) -> &[(u64, R)] {
        self.get(id).map_or(&[], |session| &session.responses)
    }
}

impl<R: Serialize> Serialize for Sessions<R> {
    fn serialize<T: serde::Serializer>(&self, serializer: T) -> Result<T::Ok, T::Error> {
        serializer.collect_seq(&self.sessions)
    }
}

impl<'de, R: Deserialize<'de>> Deserialize<'de> for Sessions<R> {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut list = Vec::<Session<R>>::deserialize(deserializer)?;
        for session in &mut list {
            session.responses.sort_by_key(|(seq, _)| *seq);
        }
        let by_id = BTreeMap::from_iter(list.into_iter().map(|session| (session.id, session)));
        Ok(Self { sessions: by_id.into_values().collect() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::register::{Register, Response, Swap};

    fn swap(incarnation: u64, seq: u64, oldest: u64, from: u64) -> Proposal<Swap> {
        let command = Swap(from, from + 1);
        Proposal { session: SessionId { node: 1, incarnation }, seq, oldest, command }
    }

    #[test]
    fn retried_command_gets_cached_response() {
        let mut sessions = Sessions::default();
        let mut register = Register::default();
        assert_eq!(sessions.apply(&swap(7, 1, 1, 0), 1, &mut register), Some(Response::Swapped));
        assert_eq!(sessions.apply(&swap(7, 1, 1, 0), 2, &mut register), Some(Response::Swapped));
        assert_eq!(register.0, 1);
        assert_eq!(sessions.apply(&swap(7, 2, 2, 1), 3, &mut register), Some(Response::Swapped));
        assert_eq!(sessions.apply(&swap(7, 1, 1, 0), 4, &mut register), None, "a late duplicate");
        assert_eq!(sessions.apply(&swap(8, 1, 1, 0), 5, &mut register), Some(Response::Is(2)));
    }

    #[test]
    fn least_recently_used_session_is_evicted() {
        let mut sessions = Sessions::default();
        let mut register = Register::default();
        for incarnation in 0..MAX_SESSIONS as u64 {
            sessions.apply(&swap(incarnation, 1, 1, 9), incarnation + 1, &mut register);
        }
        sessions.apply(&swap(0, 1, 1, 9), 5000, &mut register);
        sessions.apply(&swap(9999, 1, 1, 9), 5001, &mut register);
        assert!(sessions.responses(SessionId { node: 1, incarnation: 1 }).is_empty());
        assert_eq!(sessions.responses(SessionId { node: 1, incarnation: 0 }).len(), 1);
        assert_eq!(sessions.sessions.len(), MAX_SESSIONS);
    }

    #[test]
    fn sessions_are_restored_from_json() {
        let mut sessions = Sessions::default();
        let mut register = Register::default();
        sessions.apply(&swap(7, 1, 1, 0), 1, &mut register);
        let text = serde_json::to_string(&sessions).unwrap();
        let mut restored: Sessions<Response> = serde_json::from_str(&text).unwrap();
        assert_eq!(restored.apply(&swap(7, 1, 1, 0), 2, &mut register), Some(Response::Swapped));
        assert_eq!(register.0, 1);
    }
}
