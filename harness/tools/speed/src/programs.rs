//! Invokes Ordalia and the other checkers, and parses their verdicts.

use std::ffi::OsString;
use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::usage::{Usage, measure};

/// A process that is faster than this is run three times, and the best time counts.
const SHORT: Duration = Duration::from_millis(50);

/// What a history is checked for.
#[derive(Clone, Copy, Debug)]
pub enum Property<'a> {
    /// Linearizability with respect to the named model.
    Model(&'a str),
    /// The named isolation level.
    Level(&'a str),
}

/// The command line of a program.
#[derive(Clone, Copy, Debug)]
enum Convention {
    Ordalia,
    Porcupine,
    Awdit,
}

/// A checker that can be measured.
#[derive(Clone, Debug)]
pub struct Program {
    name: &'static str,
    convention: Convention,
    /// `None` if the variable of a peer is not set.
    path: Option<PathBuf>,
}

/// How a check ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The history has the property.
    Valid,
    /// The history does not have the property.
    Invalid,
    /// The program reached the CPU time limit.
    TimedOut,
    /// The program gave up or rejected the history.
    Undecided,
}

/// The result of one check.
#[derive(Clone, Copy, Debug)]
pub struct Measurement {
    /// How the check ended.
    pub verdict: Verdict,
    /// User and system time of the whole process.
    pub cpu: Duration,
    /// The peak resident set size.
    pub peak_bytes: u64,
}

impl Program {
    /// Returns the Ordalia binary under test.
    pub fn ordalia(path: &Path) -> Self {
        Self { name: "Ordalia", convention: Convention::Ordalia, path: Some(path.to_owned()) }
    }

    /// Returns the Ordalia build specified by `ORDALIA_BASELINE`.
    pub fn baseline() -> Self {
        Self::peer("baseline", Convention::Ordalia, "ORDALIA_BASELINE")
    }

    /// Returns the Porcupine wrapper specified by `ORDALIA_PORCUPINE`.
    pub fn porcupine() -> Self {
        Self::peer("Porcupine", Convention::Porcupine, "ORDALIA_PORCUPINE")
    }

    /// Returns the AWDIT binary specified by `ORDALIA_AWDIT`.
    pub fn awdit() -> Self {
        Self::peer("AWDIT", Convention::Awdit, "ORDALIA_AWDIT")
    }

    fn peer(name: &'static str, convention: Convention, variable: &str) -> Self {
        Self {
            name,
            convention,
            path: std::env::var_os(variable).filter(|path| !path.is_empty()).map(PathBuf::from),
        }
    }

    /// Returns the program's column heading.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Returns the program's name and version. The `ORDALIA_NAME_VERSION` variable overrides its `--version`
    /// output.
    ///
    /// # Errors
    /// Fails if the program cannot be started.
    pub fn version(&self) -> anyhow::Result<String> {
        let Some(path) = &self.path else { return Ok(format!("{}: not measured", self.name)) };
        let printed = measure(&[path.into(), "--version".into()], 1)?.output;
        let given = std::env::var(format!("ORDALIA_{}_VERSION", self.name.to_uppercase())).ok();
        let version = given.as_deref().or(printed.lines().next()).unwrap_or("version unknown");
        Ok(format!("{}: {version}", self.name))
    }

    /// Checks a file under a CPU time limit. Returns `None` if the program is not configured or does not
    /// support the property.
    ///
    /// # Errors
    /// Fails if the program cannot be started.
    pub fn check(
        &self,
        property: Property<'_>,
        file: &Path,
        seconds: u64,
    ) -> anyhow::Result<Option<Measurement>> {
        let Some(command) = self.command(property, file) else { return Ok(None) };
        let mut best = measure(&command, seconds)?;
        for _ in 0..if best.cpu < SHORT { 2 } else { 0 } {
            best = std::cmp::min_by_key(best, measure(&command, seconds)?, |usage| usage.cpu);
        }
        let verdict = self.verdict(&best, seconds);
        Ok(Some(Measurement { verdict, cpu: best.cpu, peak_bytes: best.peak_bytes }))
    }

    fn command(&self, property: Property<'_>, file: &Path) -> Option<Vec<OsString>> {
        let args = match (self.convention, property) {
            (Convention::Ordalia, Property::Model(model)) => vec!["check", "--model", model],
            (Convention::Ordalia, Property::Level(level)) => vec!["check", "--level", level],
            (Convention::Porcupine, Property::Model(model)) => vec![model],
            (Convention::Awdit, Property::Level(level @ ("read-committed" | "read-atomic" | "causal"))) => {
                // Its default stack, of 32 MiB, overflows on a million transactions.
                vec!["check", "--stack-size", "1024", "--isolation", level]
            }
            (Convention::Porcupine | Convention::Awdit, _) => return None,
        };
        let program = OsString::from(self.path.as_ref()?);
        Some([program].into_iter().chain(args.into_iter().map(OsString::from)).chain([file.into()]).collect())
    }

    fn verdict(&self, usage: &Usage, seconds: u64) -> Verdict {
        match (self.convention, usage.status) {
            (Convention::Awdit, Some(0)) if !usage.output.contains("Consistent") => Verdict::Invalid,
            (_, Some(0)) => Verdict::Valid,
            (_, Some(1)) => Verdict::Invalid,
            // The kernel counts the time for the limit more coarsely.
            (_, None) if usage.cpu.as_secs_f64() > 0.8 * seconds as f64 => Verdict::TimedOut,
            _ => Verdict::Undecided,
        }
    }
}

impl Measurement {
    /// Returns whether the program reached a verdict.
    pub fn is_decided(&self) -> bool {
        matches!(self.verdict, Verdict::Valid | Verdict::Invalid)
    }
}

/// `12 ms, 9 MB`
impl fmt::Display for Measurement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.verdict {
            Verdict::Valid | Verdict::Invalid => "",
            Verdict::TimedOut => "over ",
            Verdict::Undecided => "no verdict after ",
        })?;
        match self.cpu.as_secs_f64() {
            seconds @ ..0.01 => write!(f, "{:.1} ms", seconds * 1e3)?,
            seconds @ ..1.0 => write!(f, "{:.0} ms", seconds * 1e3)?,
            seconds => write!(f, "{seconds:.1} s")?,
        }
        write!(f, ", {:.0} MB", self.peak_bytes as f64 / 1e6)
    }
}
