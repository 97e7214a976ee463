//! Infers the types of peer messages from their JSON.
//!
//! Types are numbered as they appear, so faults that affect one message type do not need a list of the
//! target's types.

/// The message types seen on a link, in order of first appearance.
#[derive(Clone, Debug, Default)]
pub struct MessageTypes {
    seen: Vec<Box<[u8]>>,
}

impl MessageTypes {
    /// Returns true if the type of the JSON message `text` is selected. Bit n of `selected` represents the
    /// type with index n.
    pub fn is_selected(&mut self, text: &[u8], selected: u16) -> bool {
        let number = u32::try_from(self.number(text));
        number.is_ok_and(|number| selected.checked_shr(number).unwrap_or(0) & 1 == 1)
    }

    /// Returns the zero-based index of the type of the JSON message `text`, in order of first appearance.
    pub fn number(&mut self, text: &[u8]) -> usize {
        let name = message_type(text);
        self.seen.iter().position(|seen| **seen == *name).unwrap_or_else(|| {
            self.seen.push(name.into());
            self.seen.len() - 1
        })
    }

    /// Returns the name of the type with the given zero-based index.
    pub fn name(&self, number: u8) -> Option<&str> {
        std::str::from_utf8(self.seen.get(usize::from(number))?).ok()
    }

    /// Forgets all types.
    pub fn clear(&mut self) {
        self.seen.clear();
    }
}

/// Extracts a message's type from its JSON text. For a wrapper, returns the inner type:
/// `{"type":"wrapped","of":{"type":"vote","term":3}}` is a `vote`. Empty if there is no type.
fn message_type(text: &[u8]) -> &[u8] {
    let mut name: &[u8] = &[];
    let mut rest: &[u8] = text;
    while let Some(tagged) = rest.strip_prefix(br#"{"type":""#) {
        let (found, fields) = split_at(tagged, b'"');
        name = found;
        // The first field after the type may be a wrapped message.
        (_, rest) = split_at(fields, b':');
    }
    name
}

/// The text before and after the first of these bytes.
fn split_at(text: &[u8], byte: u8) -> (&[u8], &[u8]) {
    let at = text.iter().position(|found| *found == byte).unwrap_or(text.len());
    (&text[..at], text.get(at + 1..).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_type_is_that_of_the_innermost_message() {
        for (text, expected) in [
            (r#"{"type":"ping"}"#, "ping"),
            (r#"{"type":"vote","term":3,"of":{"type":"no"}}"#, "vote"),
            (r#"{"type":"wrapped","of":{"type":"vote","term":3}}"#, "vote"),
            (r#"{"type":"cut off"#, "cut off"),
            (r#"{"term":3}"#, ""),
            ("7", ""),
            ("", ""),
        ] {
            assert_eq!(message_type(text.as_bytes()), expected.as_bytes(), "{text}");
        }
    }

    #[test]
    fn types_are_numbered_as_they_appear() {
        let mut types = MessageTypes::default();
        let mut select =
            |name: &str, selected| types.is_selected(format!("{{\"type\":\"{name}\"}}").as_bytes(), selected);
        assert!(!select("a", 0b10) && select("b", 0b10) && !select("c", 0b10) && select("b", 0b10));
        assert!(select("a", 0b101) && select("c", 0b101) && !select("b", 0b101));
        for number in 0..20 {
            assert!(!select(&number.to_string(), 0b111), "more types than bits");
        }
        assert_eq!((types.name(1), types.name(200)), (Some("b"), None));
        types.clear();
        assert_eq!(types.name(0), None);
    }
}
