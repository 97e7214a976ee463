//! Custom workloads, models and checkers, implemented as external programs in any language.
//!
//! They exchange JSON lines with the controller, as described in `harness/docs/reference/protocol.md`. A
//! program that fails, hangs or violates the protocol never produces a verdict. Instead, the workload or
//! checker reports a failure, which the caller treats as a usage error.

mod channel;
mod checker;
mod model;
mod protocol;
mod stats;
mod used_keys;
mod workload;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

pub use checker::CustomChecker;
pub use model::CustomModelChecker;
use ordalia_checker::{Checker, ClaimInfo, Judgement, Verdict};
use ordalia_generator::{
    Completion, FinalReadBacklog, Generator, Op, ReplicaAgreement, Reply, ValueSizeSupport, Workload,
};
use ordalia_node::{Body, BoxError, Status, Value};
use ordalia_store::record::{Program, Programs};
pub(crate) use protocol::check_version;
pub use workload::CustomWorkload;

/// Parses a command-line argument as a program path or a complete command. Returns `None` for a plain name,
/// such as a built-in model's name. Files ending in `.py` are run with Python.
pub fn named(text: &str) -> Option<Program> {
    if !text.contains(['/', ' ', '.']) {
        return None;
    }
    let mut words = match Path::new(text).is_file() {
        true => {
            vec![Path::new(".").join(text).components().collect::<std::path::PathBuf>().display().to_string()]
        }
        false => shlex::split(text).filter(|words| !words.is_empty())?,
    };
    if words[0].ends_with(".py") {
        words.insert(0, python());
    }
    Some(Program { words, directory: ".".into() })
}

/// Returns the `python3` next to this executable, as in a virtual environment, or else the one in `PATH`.
fn python() -> String {
    let sibling = std::env::current_exe().map(|path| path.with_file_name("python3"));
    sibling
        .ok()
        .filter(|path| path.is_file())
        .map_or_else(|| "python3".to_owned(), |path| path.display().to_string())
}

/// Wraps a workload so that its history is also checked by the model and checkers in `programs`. A custom
/// model replaces the built-in model.
pub fn judged_by(workload: Box<dyn Workload>, programs: &Programs) -> Box<dyn Workload> {
    if programs.judges().next().is_none() {
        return workload;
    }
    let checkers = programs.checkers.iter().map(|(name, program)| CustomChecker::new(name, program.clone()));
    Box::new(JudgedWorkload { workload, model: programs.model.clone(), checkers: checkers.collect() })
}

struct JudgedWorkload {
    workload: Box<dyn Workload>,
    model: Option<Program>,
    checkers: Vec<CustomChecker>,
}

impl JudgedWorkload {
    fn with_custom(&self, mut checkers: Vec<Box<dyn Checker>>) -> Vec<Box<dyn Checker>> {
        if let Some(model) = self.model.clone().map(CustomModelChecker::new) {
            checkers.retain(|checker| checker.name() != model.name());
            checkers.push(Box::new(model));
        }
        for checker in &self.checkers {
            checkers.push(Box::new(checker.clone()));
        }
        checkers
    }
}

#[deny(clippy::missing_trait_methods, reason = "a default method would hide the inner workload's override")]
impl Workload for JudgedWorkload {
    /// Starts each program once, so that a broken one is reported before the test rather than after it.
    fn prepare(&self) -> Result<(), BoxError> {
        let mut names = Vec::from_iter(self.checkers().iter().map(|checker| checker.name().to_owned()));
        names.extend(ordalia_judge::JUDGEMENTS.map(|(name, _)| name.to_owned()));
        for checker in &self.checkers {
            let name = checker.name();
            if names.iter().filter(|other| *other == name).count() > 1 {
                return Err(format!(
                    "[checkers.{name}]: this name is already used in the verdict; choose another"
                )
                .into());
            }
            checker.start()?;
        }
        self.model.iter().try_for_each(model::check_starts)?;
        self.workload.prepare()
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        self.with_custom(self.workload.checkers())
    }

    /// Returns the inner workload's claims, except those whose checker a custom program replaces. If the default
    /// claim's checker is replaced, the custom model defines what is checked, so no claims are offered.
    fn claims(&self) -> Vec<ClaimInfo> {
        let custom_checkers = self.with_custom(Vec::new());
        let collides =
            |claim: &ClaimInfo| custom_checkers.iter().any(|checker| claim.has_checker(checker.name()));
        let mut claims = self.workload.claims();
        if claims.iter().any(|claim| claim.is_default && collides(claim)) {
            return Vec::new();
        }
        claims.retain(|claim| !collides(claim));
        claims
    }

    fn load_settings(&self) -> &'static [&'static str] {
        self.workload.load_settings()
    }

    fn tests_claim(&self, claim: &str) -> bool {
        // Also accept the inner workload's claims that a custom model or checker has replaced.
        self.workload.tests_claim(claim) || self.workload.claims().iter().any(|known| known.has_name(claim))
    }

    fn claim_of_options(&self, options: &BTreeMap<String, String>) -> Option<String> {
        self.workload.claim_of_options(options)
    }

    /// A custom model or checker may expect certain keys, or a cluster without others.
    fn key_limit(&self, _: u64) -> Option<u64> {
        None
    }

    fn least_timeout(&self) -> Duration {
        self.workload.least_timeout()
    }

    fn redelivery_time(&self) -> Duration {
        self.workload.redelivery_time()
    }

    fn default_rate(&self) -> Option<f64> {
        self.workload.default_rate()
    }

    fn value_size_support(&self) -> ValueSizeSupport {
        self.workload.value_size_support()
    }

    fn headline(&self, statuses: &[&Status]) -> Option<String> {
        self.workload.headline(statuses)
    }

    fn retries_final_operations(&self) -> bool {
        self.workload.retries_final_operations()
    }

    fn failure(&self) -> Option<String> {
        self.workload.failure()
    }

    fn load(&self) -> Box<dyn Generator> {
        self.workload.load()
    }

    fn poll_final_phase(&self) -> bool {
        self.workload.poll_final_phase()
    }

    fn final_phase(&self, invoked: u64) -> Box<dyn Generator> {
        self.workload.final_phase(invoked)
    }

    fn final_reads(&self, invoked: u64) -> Vec<Op> {
        self.workload.final_reads(invoked)
    }

    fn reads_twice(&self) -> bool {
        self.workload.reads_twice()
    }

    fn backlog(&self, read: &Op, result: &Value) -> FinalReadBacklog {
        self.workload.backlog(read, result)
    }

    fn agreement(&self, claim: Option<&str>) -> ReplicaAgreement {
        self.workload.agreement(claim)
    }

    fn is_eventually_consistent(&self) -> bool {
        self.workload.is_eventually_consistent()
    }

    fn follow_up(&self) -> Option<Box<dyn Generator>> {
        self.workload.follow_up()
    }

    fn keeps_node(&self, op: &Op) -> bool {
        self.workload.keeps_node(op)
    }

    fn keeps_client_program(&self, op: &Op) -> bool {
        self.workload.keeps_client_program(op)
    }

    fn read_back(&self, op: &Op) -> Option<Op> {
        self.workload.read_back(op)
    }

    fn request(&self, op: &Op, process: u64) -> Body {
        self.workload.request(op, process)
    }

    fn complete(&self, op: &Op, request: &Body, reply: Reply) -> Completion {
        self.workload.complete(op, request, reply)
    }
}

/// Returns an unknown judgement for a checker whose program failed.
fn not_judged(why: &str) -> Judgement {
    let mut judgement = Judgement::new(Verdict::Unknown);
    judgement.unknown("program-failed", why);
    judgement
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_and_commands_parse_as_programs() {
        let words = |text| named(text).map(|program| program.words);
        assert_eq!(words("cas-register"), None);
        assert_eq!(words("./model").unwrap(), ["./model"]);
        assert_eq!(words("go run 'my model.go'").unwrap(), ["go", "run", "my model.go"]);
        assert_eq!(words("model.py --strict").unwrap(), ["python3", "model.py", "--strict"]);
    }
}
