//! The logs of Cobra: a directory with one binary `.log` file for each session.
//!
//! A record is a letter, and numbers of eight bytes with the highest first: `S` txn, `W` write key value,
//! `R` writer write key value, `C` txn. The number of a write stands for its value.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::Path;

use super::txn::{SessionTxn, Txns, bytes};
use crate::ParseError;

/// The writes that stand for an initial value, and for a key that does not exist.
const INITIAL: [i64; 2] = [0xbebe_ebee, 0xdead_beef];

pub(super) fn read_directory(directory: &Path, txns: Txns<'_>) -> Result<(), ParseError> {
    let mut logs =
        fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>, ParseError>>()?;
    logs.retain(|path| path.extension().is_some_and(|ending| ending == "log"));
    logs.sort();
    if logs.is_empty() {
        return Err(ParseError::Foreign(
            "a directory that contains neither a history nor Cobra logs".to_owned(),
        ));
    }
    (0..).zip(logs).try_for_each(|(session, log)| read(BufReader::new(File::open(log)?), session, txns))
}

pub(super) fn read(mut input: impl BufRead, session: u64, txns: Txns<'_>) -> Result<(), ParseError> {
    let mut open = None;
    let mut count = 0;
    while !input.fill_buf()?.is_empty() || open.is_some() {
        let [letter] = bytes(&mut input, count)?;
        let mut number = || bytes(&mut input, count).map(i64::from_be_bytes);
        match (letter, number()?, &mut open) {
            (b'S', _, None) => {
                (open, count) = (Some(SessionTxn { session, ..SessionTxn::default() }), count + 1)
            }
            (b'W', write, Some(txn)) => txn.push(true, [number()?, number()?][0], write, count)?,
            (b'R', _, Some(txn)) => {
                let [write, key, _] = [number()?, number()?, number()?];
                txn.push(false, key, if INITIAL.contains(&write) { 0 } else { write }, count)?;
            }
            (b'C' | b'A', _, Some(txn)) => {
                txn.is_committed = letter == b'C';
                txns(txn, count)?;
                open = None;
            }
            _ => {
                return Err(ParseError::form(
                    count,
                    format!("S, then R or W, then C in session {session}"),
                    letter.escape_ascii().to_string(),
                ));
            }
        }
    }
    Ok(())
}
