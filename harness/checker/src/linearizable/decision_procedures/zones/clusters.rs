//! Groups the calls by value, in one pass.

use super::clock::{Clock, Moment, NEVER};
use crate::linearizable::{BudgetLimit, BudgetTracker, Call, MemoryReservation, ValueId};
use crate::models::RegisterOp;

/// Stands for a missing cluster, call or position.
pub(super) const NONE: u32 = u32::MAX;

/// A flag in [`Clusters::of_call`] for the call that writes the value.
pub(super) const WRITES: u32 = 1 << 31;

/// The calls of one value: the write, and the operations that observed the value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cluster {
    /// The first completion; [`NEVER`] if only a crashed write has this value.
    pub(super) first_end: Moment,
    /// The last invocation. When the order is built: the position of the next read.
    pub(super) last_begin: Moment,
    /// The invocation of the write; [`NEVER`] if there is no write.
    pub(super) write_begin: Moment,
    /// The number of calls. When the order is built: the first position.
    pub(super) calls: u32,
}

/// A cas: the cluster `to` directly follows the cluster `from`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub(super) from: u32,
    pub(super) to: u32,
}

/// The clusters of a history with unique values.
#[derive(Debug)]
pub(super) struct Clusters {
    /// The clusters, sorted by their last invocation, the latest first.
    pub(super) list: Vec<Cluster>,
    /// The cluster of each call, with [`WRITES`] if it writes the value; [`NONE`] for a call that is left
    /// out.
    pub(super) of_call: Vec<u32>,
    /// For each cas the value that it replaced, and the cluster that it wrote.
    pub(super) cas: Vec<(ValueId, u32)>,
    /// The cluster of each value, by its number.
    of_value: Vec<u32>,
    /// The number of refused cas operations.
    pub(super) refused: usize,
    init: ValueId,
}

/// Why there are no clusters.
pub(super) enum GatherError {
    Abstain(&'static str),
    Limit(BudgetLimit),
}

impl From<BudgetLimit> for GatherError {
    fn from(limit: BudgetLimit) -> Self {
        Self::Limit(limit)
    }
}

/// Calls between two checks of the clock.
const CALLS_PER_CLOCK_CHECK: usize = 1 << 16;

impl Clusters {
    /// Goes from the last call to the first. So the clusters are sorted by their last invocation, as the
    /// sweep needs them.
    pub(super) fn gather(
        init: ValueId,
        calls: &[Call<RegisterOp>],
        clock: Clock,
        tracker: &BudgetTracker,
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<Self, GatherError> {
        if calls.len() >= WRITES as usize {
            return Err(GatherError::Abstain("there are too many operations"));
        }
        reservation.charge(calls.len() * (size_of::<u32>() + size_of::<Cluster>()))?;
        let mut clusters = Self {
            list: Vec::with_capacity(calls.len()),
            of_call: vec![NONE; calls.len()],
            cas: Vec::new(),
            of_value: Vec::new(),
            refused: 0,
            init,
        };
        for (at, call) in calls.iter().enumerate().rev() {
            if at % CALLS_PER_CLOCK_CHECK == 0 {
                tracker.check_time()?;
            }
            let begin = clock.begin(call);
            let end = clock.end(call);
            clusters.of_call[at] = match call.op {
                RegisterOp::Write(value) => clusters.write(value, begin, end, reservation)?,
                RegisterOp::Cas(from, to) if from != to => {
                    let to = clusters.write(to, begin, end, reservation)?;
                    reservation.charge(size_of::<(ValueId, u32)>())?;
                    clusters.cas.push((from, to & !WRITES));
                    to
                }
                // The remaining operations change nothing, so they can be ignored if they never completed.
                _ if end == NEVER => NONE,
                RegisterOp::Read(value) | RegisterOp::Cas(value, _) => {
                    clusters.add(value, begin, end, reservation)?
                }
                RegisterOp::Refused(..) => {
                    clusters.refused += 1;
                    NONE
                }
            };
        }
        Ok(clusters)
    }

    /// Adds the only write of a value.
    fn write(
        &mut self,
        value: ValueId,
        begin: Moment,
        end: Moment,
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<u32, GatherError> {
        let cluster = self.add(value, begin, end, reservation)?;
        let written = &mut self.list[cluster as usize].write_begin;
        if *written != NEVER {
            return Err(GatherError::Abstain("a value is written twice, or the initial value is written"));
        }
        *written = begin;
        Ok(cluster | WRITES)
    }

    fn add(
        &mut self,
        value: ValueId,
        begin: Moment,
        end: Moment,
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<u32, BudgetLimit> {
        let at = self.cluster(value, begin, reservation)?;
        let cluster = &mut self.list[at as usize];
        cluster.first_end = cluster.first_end.min(end);
        cluster.calls += 1;
        Ok(at)
    }

    /// The cluster of a value. It is created at the last call of the value.
    fn cluster(
        &mut self,
        value: ValueId,
        begin: Moment,
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<u32, BudgetLimit> {
        if self.of_value.len() <= value.number() as usize {
            let grown = (value.number() as usize + 1).max(self.of_value.len() + self.of_value.len() / 2);
            reservation.charge((grown - self.of_value.len()) * size_of::<u32>())?;
            self.of_value.resize(grown, NONE);
        }
        let at = &mut self.of_value[value.number() as usize];
        if *at == NONE {
            *at = self.list.len() as u32;
            // The initial value was written before all events.
            let written = if value == self.init { 0 } else { NEVER };
            let first_end = written;
            self.list.push(Cluster { first_end, last_begin: begin, write_begin: written, calls: 0 });
        }
        Ok(*at)
    }

    /// The links of all cas operations. A replaced value without any call gets an empty cluster.
    pub(super) fn links(
        &mut self,
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<Vec<Link>, BudgetLimit> {
        reservation.charge(self.cas.len() * size_of::<Link>())?;
        let mut links = Vec::with_capacity(self.cas.len());
        for at in 0..self.cas.len() {
            let (from, to) = self.cas[at];
            links.push(Link { from: self.cluster(from, 0, reservation)?, to });
        }
        Ok(links)
    }
}

/// Builds the legal order.
impl Clusters {
    /// Puts a cluster at a position, its write first. Returns the position after it.
    pub(super) fn put(&mut self, at: u32, position: u32) -> u32 {
        let cluster = &mut self.list[at as usize];
        let after = position + cluster.calls;
        let written = u32::from(!matches!(cluster.write_begin, 0 | NEVER));
        cluster.calls = position;
        cluster.last_begin = position + written;
        after
    }

    /// Leaves out a cluster if nothing proves that its write took effect.
    pub(super) fn leave_out(&mut self, at: u32) {
        self.list[at as usize].calls = NONE;
    }

    /// The calls in order.
    pub(super) fn order(
        &mut self,
        count: usize,
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<Vec<usize>, BudgetLimit> {
        reservation.charge(count * size_of::<usize>())?;
        let mut order = vec![0; count];
        for (call, of) in self.of_call.iter().enumerate().filter(|(_, of)| **of != NONE) {
            let cluster = &mut self.list[(of & !WRITES) as usize];
            if cluster.calls == NONE {
                continue;
            }
            let position = if of & WRITES != 0 {
                cluster.calls
            } else {
                cluster.last_begin += 1;
                cluster.last_begin - 1
            };
            order[position as usize] = call;
        }
        Ok(order)
    }

    /// The first and the last position before which the object holds a value, after all calls have positions.
    /// `None` if it never holds the value.
    pub(super) fn held(&self, value: ValueId) -> Option<(usize, usize)> {
        let Some(at) = self.of_value.get(value.number() as usize).filter(|at| **at != NONE) else {
            return (value == self.init).then_some((0, 0));
        };
        let cluster = &self.list[*at as usize];
        let first = cluster.calls as usize + usize::from(value != self.init);
        (cluster.calls != NONE).then_some((first, cluster.last_begin as usize))
    }
}
