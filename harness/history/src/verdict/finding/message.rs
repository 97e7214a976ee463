//! A sentence whose operations, values and times stay typed.

use std::cell::{Cell, RefCell};
use std::fmt::{self, Write};

use serde::{Deserialize, Serialize};

use super::Facts;
use crate::verdict::text;
use crate::{Process, Value};

/// A part of a sentence.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Part {
    /// Words, which are shown as they are.
    Text(String),
    /// The performer of an operation: `client 2 at n1` in a run, and otherwise `process 2`.
    Actor {
        /// The number of a client's process, or a name such as `"node:3"`.
        #[cfg_attr(test, schemars(with = "Value"))]
        process: Process,
        /// The node that served the operation, if it is known.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        node: Option<String>,
        /// The name of the process in a checked file, if it has no number there.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
    },
    /// Where an operation is in the history: ` (events 6–7)`. It is left out in a run.
    Events {
        /// The index of the invocation.
        invoke: u64,
        /// The index of the completion, if there is one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        complete: Option<u64>,
    },
    /// When something happened, by the index of an event: ` (event 7)`. It is left out in a run.
    AtEvent(u64),
    /// An event by its index: `event 7`.
    Event(u64),
    /// The key that the rest of the sentence is about: `key k7: `.
    Key(Value),
    /// A value of the history.
    Value(Value),
    /// A node by its name.
    Node(String),
    /// A point in time, in nanoseconds since the start of the load: `1.900 s`.
    Time(u64),
    /// A duration in nanoseconds: `12.3 ms`.
    Duration(u64),
}

/// The text of a sentence. `concurrency` is the number of clients if the history is that of a run.
pub(super) fn render(parts: &[Part], concurrency: Option<u64>) -> String {
    let render = |part: &Part| match (part, concurrency) {
        (Part::Text(text) | Part::Node(text), _) => text.clone(),
        (Part::Actor { name: Some(name), .. }, _) => text::named_process(name),
        (Part::Actor { process, node, .. }, _) => text::actor(*process, node.as_deref(), concurrency),
        (Part::Events { .. } | Part::AtEvent(_), Some(_)) => String::new(),
        (Part::Events { invoke, complete: Some(complete) }, None) if complete != invoke => {
            format!(" (events {invoke}–{complete})")
        }
        (Part::Events { invoke, .. }, None) => format!(" (event {invoke})"),
        (Part::AtEvent(index), None) => format!(" (event {index})"),
        (Part::Event(index), _) => format!("event {index}"),
        (Part::Key(Value::String(name)), _) => format!("key {name}: "),
        (Part::Key(key), _) => format!("key {}: ", text::value(key)),
        (Part::Value(value), _) => text::value(value),
        (Part::Time(ns), _) => text::time(*ns),
        (Part::Duration(ns), _) => text::duration(*ns),
    };
    parts.iter().map(render).collect()
}

/// A sentence or a part of one, with the facts that it mentions. [`message!`](crate::verdict::message) builds one from the
/// functions in [`wording`](crate::verdict::wording).
///
/// It does not implement `Display`, so that `format!` cannot lose its facts.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Message {
    /// The parts of the sentence, in order.
    pub parts: Vec<Part>,
    /// The facts that the parts mention, and those that were added to them.
    pub facts: Box<Facts>,
}

impl Message {
    /// A message of one part, without facts.
    pub fn new(part: Part) -> Self {
        Self { parts: vec![part], facts: Box::default() }
    }

    /// Appends another message.
    pub fn push(&mut self, other: impl Into<Self>) {
        let other = other.into();
        for part in other.parts {
            match (self.parts.last_mut(), part) {
                (_, Part::Text(text)) if text.is_empty() => {}
                (Some(Part::Text(last)), Part::Text(text)) => last.push_str(&text),
                (_, part) => self.parts.push(part),
            }
        }
        self.facts.merge(*other.facts);
    }

    /// Adds the facts of other messages without their words: `.with([describe(write)])` cites an operation that the sentence
    /// does not name.
    #[must_use]
    pub fn with(mut self, others: impl IntoIterator<Item = Self>) -> Self {
        for other in others {
            self.facts.merge(*other.facts);
        }
        self
    }

    /// The text, with operations named by their processes and events.
    pub fn text(&self) -> String {
        render(&self.parts, None)
    }
}

impl<T: fmt::Display> From<T> for Message {
    fn from(words: T) -> Self {
        Self::new(Part::Text(words.to_string()))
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
/// The formatting machinery writes words and formats arguments in the order of the sentence. An argument writes no text, and
/// appends its parts to the same message instead. So no text can pose as a part.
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
