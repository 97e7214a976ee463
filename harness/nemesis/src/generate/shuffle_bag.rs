//! Sampling without replacement, so that even a short schedule includes the rare faults.

use crate::generate::rng::Rng;

/// Yields its items in random order, and refills itself when it runs out.
#[derive(Clone, Debug)]
pub(crate) struct ShuffleBag<T> {
    items: Vec<T>,
    /// The items left before the next refill. They are taken from the end.
    remaining: Vec<T>,
}

impl<T: Copy> ShuffleBag<T> {
    pub fn new(items: Vec<T>) -> Self {
        Self { items, remaining: Vec::new() }
    }

    /// Creates a bag that yields `items[0]` first, and the rest in random order.
    pub fn starting_with_first(items: Vec<T>, rng: &mut Rng) -> Self {
        let mut remaining = rng.shuffled(items.get(1..).unwrap_or_default());
        remaining.extend(items.first());
        Self { items, remaining }
    }

    pub fn items(&self) -> &[T] {
        &self.items
    }

    pub fn retain(&mut self, keep: impl Fn(&T) -> bool) {
        self.items.retain(&keep);
        self.remaining.retain(&keep);
    }

    /// Removes and returns the next item that `accept` allows. Rejected items stay in the bag.
    pub fn sample(&mut self, rng: &mut Rng, accept: impl Fn(&T) -> bool) -> Option<T> {
        if !self.remaining.iter().any(&accept) {
            // Refill the bag. Leftover items stay at the end, so that they are sampled first.
            let mut fresh = rng.shuffled(&self.items);
            fresh.append(&mut self.remaining);
            self.remaining = fresh;
        }
        let at = self.remaining.iter().rposition(accept)?;
        Some(self.remaining.remove(at))
    }
}
