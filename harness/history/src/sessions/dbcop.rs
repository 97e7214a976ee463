//! The histories of dbcop: bincode as in its first version, and JSON as in both.

use std::io::{self, BufRead, Read};

use memchr::memmem;
use serde_json::Value;

use super::txn::{SessionTxn, Txns, bytes};
use crate::ParseError;
use crate::read_error::excerpt;
use crate::source::MAX_FORM_BYTES;

/// The largest JSON file of dbcop, in bytes. Such a file is one value, which is read as a whole.
const MAX_JSON: u64 = 2 * MAX_FORM_BYTES as u64;

pub(super) fn begins(head: &[u8]) -> bool {
    let has = |word: &str| memmem::find(head, word.as_bytes()).is_some();
    let is_json = matches!(head.trim_ascii_start(), [b'{' | b'[', ..])
        && has("\"events\"")
        && !has("\"type\"")
        && (has("\"committed\"") || has("\"variable\""));
    is_json || is_bincode(head)
}

/// Whether a file begins with five parameters and the length of a text, all small numbers of eight bytes, and has a session.
pub(crate) fn is_bincode(head: &[u8]) -> bool {
    head.len() > 64 && head[8..48].chunks(8).all(|number| number[4..] == [0; 4]) && head[8..12] != [0; 4]
}

pub(super) fn read(mut input: impl BufRead, txns: Txns<'_>) -> Result<(), ParseError> {
    if input.fill_buf()?.contains(&0) { binary(input, txns) } else { json(input, txns) }
}

fn binary(mut input: impl Read, txns: Txns<'_>) -> Result<(), ParseError> {
    let input = &mut input;
    let mut count = 0;
    let number = |input: &mut _, count| bytes(input, count).map(u64::from_le_bytes);
    bytes::<40>(input, count)?;
    // A description and two dates.
    for _ in 0..3 {
        let length = number(input, count)?;
        io::copy(&mut input.by_ref().take(length), &mut io::sink())?;
    }
    for session in 0..number(input, count)? {
        for _ in 0..number(input, count)? {
            count += 1;
            let mut parts = Parts::new(session);
            for _ in 0..number(input, count)? {
                let [write] = bytes(input, count)?;
                let key = number(input, count)?;
                let value = number(input, count)?;
                let [success] = bytes(input, count)?;
                parts.0[usize::from(success != 0)].push(write != 0, key as i64, value as i64, count)?;
            }
            parts.give(bytes(input, count)? != [0], count, txns)?;
        }
    }
    Ok(())
}

/// The operations of a transaction that have failed, and the others.
struct Parts([SessionTxn; 2]);

impl Parts {
    fn new(session: u64) -> Self {
        Self([(); 2].map(|()| SessionTxn { session, ..SessionTxn::default() }))
    }

    fn give(mut self, is_committed: bool, count: u64, txns: Txns<'_>) -> Result<(), ParseError> {
        self.0[1].is_committed = is_committed;
        self.0.iter().filter(|part| !part.ops.is_empty()).try_for_each(|part| txns(part, count))
    }
}

fn json(input: impl Read, txns: Txns<'_>) -> Result<(), ParseError> {
    let mut text = Vec::new();
    if input.take(MAX_JSON + 1).read_to_end(&mut text)? as u64 > MAX_JSON {
        return Err(ParseError::limit(1, format!("at most {} MiB of JSON", MAX_JSON >> 20)));
    }
    let document: Value = serde_json::from_slice(&text)
        .map_err(|error| ParseError::form(error.line() as u64, "JSON", error.to_string()))?;
    let wrong =
        |expected: &str, found: &Value| ParseError::form(1, expected, excerpt(found.to_string().as_bytes()));
    let list = |value| {
        Value::as_array(value).ok_or_else(|| wrong("lists of sessions, transactions and events", value))
    };
    for (session, transactions) in (0..).zip(list(document.get("data").unwrap_or(&document))?) {
        for txn in list(transactions)? {
            let mut parts = Parts::new(session);
            for event in list(&txn["events"])? {
                let (is_write, key, value) = match event.get("Write").or(event.get("Read")) {
                    Some(inner) => (event.get("Write").is_some(), &inner["variable"], &inner["version"]),
                    None if event.is_array() => (event[0] == "w", &event[1], &event[2]),
                    None => (event["write"] == true, &event["variable"], &event["value"]),
                };
                let numbers = key.as_i64().zip(value.as_i64().or(value.as_null().map(|()| 0)));
                let (key, value) = numbers.ok_or_else(|| wrong("an integer variable and version", event))?;
                parts.0[usize::from(event["success"] != false)].push(is_write, key, value, 1)?;
            }
            parts.give(txn["committed"] != false && txn["success"] != false, 1, txns)?;
        }
    }
    Ok(())
}
