//! Transactions on a single SQL table, `kv (k, v)`, with two text columns. A list is stored with a comma before each
//! element, as in `,1,2,3`.

use std::io;

use ordalia_generator::Reply;
use ordalia_node::{Body, ErrorCode, Value};
use ordalia_runner::target::BoxedFuture;
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use ordalia_vocabulary::scan::Scan;
use ordalia_vocabulary::txn::{EXPECTED_RANGE, MicroOp, MicroOpType, Txn, TxnOk};
use serde_json::json;

use crate::clients::call::{Call, Connection, Outcome, refused};
use crate::error::{impossible, malformed};

/// A server error: its SQLSTATE and message.
pub(super) struct SqlError(pub String, pub String);

/// The rows that a statement returned, with each column as a string. NULL becomes an empty string.
pub(super) type QueryResult = io::Result<Result<Vec<Vec<String>>, SqlError>>;

pub(super) trait Database: Send {
    /// The clause that makes an `INSERT` update the row if the key already exists.
    const UPSERT: &str;

    fn is_open(&self) -> bool;

    fn query<'a>(&'a mut self, statement: &'a str) -> BoxedFuture<'a, QueryResult>;
}

pub(super) struct Sql<D>(pub D);

fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// Decodes the contents of the `v` column.
fn stored(text: &str) -> Value {
    let json = text.strip_prefix(',').map_or_else(|| text.to_owned(), |list| format!("[{list}]"));
    serde_json::from_str(&json).unwrap_or_else(|_| text.into())
}

/// Returns a row's column, or an empty string if the column does not exist.
fn column(row: &[String], position: usize) -> &str {
    row.get(position).map_or("", String::as_str)
}

impl<D: Database> Sql<D> {
    /// Reads the rows in a range, as a list of `[key, value]`.
    async fn scan(&mut self, range: &Scan) -> io::Result<Result<Value, SqlError>> {
        let start = quoted(&range.start_key.0);
        let end = quoted(&range.end_key.0);
        let statement = format!("SELECT k, v FROM kv WHERE k >= {start} AND k < {end} ORDER BY k");
        let rows = match self.0.query(&statement).await? {
            Ok(rows) => rows,
            Err(error) => return Ok(Err(error)),
        };
        Ok(Ok(rows.iter().map(|row| json!([column(row, 0), stored(column(row, 1))])).collect()))
    }

    /// Executes a step and stores any read result in it. Writing null deletes the row.
    async fn step(&mut self, step: &mut MicroOp) -> io::Result<Result<(), SqlError>> {
        if step.0 == MicroOpType::Rp {
            let range = step.range().ok_or_else(|| impossible(EXPECTED_RANGE))?;
            return Ok(self.scan(&range).await?.map(|rows| step.2 = rows));
        }
        let key = quoted(&step.key().0);
        let mut value = step.2.clone();
        if matches!(step.0, MicroOpType::R | MicroOpType::Add) {
            value = match self.0.query(&format!("SELECT v FROM kv WHERE k = {key}")).await? {
                Ok(rows) => rows.first().map_or(Value::Null, |row| stored(column(row, 0))),
                Err(error) => return Ok(Err(error)),
            };
            step.apply(&mut value);
        }
        let text = quoted(&format!("{}{value}", if step.0 == MicroOpType::Append { "," } else { "" }));
        let upsert = |new: &str| format!("INSERT INTO kv VALUES ({key}, {text}) {} v = {new}", D::UPSERT);
        let statement = match step.0 {
            MicroOpType::R | MicroOpType::Rp => return Ok(Ok(())),
            MicroOpType::W if value.is_null() => format!("DELETE FROM kv WHERE k = {key}"),
            MicroOpType::Append => upsert(&format!("CONCAT(kv.v, {text})")),
            MicroOpType::W | MicroOpType::Add => upsert(&text),
        };
        Ok(self.0.query(&statement).await?.map(drop))
    }

    /// Runs the steps in one transaction. Returns `None` if it committed, and the failure otherwise. Server errors
    /// before the commit are definite.
    async fn transact(&mut self, steps: &mut [MicroOp], call: Call<'_>) -> io::Result<Option<Outcome>> {
        let mut result = self.0.query("BEGIN").await?.map(drop);
        for step in steps {
            result = if result.is_ok() { self.step(step).await? } else { break };
        }
        let is_definite = result.is_err();
        let ended = self.0.query(if result.is_ok() { "COMMIT" } else { "ROLLBACK" }).await?;
        let Err(SqlError(state, text)) = result.and(ended) else { return Ok(None) };
        let code = match state.as_str() {
            // A standby rejects writes and serializable transactions. Try the next node, which may be the primary.
            "25006" | "0A000" => {
                return Ok(Some(Outcome::Redirect(
                    (usize::from(call.member.environment.node.number())
                        % call.member.environment.nodes.len()
                        + 1)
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
        Ok(Some(Outcome::Reply(refused(code, format!("{text} ({state})")))))
    }
}

impl<D: Database> Connection for Sql<D> {
    fn is_open(&mut self) -> BoxedFuture<'_, bool> {
        Box::pin(std::future::ready(self.0.is_open()))
    }

    fn call<'a>(&'a mut self, call: Call<'a>) -> BoxedFuture<'a, io::Result<Outcome>> {
        Box::pin(async move {
            let mut txn = match call.request.read() {
                Ok(KvRequest::Read { key }) => vec![MicroOp(MicroOpType::R, key.0.into(), Value::Null)],
                Ok(KvRequest::Write { key, value }) => vec![MicroOp(MicroOpType::W, key.0.into(), value)],
                Ok(KvRequest::Delete { key }) => vec![MicroOp(MicroOpType::W, key.0.into(), Value::Null)],
                _ if call.request.kind() == Scan::TYPE => {
                    let range = call.request.read::<Scan>().map_err(|error| impossible(error.to_string()))?;
                    vec![MicroOp::reading(range)]
                }
                _ => call.request.read::<Txn>().map_err(|error| impossible(error.to_string()))?.txn,
            };
            Ok(self.transact(&mut txn, call).await?.unwrap_or_else(|| match call.request.kind() {
                "read" if txn[0].2.is_null() => {
                    Outcome::Reply(refused(ErrorCode::KeyDoesNotExist, "no row".to_owned()))
                }
                "read" => Ok(KvResponse::ReadOk { value: txn[0].2.take() }).into(),
                "write" => Ok(KvResponse::WriteOk).into(),
                "delete" => Ok(KvResponse::DeleteOk).into(),
                "scan" => {
                    Outcome::Reply(Reply::Response(Body::new(&json!({"type": "scan_ok", "rows": txn[0].2}))))
                }
                _ => Outcome::Reply(Reply::Response(Body::new(&TxnOk { txn }))),
            }))
        })
    }
}
