//! Strings that share their common beginnings.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// An immutable string that is cheap to clone, hash and append to.
///
/// It is stored as a linked list of chunks in reverse order. Two strings are equal if their bytes are equal,
/// however they were built. Comparison stops at the first shared chunk, so its cost depends only on the parts
/// that differ.
#[derive(Clone)]
pub struct PersistentString(Arc<Piece>);

struct Piece {
    before: Option<PersistentString>,
    own: Arc<str>,
    /// The length of the whole string in bytes.
    length: usize,
    /// The hash of the whole string.
    digest: Digest,
}

impl PersistentString {
    /// The per-chunk memory overhead in bytes, excluding the text, which is shared with the operation.
    pub const PIECE_BYTES: usize = size_of::<Piece>() + 2 * size_of::<usize>();

    /// Creates a string with a single chunk.
    pub fn new(own: &str) -> Self {
        Self(Arc::new(Piece { before: None, own: own.into(), length: own.len(), digest: Digest::new(own) }))
    }

    /// The whole string in one piece.
    pub(crate) fn whole(&self) -> Arc<str> {
        match self.0.before {
            None => Arc::clone(&self.0.own),
            Some(_) => self.end(usize::MAX).0.into(),
        }
    }

    /// Returns this string followed by `other`. Runs in time linear in the number of chunks in `other`, which
    /// is usually one.
    #[must_use]
    pub fn append(&self, other: &Self) -> Self {
        let pieces: Vec<&Piece> = other.pieces().collect();
        pieces.into_iter().rev().filter(|piece| !piece.own.is_empty()).fold(self.clone(), Self::and)
    }

    fn and(self, piece: &Piece) -> Self {
        let own = match &piece.before {
            None => piece.digest,
            Some(_) => Digest::new(&piece.own),
        };
        let length = self.0.length.saturating_add(piece.own.len());
        let digest = self.0.digest.then(own);
        Self(Arc::new(Piece { before: Some(self), own: Arc::clone(&piece.own), length, digest }))
    }

    /// The pieces, the last first.
    fn pieces(&self) -> impl Iterator<Item = &Piece> {
        std::iter::successors(Some(&*self.0), |piece| piece.before.as_ref().map(|before| &*before.0))
    }

    /// Returns a suffix of at most `max_bytes` bytes, and whether that suffix is the whole string.
    pub fn end(&self, max_bytes: usize) -> (String, bool) {
        let mut pieces = Vec::new();
        let mut length = 0;
        for piece in self.pieces() {
            if length >= max_bytes {
                break;
            }
            length += piece.own.len();
            pieces.push(&*piece.own);
        }
        pieces.reverse();
        let text: String = pieces.concat();
        let from = text.ceil_char_boundary(text.len().saturating_sub(max_bytes));
        (text[from..].to_owned(), text.len() - from == self.0.length)
    }

    /// Compares the bytes, piece by piece from the end.
    fn same_bytes(&self, other: &Self) -> bool {
        let mut left = Ending::new(self);
        let mut right = Ending::new(other);
        loop {
            if left.rest.len() == right.rest.len() && left.meets(&right) {
                return true;
            }
            let common = left.rest.len().min(right.rest.len());
            if left.split(common) != right.split(common) {
                return false;
            }
            match (left.fill(), right.fill()) {
                (true, true) => {}
                (left, right) => return left == right,
            }
        }
    }
}

/// The part of a string that is not compared yet: the rest of a piece, and all pieces before it.
struct Ending<'a> {
    piece: &'a Piece,
    rest: &'a [u8],
}

impl<'a> Ending<'a> {
    fn new(text: &'a PersistentString) -> Self {
        Self { piece: &text.0, rest: text.0.own.as_bytes() }
    }

    fn meets(&self, other: &Self) -> bool {
        std::ptr::eq(self.piece, other.piece)
    }

    /// Cuts off that many bytes from the end.
    fn split(&mut self, bytes: usize) -> &'a [u8] {
        let (rest, end) = self.rest.split_at(self.rest.len() - bytes);
        self.rest = rest;
        end
    }

    /// Moves to the next piece if this one is used up. Returns whether anything is left.
    fn fill(&mut self) -> bool {
        while self.rest.is_empty() {
            let Some(before) = &self.piece.before else { return false };
            self.piece = &before.0;
            self.rest = before.0.own.as_bytes();
        }
        true
    }
}

impl PartialEq for PersistentString {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
            || (self.0.length == other.0.length && self.0.digest == other.0.digest && self.same_bytes(other))
    }
}

impl Eq for PersistentString {}

impl Hash for PersistentString {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.length.hash(state);
        self.0.digest.value.hash(state);
    }
}

impl fmt::Debug for PersistentString {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (end, whole) = self.end(64);
        write!(f, "{}{end:?}", if whole { "" } else { "…" })
    }
}

/// Drops a long list in a loop, because recursion would overflow the stack.
impl Drop for Piece {
    fn drop(&mut self) {
        let mut next = self.before.take();
        while let Some(PersistentString(piece)) = next {
            next = Arc::into_inner(piece).and_then(|mut piece| piece.before.take());
        }
    }
}

/// The prime 2⁶¹ − 1.
const PRIME: u64 = (1 << 61) - 1;

/// An arbitrary number below the prime.
const BASE: u64 = 0x0c3a_7d15_9b2f_4e61;

/// The Karp–Rabin polynomial hash (1987): a string's hash can be computed from the hashes of its parts. Equal
/// strings have equal hashes, and strings with equal hashes are compared in full.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Digest {
    value: u64,
    /// The base to the power of the length.
    power: u64,
}

impl Digest {
    fn new(text: &str) -> Self {
        text.bytes().fold(Self { value: 0, power: 1 }, |digest, byte| {
            digest.then(Self { value: u64::from(byte) + 1, power: BASE })
        })
    }

    fn then(self, other: Self) -> Self {
        let shifted = times(self.value, other.power);
        Self { value: reduced(shifted + other.value), power: times(self.power, other.power) }
    }
}

fn times(left: u64, right: u64) -> u64 {
    let product = u128::from(left) * u128::from(right);
    reduced((product >> 61) as u64 + (product as u64 & PRIME))
}

/// The remainder of a number below twice the prime.
fn reduced(number: u64) -> u64 {
    if number >= PRIME { number - PRIME } else { number }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    /// All ways to build a string from pieces.
    fn ways(text: &str) -> Vec<PersistentString> {
        (0..1 << text.len().saturating_sub(1))
            .map(|cuts: u32| {
                let mut built = PersistentString::new("");
                let mut from = 0;
                for at in 1..=text.len() {
                    if at == text.len() || cuts >> (at - 1) & 1 == 1 {
                        built = built.append(&PersistentString::new(&text[from..at]));
                        from = at;
                    }
                }
                built
            })
            .collect()
    }

    #[test]
    fn strings_are_equal_if_their_bytes_are() {
        let texts = ["", "a", "b", "ab", "ba", "aab", "aba", "abab", "abba", "aaaa", "aaab"];
        let all: Vec<(&str, PersistentString)> =
            texts.iter().flat_map(|text| ways(text).into_iter().map(move |way| (*text, way))).collect();
        for (left, left_way) in &all {
            assert_eq!(left_way.end(100), ((*left).to_owned(), true));
            for (right, right_way) in &all {
                assert_eq!(left == right, left_way == right_way, "{left} {right}");
                // The hashes of different strings are equal with probability 2⁻⁶¹; then the bytes decide.
                assert_eq!(left == right, left.len() == right.len() && left_way.same_bytes(right_way));
            }
        }
        let distinct: HashSet<PersistentString> = all.into_iter().map(|(_, way)| way).collect();
        assert_eq!(distinct.len(), texts.len());
    }

    #[test]
    fn a_string_of_several_pieces_can_be_appended() {
        let ab = PersistentString::new("a").append(&PersistentString::new("b"));
        assert_eq!(ab.append(&ab), PersistentString::new("abab"));
    }

    #[test]
    fn long_chains_are_cheap() {
        let piece = PersistentString::new("x");
        let mut texts = vec![PersistentString::new("")];
        for at in 0..200_000 {
            texts.push(texts[at].append(&piece));
        }
        let last = texts[200_000].clone();
        assert_eq!(texts[199_999].append(&piece), last);
        assert_eq!(last, PersistentString::new(&"x".repeat(200_000)));
        drop(texts);
        assert_eq!(last.end(3), ("xxx".to_owned(), false));
    }

    #[test]
    fn the_end_of_a_string_is_cut_between_characters() {
        assert_eq!(PersistentString::new("aéé").end(3), ("é".to_owned(), false));
        assert_eq!(format!("{:?}", PersistentString::new(&"y".repeat(65))).chars().count(), 67);
    }
}
