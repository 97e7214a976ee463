//! Numbers, texts and JSON values as bytes.
//!
//! A number has seven bits in each byte, the lowest first (LEB128). A value is a tag and its content.

use serde_json::{Number, Value};

pub(super) const NULL: u8 = 0;
const FALSE: u8 = 1;
const TRUE: u8 = 2;
const UNSIGNED: u8 = 3;
const NEGATIVE: u8 = 4;
const FLOAT: u8 = 5;
const STRING: u8 = 6;
const ARRAY: u8 = 7;
const OBJECT: u8 = 8;

#[inline]
pub(super) fn put_number(bytes: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}

pub(super) fn put_text(bytes: &mut Vec<u8>, text: &str) {
    put_number(bytes, text.len() as u64);
    bytes.extend_from_slice(text.as_bytes());
}

/// Appends a value. Returns an estimate of the heap memory that it takes as a [`Value`], in bytes.
#[inline(always)]
pub(super) fn put_value(bytes: &mut Vec<u8>, value: &Value) -> usize {
    let Some(number) = value.as_u64() else { return put_other(bytes, value) };
    bytes.push(UNSIGNED);
    put_number(bytes, number);
    0
}

fn put_other(bytes: &mut Vec<u8>, value: &Value) -> usize {
    let mut tagged = |tag, number| {
        bytes.push(tag);
        put_number(bytes, number);
    };
    match value {
        Value::Null => bytes.push(NULL),
        Value::Bool(truth) => bytes.push(if *truth { TRUE } else { FALSE }),
        Value::Number(number) => match number.as_i64() {
            Some(negative) => tagged(NEGATIVE, !negative as u64),
            None => tagged(FLOAT, number.as_f64().unwrap_or_default().to_bits()),
        },
        Value::String(text) => {
            bytes.push(STRING);
            put_text(bytes, text);
            return text.len();
        }
        Value::Array(items) => {
            tagged(ARRAY, items.len() as u64);
            return items.iter().map(|item| 48 + put_value(bytes, item)).sum();
        }
        Value::Object(members) => {
            tagged(OBJECT, members.len() as u64);
            let member = |(name, item): (&String, &Value)| {
                put_text(bytes, name);
                100 + name.len() + put_value(bytes, item)
            };
            return 600 + members.iter().map(member).sum::<usize>();
        }
    }
    0
}

/// Reads what the functions above have written.
#[derive(Clone, Copy)]
pub(super) struct Cursor<'a>(pub &'a [u8]);

impl<'a> Cursor<'a> {
    #[inline(always)]
    pub fn byte(&mut self) -> u8 {
        let Some((byte, rest)) = self.0.split_first() else { return 0 };
        self.0 = rest;
        *byte
    }

    /// A number of eight bytes, the lowest first.
    #[inline]
    pub fn word(&mut self) -> u64 {
        let Some((word, rest)) = self.0.split_first_chunk() else { return 0 };
        self.0 = rest;
        u64::from_le_bytes(*word)
    }

    #[inline(always)]
    pub fn number(&mut self) -> u64 {
        let mut number = 0;
        let mut shift = 0;
        loop {
            let byte = self.byte();
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return number;
            }
            shift += 7;
        }
    }

    fn bytes(&mut self) -> &'a [u8] {
        let length = self.number() as usize;
        self.0.split_off(..length).unwrap_or_default()
    }

    pub fn text(&mut self) -> &'a str {
        std::str::from_utf8(self.bytes()).unwrap_or_default()
    }

    /// Reads a value into the place of another one, whose memory is used again.
    #[inline(always)]
    pub fn value(&mut self, into: &mut Value) {
        match self.byte() {
            NULL => replace(into, Value::Null),
            UNSIGNED => replace(into, self.number().into()),
            tag => self.other_value(tag, into),
        }
    }

    fn other_value(&mut self, tag: u8, into: &mut Value) {
        match (tag, into) {
            (STRING, Value::String(text)) => self.text().clone_into(text),
            (STRING, into) => *into = self.text().into(),
            (ARRAY, Value::Array(items)) => {
                items.resize(self.number() as usize, Value::Null);
                for item in items.iter_mut() {
                    self.value(item);
                }
            }
            (ARRAY, into) => *into = Value::Array((0..self.number()).map(|_| self.new_value()).collect()),
            (OBJECT, into) => {
                let members = (0..self.number()).map(|_| (self.text().to_owned(), self.new_value()));
                *into = Value::Object(members.collect());
            }
            (NEGATIVE, into) => replace(into, (!self.number() as i64).into()),
            (FLOAT, into) => {
                *into = Number::from_f64(f64::from_bits(self.number())).map_or(Value::Null, Value::Number)
            }
            (tag, into) => *into = Value::Bool(tag == TRUE),
        }
    }

    fn new_value(&mut self) -> Value {
        let mut value = Value::Null;
        self.value(&mut value);
        value
    }

    /// Skips a value, and returns its bytes. Values with the same bytes are equal.
    pub fn skip_value(&mut self) -> &'a [u8] {
        let before = self.0;
        match self.byte() {
            UNSIGNED | NEGATIVE | FLOAT => _ = self.number(),
            STRING => _ = self.bytes(),
            ARRAY => {
                for _ in 0..self.number() {
                    _ = self.skip_value();
                }
            }
            OBJECT => {
                for _ in 0..self.number() {
                    _ = (self.bytes(), self.skip_value());
                }
            }
            _ => {}
        }
        &before[..before.len() - self.0.len()]
    }
}

/// An assignment that makes no call to drop a value without heap memory.
#[inline(always)]
fn replace(place: &mut Value, new: Value) {
    match place {
        Value::Null | Value::Bool(_) | Value::Number(_) => std::mem::forget(std::mem::replace(place, new)),
        _ => *place = new,
    }
}
