//! Names of operations and nodes, which are repeated in many events.

use std::borrow::Borrow;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A short text that many events share, such as the name of an operation or a node.
///
/// It behaves like a string. Copies share the text, so a history of millions of events stores each name only
/// a few times.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Name(Arc<str>);

impl Name {
    /// The name as a string slice.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether two names share their text. Names that do not may be equal too.
    #[inline]
    pub(crate) fn is_copy_of(&self, other: &Name) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// Makes this name a copy of another. That costs nothing if it is one already.
    #[inline]
    pub(crate) fn assign(&mut self, other: &Name) {
        if !self.is_copy_of(other) {
            *self = other.clone();
        }
    }
}

impl Default for Name {
    fn default() -> Self {
        Name::from("")
    }
}

impl From<&str> for Name {
    fn from(text: &str) -> Self {
        Name(text.into())
    }
}

impl From<String> for Name {
    fn from(text: String) -> Self {
        Name(text.into())
    }
}

impl From<&String> for Name {
    fn from(text: &String) -> Self {
        Name(text.as_str().into())
    }
}

impl From<Name> for String {
    fn from(name: Name) -> Self {
        name.as_str().to_owned()
    }
}

impl Deref for Name {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl AsRef<str> for Name {
    fn as_ref(&self) -> &str {
        &self.0
    }
}

impl Borrow<str> for Name {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self.as_str(), f)
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl PartialEq<str> for Name {
    fn eq(&self, other: &str) -> bool {
        self.as_str() == other
    }
}

impl PartialEq<&str> for Name {
    fn eq(&self, other: &&str) -> bool {
        self.as_str() == *other
    }
}

impl PartialEq<String> for Name {
    fn eq(&self, other: &String) -> bool {
        self.as_str() == other
    }
}

impl PartialEq<Name> for str {
    fn eq(&self, other: &Name) -> bool {
        self == other.as_str()
    }
}

impl PartialEq<Name> for &str {
    fn eq(&self, other: &Name) -> bool {
        *self == other.as_str()
    }
}

impl PartialEq<Name> for String {
    fn eq(&self, other: &Name) -> bool {
        self == other.as_str()
    }
}

impl Serialize for Name {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self)
    }
}

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(Name::from)
    }
}

/// Creates names, and reuses the first few of them.
///
/// A history has few distinct names. If there are many, as in a damaged file, the later ones are not shared,
/// so that each lookup stays fast.
#[derive(Debug, Default)]
pub(crate) struct Names {
    known: Vec<Name>,
}

/// The most names that are reused; a nemesis has some dozens of names, and so have large clusters.
const MAX_KNOWN: usize = 64;

impl Names {
    /// The name with this text.
    pub(crate) fn name(&mut self, text: &str) -> Name {
        self.learn(text).clone()
    }

    /// The name with this text, which is made if it is not known.
    pub(crate) fn learn(&mut self, text: &str) -> &Name {
        let at = self.position(text.as_bytes()).unwrap_or_else(|| {
            // The last place is for all names beyond the limit.
            self.known.truncate(MAX_KNOWN - 1);
            self.known.push(text.into());
            self.known.len() - 1
        });
        self.at(at)
    }

    /// The position of the known name with this text.
    #[inline]
    pub(crate) fn position(&self, text: &[u8]) -> Option<usize> {
        // For a few bytes a loop is faster than the call that compares slices.
        let is_same =
            |known: &Name| known.len() == text.len() && known.bytes().zip(text).all(|(a, b)| a == *b);
        self.known.iter().position(is_same)
    }

    /// The name at a [position](Self::position).
    #[inline]
    pub(crate) fn at(&self, position: usize) -> &Name {
        &self.known[position]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_names_share_their_text() {
        let mut names = Names::default();
        let first = names.name("read");
        assert!(Arc::ptr_eq(&first.0, &names.name("read").0));
        assert!(!Arc::ptr_eq(&first.0, &names.name("write").0));
        for number in 0..1000 {
            assert_eq!(names.name(&number.to_string()), number.to_string());
        }
        assert_eq!(names.known.len(), MAX_KNOWN);
        assert!(Arc::ptr_eq(&first.0, &names.name("read").0));
    }

    #[test]
    fn a_name_is_a_string_in_json() {
        let name: Name = serde_json::from_str("\"n\\u0031\"").unwrap();
        assert_eq!(name, "n1");
        assert_eq!(serde_json::to_string(&name).unwrap(), "\"n1\"");
    }
}
