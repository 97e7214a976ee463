//! Checks that a finding is not an artefact of the deterministic engine.
//!
//! An emulation bug reproduces as exactly as a real bug, but it usually breaks almost every seed and never
//! affects a native run.

use std::path::Path;
use std::sync::Mutex;

use ordalia_history::verdict::text::one_line;
use ordalia_history::verdict::{TestVerdict, Verdict};
use ordalia_runner::{NoopObserver, Observer, TestSettings, lock};
use ordalia_store::plan::Engine;
use ordalia_store::record::{CrossCheck, DiskFull, RunDirectory, RunInfo};
use tokio::sync::watch;

use super::generator::Generator;
use super::{Cluster, RealTest};
use crate::Error;

const NATIVE_RUNS: u32 = 3;
/// The engine is blamed if none of this many further seeds passes, or only one of twice as many.
const OTHER_SEEDS: u64 = 4;

/// Deterministic tests run in parallel even if their native versions would share a port or a file.
static NATIVE_RUN: Mutex<()> = Mutex::new(());

/// The further runs for one finding.
struct Trials<'a> {
    test: &'a RealTest,
    /// The names of the checkers that have failed.
    checkers: Vec<&'a String>,
    /// The names of the environment variables that the failed run lacked, but that native runs have.
    withheld_variables: &'a [String],
    results: &'a Path,
    interrupted: &'a watch::Receiver<bool>,
}

impl RealTest {
    /// Cross-checks an invalid run of the engine, and records the result in it. The further runs are stored in its `cross-check`
    /// directory.
    pub(super) fn cross_check(
        &self,
        run: &RunDirectory,
        verdict: &TestVerdict,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(), Error> {
        let mut info = RunInfo::read(&run.run_json())?;
        // A replay inherits the original run's result.
        let Some(engine) = info.determinism.as_mut().filter(|engine| engine.cross_check.is_none()) else {
            return Ok(());
        };
        let failed = verdict.checkers.iter().filter(|(_, judgement)| judgement.valid == Verdict::Invalid);
        let results = run.root().join("cross-check");
        let trials = Trials {
            test: self,
            checkers: failed.map(|(name, _)| name).collect(),
            withheld_variables: &engine.withheld_variables,
            results: &results,
            interrupted,
        };
        let result = trials.decide(observer);
        if let Err(failure) = &result
            && let Some(full) = DiskFull::diagnose(failure, run.root())
        {
            return Err(full.into());
        }
        engine.cross_check =
            Some(result.unwrap_or_else(|failure| CrossCheck::Undecided(one_line(&failure.to_string()))));
        Ok(run.write_info(&info)?)
    }
}

impl Trials<'_> {
    fn decide(&self, observer: &dyn Observer) -> Result<CrossCheck, Error> {
        self.check_interruption()?;
        observer.phase("running the test natively, to cross-check the finding");
        observer.note(&format!("the cross-check is stored in {}", self.results.display()));
        let mut has_passed = false;
        for _ in 0..NATIVE_RUNS {
            match self.run_natively(self.test.settings().clone())? {
                Verdict::Invalid => return Ok(CrossCheck::Confirmed),
                verdict => has_passed |= verdict == Verdict::Valid,
            }
        }
        if !self.withheld_variables.is_empty() {
            observer.phase("rerunning the test with the withheld environment variables");
            if disappears(|offset| self.run(self.with_seed(offset)?, self.withheld_variables))? {
                return Ok(CrossCheck::OnlyWithoutVariables(self.withheld_variables.to_vec()));
            }
        }
        if !has_passed {
            return Ok(CrossCheck::Undecided("the native runs had unknown verdicts".to_owned()));
        }

        observer.phase("trying other seeds, because the native runs did not fail");
        try_other_seeds(
            |offset| self.run(self.with_seed(offset)?, &[]),
            |offset| self.run_natively(self.with_seed(offset)?),
        )
    }

    fn run_natively(&self, mut settings: TestSettings) -> Result<Verdict, Error> {
        settings.plan.engine = Some(Engine::Native);
        settings.command = settings.command.replace(" --engine deterministic", "");
        let _turn = lock(&NATIVE_RUN);
        self.run(settings, &[])
    }

    /// The same test with a later seed. A generated schedule is regenerated, because in virtual time a schedule can hit even a
    /// rare window with every seed.
    fn with_seed(&self, offset: u64) -> Result<TestSettings, Error> {
        let mut settings = self.test.settings().clone();
        let seed = settings.seed().wrapping_add(offset);
        settings.command =
            settings.command.replace(&format!("--seed {}", settings.seed()), &format!("--seed {seed}"));
        settings.plan = settings.plan.with_seed(seed);
        if offset > 0 && settings.plan.schedule.is_none() && !settings.is_calibration {
            let target = self.test.target();
            let nodes = settings.schedule.nodes;
            let cluster = Cluster::real(target, nodes, nodes, &settings.plan);
            let generator = Generator { cluster: &cluster, is_sampled: settings.has_sampled_kinds };
            settings.schedule = generator.generate(&settings.plan, seed)?;
        }
        Ok(settings)
    }

    /// Runs a test, and returns the worst verdict among the checkers of the finding.
    fn run(&self, settings: TestSettings, extra_variables: &[String]) -> Result<Verdict, Error> {
        self.check_interruption()?;
        let settings = TestSettings { results: self.results.to_owned(), ..settings };
        let mut test = self.test.with_settings(settings)?;
        test.extra_variables = extra_variables.to_vec();
        let recorded = test.record(&NoopObserver, self.interrupted)?;
        self.check_interruption()?;
        let verdict = self.test.judge_captured(&recorded.directory, recorded.capture)?;
        let judgements = self.checkers.iter().filter_map(|name| verdict.checkers.get(*name));
        Ok(judgements.map(|judgement| judgement.valid).max().unwrap_or(verdict.valid.min(Verdict::Unknown)))
    }

    fn check_interruption(&self) -> Result<(), Error> {
        if *self.interrupted.borrow() { Err(anyhow::anyhow!("it was interrupted").into()) } else { Ok(()) }
    }
}

/// Returns whether a finding disappears in a modified test. The modification may merely have changed the interleaving,
/// so other seeds are tried after the finding's own, which has offset 0.
fn disappears(modified: impl Fn(u64) -> Result<Verdict, Error>) -> Result<bool, Error> {
    let mut has_passed = false;
    for offset in 0..=OTHER_SEEDS {
        match modified(offset)? {
            Verdict::Invalid => return Ok(false),
            verdict => has_passed |= verdict == Verdict::Valid,
        }
    }
    Ok(has_passed)
}

/// Classifies a finding whose own seed passes natively. Both functions run the seed at an offset from that one.
fn try_other_seeds(
    in_engine: impl Fn(u64) -> Result<Verdict, Error>,
    natively: impl Fn(u64) -> Result<Verdict, Error>,
) -> Result<CrossCheck, Error> {
    let mut passes = 0;
    for offset in 1..=2 * OTHER_SEEDS {
        match in_engine(offset)? {
            Verdict::Valid => passes += 1,
            // A frequent real bug may have escaped the native runs only because they all had the same schedule.
            Verdict::Invalid if natively(offset)? == Verdict::Invalid => return Ok(CrossCheck::Confirmed),
            Verdict::Invalid | Verdict::Unknown => {}
        }
        if passes > 1 {
            return Ok(CrossCheck::Rare);
        }
        if offset == OTHER_SEEDS && passes == 0 {
            break;
        }
    }
    Ok(CrossCheck::OnlyInEngine)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each text has one character per seed, and `x` is a failure.
    fn classify(in_engine: &str, natively: &str) -> CrossCheck {
        let verdict = |seeds: &str, offset| match seeds.as_bytes()[offset as usize - 1] {
            b'x' => Ok(Verdict::Invalid),
            _ => Ok(Verdict::Valid),
        };
        try_other_seeds(|offset| verdict(in_engine, offset), |offset| verdict(natively, offset)).unwrap()
    }

    #[test]
    fn a_native_failure_of_another_seed_confirms_a_frequent_bug() {
        assert_eq!(classify("xxxx", "..x."), CrossCheck::Confirmed);
    }

    #[test]
    fn one_passing_seed_does_not_clear_the_engine() {
        assert_eq!(classify("x.xxxxxx", "........"), CrossCheck::OnlyInEngine);
    }

    #[test]
    fn two_passing_seeds_clear_the_engine() {
        assert_eq!(classify("x.xxxx.", "......."), CrossCheck::Rare);
    }

    #[test]
    fn a_finding_that_moves_to_another_seed_has_not_disappeared() {
        let fails_later = |offset| Ok(if offset == 3 { Verdict::Invalid } else { Verdict::Valid });
        assert!(!disappears(fails_later).unwrap());
    }

    #[test]
    fn only_a_pass_shows_that_a_finding_has_disappeared() {
        assert!(disappears(|_| Ok(Verdict::Valid)).unwrap());
        assert!(!disappears(|_| Ok(Verdict::Unknown)).unwrap());
    }
}
