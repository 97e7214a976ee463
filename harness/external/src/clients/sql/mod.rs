//! Transactions on one table of an SQL database: `kv (k, v)`, both texts. A list is its elements, each after a comma.
//!
//! Each database is a feature of this crate.

#[cfg(feature = "mysql")]
pub(super) mod mysql;
#[cfg(feature = "postgres")]
pub(super) mod postgres;

use std::io;

use ordalia_generator::Reply;
use ordalia_node::{Body, ErrorCode, Value};
use ordalia_runner::target::Async;
use ordalia_vocabulary::kv::{KvAnswer, KvRequest};
use ordalia_vocabulary::txn::{MicroOp, Txn, TxnOk, Verb};

use super::call::{Call, Connection, Outcome, refused};
use crate::error::{impossible, malformed};

/// An error of the server: its SQLSTATE, and its text.
pub(super) struct SqlError(String, String);

/// The first value of the result of a statement, if there is one.
type Queried = io::Result<Result<Option<String>, SqlError>>;

pub(super) trait Database: Send {
    /// The end of an `INSERT` that sets `v` if the key exists.
    const UPSERT: &str;

    fn is_open(&self) -> bool;

    fn query<'a>(&'a mut self, statement: &'a str) -> Async<'a, Queried>;
}

pub(super) struct Sql<D>(pub D);

fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

impl<D: Database> Sql<D> {
    async fn step(&mut self, step: &mut MicroOp) -> io::Result<Result<(), SqlError>> {
        let key = quoted(&step.key().0);
        let mut value = step.2.clone();
        if matches!(step.0, Verb::R | Verb::Add) {
            let text = match self.0.query(&format!("SELECT v FROM kv WHERE k = {key}")).await? {
                Ok(text) => text.unwrap_or_else(|| "null".to_owned()),
                Err(error) => return Ok(Err(error)),
            };
            value = serde_json::from_str(
                &text.strip_prefix(',').map_or(text.clone(), |list| format!("[{list}]")),
            )
            .unwrap_or(Value::String(text));
            step.apply(&mut value);
        }
        let text = quoted(&format!("{}{value}", if step.0 == Verb::Append { "," } else { "" }));
        let new = match step.0 {
            Verb::R => return Ok(Ok(())),
            Verb::Append => format!("CONCAT(kv.v, {text})"),
            Verb::W | Verb::Add => text.clone(),
        };
        Ok(self
            .0
            .query(&format!("INSERT INTO kv VALUES ({key}, {text}) {} v = {new}", D::UPSERT))
            .await?
            .map(drop))
    }

    /// `None` if it has committed. An error before the commit is definite.
    async fn transact(&mut self, steps: &mut [MicroOp], call: Call<'_>) -> io::Result<Option<Outcome>> {
        let mut result = self.0.query("BEGIN").await?.map(drop);
        for step in steps {
            result = if result.is_ok() { self.step(step).await? } else { break };
        }
        let is_definite = result.is_err();
        let ended = self.0.query(if result.is_ok() { "COMMIT" } else { "ROLLBACK" }).await?;
        let Err(SqlError(state, text)) = result.and(ended) else { return Ok(None) };
        let code = match state.as_str() {
            // A standby. The next node may be the primary.
            "25006" => {
                return Ok(Some(Outcome::Redirect(
                    (usize::from(call.member.place.node.number()) % call.member.place.nodes.len() + 1)
                        .to_string(),
                )));
            }
            "40001" | "40P01" => ErrorCode::TxnConflict,
            _ if state.starts_with("42") => {
                return Err(malformed(format!(
                    "{text}; expected the table kv (k, v), which `setup` creates"
                )));
            }
            _ if is_definite => ErrorCode::Abort,
            _ => ErrorCode::Crash,
        };
        Ok(Some(Outcome::Done(refused(code, format!("{text} ({state})")))))
    }
}

impl<D: Database> Connection for Sql<D> {
    fn is_open(&mut self) -> Async<'_, bool> {
        Box::pin(std::future::ready(self.0.is_open()))
    }

    fn call<'a>(&'a mut self, call: Call<'a>) -> Async<'a, io::Result<Outcome>> {
        Box::pin(async move {
            let mut txn = match call.request.read() {
                Ok(KvRequest::Read { key }) => vec![MicroOp(Verb::R, key.0.into(), Value::Null)],
                Ok(KvRequest::Write { key, value }) => vec![MicroOp(Verb::W, key.0.into(), value)],
                _ => call.request.read::<Txn>().map_err(|error| impossible(error.to_string()))?.txn,
            };
            Ok(self.transact(&mut txn, call).await?.unwrap_or_else(|| match call.request.kind() {
                "read" if txn[0].2.is_null() => {
                    Outcome::Done(refused(ErrorCode::KeyDoesNotExist, "no row".to_owned()))
                }
                "read" => Ok(KvAnswer::ReadOk { value: txn[0].2.take() }).into(),
                "write" => Ok(KvAnswer::WriteOk).into(),
                _ => Outcome::Done(Reply::Answer(Body::new(&TxnOk { txn }))),
            }))
        })
    }
}
