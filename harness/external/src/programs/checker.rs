//! A checker implemented as an external program, which receives the whole history and returns findings.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use ordalia_checker::{
    Budget, Checker, CheckerInputs, HistoryView, Judgement, Message, Verdict, message, wording,
};
use ordalia_history::Operation;
use ordalia_history::verdict::Finding;
use ordalia_runner::target::TargetError;
use ordalia_store::record::Program;

use super::channel::Channel;
use super::not_judged;
use super::protocol::{CheckedOperation, EventualFindings, ReportedFinding, Request, Response};

/// The maximum number of findings described per kind.
const MAX_PER_KIND: usize = 5;

/// The kind of finding for a history in which no operation observed another.
const NOTHING_OBSERVED: &str = "nothing-observed";

/// A custom checker. Its program is started for each check and must respond within the time budget.
#[derive(Clone, Debug)]
pub struct CustomChecker {
    name: String,
    program: Program,
    /// Which findings may resolve by waiting, as declared by the program when it first started. Shared between clones.
    eventual: Arc<OnceLock<EventualFindings>>,
    failure: OnceLock<String>,
}

impl CustomChecker {
    /// Creates a checker that appears under `name` in the verdict.
    pub fn new(name: &str, program: Program) -> Self {
        Self { name: name.to_owned(), program, eventual: Arc::default(), failure: OnceLock::new() }
    }

    /// Starts the program, and returns its channel and the description of the property that it checks.
    pub(super) fn start(&self) -> Result<(Channel, Option<String>), TargetError> {
        let (channel, ready) = Channel::start("checker", &self.program)?;
        self.eventual.get_or_init(|| ready.eventual);
        Ok((channel, ready.about))
    }

    fn request(&self, history: &[Operation], budget: &Budget) -> Result<Judgement, TargetError> {
        let (mut channel, rule) = self.start()?;
        let request =
            Request::Check { operations: history.iter().enumerate().map(CheckedOperation::new).collect() };
        let (observed, reported) =
            channel.request(&request, ("check_ok", budget.time), |response| match response {
                Response::CheckOk { observed, findings } => Some((observed, findings)),
                _ => None,
            })?;
        let findings = reported.iter().map(|report| finding(report, history)).collect::<Result<Vec<_>, _>>();
        let mut judgement = Judgement::new(Verdict::Valid);
        for finding in first_of_each_kind(findings.map_err(|why| channel.fail(&why))?) {
            let rule = if finding.valid == Verdict::Invalid { rule.clone() } else { None };
            judgement.add(Finding { rule, ..finding });
        }
        if observed == 0 && judgement.valid == Verdict::Valid {
            judgement.unknown(
                NOTHING_OBSERVED,
                "this checker found no operation that observed the effect of another operation",
            );
        }
        judgement.detail("observed", observed);
        Ok(judgement)
    }
}

/// Converts a reported finding, citing its operations so that the report can plot them and list the related faults.
fn finding(reported: &ReportedFinding, history: &[Operation]) -> Result<Finding, String> {
    let unknown =
        |index| format!("a finding cites operation {index}, but the history contains only {}", history.len());
    let cited = reported.operations.iter().map(|index| history.get(*index).ok_or_else(|| unknown(index)));
    let cited = cited.collect::<Result<Vec<_>, _>>()?;
    let text = Message::from(reported.text.trim_end_matches('.'));
    let message = match cited.split_last() {
        Some((last, others)) => {
            let descriptions =
                others.iter().map(|operation| wording::describe(operation)).chain([wording::wrong(last)]);
            message!(
                "{}{}; see {}",
                wording::key_prefix(last.key.as_ref()),
                text,
                wording::listed(descriptions)
            )
        }
        None => text,
    };
    Ok(Finding::new(
        if reported.unknown { Verdict::Unknown } else { Verdict::Invalid },
        &reported.kind,
        message,
    ))
}

/// Keeps the first few findings of each kind, with violations first. The last one kept records how many were omitted.
fn first_of_each_kind(mut findings: Vec<Finding>) -> Vec<Finding> {
    findings.sort_by_key(|finding| Reverse(finding.valid));
    let mut kept = Vec::<Finding>::new();
    let mut kinds = BTreeMap::<(Verdict, String), Vec<usize>>::new();
    for finding in findings {
        let positions = kinds.entry((finding.valid, finding.kind.clone())).or_default();
        if let Some(last) = positions.get(MAX_PER_KIND - 1) {
            kept[*last].omitted += 1;
        } else {
            positions.push(kept.len());
            kept.push(finding);
        }
    }
    kept
}

impl Checker for CustomChecker {
    fn name(&self) -> &str {
        &self.name
    }

    fn inputs(&self) -> CheckerInputs {
        CheckerInputs { budget: true, ..CheckerInputs::default() }
    }

    fn judge(&self, history: &HistoryView<'_>, budget: &Budget) -> Judgement {
        self.request(&history.operations, budget)
            .unwrap_or_else(|why| not_judged(self.failure.get_or_init(|| why.to_string())))
    }

    fn is_eventual(&self) -> bool {
        self.eventual.get().is_some_and(|eventual| match eventual {
            EventualFindings::All(all) => *all,
            EventualFindings::Kinds(kinds) => !kinds.is_empty(),
        })
    }

    fn relies_on_recovery(&self, finding: &Finding) -> bool {
        match self.eventual.get() {
            Some(EventualFindings::Kinds(kinds)) if finding.kind != NOTHING_OBSERVED => {
                kinds.contains(&finding.kind)
            }
            _ => self.is_eventual(),
        }
    }

    fn failure(&self) -> Option<String> {
        // Do not report a failure after Ctrl-C, so that the interrupted run still gets a verdict and a report.
        if ordalia_checker::is_shutting_down() { None } else { self.failure.get().cloned() }
    }
}
