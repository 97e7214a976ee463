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

pub(super) struct Sql<D> {
    database: D,
    /// Whether the server has not confirmed the end of a transaction. The connection must then be closed, because in
    /// MySQL the next `BEGIN` would commit that transaction.
    is_in_transaction: bool,
}

/// A server error that ended a transaction.
struct Failure {
    error: SqlError,
    stage: Stage,
}

/// What the server rejected.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// A statement before the commit. The transaction never began, or was rolled back.
    Statement,
    Commit,
    /// The rollback after an earlier error.
    Rollback,
}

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
    pub fn new(database: D) -> Self {
        Self { database, is_in_transaction: false }
    }

    /// Reads the rows in a range, as a list of `[key, value]`.
    async fn scan(&mut self, range: &Scan) -> io::Result<Result<Value, SqlError>> {
        let start = quoted(&range.start_key.0);
        let end = quoted(&range.end_key.0);
        let statement = format!("SELECT k, v FROM kv WHERE k >= {start} AND k < {end} ORDER BY k");
        let rows = match self.database.query(&statement).await? {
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
            value = match self.database.query(&format!("SELECT v FROM kv WHERE k = {key}")).await? {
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
        Ok(self.database.query(&statement).await?.map(drop))
    }

    /// Runs the steps in one transaction, and rolls it back after any error.
    async fn run(&mut self, steps: &mut [MicroOp]) -> io::Result<Result<(), Failure>> {
        if let Err(error) = self.database.query("BEGIN").await? {
            return Ok(Err(Failure { error, stage: Stage::Statement }));
        }
        self.is_in_transaction = true;
        for step in steps {
            if let Err(error) = self.step(step).await? {
                return self.roll_back(Failure { error, stage: Stage::Statement }).await.map(Err);
            }
        }
        // A rejected commit can leave the transaction open.
        if let Err(error) = self.database.query("COMMIT").await? {
            return self.roll_back(Failure { error, stage: Stage::Commit }).await.map(Err);
        }
        self.is_in_transaction = false;
        Ok(Ok(()))
    }

    async fn roll_back(&mut self, failure: Failure) -> io::Result<Failure> {
        if self.database.query("ROLLBACK").await?.is_err() {
            return Ok(Failure { stage: Stage::Rollback, ..failure });
        }
        self.is_in_transaction = false;
        Ok(failure)
    }

    /// Runs the steps in one transaction. Returns `None` if it committed, and the failure otherwise.
    async fn transact(&mut self, steps: &mut [MicroOp], call: Call<'_>) -> io::Result<Option<Outcome>> {
        let Err(Failure { error: SqlError(state, text), stage }) = self.run(steps).await? else {
            return Ok(None);
        };
        let code = match state.as_str() {
            _ if stage == Stage::Rollback => ErrorCode::Crash,
            // A standby rejects writes and serializable transactions. Try the next node, which may be the primary.
            "25006" | "0A000" if stage == Stage::Statement => {
                return Ok(Some(Outcome::Redirect(
                    (usize::from(call.member.environment.node.number())
                        % call.member.environment.nodes.len()
                        + 1)
                    .to_string(),
                )));
            }
            "40001" | "40P01" => ErrorCode::TxnConflict,
            _ if stage == Stage::Commit => ErrorCode::Crash,
            _ if state.starts_with("42") => {
                return Err(malformed(format!(
                    "{text}; expected the table kv (k, v), which `setup` creates"
                )));
            }
            _ => ErrorCode::Abort,
        };
        Ok(Some(Outcome::Reply(refused(code, format!("{text} ({state})")))))
    }
}

impl<D: Database> Connection for Sql<D> {
    fn is_open(&mut self) -> BoxedFuture<'_, bool> {
        Box::pin(std::future::ready(!self.is_in_transaction && self.database.is_open()))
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::testing::{deployment, summary};

    /// A database that rejects the statements with these first words, each with its SQLSTATE.
    struct Rejecting<'a>(&'a [(&'a str, &'a str)]);

    impl Database for Rejecting<'_> {
        const UPSERT: &'static str = "";

        fn is_open(&self) -> bool {
            true
        }

        fn query<'a>(&'a mut self, statement: &'a str) -> BoxedFuture<'a, QueryResult> {
            let rejection = self.0.iter().find(|(word, _)| statement.starts_with(word));
            let error = rejection.map(|(_, state)| SqlError((*state).to_owned(), String::new()));
            Box::pin(std::future::ready(Ok(error.map_or(Ok(Vec::new()), Err))))
        }
    }

    #[tokio::test]
    async fn failure_is_definite_only_if_the_transaction_has_ended() {
        let deployment = deployment("protocol = 'mysql'", ([127, 0, 0, 1], 0).into(), "".as_ref());
        let request = Body::new(&json!({"type": "write", "key": "k", "value": 1}));
        let member = deployment.members.values().next().unwrap();
        for (rejections, expected, is_reusable) in [
            (&[("BEGIN", "08S01"), ("ROLLBACK", "08S01")][..], "abort", true),
            (&[("INSERT", "08S01")], "abort", true),
            (&[("INSERT", "25006")], "redirect", true),
            (&[("COMMIT", "40001")], "txn-conflict", true),
            (&[("COMMIT", "08S01")], "crash", true),
            (&[("COMMIT", "25006")], "crash", true),
            (&[("INSERT", "08S01"), ("ROLLBACK", "08S01")], "crash", false),
            (&[("INSERT", "25006"), ("ROLLBACK", "08S01")], "crash", false),
            (&[("COMMIT", "40001"), ("ROLLBACK", "08S01")], "crash", false),
        ] {
            let mut sql = Sql::new(Rejecting(rejections));
            let call = Call { request: &request, file: &deployment.file, member };
            let found = match sql.call(call).await.unwrap() {
                Outcome::Reply(reply) => summary(&reply),
                Outcome::Redirect(_) => "redirect".to_owned(),
            };
            assert_eq!((found.as_str(), sql.is_open().await), (expected, is_reusable), "{rejections:?}");
        }
    }
}
