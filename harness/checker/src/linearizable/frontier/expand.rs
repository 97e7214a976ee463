//! Computes the successors of a configuration.

use super::index::NONE;
use super::layer::Configuration;
use super::mask::Mask;
use super::search::Search;
use crate::linearizable::BudgetLimit;

impl<K: Mask> Search<'_, K> {
    /// Adds all configurations with one more mutator. Returns the number of new ones in which the operation
    /// in `slot` is placed.
    pub(super) fn expand(&mut self, parent: Configuration<K>, slot: usize) -> Result<usize, BudgetLimit> {
        let mut done = 0;

        // Try each pending mutator that is legal in this state and not placed yet.
        let legal = self.pending.legal(parent.state, &mut self.objects)?;
        for next in legal.and(self.pending.mutators).without(parent.placed).slots() {
            let operation = self.pending.at(next);
            let call = operation.call;
            let class = operation.class;

            // Identical operations are placed in the order of their completions.
            if !parent.placed.covers(operation.identical_before) {
                continue;
            }

            // If the mutator leads to the same state without the last crashed call, that call was not needed.
            let after = self.objects.step(parent.state, class)?;
            if parent.unobserved != NONE && self.objects.step(parent.unobserved, class)? == after {
                continue;
            }

            // Place the mutator, together with all observations that are legal after it.
            let seen = self.pending.legal(after, &mut self.objects)?.and(self.pending.observations);
            let placed = parent.placed.or(K::only(next)).or(seen);
            let child = Configuration { placed, state: after, unobserved: NONE, ..parent };
            let is_new = self.reach(child, call)?;
            if is_new && placed.has(slot) {
                done += 1;
            }
        }

        // Then try one call of each class of crashed calls that has an invoked call.
        let mut at = 0;
        while let Some(class) = self.crashes.open(at) {
            if self.expand_crashed(parent, class, slot)? {
                done += 1;
            }
            at += 1;
        }
        Ok(done)
    }

    /// Adds a configuration that was reached by placing `call`. Returns false if a known configuration dominates it.
    fn reach(&mut self, new: Configuration<K>, call: u32) -> Result<bool, BudgetLimit> {
        let added = self.layer.add(new, self.pending.mutators, &self.crashes)?;
        if added {
            self.layer.note(self.log.add(new.node, call)?);
        }
        Ok(added)
    }

    /// Places a crashed call, if its effect can be visible. Returns whether the operation in `slot` is placed
    /// in the new configuration.
    fn expand_crashed(
        &mut self,
        parent: Configuration<K>,
        class: u32,
        slot: usize,
    ) -> Result<bool, BudgetLimit> {
        // Skip a call that is illegal, changes nothing, or only undoes the last crashed call. Also skip it while an identical
        // completed operation is not placed, because that operation goes first.
        let after = self.objects.step(parent.state, class)?;
        let is_useless = after == NONE || after == parent.state || after == parent.unobserved;
        if is_useless || !parent.placed.covers(self.crashes.identical(class)) {
            return Ok(false);
        }

        // If the call leads to the same state without the previous crashed call, the previous call was not needed.
        if parent.unobserved != NONE && self.objects.step(parent.unobserved, class)? == after {
            return Ok(false);
        }

        // An observation that becomes legal shows the effect of the call at once. Otherwise the call stays unobserved, and it is
        // worth placing only if it makes a difference to some other operation.
        let seen = self.pending.legal(after, &mut self.objects)?.and(self.pending.observations);
        let seen = seen.without(parent.placed);
        let unobserved = if seen.is_empty() { parent.state } else { NONE };
        if seen.is_empty() && !self.is_noticed(parent, class, after)? {
            return Ok(false);
        }
        let Some((call, used)) = self.crashes.take(parent.used, class)? else { return Ok(false) };
        let placed = parent.placed.or(seen);
        let child = Configuration { placed, state: after, used, unobserved, ..parent };
        let is_new = self.reach(child, call)?;
        Ok(is_new && unobserved == NONE && placed.has(slot))
    }

    /// Whether some operation has a different result after the crashed call.
    fn is_noticed(&mut self, parent: Configuration<K>, class: u32, after: u32) -> Result<bool, BudgetLimit> {
        let before = self.pending.legal(parent.state, &mut self.objects)?;
        let legal = self.pending.legal(after, &mut self.objects)?;
        let open = legal.and(self.pending.mutators).without(parent.placed);

        // A mutator notices the call if it is legal only after the call, or if it then leads to a different state.
        if !before.covers(open) {
            return Ok(true);
        }
        for next in open.slots() {
            let class = self.pending.at(next).class;
            if self.objects.step(parent.state, class)? != self.objects.step(after, class)? {
                return Ok(true);
            }
        }
        self.enables_another(parent.state, class, after)
    }

    /// Returns true if some crashed call has a different result in the state `after` than in `state`. A crashed call of
    /// `class` leads from `state` to `after`.
    fn enables_another(&mut self, state: u32, class: u32, after: u32) -> Result<bool, BudgetLimit> {
        if let Some(known) = self.enabling.get(state, class) {
            return Ok(known == 1);
        }
        let mut enables_another = false;
        for next in 0..self.crashes.classes() as u32 {
            let then = self.objects.step(after, next)?;
            if then != NONE && then != after && then != state && then != self.objects.step(state, next)? {
                enables_another = true;
                break;
            }
        }
        self.enabling.fit(self.objects.states())?;
        self.enabling.put(state, class, u32::from(enables_another));
        Ok(enables_another)
    }
}
