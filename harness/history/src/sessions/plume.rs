//! The text of Plume, PolySI and AWDIT: `w(key,value,session,transaction)` in each line. Transaction -1 is aborted.

use std::io::BufRead;

use foldhash::HashMap;

use super::txn::{SessionTxn, Txns};
use crate::ParseError;
use crate::read_error::excerpt;
use crate::source::read_line;

/// The operation at the beginning of a text, and the length of its line; `None` if that is malformed or incomplete.
fn operation(text: &[u8]) -> Option<(bool, [i64; 4], usize)> {
    let [verb @ (b'r' | b'w'), b'(', ..] = text else { return None };
    let mut numbers = [0; 4];
    let mut at = 2;
    for (number, end) in numbers.iter_mut().zip(*b",,,)") {
        at += usize::from(*text.get(at)? == b' ');
        let is_negative = *text.get(at)? == b'-';
        at += usize::from(is_negative);
        let start = at;
        let mut value = 0_u64;
        while let digit @ b'0'..=b'9' = *text.get(at)? {
            value = value.checked_mul(10)?.checked_add((digit - b'0').into())?;
            at += 1;
        }
        if at == start || text[at] != end {
            return None;
        }
        *number = if is_negative { value.wrapping_neg() } else { value } as i64;
        at += 1;
    }
    (*text.get(at)? == b'\n').then_some((*verb == b'w', numbers, at + 1))
}

/// The next operation. Most lines are parsed where they are in the buffer.
fn next(input: &mut impl BufRead, line: &mut u64) -> Result<Option<(bool, [i64; 4])>, ParseError> {
    loop {
        *line += 1;
        if let Some((is_write, numbers, length)) = operation(input.fill_buf()?) {
            input.consume(length);
            return Ok(Some((is_write, numbers)));
        }
        let mut text = Vec::new();
        if !read_line(input, &mut text, *line)? {
            return Ok(None);
        }
        match operation(&[text.trim_ascii(), b"\n"].concat()) {
            Some((is_write, numbers, _)) => return Ok(Some((is_write, numbers))),
            None if text.trim_ascii().is_empty() => {}
            None => {
                return Err(ParseError::form(
                    *line,
                    "r(key,value,session,transaction) or w(…)",
                    excerpt(&text),
                ));
            }
        }
    }
}

pub(super) fn read(input: impl BufRead, txns: Txns<'_>) -> Result<(), ParseError> {
    // The lines of different sessions may be mixed. So a transaction ends where the next one of its session begins.
    let mut input = std::io::BufReader::with_capacity(1 << 17, input);
    let mut line = 0;
    let mut open = Vec::new();
    let mut positions = HashMap::default();
    let mut last = None;
    while let Some((is_write, [key, value, session, id])) = next(&mut input, &mut line)? {
        let name = (session, id == -1);
        let at = match last {
            Some((last_name, at)) if last_name == name => at,
            _ => *positions.entry(name).or_insert_with(|| {
                let txn = SessionTxn { session: session as u64, is_committed: id != -1, ops: Vec::new() };
                open.push((id, line, txn));
                open.len() - 1
            }),
        };
        last = Some((name, at));
        let (current, begun, txn) = &mut open[at];
        if *current != id {
            txns(txn, *begun)?;
            *current = id;
            *begun = line;
            txn.ops.clear();
        }
        txn.push(is_write, key, value, line)?;
    }
    open.sort_by_key(|(_, begun, _)| *begun);
    open.iter().try_for_each(|(_, begun, txn)| txns(txn, *begun))
}
