//! The values that a key may have had: all values that were written as a whole, and all strings that consist
//! of such a value and any number of appended strings, in any order.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use super::op::{KvOp, KvState, KvValue};
use crate::linearizable::{ReachableResults, ValueId};
use crate::models::value_set::ValueSet;

/// The number of strings that are remembered: most reads extend one of the last ones.
const RECENT: usize = 8;

/// The whole values, and the beginnings and ends of strings, that the key may have held.
#[derive(Default)]
pub(super) struct ReachableStrings {
    whole: ValueSet,
    begins: Strings,
    ends: Strings,
    recent: Vec<Arc<str>>,
}

/// Strings and their lengths.
#[derive(Default)]
struct Strings {
    texts: HashSet<Arc<str>>,
    lengths: BTreeSet<usize>,
}

impl Strings {
    fn add(&mut self, text: Arc<str>) {
        if !self.texts.contains(&text) {
            self.lengths.insert(text.len());
            self.texts.insert(text);
        }
    }

    /// The lengths of the strings that the text begins with.
    fn at<'a>(&'a self, text: &'a str) -> impl Iterator<Item = usize> + 'a {
        let lengths = self.lengths.iter().copied().take_while(|length| *length <= text.len());
        lengths.filter(|length| text.get(..*length).is_some_and(|part| self.texts.contains(part)))
    }
}

impl ReachableStrings {
    /// For a key with this initial value.
    pub(super) fn from(init: &KvState) -> Self {
        let mut held = Self::default();
        match init {
            KvState::Text(text) => held.begins.add(text.whole()),
            KvState::Other(id) => held.whole.add(*id),
        }
        held
    }

    fn put(&mut self, value: &KvValue) {
        self.whole.add(value.id);
        if let KvState::Text(text) = &value.held {
            self.begins.add(text.whole());
        }
    }

    fn has(&self, value: &KvValue) -> bool {
        self.whole.has(value.id)
            || matches!(&value.held, KvState::Text(text) if self.can_be_put_together(&text.whole()))
    }

    fn can_be_put_together(&self, text: &str) -> bool {
        // An append to a missing key creates it.
        let missing = self.whole.has(ValueId::NIL).then_some(0);
        let mut ends: Vec<usize> = missing.into_iter().chain(self.begins.at(text)).collect();
        ends.extend(self.recent.iter().filter(|known| text.starts_with(&***known)).map(|known| known.len()));
        let mut tried = HashSet::new();
        while let Some(end) = ends.pop() {
            // A missing key is not the empty string.
            let is_string = end > 0 || self.begins.texts.contains("") || self.ends.texts.contains("");
            if end == text.len() && is_string {
                return true;
            }
            if tried.insert(end) {
                ends.extend(self.ends.at(&text[end..]).map(|length| end + length));
            }
        }
        false
    }
}

impl ReachableResults<KvOp> for ReachableStrings {
    fn allows(&self, op: &KvOp) -> bool {
        match op {
            KvOp::Get(value) | KvOp::Cas(value, _) | KvOp::Missing(value) => self.has(value),
            KvOp::Put(_) | KvOp::Append(_) | KvOp::Refused(..) | KvOp::Delete(_) => true,
        }
    }

    fn note(&mut self, op: &KvOp) {
        match op {
            KvOp::Put(value) | KvOp::Delete(value) | KvOp::Cas(_, value) => self.put(value),
            KvOp::Append(text) => self.ends.add(text.whole()),
            KvOp::Get(KvValue { held: KvState::Text(text), .. }) if !self.ends.texts.is_empty() => {
                if self.recent.len() == RECENT {
                    self.recent.remove(0);
                }
                self.recent.push(text.whole());
            }
            KvOp::Get(_) | KvOp::Missing(_) | KvOp::Refused(..) => {}
        }
    }
}
