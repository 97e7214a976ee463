//! The trace of a run, event by event. It is shown as a space–time diagram, and compared to find where two runs of
//! one seed differ.
//!
//! # The stored trace of a long run has a gap
//! A trace grows by about a megabyte per virtual second, and a diagram shows only a few seconds of it. Beyond a limit, the
//! tracer keeps the beginning and the end, and in between only the faults and the changes of the nodes' states.

use std::ops::Range;

use ordalia_node::NodeId;
pub use ordalia_store::record::{TraceEvent, TraceEventKind};

/// How much of a trace is kept. Sizes are in bytes of memory.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TraceLimits {
    /// A trace up to this size is complete.
    pub(crate) whole: usize,
    /// A longer trace keeps this much of its beginning, and up to twice as much of its end.
    pub(crate) part: usize,
    /// The trace ends at this time, in nanoseconds since the start of the simulation.
    pub(crate) end_ns: u64,
}

impl TraceLimits {
    pub(crate) const NONE: Self = Self { whole: usize::MAX, part: 0, end_ns: u64::MAX };
    /// A test of the default length stays complete, and each part has more events than a diagram shows.
    pub(crate) const STORED: Self = Self { whole: 80 << 20, part: 6 << 20, end_ns: u64::MAX };
}

/// Keeps the events, if the trace is wanted.
#[derive(Debug)]
pub(crate) struct Tracer {
    events: Option<Vec<TraceEvent>>,
    pub(crate) limits: TraceLimits,
    /// The size of the events after the gap, or of all events if there is none.
    bytes: usize,
    gap: Option<Gap>,
}

/// The part of a trace from which events were removed.
#[derive(Debug)]
struct Gap {
    start_ns: u64,
    /// The position of the first event after the gap.
    end: usize,
    removed: usize,
}

impl Tracer {
    pub(crate) fn new(is_wanted: bool) -> Self {
        Self { events: is_wanted.then(Vec::new), limits: TraceLimits::NONE, bytes: 0, gap: None }
    }

    /// Adds an event. It is created only if the trace is kept.
    #[inline]
    pub(crate) fn note(&mut self, at: u64, what: impl FnOnce() -> TraceEventKind) {
        if self.events.is_some() && at <= self.limits.end_ns {
            self.add(TraceEvent { at, what: what() });
        }
    }

    #[cold]
    fn add(&mut self, event: TraceEvent) {
        let Some(events) = &mut self.events else { return };
        self.bytes += size(&event);
        events.push(event);
        let TraceLimits { whole, part, .. } = self.limits;
        if self.bytes <= if self.gap.is_some() { 2 * part } else { whole } {
            return;
        }

        let gap = self.gap.get_or_insert_with(|| {
            let end = count_within(events.iter(), part);
            Gap { start_ns: events[end].at, end, removed: 0 }
        });
        // A report aligns the trace with the history by the first request.
        let first_request =
            events.iter().position(|event| matches!(event.what, TraceEventKind::Asked { .. }));
        let mut positions = gap.end..;
        let recent = count_within(events[gap.end..].iter().rev(), part).max(1);
        let old = gap.end..events.len() - recent;
        let is_removed =
            |event: &mut TraceEvent| positions.next() != first_request && !is_landmark(&event.what);
        gap.removed += events.extract_if(old, is_removed).count();
        gap.end = events.len() - recent;
        self.bytes = events[gap.end..].iter().map(size).sum();
        events.shrink_to(gap.end + 4 * recent);
    }

    /// The events so far, if they are kept.
    pub(crate) fn events(&self) -> &[TraceEvent] {
        self.events.as_deref().unwrap_or_default()
    }

    /// Returns the events, and the times of the gap if there is one. An event on each of the `nodes` marks its end.
    pub(crate) fn finish(self, nodes: u16) -> (Vec<TraceEvent>, Option<Range<u64>>) {
        let mut events = self.events.unwrap_or_default();
        let Some(Gap { start_ns, end, removed }) = self.gap else { return (events, None) };
        let at = events[end].at;
        let mark = |node| {
            let detail = format!("{removed} earlier events of this long run are not in its trace");
            TraceEvent {
                at,
                what: TraceEventKind::Traced { node, event: "trace-gap".to_owned(), detail, term: None },
            }
        };
        events.splice(end..end, NodeId::all(nodes).into_iter().map(mark));
        (events, Some(start_ns..at))
    }
}

/// Estimates the memory of an event, in bytes.
fn size(event: &TraceEvent) -> usize {
    use TraceEventKind::{Asked, Ended, Replied, Sent, Traced};
    let text = match &event.what {
        Sent { text, .. }
        | Asked { text, .. }
        | Replied { text, .. }
        | Ended { text, .. }
        | Traced { detail: text, .. } => text.capacity(),
        _ => 0,
    };
    size_of::<TraceEvent>() + text
}

/// The number of the first events that fit into `bytes`.
fn count_within<'a>(events: impl Iterator<Item = &'a TraceEvent>, bytes: usize) -> usize {
    let mut sum = 0;
    let fits = |event: &&TraceEvent| {
        sum += size(event);
        sum <= bytes
    };
    events.take_while(fits).count()
}

/// Whether an event stays in a gap. Without these, a diagram would show wrong states and roles after it.
fn is_landmark(what: &TraceEventKind) -> bool {
    use TraceEventKind::{Down, Fault, Paused, Resumed, Traced, Up};
    match what {
        Up { .. } | Down { .. } | Paused { .. } | Resumed { .. } | Fault { .. } => true,
        Traced { event, .. } => event.starts_with("become-"),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId::new(1);
    const EVENT: usize = size_of::<TraceEvent>();
    const LIMITS: TraceLimits = TraceLimits { whole: 100 * EVENT, part: 10 * EVENT, end_ns: u64::MAX };

    /// Traces one event per nanosecond. The first request is at 30, and the node starts at 50.
    fn traced(limits: TraceLimits, events: u64) -> (Vec<TraceEvent>, Option<Range<u64>>) {
        let mut tracer = Tracer { limits, ..Tracer::new(true) };
        for at in 0..events {
            tracer.note(at, || match at {
                30 | 40 => TraceEventKind::Asked { node: NODE, thread: 0, call: at, text: String::new() },
                50 => TraceEventKind::Up { node: NODE },
                _ => TraceEventKind::Synced { node: NODE },
            });
            assert!(tracer.events().len() <= 100);
        }
        tracer.finish(1)
    }

    #[test]
    fn a_short_trace_is_complete() {
        let (events, gap) = traced(LIMITS, 100);
        assert_eq!((events.len(), gap), (100, None));
    }

    #[test]
    fn a_long_trace_keeps_its_beginning_its_landmarks_and_its_end() {
        let (events, gap) = traced(LIMITS, 10_000);
        let gap = gap.unwrap();
        assert!(gap.start == 10 && (9_980..=9_990).contains(&gap.end), "{gap:?}");
        let expected = Vec::from_iter((0..10).chain([30, 50, gap.end]).chain(gap.end..10_000));
        assert_eq!(Vec::from_iter(events.iter().map(|event| event.at)), expected);
        let TraceEventKind::Traced { detail, .. } = &events[12].what else { panic!("expected the mark") };
        assert!(detail.starts_with(&format!("{} earlier events", gap.end - 12)), "{detail}");
    }

    #[test]
    fn a_trace_can_end_early() {
        let (events, _) = traced(TraceLimits { end_ns: 5_000, ..LIMITS }, 10_000);
        assert_eq!(events.last().map(|event| event.at), Some(5_000));
    }
}
