//! A list for each number, all in one array: compressed sparse rows.

use crate::transactions::Id;

#[derive(Clone)]
pub(crate) struct Groups<T> {
    starts: Vec<u32>,
    items: Vec<T>,
}

impl<T: Copy + Default> Groups<T> {
    pub fn new() -> Self {
        Self { starts: vec![0], items: Vec::new() }
    }

    /// No lists yet, but room for so many lists and items.
    pub fn with_capacity(lists: usize, items: usize) -> Self {
        let mut starts = Vec::with_capacity(lists + 1);
        starts.push(0);
        Self { starts, items: Vec::with_capacity(items) }
    }

    /// Sorts pairs into so many lists, and keeps their order.
    pub fn from_pairs(count: usize, pairs: impl Iterator<Item = (Id, T)> + Clone) -> Self {
        let mut starts = vec![0_u32; count + 2];
        for (group, _) in pairs.clone() {
            starts[group as usize + 2] += 1;
        }
        for at in 2..starts.len() {
            starts[at] += starts[at - 1];
        }
        let mut items = vec![T::default(); starts[count + 1] as usize];
        for (group, item) in pairs {
            let next = &mut starts[group as usize + 1];
            items[*next as usize] = item;
            *next += 1;
        }
        starts.pop();
        Self { starts, items }
    }

    /// Adds an item to the list that is not closed yet.
    pub fn push(&mut self, item: T) {
        push(&mut self.items, item);
    }

    /// The number of items in the list that is not closed yet.
    pub fn unclosed(&self) -> usize {
        self.items.len() - self.starts[self.count() as usize] as usize
    }

    pub fn close(&mut self) -> &mut [T] {
        let start = self.starts[self.count() as usize] as usize;
        self.starts.push(self.items.len() as u32);
        &mut self.items[start..]
    }

    pub fn count(&self) -> Id {
        self.starts.len() as Id - 1
    }

    pub fn items(&self) -> usize {
        self.items.len()
    }

    pub fn items_mut(&mut self) -> &mut [T] {
        &mut self.items
    }

    pub fn get(&self, group: Id) -> &[T] {
        &self.items[self.starts[group as usize] as usize..self.starts[group as usize + 1] as usize]
    }

    pub fn get_mut(&mut self, group: Id) -> &mut [T] {
        &mut self.items[self.starts[group as usize] as usize..self.starts[group as usize + 1] as usize]
    }

    pub fn pairs(&self) -> impl Iterator<Item = (Id, T)> + Clone {
        (0..self.count()).flat_map(|group| self.get(group).iter().map(move |item| (group, *item)))
    }
}

/// Adds an item to a table that may become large. The table grows fourfold, because each copy touches new pages, whereas room that
/// is never used costs only addresses.
#[inline]
pub(crate) fn push<T>(table: &mut Vec<T>, item: T) {
    if table.len() == table.capacity() {
        table.reserve(3 * table.len());
    }
    table.push(item);
}
