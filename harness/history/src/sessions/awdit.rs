//! The text of AWDIT's own tests: `w key value` or `r key value` in each line. A line of `-` ends a transaction, and a line of
//! `=` ends a session. There are no initial values, so 0 is a value like any other.

use std::io::BufRead;

use super::txn::{SessionOp, SessionTxn, Txns};
use crate::ParseError;
use crate::read_error::excerpt;
use crate::source::read_line;

/// Whether the first line of a text is an operation.
pub(super) fn begins(head: &[u8]) -> bool {
    head.trim_ascii_start().split(|byte| *byte == b'\n').next().and_then(operation).is_some()
}

fn operation(line: &[u8]) -> Option<SessionOp> {
    let mut words = str::from_utf8(line).ok()?.split_ascii_whitespace();
    let is_write = words.next().filter(|verb| matches!(*verb, "r" | "w"))? == "w";
    let key = words.next()?.parse().ok()?;
    let value = words.next()?.parse().ok()?;
    words.next().is_none().then_some(SessionOp { is_write, key, value: Some(value) })
}

pub(super) fn read(mut input: impl BufRead, txns: Txns<'_>) -> Result<(), ParseError> {
    let mut txn = SessionTxn { is_committed: true, ..SessionTxn::default() };
    let mut begun = 0;
    let mut give = |txn: &mut SessionTxn, begun| {
        let given = if txn.ops.is_empty() { Ok(()) } else { txns(txn, begun) };
        txn.ops.clear();
        given
    };
    for line in 1.. {
        let mut text = Vec::new();
        if !read_line(&mut input, &mut text, line)? {
            break;
        }
        match text.trim_ascii() {
            [] => {}
            [first @ (b'-' | b'='), rest @ ..] if rest.iter().all(|byte| byte == first) => {
                give(&mut txn, begun)?;
                txn.session += u64::from(*first == b'=');
            }
            text => {
                let wrong =
                    || ParseError::form(line, "r key value, w key value, ----- or =====", excerpt(text));
                begun = if txn.ops.is_empty() { line } else { begun };
                txn.add(operation(text).ok_or_else(wrong)?, line)?;
            }
        }
    }
    give(&mut txn, begun)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sessions(text: &str) -> Result<Vec<(u64, usize, u64)>, ParseError> {
        let mut found = Vec::new();
        read(text.as_bytes(), &mut |txn, line| {
            found.push((txn.session, txn.ops.len(), line));
            Ok(())
        })?;
        Ok(found)
    }

    #[test]
    fn lines_end_transactions_and_sessions() {
        let found = sessions("w 0 0\r\nw 1 1\n=====\n\nr 0 0\n--\n--\nr 1 1").unwrap();
        assert_eq!(found, [(0, 2, 1), (1, 1, 5), (1, 1, 8)]);
        assert!(sessions("w 0 1\nr 0").unwrap_err().to_string().contains("r key value"));
    }
}
