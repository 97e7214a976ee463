//! Sampling without replacement, so that even a short schedule includes the rare faults.

use crate::generate::rng::Rng;

/// Yields its items in random order, and refills itself when it runs out.
#[derive(Clone, Debug)]
pub(crate) struct Deck<T> {
    items: Vec<T>,
    /// The items left before the next refill. They are taken from the end.
    left: Vec<T>,
}

impl<T: Copy> Deck<T> {
    pub fn new(items: Vec<T>) -> Self {
        Self { items, left: Vec::new() }
    }

    /// Creates a bag that yields its first item first.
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

    /// Removes and returns the next item that `accept` allows. Rejected items stay in the bag.
    pub fn sample(&mut self, rng: &mut Rng, accept: impl Fn(&T) -> bool) -> Option<T> {
        if !self.left.iter().any(&accept) {
            // Refill the bag. Leftover items stay at the end, so that they are sampled first.
            let mut fresh = rng.shuffled(&self.items);
            fresh.append(&mut self.left);
            self.left = fresh;
        }
        let at = self.left.iter().rposition(accept)?;
        Some(self.left.remove(at))
    }
}
