//! Sampling without replacement, so that even a short schedule has the rare moves of its mix.

use crate::generate::rng::Rng;

/// Items that are sampled in random order, without replacement until none is left.
#[derive(Clone, Debug)]
pub(crate) struct Deck<T> {
    items: Vec<T>,
    /// The items that remain in this round. They are taken from the end.
    left: Vec<T>,
}

impl<T: Copy> Deck<T> {
    pub fn new(items: Vec<T>) -> Self {
        Self { items, left: Vec::new() }
    }

    /// A deck whose first round begins with the first item.
    pub fn led_by_first(items: Vec<T>, rng: &mut Rng) -> Self {
        let mut left = rng.shuffled(items.get(1..).unwrap_or_default());
        left.extend(items.first());
        Self { items, left }
    }

    pub fn items(&self) -> &[T] {
        &self.items
    }

    pub fn retain(&mut self, keep: impl Fn(&T) -> bool) {
        self.items.retain(&keep);
        self.left.retain(&keep);
    }

    /// Samples the next acceptable item. The others stay in the list.
    pub fn sample(&mut self, rng: &mut Rng, accept: impl Fn(&T) -> bool) -> Option<T> {
        if !self.left.iter().any(&accept) {
            // Begin a new round. The items that are left of the old round stay at the end, so they are sampled first.
            let mut fresh = rng.shuffled(&self.items);
            fresh.append(&mut self.left);
            self.left = fresh;
        }
        let at = self.left.iter().rposition(accept)?;
        Some(self.left.remove(at))
    }
}
