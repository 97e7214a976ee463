//! The protocol of Redis, RESP2.

use std::io;
use std::net::SocketAddr;

use ordalia_node::{ErrorCode, Value};
use ordalia_runner::target::Async;
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

use super::{Answer, Call, Connection, Outcome, connect, is_quiet, plain, refused};
use crate::error::{denied, impossible, malformed};
use crate::excerpt;
use crate::lines::{block, line};

/// The errors with which Redis refuses a command before it runs.
const DEFINITE: [&str; 8] =
    ["READONLY", "LOADING", "MASTERDOWN", "CLUSTERDOWN", "TRYAGAIN", "NOREPLICAS", "ASK", "BUSY"];
/// The errors for a command that can never succeed.
const WRONG: [&str; 4] = ["ERR unknown command", "ERR wrong number", "ERR syntax", "ERR Error compiling"];
/// The deepest nesting of arrays.
const DEPTH: usize = 8;

pub(crate) struct Redis(BufReader<TcpStream>);

/// A command as it is sent.
pub(crate) fn encode(words: &[impl AsRef<str>]) -> String {
    let blocks: String =
        words.iter().map(AsRef::as_ref).map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
    format!("*{}\r\n{blocks}", words.len())
}

impl Redis {
    pub async fn connect(address: SocketAddr) -> io::Result<Self> {
        connect(address).await.map(Self)
    }

    /// In the text of the answer, arrays and nil are JSON.
    pub async fn send(&mut self, words: &[String]) -> io::Result<Answer> {
        self.0.write_all(encode(words).as_bytes()).await?;
        let reply = self.read(DEPTH).await?;
        Ok(reply.map_or_else(Answer::error, |value| Answer {
            number: value.as_i64(),
            ..Answer::text(plain(&value))
        }))
    }

    fn read(&mut self, depth: usize) -> Async<'_, io::Result<Result<Value, String>>> {
        Box::pin(async move {
            let head = line(&mut self.0).await?;
            let (mark, rest) = head.split_at_checked(1).unwrap_or_default();
            Ok(Ok(match (mark, rest.parse::<i64>()) {
                ("-", _) => return Ok(Err(rest.to_owned())),
                ("+", _) => rest.into(),
                (":", Ok(number)) => number.into(),
                ("$" | "*", Ok(-1)) => Value::Null,
                ("$", _) => block(&mut self.0, rest).await?.into(),
                ("*", Ok(length)) if depth > 0 => {
                    let mut elements = Vec::new();
                    for _ in 0..length {
                        elements.push(self.read(depth - 1).await?.unwrap_or_else(Value::String));
                    }
                    elements.into()
                }
                _ => return Err(malformed(format!("the answer is not RESP: {}", excerpt(&head)))),
            }))
        })
    }
}

impl Connection for Redis {
    fn is_open(&mut self) -> Async<'_, bool> {
        Box::pin(async { is_quiet(&self.0) })
    }

    fn call<'a>(&'a mut self, call: Call<'a>) -> Async<'a, io::Result<Outcome>> {
        Box::pin(async move {
            let (spec, values) = call.described()?;
            let answer = self
                .send(&spec.command.as_ref().map(|command| command.render(&values)).unwrap_or_default())
                .await?;
            if answer.is_error {
                match answer.text.split(' ').collect::<Vec<_>>()[..] {
                    ["MOVED", _, address] => return Ok(Outcome::Redirect(address.to_owned())),
                    ["NOAUTH" | "NOPERM" | "WRONGPASS" | "DENIED", ..] => {
                        return Err(denied(answer.to_string()));
                    }
                    [code, ..] if DEFINITE.contains(&code) => {
                        return Ok(Outcome::Done(refused(
                            ErrorCode::TemporarilyUnavailable,
                            answer.to_string(),
                        )));
                    }
                    _ if WRONG.iter().any(|start| answer.text.starts_with(start)) => {
                        return Err(impossible(answer.to_string()));
                    }
                    _ => {}
                }
            } else if let Some(confirm) = &spec.confirm {
                let confirmed = self.send(&confirm.command.render(&values)).await?;
                if confirmed.number < Some(confirm.at_least) {
                    return Ok(Outcome::Done(refused(
                        ErrorCode::Timeout,
                        format!("not confirmed: {confirmed}"),
                    )));
                }
            }
            answer.outcome(call.request.kind(), spec, &call.file.errors)
        })
    }
}
