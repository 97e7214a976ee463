//! Reconstructs the sensors' rounds from sensor and sink events.
//!
//! The events are each sensor's `measure`, `wait` and `increment`; the leader's `lead`, `post` and `release`;
//! `session` and `configured`; and the sink's `posted`. Events with an unexpected format are counted and
//! skipped. Only the verdict's details are used, not its messages.

mod marks;
mod means;
mod page;
mod picture;
mod reading;
mod scene;
mod sensor_log;
mod view;

use std::collections::BTreeMap;

pub(crate) use marks::Marks;
pub(crate) use means::{Agreement, ComparedMean};
use ordalia_report::{RenderedSection, ReportError, Run, Section};
pub(crate) use scene::{Lane, Scene};
pub(crate) use sensor_log::{Absence, AbsenceKind, Leadership};
pub(crate) use view::{View, views};

/// The section is drawn if the history has measurements.
pub(crate) const SECTION: Section = Section { id: "rounds", heading: "Rounds", draw: render };

fn render(run: &Run<'_>) -> Result<Option<RenderedSection>, ReportError> {
    if !run.has("measure") {
        return Ok(None);
    }
    let rounds = reading::read(run.operations(), run.verdict, run.end_ns);
    let plots = picture::render(run, &rounds)?;
    Ok(Some(RenderedSection { body: page::body(&rounds, &plots), plots }))
}

/// All rounds of a run.
#[derive(Debug, Default)]
pub(crate) struct Rounds {
    /// The sensors, sorted by number.
    pub sensors: Vec<Sensor>,
    /// The leaderships, sorted by their start.
    pub leaderships: Vec<Leadership>,
    /// The releases, in order of invocation.
    pub releases: Vec<Release>,
    /// The calls that the sink recorded or recognized as duplicates, sorted by time.
    pub records: Vec<Record>,
    /// Posts that failed or whose outcome is unknown.
    pub attempts: Vec<Attempt>,
    /// Configuration values that were applied or rejected, sorted by time.
    pub changes: Vec<Change>,
    /// The rounds and sensors with violations, from the details of the verdict.
    pub marks: Marks,
    /// The time of each round.
    pub spans: BTreeMap<u64, Span>,
    /// The number of events with an unexpected format.
    pub skipped: u64,
}

/// One sensor.
#[derive(Debug, Default)]
pub(crate) struct Sensor {
    pub name: String,
    /// The activities of the sensor, sorted by their start.
    pub bars: Vec<Bar>,
    /// The sensor's passes of the barrier, sorted by time.
    pub passes: Vec<Pass>,
    /// When the sensor was down or without a session, sorted by the start.
    pub absences: Vec<Absence>,
    /// The times at which the sensor's sessions expired.
    pub expiries: Vec<u64>,
}

/// What a sensor does in a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Activity {
    Measuring,
    Waiting,
}

/// How an activity ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// The measurement is stored, or the barrier was passed.
    Done,
    /// The activity failed.
    Failed,
    /// The outcome is unknown, or the history ends before it.
    Unknown,
    /// The sensor crashed.
    Crashed,
}

/// An activity of a sensor. Times are in nanoseconds since the start of the load.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Bar {
    pub activity: Activity,
    pub round: u64,
    pub start_ns: u64,
    pub end_ns: u64,
    pub ending: Ending,
    /// The value of a successful measurement.
    pub value: Option<f64>,
}

/// A sensor's pass of the barrier.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Pass {
    pub round: u64,
    pub at_ns: u64,
    /// The counter after the sensor's increment, if it was returned.
    pub total: Option<u64>,
}

/// The release of a round.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Release {
    /// The position of the leader among the sensors.
    pub sensor: usize,
    pub epoch: u64,
    pub round: u64,
    pub start_ns: u64,
    /// The end of the release; `None` if it never ended.
    pub end_ns: Option<u64>,
    pub ending: Ending,
    /// The measurements in the release, by sensor.
    pub values: BTreeMap<String, f64>,
    /// The number of sensors that it expected.
    pub expected: usize,
}

/// A mean that the sink received.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Record {
    pub round: u64,
    pub at_ns: u64,
    pub mean: f64,
    /// The sender, if the call identifies one.
    pub sensor: String,
    pub epoch: Option<u64>,
    /// Whether this is the first post of the mean. Duplicates are not recorded again.
    pub first: bool,
}

/// A post that failed or whose outcome is unknown.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Attempt {
    pub round: u64,
    pub start_ns: u64,
    pub end_ns: u64,
    pub mean: f64,
    pub sensor: usize,
    pub ending: Ending,
    pub error: String,
}

/// A configured value at one sensor.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Change {
    pub sensor: usize,
    pub at_ns: u64,
    pub name: String,
    pub value: String,
    /// Whether the sensor accepted the value.
    pub accepted: bool,
}

/// The time of a round, from the first measurement to the last pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Span {
    pub start_ns: u64,
    pub end_ns: u64,
    /// The number of bars and marks.
    pub shapes: usize,
}

impl Rounds {
    /// The name of the sensor at a position.
    pub(crate) fn name(&self, sensor: usize) -> &str {
        self.sensors.get(sensor).map_or("?", |sensor| &sensor.name)
    }

    /// Computes the time of each round.
    fn measure_spans(&mut self) {
        let mut spans: BTreeMap<u64, Span> = BTreeMap::new();
        let mut widen = |round: u64, start_ns: u64, end_ns: u64, shapes: usize| {
            let span = spans.entry(round).or_insert(Span { start_ns, end_ns, shapes: 0 });
            span.start_ns = span.start_ns.min(start_ns);
            span.end_ns = span.end_ns.max(end_ns);
            span.shapes += shapes;
        };
        for sensor in &self.sensors {
            for bar in &sensor.bars {
                // A failed activity may last much longer than its round.
                let end = if bar.ending == Ending::Done { bar.end_ns } else { bar.start_ns };
                widen(bar.round, bar.start_ns, end, 1);
            }
            for pass in &sensor.passes {
                widen(pass.round, pass.at_ns, pass.at_ns, 1);
            }
        }
        for release in &self.releases {
            widen(release.round, release.start_ns, release.start_ns, 0);
        }
        self.spans = spans;
    }
}

/// A number with at most four decimals, without trailing zeros.
pub(crate) fn decimal(value: f64) -> String {
    let text = format!("{value:.4}");
    let text = text.trim_end_matches('0').trim_end_matches('.');
    if text == "-0" { "0".to_owned() } else { text.to_owned() }
}
