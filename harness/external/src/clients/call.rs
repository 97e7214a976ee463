//! Types shared by all protocol clients: a request, its outcome, and the connection that carries them.

use std::collections::BTreeMap;
use std::io;

use ordalia_generator::Reply;
use ordalia_node::{Body, ErrorCode, ErrorReply, Value};
use ordalia_runner::target::BoxedFuture;
use ordalia_vocabulary::kv::KvResponse;

use crate::deployment::Member;
use crate::error::impossible;
use crate::file::{RequestSpec, TargetFile};
use crate::plain;
use crate::template::Values;

/// A node's response.
#[derive(Debug, PartialEq)]
pub(crate) enum Outcome {
    Reply(Reply),
    /// The request had no effect, and should be resent to the node with this name or address.
    Redirect(String),
}

/// A key-value store's response or rejection.
pub(super) type KvResult = Result<KvResponse, ErrorReply>;

/// A request to a node.
#[derive(Clone, Copy)]
pub(crate) struct Call<'a> {
    pub request: &'a Body,
    pub file: &'a TargetFile,
    pub member: &'a Member,
}

/// A connection to one node. It carries one request at a time.
pub(crate) trait Connection: Send {
    /// Returns false if the peer is known to have closed the connection.
    fn is_open(&mut self) -> BoxedFuture<'_, bool>;

    /// Sends a request and waits for its response. An error makes the outcome indeterminate, and may wrap a
    /// [`ProtocolError`](crate::error::ProtocolError).
    fn call<'a>(&'a mut self, call: Call<'a>) -> BoxedFuture<'a, io::Result<Outcome>>;

    /// Whether the connection is worth keeping although its last call was cancelled. [`Self::is_open`] must then
    /// return false unless it has discarded the late response.
    fn awaits_late_response(&self) -> bool {
        false
    }
}

impl<'a> Call<'a> {
    /// Returns the request's definition and its placeholder values. Keys, the owner and the version are plain
    /// strings; other fields are JSON.
    pub fn definition(&self) -> io::Result<(&'a RequestSpec, Values)> {
        let spec = self
            .file
            .requests
            .get(self.request.kind())
            .ok_or_else(|| impossible("the target file does not define this request"))?;
        let fields: BTreeMap<String, Value> = self.request.read().unwrap_or_default();
        if fields.contains_key("create_if_not_exists") {
            return Err(impossible(
                "this workload requires a cas that creates missing keys, which a target file cannot \
                 express; try -w register, -w store or -w set",
            ));
        }
        let text = |(name, value): (&String, &Value)| {
            (
                name.clone(),
                if ["key", "start_key", "end_key", "owner", "version"].contains(&name.as_str()) {
                    plain(value)
                } else {
                    value.to_string()
                },
            )
        };
        Ok((spec, self.member.values.clone().into_iter().chain(fields.iter().map(text)).collect()))
    }
}

impl From<KvResult> for Outcome {
    fn from(served: KvResult) -> Self {
        Outcome::Reply(served.map_or_else(Reply::Refused, |response| Reply::Response(Body::new(&response))))
    }
}

pub(super) fn refused(code: ErrorCode, text: String) -> Reply {
    Reply::Refused(ErrorReply::new(code, text))
}
