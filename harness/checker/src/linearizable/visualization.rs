//! The data for a picture of a result: operations and states as text.

use std::collections::HashMap;

use super::partition::KeyHistory;
use super::{KeyVisualization, LinearizabilityAnalysis, LinearizabilityVisualization, Model};

/// The maximum total length of one key's states, in characters. Above this, only the last states are written.
const MAX_STATE_CHARACTERS: usize = 8 << 20;

/// This many states at the end of the order are always written, because the failure is there.
const LAST_STATES: usize = 300;

/// The longest text; the rest is cut off with a note.
const MAX_TEXT: usize = 2_000;

/// The result with the texts of the model.
pub(super) fn visualize<M: Model>(
    model: &M,
    keys: &[KeyHistory<M>],
    analysis: &LinearizabilityAnalysis,
) -> LinearizabilityVisualization {
    let mut visualization = LinearizabilityVisualization::without_words(analysis);
    visualization.model = model.name().to_owned();
    visualization.object = model.object().to_owned();
    for (history, key) in keys.iter().zip(&mut visualization.keys) {
        let mut texts = Texts::default();
        let calls = history.sources.iter().zip(&history.history.calls);
        key.shown = calls
            .map(|(source, call)| (*source, texts.number(model.show(&call.op, &history.values))))
            .collect();
        replay(model, history, key, &mut texts);
        key.texts = texts.by_number;
    }
    visualization
}

/// Writes the states that the order passes through.
fn replay<M: Model>(model: &M, history: &KeyHistory<M>, key: &mut KeyVisualization, texts: &mut Texts) {
    let call_of: HashMap<usize, usize> =
        history.sources.iter().enumerate().map(|(call, source)| (*source, call)).collect();
    let mut state = history.history.init.clone();
    let mut spent = 0;
    let mut write = |state: &M::State, left: usize| {
        (spent < MAX_STATE_CHARACTERS || left < LAST_STATES).then(|| {
            let text = model.show_state(state, &history.values);
            spent += text.len();
            texts.number(text)
        })
    };
    key.initial = write(&state, 0);
    let mut last = key.initial;
    for (at, source) in key.order.iter().enumerate() {
        let call = call_of.get(source).and_then(|call| history.history.calls.get(*call));
        // An external model may have failed since the search. The states after this point are then left out.
        let Some(next) = call.and_then(|call| model.step(&state, &call.op)) else { break };
        if next != state || last.is_none() {
            last = write(&next, key.order.len() - at);
        }
        state = next;
        key.states.push(last);
    }
    key.states.resize(key.order.len(), None);
}

/// Texts without duplicates.
#[derive(Default)]
struct Texts {
    by_number: Vec<String>,
    numbers: HashMap<String, u32>,
}

impl Texts {
    fn number(&mut self, mut text: String) -> u32 {
        if text.len() > MAX_TEXT {
            let cut = text.floor_char_boundary(MAX_TEXT);
            let left_out = text[cut..].chars().count();
            text.truncate(cut);
            text.push_str(&format!("… and {left_out} more characters"));
        }
        if let Some(known) = self.numbers.get(&text) {
            return *known;
        }
        let number = u32::try_from(self.by_number.len()).expect("2³² distinct texts do not fit into memory");
        self.numbers.insert(text.clone(), number);
        self.by_number.push(text);
        number
    }
}
