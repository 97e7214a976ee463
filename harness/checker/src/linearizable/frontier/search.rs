//! One pass of the frontier search.

use super::budgeted_vec::BudgetedVec;
use super::checkpoint::Checkpoints;
use super::crashes::Crashes;
use super::events::{Event, Events};
use super::index::NONE;
use super::layer::{Configuration, DOMINATED, Layer};
use super::log::Log;
use super::mask::Mask;
use super::objects::{NumberedHistory, Objects};
use super::pending::PendingCalls;
use super::refute::{refutes, states};
use super::steps::Steps;
use crate::linearizable::{BudgetLimit, BudgetTracker, Counterexample, SearchStopPosition, StepCounter};

/// Why a pass ended without a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// The budget ran out.
    Exhausted(BudgetLimit),
    /// More operations are concurrent than there are slots.
    TooNarrow,
    /// No configuration is left, but some were dropped before.
    Cut,
}

/// The result of a pass. Calls are named by their position in the history, and states by their number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// These mutators, with all observations between them, are a legal order.
    Legal {
        /// The positions of the mutators, in their legal order.
        mutators: Vec<u32>,
    },
    /// No order can reach a completion.
    Illegal {
        /// A longest legal order up to this point.
        mutators: Vec<u32>,
        /// The observations that are placed although they complete later.
        observations: Vec<u32>,
        /// The call that completes next.
        stuck: usize,
        /// The possible states at this point; the first is the state after `mutators`.
        states: Vec<u32>,
    },
}

impl From<BudgetLimit> for Stop {
    fn from(limit: BudgetLimit) -> Self {
        Self::Exhausted(limit)
    }
}

/// The maximum number of configurations whose unused crashed calls are tried for the explanation.
const MAX_TRIED: usize = 1 << 10;

/// Below this number of states or packs nothing is collected.
const MIN_COLLECTED: usize = 1 << 10;

/// Each time that a pass goes back, the beam becomes 2^WIDENING_BITS times as wide.
const WIDENING_BITS: u32 = 4;

/// The maximum number of times that a pass goes back without getting further.
const MAX_LEVEL: u32 = 3;

/// The maximum number of attempts of a pass to refute a completion. Each attempt costs a pass over the history.
const MAX_REFUTATIONS: u32 = 64;

/// One pass over a history.
pub(super) struct Search<'a, K> {
    tracker: &'a BudgetTracker,
    steps: &'a StepCounter<'a>,
    pub(super) events: Events,
    pub(super) objects: Objects<'a>,
    pub(super) pending: PendingCalls<'a, K>,
    pub(super) crashes: Crashes<'a, K>,
    pub(super) log: Log<'a>,
    pub(super) frontier: BudgetedVec<'a, Configuration<K>>,
    pub(super) layer: Layer<'a, K>,
    /// A cache: for a state and a class of crashed calls, whether such a call enables another one.
    pub(super) enabling: Steps<'a>,
    pub(super) points: Checkpoints<'a, K>,
    /// The beam width at level 0.
    width: usize,
    /// How often the search has gone back. The beam is wider on each level.
    level: u32,
    /// The highest value of `passed` at which the search had to go back.
    pub(super) worst: u64,
    /// The number of attempts to refute a completion.
    pub(super) refutations_tried: u32,
    /// Whether configurations were dropped.
    pub(super) cut: bool,
    /// The event index of the completion that was handled last.
    event: u64,
    /// The number of completions that the search has passed.
    pub(super) passed: u64,
    /// Unused states are dropped when there are more states than this.
    state_bound: usize,
    /// Unused packs of crashed calls are dropped when there are more packs than this.
    pack_bound: usize,
}

impl<'a, K: Mask> Search<'a, K> {
    /// Starts before the first event, with the given beam width.
    pub(super) fn begin(
        history: &'a mut dyn NumberedHistory,
        steps: &'a StepCounter<'a>,
        width: usize,
    ) -> Result<Self, BudgetLimit> {
        let tracker = steps.tracker();
        tracker.check_time()?;
        let mut objects = Objects::new(history, tracker);
        let crashes = Crashes::new(&mut objects, tracker)?;
        let mut frontier = BudgetedVec::new(tracker);
        frontier.push(Configuration::new(K::EMPTY, objects.init()?))?;
        Ok(Self {
            tracker,
            steps,
            events: Events::default(),
            objects,
            pending: PendingCalls::new(tracker),
            crashes,
            log: Log::new(tracker)?,
            frontier,
            layer: Layer::new(tracker),
            enabling: Steps::new(tracker),
            points: Checkpoints::new(),
            width,
            level: 0,
            worst: 0,
            refutations_tried: 0,
            cut: false,
            event: 0,
            passed: 0,
            state_bound: MIN_COLLECTED,
            pack_bound: MIN_COLLECTED,
        })
    }

    /// Goes through all events.
    pub(super) fn run(&mut self) -> Result<Outcome, Stop> {
        while let Some(event) = self.next_event() {
            self.spend()?;
            match event {
                Event::Invoke(call) => self.invoke(call)?,
                Event::Complete(slot) => {
                    self.event = self.pending.at(slot).complete;
                    if self.complete(slot)? {
                        self.note_completion()?;
                    } else if let Some(failure) = self.handle_stuck(slot)? {
                        return Ok(failure);
                    }
                }
            }
        }

        // Every configuration that is left has passed all completions, so any of them gives a legal order.
        let node = self.frontier.first().expect("a configuration survives each completion").node;
        Ok(Outcome::Legal { mutators: self.log.path(node) })
    }

    /// The next event; `None` at the end.
    pub(super) fn next_event(&mut self) -> Option<Event> {
        let invoke = self.objects.call(self.events.invoked()).map(|call| call.invoke);
        self.events.next(invoke)
    }

    /// Counts a completion, and sets a checkpoint when it is time.
    fn note_completion(&mut self) -> Result<(), BudgetLimit> {
        self.passed += 1;
        self.steps.reach(self.passed as usize);

        // A pass with an unlimited beam drops nothing, so it never goes back and needs no checkpoints.
        if self.width == usize::MAX {
            return Ok(());
        }

        // Once the search is beyond the place where it got stuck, each new checkpoint narrows the beam by one level.
        let has_new_checkpoint = self.note_point(self.tracker)?;
        if has_new_checkpoint && self.passed > self.worst {
            self.level = self.level.saturating_sub(1);
        }
        Ok(())
    }

    /// Called when no configuration can pass the completion of the operation in a slot. Returns the failure
    /// if that is certain. Otherwise goes back a little and widens the beam.
    fn handle_stuck(&mut self, slot: usize) -> Result<Option<Outcome>, Stop> {
        // The failure is certain if no configuration was dropped, or if a refutation succeeds. A refutation is expensive, so it
        // is tried only after the beam has been widened.
        if !self.cut || (self.level > 0 && self.is_refuted(slot)?) {
            return self.counterexample(slot).map(Some);
        }

        // If this pass cannot widen its beam any further, the caller starts a new pass.
        if self.level == MAX_LEVEL || self.width == usize::MAX {
            return Err(Stop::Cut);
        }
        self.level += 1;
        self.worst = self.worst.max(self.passed);
        self.go_back()?;
        Ok(None)
    }

    /// Whether the operation in a slot cannot be placed from any configuration a little earlier.
    fn is_refuted(&mut self, slot: usize) -> Result<bool, Stop> {
        self.refutations_tried += 1;
        if self.refutations_tried > MAX_REFUTATIONS {
            return Ok(false);
        }
        let Some(states) = states(&mut self.objects)? else { return Ok(false) };
        let stuck = self.pending.at(slot).call as usize;

        // On level 1 the refutation starts at the invocation of the stuck call. On higher levels it starts further back.
        let back = ((self.events.invoked() - stuck) << self.level).max(8 << (2 * self.level));
        let start = if self.level == 1 { stuck } else { stuck.saturating_sub(back) };
        self.steps.spend(stuck)?;
        match refutes::<K>(&self.objects, self.steps, &states, start, stuck) {
            // The refutation is optional, so its lack of memory does not end the pass.
            Err(Stop::Exhausted(BudgetLimit::Memory(_))) => Ok(false),
            other => other,
        }
    }

    /// The current beam width.
    fn limit(&self) -> usize {
        self.width.saturating_mul(1 << (WIDENING_BITS * self.level))
    }

    /// The completed calls that were placed, and the current event.
    pub(super) fn reached(&self) -> (usize, SearchStopPosition) {
        let placed =
            self.frontier.iter().map(|configuration| configuration.placed.count()).max().unwrap_or(0);
        let configurations = self.frontier.len().max(self.layer.len());
        (self.passed as usize + placed, SearchStopPosition { event: self.event, configurations })
    }

    /// Counts the steps since the last call.
    fn spend(&mut self) -> Result<(), BudgetLimit> {
        let object_steps = std::mem::take(&mut self.objects.work);
        let layer_steps = std::mem::take(&mut self.layer.work);
        self.steps.spend(4 + object_steps + layer_steps)
    }

    /// Handles the invocation of the call at position `at` in the history.
    pub(super) fn invoke(&mut self, at: usize) -> Result<(), Stop> {
        let call = self.objects.call(at).expect("an event names a call of the history");

        // A crashed call takes no slot, and is only counted in its class. A crashed observation has no effect and is ignored.
        let Some(complete) = call.complete else {
            if !call.observes {
                let class = self.objects.class_of(at)?;
                self.crashes.begin(class);
            }
            return Ok(());
        };

        // Any other call holds a slot until it completes.
        let complete = complete.max(call.invoke);
        let class = self.objects.class_of(at)?;
        let Some(slot) = self.pending.begin(at, class, complete, call.observes)? else {
            return Err(Stop::TooNarrow);
        };
        self.events.expect(complete, slot);

        // A mutator is placed as late as possible, so no configuration changes now.
        if !call.observes {
            self.crashes.begin_identical(class, slot);
            return Ok(());
        }

        // An observation is placed at once in each configuration in which it is legal.
        for configuration in self.frontier.iter_mut() {
            if self.pending.legal(configuration.state, &mut self.objects)?.has(slot) {
                configuration.placed = configuration.placed.or(K::only(slot));
            }
        }
        Ok(())
    }

    /// Handles the completion of the operation in a slot. Returns false if no configuration can pass it.
    pub(super) fn complete(&mut self, slot: usize) -> Result<bool, Stop> {
        // The operation must be placed by now. If a configuration has not placed it, that configuration is expanded.
        if !self.frontier.iter().all(|configuration| configuration.placed.has(slot)) {
            self.expand_all(slot)?;

            // A configuration survives if it has placed the operation, is not dominated, and has no unobserved crashed call.
            let survives = |configuration: &Configuration<K>| {
                configuration.unobserved == NONE && configuration.placed.has(slot)
            };
            if !self.layer.entries().iter().any(survives) {
                return Ok(false);
            }

            // The survivors become the new frontier, as far as they fit into the beam.
            let limit = self.limit();
            self.frontier.clear();
            for configuration in self.layer.entries() {
                if !survives(configuration) {
                    continue;
                }
                if self.frontier.len() == limit {
                    self.cut = true;
                    break;
                }
                self.frontier.push(*configuration)?;
            }
        }

        // Free the slot for a later invocation.
        let gone = K::only(slot);
        for configuration in self.frontier.iter_mut() {
            configuration.placed = configuration.placed.without(gone);
        }
        self.crashes.end_identical(self.pending.at(slot).class, slot);
        self.pending.end(slot);
        self.collect()?;
        Ok(true)
    }

    /// Reaches all configurations in which the operation in a slot is the last one placed.
    fn expand_all(&mut self, slot: usize) -> Result<(), Stop> {
        self.layer.clear();
        let limit = self.limit();

        // The layer begins as a copy of the frontier. `done` counts the configurations that have placed the operation.
        let mut done = 0;
        for at in 0..self.frontier.len() {
            done += usize::from(self.frontier[at].placed.has(slot));
            self.layer.add(self.frontier[at], self.pending.mutators, &self.crashes)?;
        }

        // The layer is also the queue of a breadth-first search, because `expand` appends to it. So configurations that place
        // few operations early come first, and the beam keeps those.
        let mut at = 0;
        while at < self.layer.len() {
            let configuration = *self.layer.at(at);
            at += 1;
            if configuration.unobserved == DOMINATED || configuration.placed.has(slot) {
                continue;
            }
            if done >= limit {
                self.cut = true;
                break;
            }
            self.spend()?;
            done += self.expand(configuration, slot)?;
        }
        Ok(())
    }

    /// Drops unused states, packs and branches of the log, when there are enough of them.
    fn collect(&mut self) -> Result<(), BudgetLimit> {
        if self.log.is_large() {
            let Self { log, frontier, points, .. } = self;
            log.keep(in_use(frontier, points).map(|configuration| &mut configuration.node))?;
        }

        // Dropping states renumbers the others. Afterwards `marks` maps each old number to the new number.
        if self.objects.states() > self.state_bound {
            let mut marks = self.marks(self.objects.states(), |configuration| configuration.state)?;
            self.objects.keep_states(&mut marks)?;
            self.pending.keep_states(&marks);
            self.enabling.clear();
            for configuration in in_use(&mut self.frontier, &mut self.points) {
                configuration.state = marks[configuration.state as usize];
            }
            self.state_bound = (2 * self.objects.states()).max(MIN_COLLECTED);
        }

        // The packs of used crashed calls are renumbered in the same way.
        if self.crashes.packs() > self.pack_bound {
            let mut marks = self.marks(self.crashes.packs(), |configuration| configuration.used)?;
            self.crashes.keep(&mut marks)?;
            for configuration in in_use(&mut self.frontier, &mut self.points) {
                configuration.used = marks[configuration.used as usize];
            }
            self.pack_bound = (2 * self.crashes.packs()).max(MIN_COLLECTED);
        }
        Ok(())
    }

    /// Returns one mark for each number below `numbers`: 0 if a configuration uses the number, and [`NONE`] otherwise.
    fn marks(
        &mut self,
        numbers: usize,
        number: impl Fn(&Configuration<K>) -> u32,
    ) -> Result<BudgetedVec<'a, u32>, BudgetLimit> {
        let mut marks = BudgetedVec::new(self.tracker);
        marks.resize(numbers, NONE)?;
        for configuration in in_use(&mut self.frontier, &mut self.points) {
            marks[number(configuration) as usize] = 0;
        }
        Ok(marks)
    }

    /// Builds the failure for the operation in `slot`, from the configuration that has placed the most operations.
    fn counterexample(&mut self, slot: usize) -> Result<Outcome, Stop> {
        let reached = self.layer.entries().iter().filter(|configuration| configuration.unobserved == NONE);
        let furthest = reached.max_by_key(|configuration| configuration.placed.count());
        let furthest = *furthest.expect("the layer holds the frontier, or configurations that dominate it");
        let states = self.states_from(furthest.state)?;
        let placed = furthest.placed.and(self.pending.observations).slots();
        let observations = placed.map(|slot| self.pending.at(slot).call).collect();
        let stuck = self.pending.at(slot).call as usize;
        Ok(Outcome::Illegal { mutators: self.log.path(furthest.node), observations, stuck, states })
    }

    /// The states that were reached, beginning with `first`. Then the states after one unused crashed call,
    /// which the search skipped because they had no visible effect.
    fn states_from(&mut self, first: u32) -> Result<Vec<u32>, BudgetLimit> {
        let mut numbers = vec![first];
        for configuration in
            self.layer.entries().iter().filter(|configuration| configuration.unobserved != DOMINATED)
        {
            if !numbers.contains(&configuration.state) && numbers.len() < Counterexample::<u32>::MAX_STATES {
                numbers.push(configuration.state);
            }
        }
        for at in 0..self.layer.len().min(MAX_TRIED) {
            let configuration = *self.layer.at(at);
            let mut next = 0;
            while let Some(class) = self.crashes.open(next)
                && configuration.unobserved != DOMINATED
                && numbers.len() < Counterexample::<u32>::MAX_STATES
            {
                let after = self.objects.step(configuration.state, class)?;
                let is_new_state = after != NONE && !numbers.contains(&after);
                if is_new_state && self.crashes.take(configuration.used, class)?.is_some() {
                    numbers.push(after);
                }
                next += 1;
            }
        }
        Ok(numbers)
    }
}

/// All configurations that are in use.
fn in_use<'b, K>(
    frontier: &'b mut BudgetedVec<'_, Configuration<K>>,
    points: &'b mut Checkpoints<'_, K>,
) -> impl Iterator<Item = &'b mut Configuration<K>> {
    let points = points.earlier.iter_mut().chain(&mut points.later);
    frontier.iter_mut().chain(points.flat_map(|point| point.frontier.iter_mut()))
}
