//! Sampling without replacement, so that even a short schedule has the rare moves of its mix.

use crate::rng::Rng;

/// Items that are drawn in random order, without replacement until all were drawn.
#[derive(Clone, Debug)]
pub(crate) struct Deck<T> {
    items: Vec<T>,
    /// The items that were not drawn yet. They are taken from the end.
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

    /// Draws the next acceptable item. The others stay in the list.
    pub fn sample(&mut self, rng: &mut Rng, accept: impl Fn(&T) -> bool) -> Option<T> {
        if !self.left.iter().any(&accept) {
            // Begin a new round. The items that are left of the old round stay at the end, so they are drawn first.
            let mut fresh = rng.shuffled(&self.items);
            fresh.append(&mut self.left);
            self.left = fresh;
        }
        let at = self.left.iter().rposition(accept)?;
        Some(self.left.remove(at))
    }
}
