//! The plot of the rounds: the leaders, the releases, a lane for each sensor, the configuration, and the recorded means
//! compared with the correct ones.

mod config;
mod lanes;
mod means;
mod strips;

use maud::html;
use ordalia_report::drawing::{Axis, Frame};
use ordalia_report::{Plot, ReportError, Run, format};

use crate::sensors::rounds::{Rounds, Scene, View, views};

/// The file of the plot of all rounds.
const FILE: &str = "rounds.svg";

/// The file of the plot of a few rounds.
const CLOSE_FILE: &str = "rounds-close.svg";

/// The maximum number of shapes with individual tooltips.
const MAX_TITLED: usize = 9_000;

/// The space between two parts.
const GAP: f64 = 10.0;

/// The positions of the parts, in pixels from the top of the plotting area.
struct Layout {
    released: f64,
    lanes: f64,
    lane: f64,
    lanes_end: f64,
    config: f64,
    height: f64,
}

impl Layout {
    /// Stacks the parts. `room` is the height of all lanes, and the minimum and maximum height of one.
    fn new(
        lane_count: usize,
        leader_rows: usize,
        config_rows: usize,
        has_means: bool,
        room: [f64; 3],
    ) -> Self {
        let [room, min_height, max_height] = room;
        let released = leader_rows as f64 * strips::LEADER_ROW + 4.0;
        let lanes = released + strips::RELEASED_ROW;
        let lane = (room / lane_count.max(1) as f64).clamp(min_height, max_height);
        let lanes_end = lanes + lane * lane_count as f64;
        let config = lanes_end + GAP;
        let means = if config_rows > 0 { config + config_rows as f64 * config::ROW + GAP } else { config };
        let height = if has_means { means + means::HEIGHT } else { means };
        Self { released, lanes, lane, lanes_end, config, height }
    }
}

/// The file and title of a plot, and the height of its lanes.
struct Style {
    file: &'static str,
    title: &'static str,
    /// The room for all lanes, and the least and the greatest height of one.
    room: [f64; 3],
}

/// Draws the plots.
pub(super) fn render(run: &Run<'_>, rounds: &Rounds) -> Result<Vec<Plot>, ReportError> {
    let (whole, close) = views(rounds, run.end_ns);
    let style = Style { file: FILE, title: "Rounds by sensor", room: [540.0, 4.5, 30.0] };
    let mut plots = vec![picture(run, rounds, &whole, &style)?];
    if let Some(view) = close {
        let style = Style { file: CLOSE_FILE, title: "Rounds in detail", room: [700.0, 15.0, 30.0] };
        plots.push(picture(run, rounds, &view, &style)?);
    }
    Ok(plots)
}

/// Draws one plot.
fn picture(run: &Run<'_>, rounds: &Rounds, view: &View, style: &Style) -> Result<Plot, ReportError> {
    let scene = Scene::new(rounds, view);
    let leader_rows = strips::leader_rows(&scene);
    let panel = means::Panel::new(rounds, &scene);
    let names = config::names(&scene);
    let layout = Layout::new(scene.lanes.len(), leader_rows.count, names.len(), panel.is_some(), style.room);
    let frame = Frame::new(view.start_ns, view.end_ns, layout.height, run.faults);
    let titled = scene.shapes() <= MAX_TITLED;
    let above = html! {
        (strips::marked_rounds(&frame, &layout, rounds, view))
        (strips::release_lines(&frame, &layout, rounds, &scene))
        (lanes::render(&frame, &layout, rounds, &scene, titled))
        (strips::leaders(&frame, &layout, rounds, &scene, &leader_rows))
        (strips::release_dots(&frame, &layout, rounds, &scene))
        (config::render(&frame, &layout, rounds, &scene, &names))
        @if let Some(panel) = &panel { (panel.render(&frame, rounds, &scene)) }
    };
    let axis = panel.as_ref().map_or_else(
        || Axis::new(0.0, 1.0, Vec::new(), |_| String::new()),
        |panel| panel.axis(layout.height),
    );
    frame.plot(style.file, style.title, caption(view, &scene, titled), axis, &strips::with_key(&above))
}

/// How to read the plot, and what it omits.
fn caption(view: &View, scene: &Scene<'_>, titled: bool) -> String {
    let reading = "Each sensor has a lane, which shows a tall bar while the sensor measures, a short bar while \
         it waits at the barrier, and a green mark with the round number when it passes. A line above \
         a lane shows when the sensor is the leader of the sensors, whereas the leader in a fault's name \
         is the coordination service's. Thin vertical lines are releases, with a dot on \
         the releasing leader's lane. Below the lanes, a tick marks when a sensor applied a setting, \
         and a cross marks when a sensor rejected one.";
    let mut text = view.about.clone().unwrap_or_else(|| reading.to_owned());
    if !titled {
        text.push_str(" Only the detailed plot has a tooltip for each bar.");
    }
    for sentence in &view.left_out {
        text.push(' ');
        text.push_str(sentence);
    }
    if scene.left_out > 0 {
        let count = format::count(scene.left_out as u64);
        text.push_str(&format!(" Bars and marks omitted because there are too many: {count}."));
    }
    text
}
