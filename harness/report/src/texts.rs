//! The texts of a page. Each is stored once, and long texts are cut so that the page stays small.

use foldhash::HashMap;

/// The maximum uncompressed size of all text on a page, in bytes.
const MAX_BYTES: usize = 3_000_000;

/// The maximum lengths of a text. The first that keeps all texts within `MAX_BYTES` is used.
const LENGTHS: [usize; 6] = [600, 200, 100, 50, 25, 12];

/// Numbered texts.
#[derive(Default)]
pub(crate) struct Texts<'a> {
    all: Vec<std::borrow::Cow<'a, str>>,
    numbers: HashMap<std::borrow::Cow<'a, str>, i64>,
}

impl<'a> Texts<'a> {
    /// The number of a text, which is added if it is new.
    pub(crate) fn number(&mut self, text: impl Into<std::borrow::Cow<'a, str>>) -> i64 {
        let text = text.into();
        if let Some(known) = self.numbers.get(&text) {
            return *known;
        }
        let number = self.all.len() as i64;
        self.numbers.insert(text.clone(), number);
        self.all.push(text);
        number
    }

    /// The texts in the order of their numbers, cut so that they fit on the page.
    pub(crate) fn cut(&self) -> Vec<String> {
        let total = |length: usize| -> usize { self.all.iter().map(|text| text.len().min(length)).sum() };
        let length = LENGTHS.into_iter().find(|length| total(*length) <= MAX_BYTES);
        let length = length.unwrap_or(LENGTHS[LENGTHS.len() - 1]);
        self.all.iter().map(|text| crate::format::abridge(&crate::format::unpadded(text), length)).collect()
    }
}
