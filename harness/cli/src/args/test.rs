//! The flags that several commands share.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use ordalia::Error;
use ordalia_store::plan::TestPlan;

use super::TestArgs;

/// A target, its planted bugs and its options.
#[derive(Clone, Debug, Default, Args)]
pub struct TargetArgs {
    /// System under test: a name from `list targets`, or a file such as my-kv.toml or compose.yaml. Pass a
    /// target together with --help to see its options
    pub target: String,
    /// Plant a bug from `list bugs` in the target (may be repeated)
    #[arg(long = "bug", value_name = "NAME", help_heading = "Test")]
    pub bugs: Vec<String>,
    /// The target's own options.
    #[arg(skip)]
    pub options: BTreeMap<String, String>,
}

impl TargetArgs {
    /// The plan for this target.
    pub fn plan(&self, test: &TestArgs) -> TestPlan {
        let Self { target, bugs, options } = self.clone();
        TestPlan { target, bugs, options, ..test.plan() }
    }

    /// Checks that the target on the command line matches the run being replayed.
    ///
    /// # Errors
    /// Fails if the target is neither the stored run's target nor the default.
    pub fn check_is(&self, stored: &str, default: &str) -> Result<(), Error> {
        let why = || {
            format!(
                "--replay accepts a single run and uses that run's target, {stored}; omit {}",
                self.target
            )
        };
        if self.target == stored || self.target == default { Ok(()) } else { Err(Error::usage(why())) }
    }

    /// Checks that a plan sets nothing but its target, for `--replay`.
    ///
    /// # Errors
    /// Fails if the plan has other settings.
    pub fn check_alone(&self, plan: &TestPlan) -> Result<(), Error> {
        let alone = TestPlan { engine: plan.engine, target: plan.target.clone(), ..TestPlan::default() };
        // The limits of the checkers may change.
        let without_limits = TestPlan { check_time: None, check_memory: None, ..plan.clone() };
        match without_limits == alone {
            true => Ok(()),
            false => Err(Error::usage(
                "--replay uses the stored run's settings; omit all other settings, or specify the \
                 target and pass --schedule RUN/schedule.json to reuse only the faults",
            )),
        }
    }
}

/// Where results go.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Output")]
pub struct OutputArgs {
    /// Directory where runs are stored
    #[arg(long, value_name = "DIR", default_value = "results")]
    pub results: PathBuf,
    #[command(flatten)]
    pub display: DisplayArgs,
}

/// How results are printed.
#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Output")]
pub struct DisplayArgs {
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
    /// Print plain text instead of the live progress display
    #[arg(long)]
    pub plain: bool,
}
