//! Collects events, and brings them into the order of their times.

use foldhash::{HashMap, HashSet};

use super::overlaps;
use super::time::{BILLION, Time};
use crate::{
    Event, EventHeader, EventLineNumbers, EventType, LoadedHistory, PackedEvents, PackedHistory, ParseError,
};

/// The time of the events before the first one that has a time. It is earlier than all others.
const NO_TIME: Time = Time(i128::MIN);

/// The memory for each event of a file that must be sorted, in bytes.
const SORTING_BYTES: u64 = 100;

pub(super) struct Collector {
    events: PackedEvents,
    lines: EventLineNumbers,
    /// The time of the last event. An event without a time inherits its predecessor's.
    last: Time,
    /// The time of each event. It is empty as long as the events have their final times: if the times of the file are rising
    /// nanoseconds, or if it has none.
    times: Vec<Time>,
    /// The estimate of the memory that is limited, and its limit.
    limit: (fn(&PackedEvents) -> u64, u64),
}

impl Collector {
    pub fn new(bytes: fn(&PackedEvents) -> u64, max_bytes: Option<u64>) -> Self {
        let limit = (bytes, max_bytes.unwrap_or(u64::MAX));
        Self {
            events: PackedEvents::default(),
            lines: EventLineNumbers::default(),
            last: NO_TIME,
            times: Vec::new(),
            limit,
        }
    }

    #[inline]
    pub fn push(&mut self, event: &mut Event, time: Option<Time>, line: u64) -> Result<(), ParseError> {
        let index = self.events.len() as u64;
        let time = time.unwrap_or(self.last);
        let follows = time >= self.last && (self.last != NO_TIME || index == 0);
        let nanoseconds = if !self.times.is_empty() {
            None
        } else if time == NO_TIME {
            Some(index)
        } else if follows {
            time.nanoseconds_like(event.time)
        } else {
            None
        };
        match nanoseconds {
            Some(nanoseconds) => event.time = nanoseconds,
            None => self.times().push(time),
        }
        self.last = time;
        self.lines.note(index, line);
        self.events.push(event);
        let (bytes, max_bytes) = self.limit;
        if bytes(&self.events) + SORTING_BYTES * self.times.len() as u64 > max_bytes
            || self.events.len() > PackedHistory::MAX_EVENTS
        {
            return Err(ParseError::Limit { line, why: crate::too_large(max_bytes) });
        }
        Ok(())
    }

    /// The time of each event so far.
    fn times(&mut self) -> &mut Vec<Time> {
        if self.times.is_empty() {
            let time = |head: EventHeader| if self.last == NO_TIME { NO_TIME } else { head.time.into() };
            self.times = self.events.heads().map(time).collect();
        }
        &mut self.times
    }

    pub fn finish(mut self, history: &mut LoadedHistory) -> PackedEvents {
        history.numbering.lacks_times = self.last == NO_TIME;
        if self.times.is_empty() && !history.has_whole_operations {
            history.lines = self.lines;
            return self.events;
        }
        let times = std::mem::take(self.times());
        let scale = Scale::new(&times);
        let mut heads = Vec::from_iter(self.events.heads());
        history.numbering.time_zero = (scale.zero != 0).then(|| scale.first.to_string());
        let are_whole = history.has_whole_operations && overlaps::are_whole(&heads);
        if are_whole {
            overlaps::separate(&mut heads, &times, history);
        }
        let mut order = Vec::from_iter(0..times.len() as u64);
        if history.has_whole_operations || !times.is_sorted() {
            sort(&mut order, &heads, &times);
            if are_whole {
                keep_order_of_instant_operations(&mut order, &heads, &times);
            }
            history.numbering = history.numbering.reordered(order.iter().copied());
            history
                .notices
                .extend((!history.has_whole_operations).then(|| describe_disorder(&times, &order, &scale)));
        }
        for (index, before) in (0..).zip(&order) {
            history.lines.note(index, self.lines.line(*before).unwrap_or_default());
        }
        self.events.select(&mut order.into_iter(), &mut |event| {
            let at = event.index as usize;
            event.process = heads[at].process;
            event.time = scale.nanoseconds(times[at].max(scale.first).0 - scale.zero);
        })
    }
}

/// How the times of a file become nanoseconds.
struct Scale {
    /// The earliest time.
    first: Time,
    /// The time that becomes 0, and the span that becomes a nanosecond, both in billionths of the file's unit.
    zero: i128,
    unit: i128,
}

impl Scale {
    fn new(times: &[Time]) -> Self {
        let times = || times.iter().filter(|time| **time != NO_TIME);
        let first = times().min().copied().unwrap_or_default();
        // Fractions are taken for seconds. The unit matters only for the times that are shown.
        let is_long = times().any(|time| time.0 - first.0 > i128::from(u64::MAX));
        let unit = if is_long || times().all(|time| time.0 % BILLION == 0) { BILLION } else { 1 };
        let zero = if times().all(|time| time.nanoseconds().is_some()) { 0 } else { first.0 };
        Self { first, zero, unit }
    }

    fn nanoseconds(&self, span: i128) -> u64 {
        u64::try_from(span / self.unit).unwrap_or(u64::MAX)
    }
}

/// Says how many events stand after a later one, and by how much at most.
fn describe_disorder(times: &[Time], order: &[u64], scale: &Scale) -> String {
    let mut latest = i128::MIN;
    let mut late = 0;
    let mut max_disorder = 0;
    for Time(time) in times.iter().filter(|time| **time != NO_TIME) {
        latest = latest.max(*time);
        late += u64::from(*time < latest);
        max_disorder = max_disorder.max(latest - time);
    }
    let positions = (0..).zip(order).map(|(now, before)| before.abs_diff(now)).max().unwrap_or(0);
    let span = std::time::Duration::from_nanos(scale.nanoseconds(max_disorder));
    format!(
        "the file is not in time order, so the events were sorted: {late} moved earlier, by up to \
         {positions} positions and {span:?}"
    )
}

/// Sorts the positions of events by their times. At equal times invocations come first, as far as the order of each process
/// allows, because operations that touch must count as concurrent.
fn sort(order: &mut [u64], heads: &[EventHeader], times: &[Time]) {
    order.sort_by_key(|at| times[*at as usize]);
    // The number of open operations of each process before the current time.
    let mut open = HashMap::<_, i64>::default();
    let mut turns: Vec<(i64, u64)> = Vec::new();
    for instant in order.chunk_by_mut(|earlier, next| times[*earlier as usize] == times[*next as usize]) {
        let event = |at: u64| (heads[at as usize].process, heads[at as usize].kind != EventType::Invoke);
        if let [alone] = *instant {
            let (process, is_completion) = event(alone);
            let open = open.entry(process).or_default();
            *open = if is_completion { (*open - 1).max(0) } else { *open + 1 };
            continue;
        }
        // The invocations and the completions of each process at this time.
        let mut counts = HashMap::<_, [i64; 2]>::default();
        turns.clear();
        for at in instant.iter() {
            let (process, is_completion) = event(*at);
            let counts = counts.entry(process).or_default();
            let open = open.get(&process).unwrap_or(&0);
            turns.push((if is_completion { 2 * counts[1] + 1 } else { 2 * (counts[0] + open) }, *at));
            counts[usize::from(is_completion)] += 1;
        }
        // A process's last completion at a given time can follow all invocations, unless the process
        // continues.
        turns.sort_by_key(|(turn, _)| *turn);
        for (turn, at) in turns.iter_mut().rev() {
            let (process, is_completion) = event(*at);
            let Some([invoked, completed]) = counts.remove(&process) else { continue };
            let open = open.entry(process).or_default();
            *open = (*open + invoked - completed).max(0);
            *turn = if is_completion { i64::MAX } else { *turn };
        }
        turns.sort_by_key(|(turn, _)| *turn);
        for (place, (_, at)) in instant.iter_mut().zip(&turns) {
            *place = *at;
        }
    }
}

/// Keeps the order of the file among operations that begin and end at the same time, as it is kept for single events. The
/// clock is too coarse for these operations, and making them all concurrent would let any history pass.
///
/// The calls of whole operations have the even positions, and their returns the odd ones.
fn keep_order_of_instant_operations(order: &mut [u64], heads: &[EventHeader], times: &[Time]) {
    let is_instant = |at: u64| times[at as usize] == times[at as usize ^ 1];
    let is_call = |at: u64| at.is_multiple_of(2);
    let process = |at: u64| heads[at as usize].process;
    for instant in order.chunk_by_mut(|earlier, next| times[*earlier as usize] == times[*next as usize]) {
        let is_instant_and_ok = |at: &&u64| heads[**at as usize].kind == EventType::Ok && is_instant(**at);
        if instant.len() < 4 || instant.iter().filter(is_instant_and_ok).count() < 2 {
            continue;
        }
        let processes = |has: &dyn Fn(u64) -> bool| -> HashSet<_> {
            instant.iter().filter(|at| has(**at)).map(|at| process(*at)).collect()
        };
        let (calling, returning) = (processes(&is_call), processes(&|at| !is_call(at)));
        // Longer operations overlap them, as far as the order of each process allows.
        instant.sort_by_key(|at| {
            let rank = match is_call(*at) {
                _ if is_instant(*at) => 2,
                true if returning.contains(&process(*at)) => 3,
                true => 0,
                false if calling.contains(&process(*at)) => 1,
                false => 4,
            };
            (rank, *at)
        });
    }
}
