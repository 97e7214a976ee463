//! Computes the successors of a configuration.

use super::index::NONE;
use super::layer::Configuration;
use super::mask::Mask;
use super::search::Search;
use crate::linearizable::Limit;

impl<K: Mask> Search<'_, K> {
    /// Adds all configurations with one more mutator. Returns the number of new ones in which the operation
    /// in `slot` is placed.
    pub(super) fn expand(&mut self, one: Configuration<K>, slot: usize) -> Result<usize, Limit> {
        let mut done = 0;
        let legal = self.pending.legal(one.state, &mut self.objects)?;
        for next in legal.and(self.pending.mutators).without(one.placed).slots() {
            let operation = self.pending.at(next);
            let call = operation.call;
            let class = operation.class;
            if !one.placed.covers(operation.identical_before) {
                continue;
            }
            let after = self.objects.step(one.state, class)?;
            if one.unobserved != NONE && self.objects.step(one.unobserved, class)? == after {
                continue;
            }
            let seen = self.pending.legal(after, &mut self.objects)?.and(self.pending.observations);
            let placed = one.placed.or(K::only(next)).or(seen);
            let new = Configuration { placed, state: after, unobserved: NONE, ..one };
            done += usize::from(self.reach(new, call)? && placed.has(slot));
        }
        let mut at = 0;
        while let Some(class) = self.crashes.open(at) {
            done += usize::from(self.expand_crashed(one, class, slot)?);
            at += 1;
        }
        Ok(done)
    }

    /// Adds a configuration that was reached by placing that call.
    fn reach(&mut self, new: Configuration<K>, call: u32) -> Result<bool, Limit> {
        let added = self.layer.add(new, self.pending.mutators, &self.crashes)?;
        if added {
            self.layer.note(self.log.add(new.node, call)?);
        }
        Ok(added)
    }

    /// Places a crashed call, if its effect can be visible. Returns whether the operation in `slot` is placed
    /// in the new configuration.
    fn expand_crashed(&mut self, one: Configuration<K>, class: u32, slot: usize) -> Result<bool, Limit> {
        let after = self.objects.step(one.state, class)?;
        let idle = after == NONE || after == one.state || after == one.unobserved;
        if idle || !one.placed.covers(self.crashes.identical(class)) {
            return Ok(false);
        }
        if one.unobserved != NONE && self.objects.step(one.unobserved, class)? == after {
            return Ok(false);
        }
        let seen = self.pending.legal(after, &mut self.objects)?.and(self.pending.observations);
        let seen = seen.without(one.placed);
        let unobserved = if seen.is_empty() { one.state } else { NONE };
        if seen.is_empty() && !self.is_noticed(one, class, after)? {
            return Ok(false);
        }
        let Some((call, used)) = self.crashes.take(one.used, class)? else { return Ok(false) };
        let placed = one.placed.or(seen);
        let new = Configuration { placed, state: after, used, unobserved, ..one };
        Ok(self.reach(new, call)? && unobserved == NONE && placed.has(slot))
    }

    /// Whether some operation has a different result after the crashed call.
    fn is_noticed(&mut self, one: Configuration<K>, class: u32, after: u32) -> Result<bool, Limit> {
        let before = self.pending.legal(one.state, &mut self.objects)?;
        let legal = self.pending.legal(after, &mut self.objects)?;
        let open = legal.and(self.pending.mutators).without(one.placed);
        if !before.covers(open) {
            return Ok(true);
        }
        for next in open.slots() {
            let class = self.pending.at(next).class;
            if self.objects.step(one.state, class)? != self.objects.step(after, class)? {
                return Ok(true);
            }
        }
        self.enables_another(one.state, class, after)
    }

    /// Whether another crashed call has a different result after this one.
    fn enables_another(&mut self, state: u32, class: u32, after: u32) -> Result<bool, Limit> {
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
