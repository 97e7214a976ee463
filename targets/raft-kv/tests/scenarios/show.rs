//! Formats messages, results and node state for scenario transcripts.

use ordalia_node::{ErrorReply, NodeId};
use ordalia_raft::Raft;
use ordalia_raft::message::{AppendResult, Entry, Message, Op, Outcome};
use ordalia_raft_kv::RaftKvResponse;
use ordalia_raft_kv::kv::{Command, Kv, Query};

pub fn command(command: &Command) -> String {
    match command {
        Command::Write(key, value) => format!("write {key}={value}"),
        Command::Cas(key, from, to, _) => format!("cas {key} {from}->{to}"),
        Command::Txn(_) => "txn".to_owned(),
        Command::Delete(key) => format!("delete {key}"),
    }
}

fn members<'a>(nodes: impl IntoIterator<Item = &'a NodeId>) -> String {
    nodes.into_iter().fold("members".to_owned(), |text, node| format!("{text} {node}"))
}

pub fn entry(entry: &Entry<Command>) -> String {
    let what = match (&entry.proposal, &entry.configuration) {
        (Some(proposal), _) => command(&proposal.command),
        (None, Some(configuration)) => members(&configuration.voters),
        (None, None) => "no-op".to_owned(),
    };
    format!("{what} (t{})", entry.term)
}

pub fn message(message: &Message<Kv>) -> String {
    match message {
        Message::RequestVote(vote) => {
            let kind = if vote.pre { "pre-vote" } else { "request-vote" };
            let why = if vote.transfer { ", by transfer" } else { "" };
            format!("{kind} for t{}, log ends at {} (t{}){why}", vote.term, vote.last_index, vote.last_term)
        }
        Message::VoteResponse(response) => {
            let kind = if response.pre { "pre-vote-response" } else { "vote-response" };
            let granted = if response.granted { "granted" } else { "rejected" };
            format!("{kind} {granted}, t{}", response.term)
        }
        Message::AppendEntries(append) => {
            let entries: Vec<_> = append.entries.iter().map(|one| entry(one)).collect();
            let index = append.prev_index;
            let term = append.prev_term;
            let list = entries.join(", ");
            format!(
                "append-entries t{} after {index} (t{term}): [{list}], commit {}",
                append.term, append.commit
            )
        }
        Message::AppendResponse(response) => match response.result {
            AppendResult::Match(index) => format!("append-response t{}: match up to {index}", response.term),
            AppendResult::Conflict { prev_index, conflict_term, conflict_index } => {
                let term = conflict_term.map_or("no entry there".to_owned(), |term| format!("t{term} there"));
                format!(
                    "append-response t{}: conflict at {prev_index}, {term}, from {conflict_index}",
                    response.term
                )
            }
            AppendResult::Stale => format!("append-response t{}: stale term", response.term),
        },
        Message::Heartbeat(beat) => {
            format!(
                "heartbeat t{} round {}, commit {}",
                beat.term,
                beat.round,
                beat.commit.min(beat.match_index)
            )
        }
        Message::HeartbeatResponse(beat) => format!("heartbeat-response t{} round {}", beat.term, beat.round),
        Message::InstallSnapshot(install) => {
            let done = if install.done { ", last" } else { "" };
            format!(
                "install-snapshot t{} up to {}, from byte {}{done}",
                install.term, install.index, install.offset
            )
        }
        Message::InstallResponse(response) => {
            format!(
                "install-response t{} up to {}, {} bytes received",
                response.term, response.index, response.offset
            )
        }
        Message::TimeoutNow(now) => format!("timeout-now t{}", now.term),
        Message::Forward(forward) => match forward.op.as_ref() {
            Op::Command(what) => format!("forward #{} {}", forward.seq, command(what)),
            Op::Query(Query::Read(key)) => format!("forward #{} read {key}", forward.seq),
            Op::Query(Query::Scan(_)) => format!("forward #{} scan", forward.seq),
            Op::Reconfigure(change) => format!("forward #{} {}", forward.seq, members(&change.members)),
            Op::Transfer(to) => format!("forward #{} transfer to {to:?}", forward.seq),
        },
        Message::Responses(responses) => {
            let one = |(seq, outcome): &(u64, Outcome<_>)| format!("#{seq} {outcome:?}");
            format!("answers {}", responses.list.iter().map(one).collect::<Vec<_>>().join(", "))
        }
    }
}

pub fn result(result: &Result<RaftKvResponse, ErrorReply>) -> String {
    match result {
        Ok(RaftKvResponse::Kv(response)) => format!("{response:?}"),
        Ok(RaftKvResponse::Leader(response)) => format!("{response:?}"),
        Ok(RaftKvResponse::Scan(response)) => format!("{response:?}"),
        Ok(RaftKvResponse::Txn(response)) => format!("{response:?}"),
        Ok(RaftKvResponse::Reconfigure(response)) => format!("{response:?}"),
        Err(error) => error.to_string(),
    }
}

pub fn status(raft: &Raft<Kv>) -> String {
    let base = raft.log().base_index();
    let log: Vec<_> = raft.log().after(base).map(|one| entry(one)).collect();
    let log = match log.len() {
        0..=8 => log.join(", "),
        _ => format!("{} to {}", base + 1, raft.log().last_index()),
    };
    let members = raft.log().configuration().map_or(String::new(), |it| format!(", {}", members(&it.voters)));
    format!(
        "{} t{} commit {} applied {} snapshot {} log [{log}]{members}",
        raft.role_name(),
        raft.term(),
        raft.commit_index(),
        raft.applied_index(),
        raft.snapshot_index(),
    )
}
