//! The events for ShiViz (Beschastnikh et al., "Debugging Distributed Systems", CACM 2016), which draws
//! logs with vector clocks.
//!
//! The first line of the file is the regular expression with which ShiViz parses the events. The second line would
//! separate several executions; it is empty. Each event has two lines: its text, and the process with its vector
//! clock as JSON. ShiViz requires that a process's own clock starts at 1 and grows by one, so the clocks of a cut trace
//! are computed again.

use std::collections::HashMap;
use std::fmt::Write;
use std::ops::Range;

use super::causality::{Clocks, Signal};
use super::diagram::{Diagram, Mark};
use crate::format;

/// The parser expression, which is ShiViz's default for files.
pub(super) const EXPRESSION: &str = r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})";

/// The maximum length of an event's text, in characters.
const LONGEST: usize = 160;

/// The file, for the events in `shown`.
pub(super) fn log(diagram: &Diagram, shown: Range<usize>) -> String {
    // A host's name cannot contain a space.
    let names = Vec::from_iter(diagram.lanes.names().iter().map(|name| name.replace(' ', "-")));
    let steps = &diagram.steps[shown.clone()];
    let clocks = Clocks::new(names.len(), steps);
    let messages = messages(diagram);
    let mut log = format!("{EXPRESSION}\n\n");
    for (at, (event, step)) in diagram.events[shown].iter().zip(steps).enumerate() {
        let message = |signal: Option<Signal>| signal.and_then(|signal| messages.get(&signal).copied());
        let text = match event.mark {
            Mark::Up => "up".to_owned(),
            Mark::Down => format!("down: {}", event.text),
            Mark::Paused => "paused".to_owned(),
            Mark::Resumed => "resumed".to_owned(),
            Mark::Sent => with("send", message(step.sends)),
            Mark::Received => with("receive", message(step.receives)),
            Mark::Timer => format!("timer {}", event.text),
            Mark::Synced => "writes are durable".to_owned(),
            Mark::Traced => event.text.clone(),
            Mark::Invoked => format!("invoke {}", event.text),
            Mark::Arrived => "receive a request".to_owned(),
            Mark::Replied => format!("reply {}", event.text),
            Mark::Completed => event.text.clone(),
        };
        let known = names.iter().zip(clocks.vector(at)).filter(|(_, count)| **count > 0);
        let clock: Vec<String> = known.map(|(name, count)| format!("\"{name}\":{count}")).collect();
        let host = &names[step.lane];
        let clock = clock.join(",");
        // Writing to a string cannot fail.
        let _ = writeln!(log, "{}\n{host} {{{clock}}}", line(&text));
    }
    log
}

/// The text on one line. In a JavaScript expression a dot does not match these two separators either.
fn line(text: &str) -> String {
    format::shorten(text, LONGEST).replace(['\u{2028}', '\u{2029}'], " ")
}

/// A verb with the text of the message.
fn with(word: &str, text: Option<&str>) -> String {
    format!("{word} {}", text.unwrap_or("a message"))
}

/// The texts of the messages.
fn messages(diagram: &Diagram) -> HashMap<Signal, &str> {
    let sent = diagram.arrows.iter().filter_map(|arrow| Some((arrow, arrow.sent?)));
    sent.filter_map(|(arrow, sent)| Some((diagram.steps[sent].sends?, arrow.text.as_str()))).collect()
}
