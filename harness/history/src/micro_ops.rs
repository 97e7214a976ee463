//! The micro-operations of a transaction on integers, parsed without a tree of [`Value`]s.
//!
//! A tree takes an allocation for each micro-operation, and 32 bytes for each element of a list that was read. Building and
//! dropping these trees would take longer than checking the history.

use serde_json::{Value, json};

/// The maximum number of digits in an integer, chosen so that no sum overflows.
const MAX_DIGITS: usize = 18;
/// The lengths that stand for an operand that is no list.
const NIL: i64 = -1;
const INTEGER: i64 = -2;

/// A list of `[r key result]`, `[w key value]` and `[append key element]` whose keys and values are integers of at most 18
/// digits.
// Each micro-operation is its verb, its key, the length of its operand, and the integers of the operand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MicroOps(Vec<i64>);

/// What a [`MicroOp`] does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MicroOpKind {
    /// `r`: reads a register or a list.
    Read,
    /// `w`: writes a register.
    Write,
    /// `append`: appends an element to a list.
    Append,
}

/// The result of a read, or the argument of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MicroOpValue<'a> {
    /// Nil: the key does not exist, or the read has not returned yet.
    Nil,
    /// The value of a register, or an element of a list.
    Integer(i64),
    /// All elements of a list.
    List(&'a [i64]),
}

/// A single micro-operation in a [`MicroOps`] list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MicroOp<'a> {
    /// Whether the operation reads, writes or appends.
    pub verb: MicroOpKind,
    /// The key of the register or list.
    pub key: i64,
    /// What was read or written.
    pub operand: MicroOpValue<'a>,
}

impl MicroOps {
    /// Parses the JSON value at the start of `text`, and returns it with its length in bytes. Returns `None`
    /// if the value has a different shape, is empty or incomplete, or contains a newline, in which case the
    /// caller must fall back to a general parser.
    pub fn from_json(text: &[u8]) -> Option<(Self, usize)> {
        Parser::<false>::parse(text)
    }

    /// Parses the EDN form at the start of `text`, as [`from_json`](Self::from_json) does for JSON.
    pub fn from_edn(text: &[u8]) -> Option<(Self, usize)> {
        Parser::<true>::parse(text)
    }

    /// Iterates over the micro-operations in order.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = MicroOp<'_>> {
        let mut rest = self.0.as_slice();
        std::iter::from_fn(move || {
            let (&[verb, key, length], integers) = rest.split_first_chunk()?;
            let (operand, taken) = match length {
                NIL => (MicroOpValue::Nil, 0),
                INTEGER => (MicroOpValue::Integer(*integers.first()?), 1),
                _ => (MicroOpValue::List(integers.get(..length as usize)?), length as usize),
            };
            rest = &integers[taken..];
            let verb = [MicroOpKind::Read, MicroOpKind::Write, MicroOpKind::Append][verb as usize];
            Some(MicroOp { verb, key, operand })
        })
    }

    /// Returns the value that a general parser would produce from the same input.
    pub fn to_value(&self) -> Value {
        let name = |verb| ["r", "w", "append"][verb as usize];
        self.iter().map(|op| json!([name(op.verb), op.key, op.operand.to_value()])).collect()
    }
}

impl MicroOpValue<'_> {
    /// Converts the operand to null, a number or an array.
    pub fn to_value(self) -> Value {
        match self {
            Self::Nil => Value::Null,
            Self::Integer(integer) => integer.into(),
            Self::List(elements) => elements.into(),
        }
    }
}

struct Parser<'a, const IS_EDN: bool> {
    rest: &'a [u8],
    words: Vec<i64>,
}

impl<const IS_EDN: bool> Parser<'_, IS_EDN> {
    fn parse(text: &[u8]) -> Option<(MicroOps, usize)> {
        // Most values of other histories end here, before an allocation.
        text.strip_prefix(b"[")?.trim_ascii_start().strip_prefix(b"[")?;
        let mut parser = Parser::<IS_EDN> { rest: &text[1..], words: Vec::with_capacity(64) };
        parser.blanks();
        loop {
            parser.micro_op()?;
            if parser.closes()? {
                return Some((MicroOps(parser.words), text.len() - parser.rest.len()));
            }
        }
    }

    #[inline]
    fn take(&mut self, word: &[u8]) -> bool {
        self.rest.strip_prefix(word).map(|rest| self.rest = rest).is_some()
    }

    #[inline]
    fn blanks(&mut self) {
        while self.take(b" ") || IS_EDN && self.take(b",") {}
    }

    /// Passes what follows an item of a list, and returns whether that was the end of the list.
    #[inline]
    fn closes(&mut self) -> Option<bool> {
        let before = self.rest.len();
        self.blanks();
        if self.take(b"]") {
            return Some(true);
        }
        let is_separated = if IS_EDN { self.rest.len() < before } else { self.take(b",") };
        self.blanks();
        is_separated.then_some(false)
    }

    #[inline]
    fn micro_op(&mut self) -> Option<()> {
        if !self.take(b"[") {
            return None;
        }
        self.blanks();
        let names: [&[u8]; 3] =
            if IS_EDN { [b":r", b":w", b":append"] } else { [b"\"r\"", b"\"w\"", b"\"append\""] };
        let verb = match () {
            () if self.take(names[0]) => MicroOpKind::Read,
            () if self.take(names[1]) => MicroOpKind::Write,
            () => self.take(names[2]).then_some(MicroOpKind::Append)?,
        };
        if self.closes()? {
            return None;
        }
        let key = self.integer()?;
        if self.closes()? {
            return None;
        }
        self.words.extend([verb as i64, key, NIL]);
        let at = self.words.len() - 1;
        self.words[at] = self.operand()?;
        self.closes()?.then_some(())
    }

    /// Adds the integers of an operand, and returns its length.
    #[inline]
    fn operand(&mut self) -> Option<i64> {
        if self.take(if IS_EDN { b"nil" } else { b"null" }) {
            return Some(NIL);
        }
        if !self.take(b"[") {
            return self.integer().map(|integer| self.words.push(integer)).map(|()| INTEGER);
        }
        let before = self.words.len();
        self.blanks();
        let mut is_closed = self.take(b"]");
        while !is_closed {
            let integer = self.integer()?;
            self.words.push(integer);
            match self.rest {
                // Most of a history is such elements.
                [separator, b'0'..=b'9', ..] if *separator == if IS_EDN { b' ' } else { b',' } => {
                    self.rest = &self.rest[1..]
                }
                _ => is_closed = self.closes()?,
            }
        }
        Some((self.words.len() - before) as i64)
    }

    /// Refuses leading zeros and `-0`, which mean something else or nothing.
    #[inline]
    fn integer(&mut self) -> Option<i64> {
        let is_negative = self.take(b"-");
        let text = self.rest;
        let mut length = 0;
        let mut integer = 0_i64;
        while let Some(digit @ b'0'..=b'9') = text.get(length) {
            integer = integer.wrapping_mul(10).wrapping_add((digit - b'0').into());
            length += 1;
        }
        if !(1..=MAX_DIGITS).contains(&length) || text[0] == b'0' && (length > 1 || is_negative) {
            return None;
        }
        self.rest = &text[length..];
        Some(if is_negative { -integer } else { integer })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const JSON: &str =
        r#"[["r",0,null], [ "r", -1, [10, 2,-3] ],["r",7,[]],["w",2,999999999999999999],["append",3,0]]"#;

    #[test]
    fn both_syntaxes_give_the_value_of_the_general_parser() {
        let edn = "[[:r 0 nil], [ :r -1 [10, 2 -3] ] [:r 7 []] [:w 2 999999999999999999] [:append 3 0]]";
        let (ops, length) = MicroOps::from_json(format!("{JSON}, 5]").as_bytes()).unwrap();
        assert_eq!((ops.to_value(), length), (serde_json::from_str(JSON).unwrap(), JSON.len()));
        assert_eq!(MicroOps::from_edn(format!("{edn} 5]").as_bytes()), Some((ops, edn.len())));
    }

    #[test]
    fn whatever_is_accepted_after_a_change_of_one_byte_is_the_same_json() {
        for at in 0..JSON.len() {
            assert_eq!(MicroOps::from_json(&JSON.as_bytes()[..at]), None);
            for (byte, replaced) in b"[],\" -019.e\nrx".iter().flat_map(|byte| [(byte, 0), (byte, 1)]) {
                let text = [&JSON.as_bytes()[..at], &[*byte], &JSON.as_bytes()[at + replaced..]].concat();
                let Some((ops, length)) = MicroOps::from_json(&text) else { continue };
                assert_eq!(Some(ops.to_value()), serde_json::from_slice(&text[..length]).ok());
            }
        }
    }

    #[test]
    fn other_forms_of_edn_are_left_to_the_general_parser() {
        for op in [
            ":rp 1 2",
            ":r1 2",
            ":r 1 nil2",
            ":w 1 2N",
            ":w 1 010",
            ":w 1-2",
            ":r 1 [1/2]",
            ":r :x 1",
            ":r 1",
        ] {
            assert_eq!(MicroOps::from_edn(format!("[[{op}]]").as_bytes()), None, "{op}");
        }
    }
}
