//! An order of calls that grows at its end, and can be cut back.

use super::{Access, Cells};

/// A placed call, and the data needed to undo it.
struct Placement {
    call: usize,
    /// The value that the call has replaced.
    replaced: Option<u32>,
    /// The number of calls that were invoked before.
    invoked: usize,
}

/// A legal order of some calls. Observations are placed as soon as they are legal, because they prevent no other call.
pub(super) struct Order<'a> {
    cells: &'a Cells,
    /// The value of each cell.
    held: Vec<u32>,
    placed: Vec<Placement>,
    is_placed: Vec<bool>,
    /// The calls before this position are invoked: no unplaced call completed before their invocation.
    invoked: usize,
    /// The completed calls that are invoked and not placed, in order of completion.
    pending: Vec<usize>,
    /// For each call, the position of a need that was not met when it was last checked. Mostly it still is not.
    watched: Vec<u32>,
    /// The steps since the search last took them.
    pub(super) steps: usize,
}

impl<'a> Order<'a> {
    pub(super) fn new(cells: &'a Cells) -> Self {
        let held = cells.initial.clone();
        let count = cells.calls.len();
        let is_placed = vec![false; count];
        let watched = vec![0; count];
        let placed = Vec::new();
        let pending = Vec::new();
        let mut order = Self { cells, held, placed, is_placed, invoked: 0, pending, watched, steps: 0 };
        order.invoke();
        order
    }

    pub(super) fn len(&self) -> usize {
        self.placed.len()
    }

    pub(super) fn calls(&self) -> Vec<usize> {
        self.placed.iter().map(|placed| placed.call).collect()
    }

    pub(super) fn pending(&self) -> &[usize] {
        &self.pending
    }

    pub(super) fn is_placed(&self, call: usize) -> bool {
        self.is_placed[call]
    }

    /// Whether real time allows the call to be next.
    pub(super) fn is_invoked(&self, call: usize) -> bool {
        call < self.invoked
    }

    /// The value that the cell of this value holds.
    pub(super) fn instead_of(&self, value: u32) -> u32 {
        self.held[self.cells.cell(value)]
    }

    /// A value that the call needs and that is not held.
    pub(super) fn unmet(&mut self, call: usize) -> Option<u32> {
        let needs = self.cells.calls[call].op.needs();
        let first = self.watched[call] as usize;
        let count = needs.len();
        let unmet = (first..count)
            .chain(0..first)
            .enumerate()
            .find(|(_, at)| self.instead_of(needs[*at]) != needs[*at]);
        self.steps += unmet.map_or(count, |(tried, _)| tried) / 4;
        self.watched[call] = unmet?.1 as u32;
        Some(needs[unmet?.1])
    }

    fn is_legal_observation(&mut self, call: usize) -> bool {
        match self.cells.calls[call].op {
            Access::Read(value) => self.instead_of(value) == value,
            Access::ReadAll(_) => self.unmet(call).is_none(),
            Access::Differs(value) => self.instead_of(value) != value,
            Access::Write(_) | Access::Swap(..) | Access::Append(_) => false,
        }
    }

    /// Places an invoked source whose needs are met, and all observations that are legal after it.
    pub(super) fn place(&mut self, source: usize, value: u32) {
        let replaced = std::mem::replace(&mut self.held[self.cells.cell(value)], value);
        self.push(source, Some(replaced));
        let mut pending = std::mem::take(&mut self.pending);
        self.steps += 2 + pending.len() / 2;
        pending.retain(|call| {
            if self.is_legal_observation(*call) {
                self.push(*call, None);
            }
            !self.is_placed[*call]
        });
        self.pending = pending;
        self.invoke();
    }

    fn push(&mut self, call: usize, replaced: Option<u32>) {
        self.placed.push(Placement { call, replaced, invoked: self.invoked });
        self.is_placed[call] = true;
    }

    /// Advances to the first completion of a pending call.
    fn invoke(&mut self) {
        while let Some(call) = self.cells.calls.get(self.invoked)
            && self.pending.first().is_none_or(|first| call.invoke <= self.cells.deadline(*first))
        {
            if call.complete.is_some() && self.is_legal_observation(self.invoked) {
                self.push(self.invoked, None);
            } else {
                self.wait(self.invoked);
            }
            self.invoked += 1;
            self.steps += 2;
        }
    }

    /// Makes a call pending, unless it has crashed.
    fn wait(&mut self, call: usize) {
        let Some(end) = self.cells.calls[call].complete else { return };
        let at = self.pending.partition_point(|other| (self.cells.deadline(*other), *other) < (end, call));
        self.pending.insert(at, call);
    }

    /// Goes back to a length that the order had before a call of [`Order::place`].
    pub(super) fn truncate(&mut self, length: usize) {
        let Some(invoked) = self.placed.get(length).map(|first| first.invoked) else { return };
        self.steps += self.pending.len() / 4 + 2 * (self.placed.len() - length);
        self.invoked = invoked;
        self.pending.retain(|call| *call < invoked);
        while self.placed.len() > length
            && let Some(Placement { call, replaced, .. }) = self.placed.pop()
        {
            self.is_placed[call] = false;
            if let Some(value) = replaced {
                self.held[self.cells.cell(value)] = value;
            }
            if call < invoked {
                self.wait(call);
            }
        }
    }
}
