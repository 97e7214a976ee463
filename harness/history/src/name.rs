//! Names of operations and nodes, which are repeated in many events.

/// A short string shared by many events, such as an operation or node name.
///
/// Clones share the same allocation, so a history with millions of events stores each name only a few times.
pub type Name = arcstr::ArcStr;

/// Operations on names that avoid comparing their texts, and changing their reference counts.
pub(crate) trait SharedName {
    /// True if two names share their text. Names that do not may be equal too.
    fn is_copy_of(&self, other: &Name) -> bool;

    /// Makes this name a copy of another. That costs nothing if it is one already.
    fn assign(&mut self, other: &Name);
}

impl SharedName for Name {
    #[inline]
    fn is_copy_of(&self, other: &Name) -> bool {
        Name::ptr_eq(self, other)
    }

    #[inline]
    fn assign(&mut self, other: &Name) {
        if !self.is_copy_of(other) {
            *self = other.clone();
        }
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

/// The maximum number of names to reuse. A nemesis or a large cluster has a few dozen.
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
        assert!(first.is_copy_of(&names.name("read")));
        assert!(!first.is_copy_of(&names.name("write")));
        for number in 0..1000 {
            assert_eq!(names.name(&number.to_string()), number.to_string());
        }
        assert_eq!(names.known.len(), MAX_KNOWN);
        assert!(first.is_copy_of(&names.name("read")));
    }

    #[test]
    fn a_name_is_a_string_in_json() {
        let name: Name = serde_json::from_str("\"n\\u0031\"").unwrap();
        assert_eq!(name, "n1");
        assert_eq!(serde_json::to_string(&name).unwrap(), "\"n1\"");
    }
}
