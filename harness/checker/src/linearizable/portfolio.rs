//! Tries the cheap algorithms first, and then lets the searches take turns.
//!
//! Each search is hopeless on some histories that another decides at once. So they run in rounds, each with a limit on its
//! steps that grows from round to round. The time is then within a constant factor of that of the best search.

use super::algorithm::peak_concurrency;
use super::locate::{Suspicion, locate, unexplained};
use super::rounds::{Rounds, Turn};
use super::{
    Algorithm, BudgetTracker, Counterexample, Decision, Finding, Frontier, Guided, Limit, Model, Task, Wgl,
};

/// The default algorithm. It tries the polynomial algorithms of the model, and looks for results that no order explains.
/// Then the frontier search, the model's [`Guide`](super::Guide) and the depth-first search take turns.
#[derive(Clone, Copy, Debug, Default)]
pub struct Auto;

/// A result, and the name of the algorithm that found it.
type Decided<M> = (Finding<<M as Model>::State>, &'static str);

impl<M: Model> Algorithm<M> for Auto {
    fn name(&self) -> &'static str {
        "auto"
    }

    fn search(&self, model: &M, task: &Task<M>, tracker: &BudgetTracker) -> Finding<M::State> {
        self.decide(model, task, tracker).0
    }

    fn decide(&self, model: &M, task: &Task<M>, tracker: &BudgetTracker) -> Decided<M> {
        let mut rounds = Rounds::default();
        loop {
            let decided = self.attempt(model, task, tracker, &mut rounds);
            if !decided.0.is_unfinished() {
                return decided;
            }
        }
    }

    fn attempt(&self, model: &M, task: &Task<M>, tracker: &BudgetTracker, rounds: &mut Rounds) -> Decided<M> {
        let decided = Round { model, task, tracker, rounds }.run();
        decided.unwrap_or_else(|| (rounds.end(), "frontier"))
    }
}

/// One round for one key. Each of its algorithms returns `None` if it does not decide.
struct Round<'a, M: Model> {
    model: &'a M,
    task: &'a Task<M>,
    tracker: &'a BudgetTracker,
    rounds: &'a mut Rounds,
}

impl<M: Model> Round<'_, M> {
    fn run(&mut self) -> Option<Decided<M>> {
        let is_first = self.rounds.is_first();
        // The frontier search needs no preparation, decides most histories in this turn, and explains failures best.
        if is_first && let Some(decided) = self.without_search().or_else(|| self.search(Turn::Frontier, None))
        {
            return Some(decided);
        }
        if let Some(decided) = self.guided() {
            return Some(decided);
        }
        let reduced = self.model.reduced(self.task);
        if (!is_first || reduced.is_some())
            && let Some(decided) = self.search(Turn::Frontier, reduced.as_ref())
        {
            return Some(decided);
        }
        self.search(Turn::DepthFirst, reduced.as_ref()).or_else(|| self.recent(reduced.as_ref()))
    }

    /// The depth-first search that forgets crashed calls after a while. It decides only legal histories.
    fn recent(&mut self, reduced: Option<&M>) -> Option<Decided<M>> {
        let Self { model, task, tracker, .. } = *self;
        if task.completed() == task.calls.len() {
            return None;
        }
        let effort = self.rounds.begin(Turn::Recent, tracker)?;
        let completed = task.calls.iter().filter(|call| call.complete.is_some());
        let concurrency = peak_concurrency(&mut completed.map(|call| call.with(())));
        let limit = loop {
            let horizon = self.rounds.horizon(concurrency);
            if horizon as usize >= 2 * task.completed() {
                break Limit::NotApplicable("all crashed calls are recent");
            }
            match Wgl::with_horizon(reduced.unwrap_or(model), task, &effort, Some(horizon)) {
                legal @ Finding::Linearizable { .. } => return Some((legal, "wgl-recent")),
                Finding::NotLinearizable(_) => self.rounds.widen(),
                Finding::Exhausted { limit, .. } => break limit,
            }
        };
        self.rounds.stop(Turn::Recent, limit, &effort, None);
        None
    }

    fn without_search(&mut self) -> Option<Decided<M>> {
        let Self { model, task, tracker, .. } = *self;
        for procedure in model.decision_procedures() {
            let finding = match procedure.decide(model, task, tracker) {
                Ok(Decision::Abstain(_)) => continue,
                Ok(Decision::Legal { order }) => Finding::Linearizable { order },
                Ok(Decision::Illegal { core }) => unexplained(model, task, tracker)
                    .unwrap_or_else(|| locate(model, task, Suspicion::Core(&core), tracker)),
                // Another algorithm may need less memory. If the time is up, it is up for all.
                Err(limit) => {
                    self.rounds.note(limit);
                    continue;
                }
            };
            return Some((finding, procedure.name()));
        }
        Some((unexplained(model, task, tracker)?, "reachable"))
    }

    /// The necessary conditions of the model's guide, and its search.
    fn guided(&mut self) -> Option<Decided<M>> {
        let Self { model, task, tracker, .. } = *self;
        let effort = self.rounds.begin(Turn::Guided, tracker)?;
        let allowance = self.rounds.allowance(Turn::Guided);
        let mut reservation = tracker.reservation();
        let mut name = "conditions";
        let found = model.guide(task, &mut reservation).and_then(|guide| {
            if self.rounds.is_first()
                && let Some(near) = guide.contradiction(tracker)?
            {
                return Ok(Guided::Illegal { near });
            }
            name = "guided";
            guide.search(&effort)
        });
        drop(reservation);
        let limit = match found {
            Ok(Guided::Legal { order }) if task.is_legal(model, &order) => {
                effort.reach(task.completed());
                return Some((Finding::Linearizable { order }, name));
            }
            Ok(Guided::Illegal { near }) => {
                return Some((locate(model, task, Suspicion::Near(near, allowance), tracker), name));
            }
            Ok(Guided::Legal { .. }) => Limit::NotApplicable("the order of the guided search is not legal"),
            Err(limit) => limit,
        };
        self.rounds.stop(Turn::Guided, limit, &effort, None);
        None
    }

    /// One of the general searches, on a reduced model if one is given.
    fn search(&mut self, turn: Turn, reduced: Option<&M>) -> Option<Decided<M>> {
        let model = reduced.unwrap_or(self.model);
        let task = self.task;
        let effort = self.rounds.begin(turn, self.tracker)?;
        let (finding, name) = match turn {
            Turn::DepthFirst => (Wgl::within(model, task, &effort), "wgl"),
            _ => (Frontier::within(model, task, &effort), "frontier"),
        };
        match finding {
            Finding::Exhausted { limit, placed, at } => {
                effort.reach(placed);
                self.rounds.stop(turn, limit, &effort, at);
                None
            }
            // The states of a reduced model mean nothing to a reader.
            Finding::NotLinearizable(Counterexample { prefix, stuck, .. }) if reduced.is_some() => {
                Some((Finding::NotLinearizable(Counterexample::after(self.model, task, prefix, stuck)), name))
            }
            decided => Some((decided, name)),
        }
    }
}
