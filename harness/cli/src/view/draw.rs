//! Draws the board. Colour only reinforces the text, so no information is lost without it.

use ordalia_history::verdict::text::{count, duration, many, one_line, shorten};
use ordalia_nemesis::{FaultKind, Injection};
use ordalia_runner::{Health, NodeState, Progress};
use ordalia_store::plan::span;
use ratatui::Frame;
use ratatui::buffer::Buffer;
use ratatui::layout::Constraint::{Fill, Length};
use ratatui::layout::{Layout, Rect};
use ratatui::style::{Color, Style, Stylize};
use ratatui::text::{Line, Span};
use ratatui::widgets::{
    Block, Borders, HighlightSpacing, Paragraph, RenderDirection, Row, Sparkline, Table, TableState, Wrap,
};

use super::board::{BatchProgress, Board, check};

/// The smallest terminal: columns and rows.
const LEAST: (u16, u16) = (60, 18);

pub(super) fn all(frame: &mut Frame<'_>, board: &Board) {
    let area = frame.area();
    if area.width < LEAST.0 || area.height < LEAST.1 {
        let now = board
            .progress
            .as_ref()
            .map(super::line)
            .or(board.tally.as_ref().map(BatchProgress::line))
            .unwrap_or_default();
        let text = format!(
            "The terminal is too small; the view needs {}x{}. Press q to quit.\n{now}",
            LEAST.0, LEAST.1
        );
        frame.render_widget(Paragraph::new(text).wrap(Wrap { trim: true }), area);
    } else {
        parts(frame, board);
    }
    simplify(frame.buffer_mut());
}

fn parts(frame: &mut Frame<'_>, board: &Board) {
    let room = usize::from(frame.area().height) - 4;
    let of_run = board.progress.as_ref().map_or(0, |now| 12 + now.nodes.len());
    let of_tally = board
        .tally
        .as_ref()
        .map_or(0, |tally| 4 + tally.findings.len().max(1))
        .min(room.saturating_sub(of_run).max(2));
    let heights =
        [Length(1), Length(of_tally as u16), Length(of_run.min(room - of_tally) as u16), Fill(1), Length(1)];
    let [head, many, one, events, foot] = Layout::vertical(heights).areas(frame.area());
    let phase = phase(board);
    let title = shorten(&board.title, usize::from(head.width).saturating_sub(phase.width() + 2));
    frame.render_widget(Line::from(title).bold(), head);
    frame.render_widget(phase.right_aligned(), head);
    if let Some(counted) = &board.tally {
        tally(frame, many, counted);
    }
    if let Some(now) = &board.progress {
        run(frame, one, board, now);
    }
    if !board.events.is_empty() {
        let lines: Vec<Line<'_>> =
            board.events.iter().take(room).map(|text| shorten(text, events.width.into()).into()).collect();
        frame.render_widget(Paragraph::new(lines).block(part("recent events")), events);
    }
    let keys = board.keys().iter().flat_map(|(key, does)| [key.bold().cyan(), format!(" {does}  ").into()]);
    frame.render_widget(Line::from_iter(keys), foot);
}

fn part(title: &str) -> Block<'static> {
    Block::new()
        .borders(Borders::TOP)
        .border_style(Color::DarkGray)
        .title(format!("{title} ").fg(Color::Reset))
}

fn tally(frame: &mut Frame<'_>, area: Rect, tally: &BatchProgress) {
    let width = usize::from(area.width);
    let filled = ((tally.done as f64 / tally.total as f64 * width as f64) as usize).min(width);
    let bar = Line::from(vec!["█".repeat(filled).cyan(), "░".repeat(width - filled).dark_gray()]);
    let mut findings = Vec::from_iter(&tally.findings);
    findings.sort_by_key(|(_, number)| std::cmp::Reverse(**number));
    let head = if findings.is_empty() {
        "no findings so far".green()
    } else {
        format!("{} of finding:", many(findings.len(), "kind")).into()
    };
    let findings = findings
        .into_iter()
        .map(|(kind, number)| Line::from(format!("{:>8}  {}", count(*number), one_line(kind))).red());
    let lines: Vec<Line<'_>> =
        [bar, shorten(&tally.now, width).into(), head.into()].into_iter().chain(findings).collect();
    frame.render_widget(Paragraph::new(lines).block(part(&tally.line())), area);
}

fn run(frame: &mut Frame<'_>, area: Rect, board: &Board, now: &Progress) {
    let [time, table, links, load] = Layout::vertical([Length(3), Fill(1), Length(3), Length(4)]).areas(area);
    let title = format!(
        "schedule: {:.1} s of {} (k kill, p pause, c cut, d delay)",
        now.elapsed.as_secs_f64(),
        span::text(now.total)
    );
    frame.render_widget(Paragraph::new(timeline(board, now, time.width.into())).block(part(&title)), time);
    let mut state = TableState::new().with_selected(board.remote.as_ref().map(|_| board.selected));
    frame.render_stateful_widget(nodes(now, table.width.into()), table, &mut state);
    let rules = now
        .injections
        .iter()
        .zip(&now.faults)
        .filter(|(injection, _)| matches!(injection, Injection::Links { .. } | Injection::CutClients(_)));
    let rules = rules.map(|(_, label)| label.as_str()).collect::<Vec<_>>().join("; ");
    let rules = if rules.is_empty() {
        "all open".green()
    } else {
        shorten(&rules, usize::from(links.width) * 2 - 12).light_blue()
    };
    frame.render_widget(Paragraph::new(rules).wrap(Wrap { trim: true }).block(part("links")), links);
    let [ok, fail, info] = [now.ok, now.fail, now.info].map(count);
    let slowest = if now.slowest.is_zero() {
        "no response".to_owned()
    } else {
        format!("up to {}", duration(now.slowest.as_nanos() as u64))
    };
    let titles = [
        format!("{:.0} ops/s: {ok} ok, {fail} fail, {info} info", now.ops_per_s),
        format!("latency: {slowest}"),
    ];
    let halves: [Rect; 2] = Layout::horizontal([Fill(3), Fill(2)]).spacing(2).areas(load);
    for (at, colour) in [Color::Green, Color::Yellow].into_iter().enumerate() {
        let readings = board.readings.iter().take(halves[at].width.into()).map(|reading| reading[at]);
        let line = Sparkline::default().data(readings).direction(RenderDirection::RightToLeft).style(colour);
        frame.render_widget(line.block(part(&titles[at])), halves[at]);
    }
}

/// The phase, and how far the check is.
fn phase(board: &Board) -> Line<'_> {
    let is_violated = |now: &Progress| now.check.as_ref().is_some_and(|check| check.violation.is_some());
    let colour = if board.progress.as_ref().is_some_and(is_violated) { Color::Red } else { Color::Green };
    let check = board.progress.as_ref().and_then(check).map(|check| format!("{check}  ").fg(colour));
    Line::from_iter(check.into_iter().chain([board.phase.as_str().cyan()]))
}

/// A line with each fault as a bar of its letter, and one with the cursor.
fn timeline(board: &Board, now: &Progress, width: usize) -> Vec<Line<'static>> {
    let column =
        |ms: u64| ((ms as f64 / span::in_ms(now.total) as f64 * width as f64) as usize).min(width - 1);
    let mut cells = vec!["·".dark_gray(); width];
    for (times, kind) in &board.schedule {
        let colour = match kind {
            FaultKind::Pause => Color::Magenta,
            _ if kind.is_of_links() => Color::LightBlue,
            _ => Color::Red,
        };
        let letter = if *kind == FaultKind::Partition { "c" } else { &kind.name()[..1] };
        cells[column(times.start)..=column(times.end)].fill(Span::from(letter).fg(colour).reversed());
    }
    vec![cells.into(), Line::from(" ".repeat(column(span::in_ms(now.elapsed))) + "▲").cyan()]
}

fn nodes(now: &Progress, width: usize) -> Table<'static> {
    let row = |node: &NodeState| {
        let style = match node.health {
            Health::Up if now.leader.is_some_and(|(leader, _)| leader == node.node) => {
                Style::new().green().bold()
            }
            Health::Up => Style::new(),
            Health::Killed | Health::Byzantine => Style::new().red(),
            Health::Paused => Style::new().magenta(),
            Health::Silent => Style::new().yellow(),
        };
        Row::new(node.cells().map(|cell| shorten(&cell, width - 35))).style(style)
    };
    let mut title = many(now.nodes.len(), "node");
    if let Some(headline) = &now.headline {
        title += &format!(": {headline}");
    }
    Table::new(now.nodes.iter().map(row), [Length(5), Length(6), Length(13), Length(5), Fill(1)])
        .header(Row::new(NodeState::HEADS).dim())
        .highlight_symbol("> ")
        .highlight_spacing(HighlightSpacing::Always)
        .block(part(&title))
}

/// Removes what the terminal cannot show, or the user does not want.
fn simplify(buffer: &mut Buffer) {
    let given = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
    let has_utf8 = ["LC_ALL", "LC_CTYPE", "LANG"]
        .into_iter()
        .find_map(given)
        .is_some_and(|locale| locale.to_lowercase().contains("utf"));
    let has_colours = given("NO_COLOR").is_none();
    let ascii = [
        ("─–", '-'),
        ("▲↑", '^'),
        ("↓", 'v'),
        ("→", '>'),
        ("▁▂", '_'),
        ("▃▄▅", '='),
        ("▆▇█", '#'),
        ("µ", 'u'),
        ("·░", '.'),
        ("…", '~'),
    ];
    for cell in &mut buffer.content {
        if !has_colours {
            cell.fg = Color::Reset;
        }
        if !has_utf8 && !cell.symbol().is_ascii() {
            cell.set_char(
                ascii
                    .iter()
                    .find(|(signs, _)| signs.contains(cell.symbol()))
                    .map_or('?', |(_, plain)| *plain),
            );
        }
    }
}
