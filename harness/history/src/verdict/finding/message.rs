//! A sentence whose operations, values and times stay typed.

use std::cell::{Cell, RefCell};
use std::fmt::{self, Write};

use serde::{Deserialize, Serialize};

use super::FindingEvidence;
use crate::verdict::text;
use crate::{Process, Value};

/// A fragment of a message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum MessagePart {
    /// Literal text.
    Text(String),
    /// The process that performed an operation, rendered as `client 2 at n1` for a run and as `process 2`
    /// otherwise.
    Actor {
        /// A client process number, or a name such as `"node:3"`.
        #[cfg_attr(test, schemars(with = "Value"))]
        process: Process,
        /// The node that served the operation, if it is known.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        node: Option<String>,
        /// The process's name in an imported file, if the file does not number it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
    },
    /// An operation's position in the history, rendered as ` (events 6–7)`. Omitted for runs.
    Events {
        /// The index of the invocation.
        invoke: u64,
        /// The index of the completion, if there is one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        complete: Option<u64>,
    },
    /// The index of the event at which something happened, rendered as ` (event 7)`. Omitted for runs.
    AtEvent(u64),
    /// An event index, rendered as `event 7`.
    Event(u64),
    /// The key that the rest of the sentence refers to, rendered as `key k7: `.
    Key(Value),
    /// A value from the history.
    Value(Value),
    /// A node name.
    Node(String),
    /// A time in nanoseconds since the start of the load phase, rendered as `1.900 s`.
    Time(u64),
    /// A duration in nanoseconds, rendered as `12.3 ms`.
    Duration(u64),
}

/// Renders a sentence. `concurrency` is the number of clients if the history comes from a run.
pub(super) fn render(parts: &[MessagePart], concurrency: Option<u64>) -> String {
    let render = |part: &MessagePart| match (part, concurrency) {
        (MessagePart::Text(text) | MessagePart::Node(text), _) => text.clone(),
        (MessagePart::Actor { name: Some(name), .. }, _) => text::named_process(name),
        (MessagePart::Actor { process, node, .. }, _) => text::actor(*process, node.as_deref(), concurrency),
        (MessagePart::Events { .. } | MessagePart::AtEvent(_), Some(_)) => String::new(),
        (MessagePart::Events { invoke, complete: Some(complete) }, None) if complete != invoke => {
            format!(" (events {invoke}–{complete})")
        }
        (MessagePart::Events { invoke, .. }, None) => format!(" (event {invoke})"),
        (MessagePart::AtEvent(index), None) => format!(" (event {index})"),
        (MessagePart::Event(index), _) => format!("event {index}"),
        (MessagePart::Key(Value::String(name)), _) => format!("key {name}: "),
        (MessagePart::Key(key), _) => format!("key {}: ", text::value(key)),
        (MessagePart::Value(value), _) => text::value(value),
        (MessagePart::Time(ns), _) => text::time(*ns),
        (MessagePart::Duration(ns), _) => text::duration(*ns),
    };
    parts.iter().map(render).collect()
}

/// A sentence or fragment, together with the evidence it cites. Build one with
/// [`message!`](crate::verdict::message) and the functions in [`wording`](crate::verdict::wording).
///
/// This type deliberately does not implement `Display`, so that `format!` cannot discard its evidence.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Message {
    /// The parts of the sentence, in order.
    pub parts: Vec<MessagePart>,
    /// The evidence cited by the parts, plus any that was attached separately.
    pub facts: Box<FindingEvidence>,
}

impl Message {
    /// Creates a single-part message with no evidence.
    pub fn new(part: MessagePart) -> Self {
        Self { parts: vec![part], facts: Box::default() }
    }

    /// Appends another message.
    pub fn push(&mut self, other: impl Into<Self>) {
        let other = other.into();
        for part in other.parts {
            match (self.parts.last_mut(), part) {
                (_, MessagePart::Text(text)) if text.is_empty() => {}
                (Some(MessagePart::Text(last)), MessagePart::Text(text)) => last.push_str(&text),
                (_, part) => self.parts.push(part),
            }
        }
        self.facts.merge(*other.facts);
    }

    /// Attaches the evidence from other messages without their text. For example, `.with([describe(write)])`
    /// cites an operation that the sentence does not mention.
    #[must_use]
    pub fn with(mut self, others: impl IntoIterator<Item = Self>) -> Self {
        for other in others {
            self.facts.merge(*other.facts);
        }
        self
    }

    /// Renders the message, identifying operations by process and event index.
    pub fn text(&self) -> String {
        render(&self.parts, None)
    }
}

impl<T: fmt::Display> From<T> for Message {
    fn from(words: T) -> Self {
        Self::new(MessagePart::Text(words.to_string()))
    }
}

/// Builds a [`Message`] with the syntax of `format!`. Positional arguments may be messages, which stay typed.
///
/// ```
/// use ordalia_history::verdict::{message, wording};
///
/// let reads = 3;
/// let message = message!("{reads} reads at {} returned {}", wording::node("n2"), wording::found(&7.into()));
/// assert_eq!(message.text(), "3 reads at n2 returned 7");
/// assert_eq!(message.facts.nodes, ["n2"]);
/// ```
#[macro_export]
macro_rules! message {
    ($format:literal $(, $part:expr)* $(,)?) => {{
        let writer = $crate::verdict::MessageWriter::default();
        writer.write(format_args!($format $(, writer.argument($part))*));
        writer.into_message()
    }};
}

/// The implementation of [`message!`](crate::verdict::message).
///
/// The formatting machinery writes literal text and formats arguments in sentence order. Instead of writing
/// text, each argument appends its parts to the message, so text can never masquerade as a typed part.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct MessageWriter(RefCell<Message>);

impl MessageWriter {
    pub fn argument<T: Into<Message>>(&self, part: T) -> impl fmt::Display + use<'_, T> {
        Argument { writer: self, part: Cell::new(part.into()) }
    }

    pub fn write(&self, format: fmt::Arguments<'_>) {
        // Appending cannot fail.
        let _ = Write::write_fmt(&mut { self }, format);
    }

    pub fn into_message(self) -> Message {
        self.0.into_inner()
    }
}

impl Write for &MessageWriter {
    fn write_str(&mut self, words: &str) -> fmt::Result {
        self.0.borrow_mut().push(words);
        Ok(())
    }
}

struct Argument<'a> {
    writer: &'a MessageWriter,
    part: Cell<Message>,
}

impl fmt::Display for Argument<'_> {
    fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.writer.0.borrow_mut().push(self.part.take());
        Ok(())
    }
}
