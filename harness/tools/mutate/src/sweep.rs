//! Searches for a seed that kills a mutant.

use std::fs::{self, File};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};
use std::{io, thread};

use anyhow::{Context, bail, ensure};
use serde::Deserialize;

use crate::args::Args;
use crate::progress::say;
use crate::results::Finding;
use crate::schemata::CHOICE;

/// The time that a sweep may take in addition to that of its seeds.
const START_TIME: Duration = Duration::from_secs(10);

/// How often a sweep is asked whether it has ended.
const POLL: Duration = Duration::from_millis(20);

/// The unit of the processor times in `/proc`, which is the same on all Linux machines.
const CLOCK_TICK: Duration = Duration::from_millis(10);

/// More seeds than any limit of processor time allows.
const MANY_SEEDS: u64 = 1_000_000;

/// The exit statuses of the program for its verdicts.
const VALID: i32 = 0;
const INVALID: i32 = 1;
const UNKNOWN: i32 = 2;

/// The exit status of the program for wrong arguments.
const WRONG_USAGE: i32 = 254;

/// Runs the program with one mutant. An endless loop may also take more and more memory, so that is limited too, in kB.
const SCRIPT: &str = "ulimit -v 8000000; exec \"$0\" \"$@\"";

/// The result of a sweep, as the program prints it.
#[derive(Deserialize)]
struct Swept {
    /// The seeds whose runs are invalid, each with the checker and its reason.
    failures: Vec<(u64, String, String)>,
}

/// A finding and the CPU time it took to find.
#[derive(Debug)]
pub struct Detection {
    /// The first invalid run.
    pub finding: Finding,
    /// The user and system time since the program started.
    pub cpu_time: Duration,
}

/// When a sweep is stopped.
#[derive(Clone, Copy, Debug)]
enum Limit {
    /// When its seeds take longer than they may. That is a finding.
    SeedTime,
    /// When it has used this processor time.
    CpuTime(Duration),
}

/// Runs sweeps in a dedicated directory.
#[derive(Debug)]
pub struct SweepRunner<'a> {
    /// The program with all mutants.
    pub program: &'a Path,
    /// The program's output directory, which is emptied before each run.
    pub directory: PathBuf,
    /// The maximum average time per seed.
    pub seed_time: Duration,
}

impl<'a> SweepRunner<'a> {
    /// Creates a sweep runner for the current pool thread.
    pub fn for_thread(program: &'a Path, args: &Args) -> Self {
        let thread = rayon::current_thread_index().unwrap_or_default();
        let directory = args.directory.join(format!("run-{thread}"));
        Self { program, directory, seed_time: Duration::from_secs(args.seed_time) }
    }

    /// Runs one sweep with a mutant, from seed 0 on, until a run is invalid or the processor time is used up.
    ///
    /// # Errors
    /// Fails like [`SweepRunner::hunt`], and if the unchanged program fails in the same test.
    pub fn detect(&self, mutant: u32, sweep: &str, limit: Duration) -> anyhow::Result<Option<Detection>> {
        let detection = self.run_within(mutant, sweep, &(0..MANY_SEEDS), Limit::CpuTime(limit))?;
        if let Some(Finding { seed: Some(seed), why, .. }) =
            detection.as_ref().map(|detection| &detection.finding)
        {
            // The control replays the stored run without the bug.
            let results = self.directory.join("results");
            let mut control = Command::new(self.program);
            control.args(["sim", "--replay"]).arg(results.join("latest")).arg("--results").arg(&results);
            let output = control.env(CHOICE, "0").output().context("cannot start the program")?;
            let errors = String::from_utf8_lossy(&output.stderr);
            match output.status.code() {
                Some(VALID | UNKNOWN) => {}
                Some(INVALID) => bail!("sim {sweep}: seed {seed} fails even without a bug: {why}"),
                _ => bail!("sim {sweep}: cannot reproduce seed {seed}: {errors}"),
            }
        }
        Ok(detection)
    }

    /// Runs the sweeps against one mutant, interleaving them in batches of seeds. Stops at the first invalid
    /// run, unless the unmodified program also fails that run.
    ///
    /// # Errors
    /// Fails if the program cannot be started or rejects a sweep's arguments.
    pub fn hunt(&self, mutant: u32, sweeps: &[String], seeds: u64) -> anyhow::Result<Option<Finding>> {
        for part in parts(seeds) {
            for sweep in sweeps {
                let mut left = part.clone();
                while !left.is_empty()
                    && let Some(finding) = self.run(mutant, sweep, &left)?
                {
                    let found_in = finding.seed.map_or(left.clone(), |seed| seed..seed + 1);
                    let Some(alarm) = self.run(0, sweep, &found_in)? else { return Ok(Some(finding)) };
                    say(&format!("{sweep} fails without a mutant: {found_in:?} {}: {}", alarm.by, alarm.why));
                    left.start = found_in.end;
                }
            }
        }
        Ok(None)
    }

    /// Runs one sweep until a run is invalid.
    fn run(&self, mutant: u32, sweep: &str, seeds: &Range<u64>) -> anyhow::Result<Option<Finding>> {
        let detection = self.run_within(mutant, sweep, seeds, Limit::SeedTime)?;
        Ok(detection.map(|detection| detection.finding))
    }

    fn run_within(
        &self,
        mutant: u32,
        sweep: &str,
        seeds: &Range<u64>,
        limit: Limit,
    ) -> anyhow::Result<Option<Detection>> {
        let _ = fs::remove_dir_all(&self.directory);
        fs::create_dir_all(&self.directory).with_context(|| format!("{}", self.directory.display()))?;
        let output = self.directory.join("output");
        let errors = self.directory.join("errors");
        let mut program = Command::new("sh")
            .args(["-c", SCRIPT])
            .arg(self.program)
            .arg("sim")
            .args(sweep.split_whitespace())
            .args(["--seeds", &format!("{}..{}", seeds.start, seeds.end)])
            .args(["--fail-fast", "--json", "--plain", "--jobs", "1", "--shrink-time", "1ms", "--results"])
            .arg(self.directory.join("results"))
            .env(CHOICE, mutant.to_string())
            .stdin(Stdio::null())
            .stdout(File::create(&output)?)
            .stderr(File::create(&errors)?)
            .spawn()
            .context("cannot start the program")?;
        let end = self.wait(&mut program, &output, seeds, limit);
        // After its result, the program only stores the failing run. The control of a detection needs that run.
        let needs_run = matches!((&end, limit), (Ok((End::Swept(_), _)), Limit::CpuTime(_)));
        if !needs_run {
            let _ = program.kill();
        }
        program.wait()?;
        let finding = |seed, by: &str, why| Finding { sweep: sweep.to_owned(), seed, by: by.to_owned(), why };
        let (end, cpu_time) = end?;
        let found = match end {
            End::Swept(Swept { failures }) => {
                failures.into_iter().next().map(|(seed, by, why)| finding(Some(seed), &by, why))
            }
            End::Exited(status) => {
                let errors = String::from_utf8_lossy(&fs::read(&errors)?).into_owned();
                ensure!(status.code() != Some(WRONG_USAGE), "ordalia sim {sweep}: {errors}");
                let last = errors.lines().rfind(|line| !line.is_empty()).unwrap_or_default();
                Some(finding(None, "crash", format!("{status}: {last}")))
            }
            End::TimedOut => Some(finding(None, "timeout", format!("seeds {seeds:?} timed out"))),
            End::OutOfCpuTime => None,
        };
        Ok(found.map(|finding| Detection { finding, cpu_time }))
    }

    /// Waits for the result of a sweep. Also returns the processor time that the program has used until then.
    fn wait(
        &self,
        program: &mut Child,
        output: &Path,
        seeds: &Range<u64>,
        limit: Limit,
    ) -> io::Result<(End, Duration)> {
        let count = u32::try_from(seeds.end - seeds.start).unwrap_or(u32::MAX);
        let deadline = Instant::now() + START_TIME + self.seed_time * count;
        loop {
            // First the time, which is gone when the status was taken. Then the status: what a program has written is complete when
            // it has ended.
            let used = cpu_time(program)?;
            let status = program.try_wait()?;
            if let Ok(swept) = serde_json::from_slice(&fs::read(output)?) {
                return Ok((End::Swept(swept), used));
            }
            if let Some(status) = status {
                return Ok((End::Exited(status), used));
            }
            match limit {
                Limit::SeedTime if Instant::now() > deadline => return Ok((End::TimedOut, used)),
                Limit::CpuTime(allowed) if used > allowed => return Ok((End::OutOfCpuTime, used)),
                _ => thread::sleep(POLL),
            }
        }
    }
}

/// The processor time that all threads of a program have used so far; see `proc_pid_stat(5)`.
fn cpu_time(program: &Child) -> io::Result<Duration> {
    let stat = fs::read_to_string(format!("/proc/{}/stat", program.id()))?;
    // The name is the second field, and may contain spaces. The times are the fields 14 and 15.
    let after_name = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    let mut ticks = 0;
    for field in after_name.split_whitespace().skip(11).take(2) {
        ticks += field.parse::<u32>().map_err(io::Error::other)?;
    }
    Ok(CLOCK_TICK * ticks)
}

/// How a sweep ended.
enum End {
    Swept(Swept),
    Exited(ExitStatus),
    TimedOut,
    OutOfCpuTime,
}

/// Parts of the seeds. The first ones are small, because most mutants are found at once. A mutant that loops for ever
/// costs the time of one part.
fn parts(seeds: u64) -> impl Iterator<Item = Range<u64>> {
    let next = |start: u64| match start {
        0 => 10,
        10 => 100,
        _ => start + 100,
    };
    let starts = std::iter::successors(Some(0), move |start| Some(next(*start)).filter(|next| *next < seeds));
    starts.map(move |start| start..next(start).min(seeds))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_grow() {
        assert_eq!(parts(250).collect::<Vec<_>>(), [0..10, 10..100, 100..200, 200..250]);
        assert_eq!(parts(5).next(), Some(0..5));
        assert_eq!(parts(1000).last(), Some(900..1000));
    }

    /// A program that behaves like `sim` with four mutants. Without one, its seed 3 is invalid.
    const PROGRAM: &str = r#"#!/bin/sh
for word in "$@"; do
  case "$word" in *..*) start=${word%..*}; end=${word#*..} ;; esac
done
fail() {
  [ "$1" -ge "$start" ] && [ "$1" -lt "$end" ] && echo "{\"failures\":[[$1,\"$2\",\"why\"]]}" && exit 1
}
# Each stored run fails without a mutant too.
[ "$2" != --replay ] || exit 1
case "$ORDALIA_MUTANT" in
  1) fail 3 linearizable; fail 42 linearizable ;;
  2) echo "a message" >&2; exit 101 ;;
  5) while :; do :; done ;;
  3) echo "no such workload" >&2; exit 254 ;;
  *) fail 3 linearizable ;;
esac
echo '{"failures":[]}'
"#;

    fn write_program(directory: &Path) -> PathBuf {
        let text = directory.join("text");
        let program = directory.join("program");
        fs::write(&text, PROGRAM).unwrap();
        // A file that this process has written may still be open in the child of another test, and then cannot be executed.
        assert!(Command::new("install").arg(&text).arg(&program).status().unwrap().success());
        program
    }

    #[test]
    fn a_sweep_that_uses_up_its_processor_time_has_found_nothing() {
        let directory = tempfile::tempdir().unwrap();
        let program = write_program(directory.path());
        let hunter = SweepRunner {
            program: &program,
            directory: directory.path().join("run"),
            seed_time: Duration::ZERO,
        };
        assert!(hunter.detect(5, "store", Duration::from_millis(50)).unwrap().is_none());
    }

    #[test]
    fn a_detection_that_needs_no_bug_is_an_error() {
        let directory = tempfile::tempdir().unwrap();
        let program = write_program(directory.path());
        let hunter = SweepRunner {
            program: &program,
            directory: directory.path().join("run"),
            seed_time: Duration::ZERO,
        };
        let error = hunter.detect(1, "store", Duration::from_secs(60)).unwrap_err();
        assert!(error.to_string().contains("seed 3 fails even without a bug"), "{error}");
    }

    #[test]
    fn findings_are_those_that_the_unchanged_program_does_not_have() {
        let directory = tempfile::tempdir().unwrap();
        let program = write_program(directory.path());
        let seed_time = Duration::ZERO;
        let hunter = SweepRunner { program: &program, directory: directory.path().join("run"), seed_time };
        let found =
            |mutant| hunter.hunt(mutant, &["store".to_owned()], 50).map_err(|error| error.to_string());
        assert_eq!(found(4), Ok(None));
        let first = found(1).unwrap().unwrap();
        assert_eq!((first.seed, first.by.as_str(), first.why.as_str()), (Some(42), "linearizable", "why"));
        let crash = found(2).unwrap().unwrap();
        assert!(crash.by == "crash" && crash.why.ends_with("101: a message"), "{crash:?}");
        assert!(found(3).unwrap_err().contains("no such workload"));
    }
}
