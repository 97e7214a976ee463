//! The types of messages between nodes, read from their JSON text.
//!
//! Faults that concern one type of message need no list of a target's types: they are numbered as they appear.

/// The types of the messages on a link, in the order in which they appeared.
#[derive(Clone, Debug, Default)]
pub struct MessageTypes {
    seen: Vec<Box<[u8]>>,
}

impl MessageTypes {
    /// Whether the type of a message is selected: bit n of `selected` stands for the type that appeared as the n-th,
    /// from 0. `text` is the message as JSON.
    pub fn is_selected(&mut self, text: &[u8], selected: u16) -> bool {
        let number = u32::try_from(self.number(text));
        number.is_ok_and(|number| selected.checked_shr(number).unwrap_or(0) & 1 == 1)
    }

    /// The n for which the type of a message appeared as the n-th, from 0. `text` is the message as JSON.
    pub fn number(&mut self, text: &[u8]) -> usize {
        let name = message_type(text);
        self.seen.iter().position(|seen| **seen == *name).unwrap_or_else(|| {
            self.seen.push(name.into());
            self.seen.len() - 1
        })
    }

    /// The name of the type that appeared as the n-th, from 0.
    pub fn name(&self, number: u8) -> Option<&str> {
        std::str::from_utf8(self.seen.get(usize::from(number))?).ok()
    }

    /// Forgets all types.
    pub fn clear(&mut self) {
        self.seen.clear();
    }
}

/// The type of a message, from its JSON text. If it wraps another message, that of the inner one:
/// `{"type":"wrapped","of":{"type":"vote","term":3}}` is a `vote`. Empty if it has no type.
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
