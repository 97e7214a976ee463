//! The operations of one key that are not yet forgotten.

use ordalia_history::Operation;
use ordalia_history::verdict::text::shorten;
use ordalia_history::verdict::wording::{key_prefix, wrong};
use ordalia_history::verdict::{Finding, LinearizabilityFailure, Verdict, message};

use super::object::{Object, Role, SearchOutcome};
use crate::Budget;
use crate::linearizable::BudgetTracker;

/// A cut waits for an open operation until so many windows of operations have completed.
const PATIENCE: usize = 32;

/// The most crashed operations that are kept, in windows.
const MAX_CRASHED: usize = 32;

/// How many of the latest crashed operations the first search may use. Most of the older ones never take effect.
const RECENT_CRASHED: usize = 32;

/// The number of anchors before a failure from which a proof is tried.
const ANCHORS: usize = 4;

/// The maximum length of a result in a finding, in characters.
const SHOWN: usize = 80;

/// What all windows share.
pub(super) struct Context<'a> {
    /// The object before its first operation.
    pub(super) initial: Box<dyn Object<'a> + 'a>,
    /// The limits of one search.
    pub(super) budget: Budget,
    /// The number of completed operations at which a window is cut.
    pub(super) size: usize,
}

/// How much is cut off after a search.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cut {
    Nothing,
    /// The operations that were followed by enough others to show their order.
    Busy,
    /// As much as possible.
    Idle,
}

/// Why a key cannot be followed any further.
pub(super) enum Stop {
    /// No order passes the completion with this index.
    Violated(u64, Box<Finding>),
    /// The order that was chosen cannot be continued, but another one may be legal.
    Unproven,
    /// The search reached its limit.
    Exhausted,
}

/// An open or crashed operation, which need not take effect.
struct UncertainOperation {
    operation: Operation,
    is_open: bool,
    /// Whether it is open, and a cut must wait for its result.
    is_awaited: bool,
    /// Whether a prefix that was cut off has used it.
    is_used: bool,
}

/// The end of the history of a key.
#[derive(Default)]
pub(super) struct Window<'a> {
    /// The object after the prefixes that were cut off; `None` before the first cut.
    start: Option<Box<dyn Object<'a> + 'a>>,
    /// The operations that took effect and are not cut off, in order of completion.
    required: Vec<Operation>,
    /// In order of their latest events.
    uncertain: Vec<UncertainOperation>,
    /// The index of the last completion that was cut off. An anchor must be invoked after it.
    cut_index: u64,
    /// The number of operations after the last cut.
    kept: u32,
    /// Whether crashed operations were dropped. Then no failure can be proved.
    has_forgotten: bool,
}

/// An operation of a window, by its position in `required` or in `uncertain`.
#[derive(Clone, Copy)]
enum Place {
    Required(usize),
    Uncertain(usize),
}

fn completion(operation: &Operation) -> u64 {
    operation.complete_index.unwrap_or(u64::MAX)
}

impl<'a> Window<'a> {
    /// The number of completed operations that took effect.
    pub(super) fn len(&self) -> usize {
        self.required.len()
    }

    /// Whether a cut is due. A window that could not be cut waits until it has doubled, so that the total time stays linear.
    pub(super) fn is_full(&self, context: &Context<'_>) -> bool {
        self.len() >= context.size.max(2 * self.kept as usize)
    }

    pub(super) fn begin(&mut self, operation: &Operation) {
        let operation = operation.clone();
        self.uncertain.push(UncertainOperation {
            operation,
            is_open: true,
            is_awaited: true,
            is_used: false,
        });
    }

    /// Takes the result of an operation.
    ///
    /// # Errors
    /// Fails if a cut has used the operation while it was open, and its result does not fit.
    pub(super) fn end(
        &mut self,
        context: &Context<'_>,
        operation: &Operation,
        role: Role,
    ) -> Result<(), Stop> {
        let is_same_operation = |uncertain: &UncertainOperation| {
            uncertain.is_open && uncertain.operation.invoke_index == operation.invoke_index
        };
        let open = self.uncertain.iter().rposition(is_same_operation).map(|at| self.uncertain.remove(at));
        let used = open.filter(|open| open.is_used);
        if used.as_ref().is_some_and(|used| !context.initial.are_same(&used.operation, operation)) {
            return Err(Stop::Unproven);
        }
        match role {
            Role::Ignored => {}
            Role::Required { .. } if used.is_some() => {
                self.cut_index = self.cut_index.max(completion(operation))
            }
            Role::Required { .. } => self.required.push(operation.clone()),
            Role::Optional => {
                let operation = operation.clone();
                let is_used = used.is_some();
                self.uncertain.push(UncertainOperation {
                    operation,
                    is_open: false,
                    is_awaited: false,
                    is_used,
                });
                self.forget_crashed(MAX_CRASHED * context.size);
            }
        }
        Ok(())
    }

    /// Drops the older half of the crashed operations if there are too many. A legal order without them is still legal.
    fn forget_crashed(&mut self, max_uncertain: usize) {
        if self.uncertain.len() > max_uncertain {
            let recent = self.uncertain.split_off(max_uncertain / 2);
            self.has_forgotten |= self.uncertain.iter().any(|uncertain| !uncertain.is_open);
            self.uncertain.retain(|uncertain| uncertain.is_open);
            self.uncertain.extend(recent);
        }
    }

    /// Searches for a legal order, and cuts a prefix of it off. Returns false if the search must wait for an open operation.
    ///
    /// # Errors
    /// Fails if no legal order is found.
    pub(super) fn check(&mut self, context: &Context<'a>, cut: Cut) -> Result<bool, Stop> {
        let order = self.legal_order(context)?;
        if cut != Cut::Nothing {
            match &order {
                Some(order) => self.cut(context, order, cut)?,
                None if self.len() > PATIENCE * context.size => return Err(Stop::Unproven),
                None => {}
            }
            self.kept = u32::try_from(self.len()).unwrap_or(u32::MAX);
        }
        Ok(order.is_some())
    }

    fn operation(&self, place: Place) -> &Operation {
        match place {
            Place::Required(at) => &self.required[at],
            Place::Uncertain(at) => &self.uncertain[at].operation,
        }
    }

    /// Searches some of the operations, which it sorts. Those that were invoked before `first` need not take effect.
    fn search(
        &self,
        context: &Context<'_>,
        from: &dyn Object<'a>,
        places: &mut [Place],
        first: u64,
    ) -> SearchOutcome {
        places.sort_by_key(|place| self.operation(*place).invoke_index);
        let with_completion = |place: &Place| {
            let operation = self.operation(*place);
            let is_required = matches!(place, Place::Required(_)) && operation.invoke_index >= first;
            (operation, is_required.then(|| completion(operation)))
        };
        let operations: Vec<_> = places.iter().map(with_completion).collect();
        from.search(&operations, &BudgetTracker::new(&context.budget))
    }

    /// A legal order of the window; `None` if the model does not support one of the open operations.
    fn legal_order(&self, context: &Context<'a>) -> Result<Option<Vec<Place>>, Stop> {
        let start = self.start.as_deref().unwrap_or(context.initial.as_ref());
        let unused = (0..self.uncertain.len()).rev().filter(|at| !self.uncertain[*at].is_used);
        let (open, crashed): (Vec<usize>, Vec<usize>) = unused.partition(|at| self.uncertain[*at].is_open);
        let mut max_crashed = RECENT_CRASHED;
        loop {
            let uncertain =
                open.iter().chain(crashed.iter().take(max_crashed)).copied().map(Place::Uncertain);
            let mut places: Vec<Place> = (0..self.len()).map(Place::Required).chain(uncertain).collect();
            match self.search(context, start, &mut places, 0) {
                SearchOutcome::Legal(order) => return Ok(Some(order.iter().map(|at| places[*at]).collect())),
                SearchOutcome::Illegal(_) if max_crashed < crashed.len() => max_crashed = usize::MAX,
                SearchOutcome::Illegal(stuck) => {
                    return Err(self.prove(context, self.operation(places[stuck])));
                }
                SearchOutcome::Exhausted => return Err(Stop::Exhausted),
                SearchOutcome::Unsupported => return Ok(None),
            }
        }
    }

    /// Tries to prove that the whole history has no legal order, when the window has none.
    fn prove(&self, context: &Context<'a>, stuck: &Operation) -> Stop {
        if self.has_forgotten {
            return Stop::Unproven;
        }
        if self.start.is_none() {
            return violated(context, stuck);
        }
        let is_usable = |operation: &Operation| {
            operation.invoke_index > self.cut_index && completion(operation) < completion(stuck)
        };
        let anchor = |at: usize| Some((at, context.initial.after_anchor(&self.required[at])?));
        let anchors = (0..self.len()).filter(|at| is_usable(&self.required[*at])).filter_map(anchor);
        // A late anchor makes the search short, and the first one leaves it the most evidence.
        let before =
            anchors.clone().rev().filter(|(at, _)| completion(&self.required[*at]) < stuck.invoke_index);
        let mut tried = before.take(ANCHORS).chain(anchors.take(1));
        let stuck = tried.find_map(|(at, object)| self.stuck_after(context, at, object.as_ref()));
        stuck.map_or(Stop::Unproven, |stuck| violated(context, stuck))
    }

    /// An operation that no order passes after an anchor, whichever of the operations that may follow the anchor do so.
    fn stuck_after(
        &self,
        context: &Context<'_>,
        anchor: usize,
        object: &dyn Object<'a>,
    ) -> Option<&Operation> {
        let begun = self.required[anchor].invoke_index;
        let ended = completion(&self.required[anchor]);
        let may_follow =
            (0..self.len()).filter(|at| *at != anchor && completion(&self.required[*at]) >= begun);
        let uncertain = (0..self.uncertain.len()).map(Place::Uncertain);
        let mut places: Vec<Place> = may_follow.map(Place::Required).chain(uncertain).collect();
        match self.search(context, object, &mut places, ended.saturating_add(1)) {
            SearchOutcome::Illegal(stuck) => Some(self.operation(places[stuck])),
            _ => None,
        }
    }

    /// Drops a prefix of a legal order. Any prefix is sound, because no operation that stays or is yet to come has completed
    /// before one of the prefix was invoked.
    fn cut(&mut self, context: &Context<'a>, order: &[Place], cut: Cut) -> Result<(), Stop> {
        let horizon = self.horizon(context, cut);
        let is_settled = |place: &&Place| match **place {
            Place::Required(at) => completion(&self.required[at]) < horizon,
            Place::Uncertain(at) => !self.uncertain[at].is_awaited,
        };
        let settled = &order[..order.iter().take_while(is_settled).count()];
        if let Some(last) = settled.iter().rposition(|place| matches!(place, Place::Required(_))) {
            self.drop_prefix(context, &settled[..=last])?;
        }
        if cut == Cut::Idle {
            // Shrinking in place would leave a large block behind that the window of the next key does not fit into.
            self.required = self.required.to_vec();
            self.uncertain.shrink_to_fit();
        }
        Ok(())
    }

    /// The index of the event before which the operations must have completed that are cut off.
    fn horizon(&mut self, context: &Context<'_>, cut: Cut) -> u64 {
        let size = context.size;
        let required = &self.required;
        let older_than = |latest: usize| &required[..required.len().saturating_sub(latest)];
        let overdue = older_than(PATIENCE * size).last().map_or(0, completion);
        for uncertain in &mut self.uncertain {
            uncertain.is_awaited &= uncertain.operation.invoke_index >= overdue;
        }
        let awaited = self.uncertain.iter().filter(|uncertain| uncertain.is_awaited);
        let open = awaited.map(|uncertain| uncertain.operation.invoke_index).min().unwrap_or(u64::MAX);
        // So many operations are kept after an anchor, and so many if there is none.
        let (after_anchor, without) = if cut == Cut::Idle { (0, size / 16) } else { (size / 8, size / 2) };
        let is_anchor = |operation: &&Operation| {
            completion(operation) < open && context.initial.after_anchor(operation).is_some()
        };
        let anchor = older_than(after_anchor).iter().rev().take(size).find(is_anchor);
        let invoked = |operation: Option<&Operation>| operation.map_or(0, |operation| operation.invoke_index);
        invoked(anchor).max(invoked(older_than(without).last())).min(open)
    }

    fn drop_prefix(&mut self, context: &Context<'a>, prefix: &[Place]) -> Result<(), Stop> {
        let start = self.start.as_deref().unwrap_or(context.initial.as_ref());
        let operations: Vec<&Operation> = prefix.iter().map(|place| self.operation(*place)).collect();
        self.start = Some(start.after(&operations).ok_or(Stop::Unproven)?);
        let mut stays = vec![true; self.len()];
        for place in prefix {
            match *place {
                Place::Required(at) => {
                    stays[at] = false;
                    self.cut_index = self.cut_index.max(completion(&self.required[at]));
                }
                Place::Uncertain(at) => self.uncertain[at].is_used = true,
            }
        }
        let mut stays = stays.into_iter();
        self.required.retain(|_| stays.next().expect("each operation has a flag"));
        Ok(())
    }
}

/// The finding for an operation that no order passes. Its causes may be forgotten, so only the final verdict explains it.
fn violated(context: &Context<'_>, stuck: &Operation) -> Stop {
    let claim = shorten(&context.initial.claim(stuck), SHOWN);
    let why =
        message!("{}{} {claim}, which no legal order allows", key_prefix(stuck.key.as_ref()), wrong(stuck));
    Stop::Violated(
        completion(stuck),
        Box::new(Finding::new(Verdict::Invalid, LinearizabilityFailure::UNEXPLAINED, why)),
    )
}
