//! The data of the page: columns of numbers, one entry an operation, as compressed JSON.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use ordalia_history::verdict::KeyVisualization;
use ordalia_history::{FaultWindow, Outcome, Process, Value};
use serde::Serialize;

use super::LinearizationPage;
use super::rows::rows;
use super::selection::{first_to_show, visible_range};
use crate::format;
use crate::texts::Texts;

/// Everything that the script draws. Times are nanoseconds; -1 means none; operations are given by their position in
/// the columns, texts by their number.
#[derive(Debug, Default, Serialize)]
pub(super) struct Data {
    model: String,
    object: String,
    clients: Option<usize>,
    /// Whether the times were measured. Otherwise they are the positions of the events.
    timed: bool,
    /// The names of the processes that have no number in the checked file.
    names: BTreeMap<u64, String>,
    /// The number of operations in the history, and the number before the first one drawn.
    total: usize,
    before: usize,
    /// The key shown first.
    first: usize,
    keys: Vec<Key>,
    faults: Vec<Fault>,
    texts: Vec<String>,
    columns: Columns,
}

/// One key.
#[derive(Debug, Serialize)]
struct Key {
    name: String,
    verdict: String,

    operations: usize,
    /// The number of operations in the linearization.
    ordered: usize,
    stuck: i64,
    setter: i64,
    /// The setter, if the finding says that its effect was missed.
    missed: i64,
    initial: i64,
    sentence: String,
    shown: String,
    states: Vec<String>,
    legal: Vec<String>,
    window: Option<(u64, u64)>,
    core: Vec<usize>,
}

/// The time in which a fault was active.
#[derive(Debug, Serialize)]
pub(crate) struct Fault {
    colour: &'static str,
    label: String,
    pub start: u64,
    /// The end of the fault; `None` if it was never healed.
    pub end: Option<u64>,
}

/// One entry per operation, in order of invocation.
#[derive(Debug, Default, Serialize)]
struct Columns {
    /// The invocation's event index, as a delta from the previous operation.
    invoke: Vec<u64>,
    /// The number of events from invocation to completion.
    events: Vec<i64>,
    /// For a checked file, the numbers of the invocation and the completion there, minus their indices. Otherwise it is empty.
    shifts: Vec<[i128; 2]>,
    /// The invocation time, as a delta from the previous operation.
    start: Vec<u64>,
    /// The time from invocation to completion.
    span: Vec<i64>,
    process: Vec<Process>,
    row: Vec<usize>,
    key: Vec<usize>,
    /// The name of the operation, as a text number. It decides the colour.
    name: Vec<i64>,
    /// The operation, as a text number.
    text: Vec<i64>,
    node: Vec<i64>,
    /// The outcome of each operation: 0 for ok, 1 for fail, 2 for info.
    outcome: Vec<u8>,
    error: Vec<i64>,
    /// The position in the key's linearization, from 1; 0 for none.
    position: Vec<usize>,
    /// The state after the operation, as a text number.
    state: Vec<i64>,
}

impl Data {
    /// The data of a page.
    pub(super) fn new(page: &LinearizationPage<'_>) -> Self {
        let mut texts = Texts::default();
        let visible = visible_range(page.visualization, page.operations);
        let mut counts: HashMap<&Option<Value>, usize> = HashMap::new();
        for operation in page.operations {
            *counts.entry(&operation.key).or_default() += 1;
        }
        let count = |key: &KeyVisualization| counts.get(&key.key).copied().unwrap_or(0);
        let keys = page.visualization.keys.iter();
        let keys: Vec<Key> = keys.map(|key| Key::new(page, key, count(key), &visible, &mut texts)).collect();
        let columns = Columns::new(page, &visible, &mut texts);
        Data {
            model: page.visualization.model.clone(),
            object: page.visualization.object.clone(),
            clients: page.clients,
            timed: page.has_times(),
            names: page
                .numbering
                .iter()
                .flat_map(|numbering| &numbering.names)
                .map(|(number, name)| (*number, format::abridge(name, 60)))
                .collect(),
            total: page.operations.len(),
            before: visible.start,
            first: first_to_show(page.visualization, page.operations).unwrap_or(0),
            keys,
            faults: page.faults.iter().map(Fault::new).collect(),
            texts: texts.cut(),
            columns,
        }
    }
}

impl Key {
    fn new<'a>(
        page: &LinearizationPage<'_>,
        key: &'a KeyVisualization,
        operations: usize,
        visible: &Range<usize>,
        texts: &mut Texts<'a>,
    ) -> Self {
        let position = |at: Option<usize>| {
            at.filter(|at| visible.contains(at)).map_or(-1, |at| (at - visible.start) as i64)
        };
        let failure = key.failure.as_ref();
        let name = key.key.as_ref().map_or_else(String::new, format::value);
        let initial = key.initial.and_then(|text| key.texts.get(text as usize));
        Key {
            name: format::abridge(&name, 60),
            verdict: key.verdict.to_string(),

            operations,
            ordered: key.order.len(),
            stuck: position(key.stuck),
            setter: position(failure.and_then(|failure| failure.setter)),
            missed: position(failure.and_then(|failure| failure.finding.facts.missed.and(failure.setter))),
            initial: initial.map_or(-1, |text| texts.number(text.as_str())),
            sentence: failure.map_or_else(String::new, |failure| page.reason(&failure.finding)),
            shown: failure.map_or_else(String::new, |failure| format::abridge(&failure.shown, 200)),
            states: failure.map_or_else(Vec::new, |failure| short(&failure.states)),
            legal: failure.map_or_else(Vec::new, |failure| short(&failure.legal)),
            window: failure.map(|failure| failure.window_ns),
            core: key.core.iter().filter(|at| visible.contains(at)).map(|at| at - visible.start).collect(),
        }
    }
}

/// The first eight texts, each abridged.
fn short(texts: &[String]) -> Vec<String> {
    texts.iter().take(8).map(|text| format::abridge(&format::unpadded(text), 200)).collect()
}

impl Fault {
    pub(crate) fn new(window: &FaultWindow) -> Self {
        Fault {
            colour: crate::palette::fault(window).name,
            label: format::abridge(&window.label, 80),
            start: window.start_ns,
            end: window.end_ns,
        }
    }
}

impl Columns {
    fn new<'a>(page: &LinearizationPage<'a>, visible: &Range<usize>, texts: &mut Texts<'a>) -> Self {
        let operations = &page.operations[visible.clone()];
        let key_of: HashMap<&Option<Value>, usize> =
            page.visualization.keys.iter().enumerate().map(|(at, key)| (&key.key, at)).collect();
        let mut columns = Columns { row: rows(operations), ..Columns::default() };
        columns.fill_texts(page, visible, texts);
        let mut event = 0;
        let mut time = 0;
        for operation in operations {
            columns.invoke.push(operation.invoke_index.saturating_sub(event));
            columns.start.push(operation.invoked_ns.saturating_sub(time));
            event = operation.invoke_index;
            time = operation.invoked_ns;
            columns.events.push(since(operation.complete_index, operation.invoke_index));
            columns.span.push(since(operation.completed_ns, operation.invoked_ns));
            if page.numbering.is_some() {
                let shift = |index: u64| i128::from(page.number(index)) - i128::from(index);
                columns
                    .shifts
                    .push([shift(operation.invoke_index), operation.complete_index.map_or(0, shift)]);
            }
            columns.process.push(operation.process);
            columns.key.push(key_of.get(&operation.key).copied().unwrap_or(0));
            columns.name.push(texts.number(operation.f.as_str()));
            columns.node.push(operation.node.as_deref().map_or(-1, |node| texts.number(node)));
            columns.outcome.push(match operation.outcome {
                Outcome::Ok => 0,
                Outcome::Fail => 1,
                Outcome::Info => 2,
            });
            let error = operation.error.as_ref().map(ToString::to_string);
            columns.error.push(error.map_or(-1, |error| texts.number(error)));
        }
        columns
    }

    /// Fills the columns `text`, `position` and `state` from the visualization.
    fn fill_texts<'a>(
        &mut self,
        page: &LinearizationPage<'a>,
        visible: &Range<usize>,
        texts: &mut Texts<'a>,
    ) {
        self.text = vec![-1; visible.len()];
        self.position = vec![0; visible.len()];
        self.state = vec![-1; visible.len()];
        let local = |at: usize| visible.contains(&at).then(|| at - visible.start);
        for key in &page.visualization.keys {
            let mut number =
                |text: u32| key.texts.get(text as usize).map_or(-1, |text| texts.number(text.as_str()));
            for (source, text) in &key.shown {
                if let Some(at) = local(*source) {
                    self.text[at] = number(*text);
                }
            }
            for (position, source) in key.order.iter().enumerate() {
                let Some(at) = local(*source) else { continue };
                self.position[at] = position + 1;
                self.state[at] = key.states.get(position).copied().flatten().map_or(-1, &mut number);
            }
        }
        for (at, operation) in page.operations[visible.clone()].iter().enumerate() {
            if self.text[at] < 0 {
                self.text[at] = texts.number(format::operation(operation));
            }
        }
    }
}

/// The difference between an end and a start; -1 if there is no end.
fn since(end: Option<u64>, start: u64) -> i64 {
    end.map_or(-1, |end| i64::try_from(end.saturating_sub(start)).unwrap_or(i64::MAX))
}
