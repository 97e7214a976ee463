//! Reads sends and polls in both of their forms.
//!
//! | form | operation | argument | result |
//! |---|---|---|---|
//! | Jepsen | `send`, `poll`, `txn` | steps: `["send", key, message]`, `["poll"]` | `["send", key, [offset, message]]`, `["poll", {key: [[offset, message], …]}]`, `["rebalance", keys]` |
//! | Jepsen | `assign`, `subscribe` | keys | |
//! | requests | `send` with a key | the message | its offset |
//! | requests | `poll` | `{key: first offset}` | `{key: [[offset, message], …]}` |

use foldhash::HashMap;
use ordalia_history::{Operation, Outcome, Value};

use crate::wording::{event, key_prefix, show};
use crate::{Message, message};

/// Operations of the workloads that neither send nor poll.
const IGNORED: [&str; 4] = ["crash", "debug-topic-partitions", "commit_offsets", "list_committed_offsets"];

/// A message that was sent or polled. Keys and messages are positions in the tables of [`Transactions`].
#[derive(Clone, Copy)]
pub(super) struct Record {
    pub key: usize,
    pub message: usize,
    /// `None` if the client did not learn the offset.
    pub offset: Option<i64>,
}

/// What one poll returned for one key.
pub(super) struct Batch {
    pub key: usize,
    /// The offset that the poll asked for; `None` if the consumer keeps its own position.
    pub from: Option<i64>,
    pub records: Vec<Record>,
}

/// An operation. A single send or poll is a transaction of one step.
pub(super) struct Transaction<'a> {
    pub operation: &'a Operation,
    pub sends: Vec<Record>,
    pub batches: Vec<Batch>,
    /// The keys that were taken from the consumer or given to it during the transaction.
    pub rebalanced: Vec<usize>,
    /// The keys of an `assign` or a `subscribe` that did not fail.
    pub assigned: Option<Vec<usize>>,
}

impl Transaction<'_> {
    pub fn polled(&self) -> impl Iterator<Item = &Record> {
        self.batches.iter().flat_map(|batch| &batch.records)
    }

    pub fn is_ok(&self) -> bool {
        self.operation.outcome == Outcome::Ok
    }
}

/// The transactions of a history in order of invocation, with its keys and messages.
#[derive(Default)]
pub(super) struct Transactions<'a> {
    pub list: Vec<Transaction<'a>>,
    /// The names of the keys. They are texts, because they are the names of members in the result of a poll.
    pub keys: Vec<Value>,
    /// The key and the content of each message.
    pub messages: Vec<(usize, &'a Value)>,
    key_positions: HashMap<String, usize>,
    message_positions: HashMap<(usize, &'a Value), usize>,
}

/// What was expected, and what was found in its place.
type Mismatch<'a> = (&'static str, &'a Value);

impl<'a> Transactions<'a> {
    /// # Errors
    /// Fails at the first operation that has neither form. The message names its event and what was expected.
    pub fn read(operations: &'a [Operation]) -> Result<Self, Message> {
        let mut transactions = Self::default();
        for operation in operations.iter().filter(|operation| !IGNORED.contains(&operation.f.as_str())) {
            let at = operation.invoke_index;
            let f = operation.f.as_str();
            if !["send", "poll", "txn", "assign", "subscribe"].contains(&f) {
                let expected = "send, poll, txn, assign or subscribe";
                return Err(message!("{}: kafka expected {expected}, found {f:?}", event(at)));
            }
            let transaction = transactions.transaction(operation).map_err(|(expected, found)| {
                message!("{}: kafka expected {f} with {expected}, found {}", event(at), show(found))
            })?;
            transactions.list.push(transaction);
        }
        Ok(transactions)
    }

    /// The start of a sentence about a key.
    pub fn key_prefix(&self, key: usize) -> Message {
        key_prefix(Some(&self.keys[key]))
    }

    /// The position of the key with this name, if the history has it.
    pub fn position(&self, name: &str) -> Option<usize> {
        self.key_positions.get(name).copied()
    }

    /// The content of a message, for a sentence.
    pub fn show(&self, message: usize) -> Message {
        show(self.messages[message].1)
    }

    fn transaction(&mut self, operation: &'a Operation) -> Result<Transaction<'a>, Mismatch<'a>> {
        let Operation { input, output, .. } = operation;
        let (sends, batches, rebalanced) = Default::default();
        let mut txn = Transaction { operation, sends, batches, rebalanced, assigned: None };
        match (operation.f.as_str(), &operation.key) {
            ("assign" | "subscribe", _) => {
                let keys = self.keys(input)?;
                if operation.outcome != Outcome::Fail {
                    txn.assigned = Some(keys);
                }
            }
            ("send", Some(key)) => {
                let offset =
                    if txn.is_ok() { Some(output.as_i64().ok_or(("an offset", output))?) } else { None };
                let key = self.key(key);
                txn.sends.push(self.record(key, input, offset));
            }
            ("poll", _) if input.is_object() && txn.is_ok() => {
                txn.batches = self.batches(output, Some(input))?
            }
            ("poll", _) if input.is_object() => {}
            _ => self.steps(&mut txn)?,
        }
        Ok(txn)
    }

    /// Reads the steps of the completion. If the transaction was not ok, it may have only some of the invoked ones, or none.
    fn steps(&mut self, txn: &mut Transaction<'a>) -> Result<(), Mismatch<'a>> {
        let Operation { input, output, .. } = txn.operation;
        let list = |steps: &'a Value| steps.as_array().map(Vec::as_slice).ok_or(("a list of steps", steps));
        let invoked = list(input)?;
        let completed = if txn.is_ok() { list(output)? } else { list(output).unwrap_or(&[]) };
        let mut invoked_sends = invoked.iter().filter(|step| step[0] == "send");
        for step in completed {
            match (step[0].as_str(), step.as_array().map_or(&[][..], Vec::as_slice)) {
                (Some("send"), [_, key, result]) => {
                    // A message may itself look like a pair, and a send without a result echoes it.
                    let is_repeated = invoked_sends.next().is_some_and(|sent| sent[2] == *result);
                    let pair = if txn.is_ok() || !is_repeated { pair(result) } else { None };
                    let key = self.key(key);
                    let (offset, message) = pair.unwrap_or((None, result));
                    txn.sends.push(self.record(key, message, offset));
                }
                (Some("poll"), [_] | [_, _]) => txn.batches.extend(self.batches(&step[1], None)?),
                (Some("rebalance"), [_, keys]) => txn.rebalanced.extend(self.keys(keys)?),
                _ => return Err((r#"steps such as ["send", key, message] and ["poll"]"#, step)),
            }
        }
        for step in invoked_sends {
            let key = self.key(&step[1]);
            txn.sends.push(self.record(key, &step[2], None));
        }
        Ok(())
    }

    fn batches(&mut self, result: &'a Value, from: Option<&Value>) -> Result<Vec<Batch>, Mismatch<'a>> {
        if !result.is_null() && !result.is_object() {
            return Err(("a map from keys to their messages", result));
        }
        let mut batches = Vec::new();
        for (name, pairs) in result.as_object().into_iter().flatten().filter(|(_, pairs)| !pairs.is_null()) {
            let key = self.key_named(name);
            let pairs = pairs.as_array().ok_or(("a list of [offset, message] for each key", pairs))?;
            let record = |found: &'a Value| {
                let (offset, message) = pair(found).ok_or(("[offset, message]", found))?;
                Ok(self.record(key, message, offset))
            };
            let records = pairs.iter().map(record).collect::<Result<_, Mismatch<'a>>>()?;
            batches.push(Batch { key, from: from.map(|from| from[name].as_i64().unwrap_or(0)), records });
        }
        Ok(batches)
    }

    fn keys(&mut self, list: &'a Value) -> Result<Vec<usize>, Mismatch<'a>> {
        if !list.is_null() && !list.is_array() {
            return Err(("a list of keys", list));
        }
        Ok(list.as_array().into_iter().flatten().map(|key| self.key(key)).collect())
    }

    fn key(&mut self, key: &Value) -> usize {
        match key {
            Value::String(name) => self.key_named(name),
            other => self.key_named(&other.to_string()),
        }
    }

    fn key_named(&mut self, name: &str) -> usize {
        self.key_positions.get(name).copied().unwrap_or_else(|| {
            self.key_positions.insert(name.to_owned(), self.keys.len());
            self.keys.push(name.into());
            self.keys.len() - 1
        })
    }

    fn record(&mut self, key: usize, content: &'a Value, offset: Option<i64>) -> Record {
        let message = *self.message_positions.entry((key, content)).or_insert_with(|| {
            self.messages.push((key, content));
            self.messages.len() - 1
        });
        Record { key, message, offset }
    }
}

/// Reads `[offset, message]`. The offset may be null.
fn pair(value: &Value) -> Option<(Option<i64>, &Value)> {
    match value.as_array()?.as_slice() {
        [Value::Null, message] => Some((None, message)),
        [offset, message] => Some((Some(offset.as_i64()?), message)),
        _ => None,
    }
}
