//! The violations of a watch, and the words for them.

use ordalia_history::Value;

use super::input::{Event, Stream};
use crate::wording::{key_prefix, show, wrong};
use crate::{FindingCollector, Message, message};

/// The findings of a check. The sentence of each violation begins with its guarantee.
pub(super) struct Violations(pub FindingCollector);

impl Violations {
    pub fn add(&mut self, guarantee: &'static str, key: Option<&Value>, text: impl FnOnce() -> Message) {
        let key = key.filter(|key| !key.is_null());
        self.0.broken(guarantee, || message!("{guarantee}: {}{}", key_prefix(key), text()));
    }
}

/// The start of a sentence about a wrong event.
pub(super) fn reported(stream: &Stream<'_>, event: &Event<'_>) -> Message {
    message!("{} reported {} at revision {}", wrong(stream.operation), what(event.value), event.revision)
}

/// A change in words: `the value 7`, or `a delete`.
pub(super) fn what(value: Option<&Value>) -> Message {
    value.map_or_else(|| "a delete".into(), |value| message!("the value {}", show(value)))
}
