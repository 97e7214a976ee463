//! The flags for the settings of a test. They follow from [`SETTINGS`]; only a command that takes a few of them names these.

use std::time::Duration;

use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, Error, FromArgMatches};
use ordalia_store::plan::{Engine, HelpSection, SETTINGS, Setting, TestPlan};

const SET: &str = "set";

/// The settings of a test, apart from its target and its seeds.
#[derive(Clone, Debug, Default)]
pub struct TestArgs(TestPlan);

impl TestArgs {
    /// The plan of a test without a target.
    pub fn plan(&self) -> TestPlan {
        self.0.clone()
    }
}

impl Args for TestArgs {
    fn augment_args(command: Command) -> Command {
        command.args(common_settings().map(flag)).arg(set_flag())
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for TestArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        let mut plan = plan(matches, common_settings())?;
        for Assignment { setting, text } in matches.get_many(SET).into_iter().flatten() {
            let name = setting.spec.name;
            if setting.get(&plan).is_some() {
                return Err(Error::raw(
                    ErrorKind::ArgumentConflict,
                    format!("--set: {name} is specified twice\n"),
                ));
            }
            setting.set(&mut plan, text).expect("the parser of --set has checked the value");
        }
        plan.check_conflicts()
            .map_err(|error| Error::raw(ErrorKind::ArgumentConflict, format!("{error}\n")))?;
        Ok(Self(plan))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// The limits of the checkers, for commands that take no other setting.
#[derive(Clone, Debug, Default)]
pub struct CheckLimitArgs {
    pub check_time: Option<Duration>,
    /// In bytes.
    pub check_memory: Option<u64>,
}

impl CheckLimitArgs {
    fn settings() -> impl Iterator<Item = &'static Setting> {
        ["check-time", "check-memory"].into_iter().filter_map(Setting::find)
    }

    /// A copy of a plan in which the given limits replace its own.
    pub fn overriding(&self, plan: TestPlan) -> TestPlan {
        let check_time = self.check_time.or(plan.check_time);
        let check_memory = self.check_memory.or(plan.check_memory);
        TestPlan { check_time, check_memory, ..plan }
    }
}

impl Args for CheckLimitArgs {
    fn augment_args(command: Command) -> Command {
        command.args(Self::settings().map(flag))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for CheckLimitArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        let TestPlan { check_time, check_memory, .. } = plan(matches, Self::settings())?;
        Ok(Self { check_time, check_memory })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// The settings that decide which requests a cluster gets, for a command that has no faults and no time limit.
#[derive(Clone, Debug, Default)]
pub struct LoadArgs(pub TestArgs);

impl LoadArgs {
    fn settings() -> impl Iterator<Item = &'static Setting> {
        let names = ["workload", "nodes", "concurrency", "keys", "value-size", "client-timeout"];
        names.into_iter().filter_map(Setting::find)
    }
}

impl Args for LoadArgs {
    fn augment_args(command: Command) -> Command {
        command.args(Self::settings().map(flag))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for LoadArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        plan(matches, Self::settings()).map(TestArgs).map(Self)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// The settings that have a flag of their own.
fn common_settings() -> impl Iterator<Item = &'static Setting> {
    SETTINGS.iter().filter(|setting| !setting.spec.is_advanced)
}

/// A value of `--set`.
#[derive(Clone)]
struct Assignment {
    setting: &'static Setting,
    text: String,
}

impl Assignment {
    fn parse(text: &str) -> Result<Self, String> {
        let (name, text) = text.split_once('=').ok_or("expected KEY=VALUE, such as write-once=25")?;
        let setting = Setting::require(name).map_err(|error| error.to_string())?;
        setting.set(&mut TestPlan::default(), text).map_err(|error| error.to_string())?;
        Ok(Self { setting, text: text.to_owned() })
    }
}

/// The `--set` flag, which accepts every setting.
fn set_flag() -> Arg {
    let advanced = SETTINGS.iter().filter(|setting| setting.spec.is_advanced);
    let names = Vec::from_iter(advanced.map(|setting| setting.spec.name)).join(", ");
    Arg::new(SET)
        .long(SET)
        .value_name("KEY=VALUE")
        .action(ArgAction::Append)
        .value_parser(Assignment::parse)
        .help(format!("Change a setting that has no flag (may be repeated; see `explain KEY`): {names}"))
        .help_heading(HelpSection::Test.name())
}

/// The flag of a setting. Its help has the default of a real test.
fn flag(setting: &'static Setting) -> Arg {
    let spec = setting.spec;
    let flag = Arg::new(spec.name)
        .long(spec.name)
        .short(spec.short)
        .help(help(setting, spec.real_default))
        .help_heading(spec.section.name())
        .conflicts_with_all(
            spec.excludes.iter().filter(|name| common_settings().any(|other| other.spec.name == **name)),
        );
    let Some(value_name) = spec.value_name else {
        return flag.action(ArgAction::SetTrue);
    };
    // The value is parsed here already, so that clap names the flag in its error.
    let parse = move |text: &str| setting.set(&mut TestPlan::default(), text).map(|()| text.to_owned());
    flag.value_name(value_name).value_parser(parse)
}

/// The help of a setting's flag with this default.
pub(super) fn help(setting: &Setting, default: Option<&str>) -> String {
    match default {
        Some(default) => format!("{} [default: {default}]", setting.help()),
        None => setting.help().to_owned(),
    }
}

/// Builds a plan from whichever of these settings were specified.
fn plan(matches: &ArgMatches, settings: impl Iterator<Item = &'static Setting>) -> Result<TestPlan, Error> {
    let mut plan = TestPlan::default();
    for setting in settings {
        let name = setting.spec.name;
        let text = match setting.spec.value_name {
            Some(_) => matches.get_one::<String>(name).map(String::as_str),
            None => matches.get_flag(name).then_some("true"),
        };
        if let Some(text) = text {
            plan.set(name, text).map_err(|error| Error::raw(ErrorKind::InvalidValue, error))?;
        }
    }
    Ok(plan)
}

/// Adapts the help of a command to the engine of its tests. A flag that the engine cannot honour is hidden but still parsed, so that
/// the plan refuses it with the reason.
pub(super) fn fit_to_engine(command: Command, engine: Engine) -> Command {
    command.mut_args(|flag| {
        let Some(setting) = Setting::find(flag.get_id().as_str()) else { return flag };
        let default =
            if engine == Engine::Sim { setting.spec.simulated_default } else { setting.spec.real_default };
        flag.help(help(setting, default)).hide(!setting.applies_to(engine))
    })
}

#[cfg(test)]
#[cfg(feature = "targets")]
mod tests {
    use std::ffi::OsString;
    use std::path::Path;

    use ordalia::Catalog;
    use ordalia_campaign::{PlanCatalog, parse_plan};
    use ordalia_store::plan::PlanError;
    use ordalia_store::record::RunInfo;

    use super::*;
    use crate::args::{self, parse};

    /// Passes each setting by one route, and checks that the plan has it. The route gets the setting and a value.
    fn assert_passes_all(route: impl Fn(&Setting, &str) -> TestPlan) {
        let file = tempfile::NamedTempFile::new().unwrap();
        for setting in SETTINGS {
            let text = match setting.spec.value_name {
                None => "true",
                Some("TIME" | "TIMES") => "7s",
                Some("ENGINE") => "deterministic",
                Some("NAME") => "register",
                Some("NAMES") => "kill,pause",
                Some("FILE") => file.path().to_str().unwrap(),
                Some(_) => "7",
            };
            assert_eq!(setting.get(&route(setting, text)).as_deref(), Some(text), "{}", setting.spec.name);
        }
    }

    fn plan_with(setting: &Setting, text: &str) -> TestPlan {
        let engine = Some(setting.spec.engines[0]);
        let mut plan = TestPlan { engine, target: "kv".to_owned(), ..TestPlan::default() };
        setting.set(&mut plan, text).unwrap();
        plan
    }

    #[test]
    fn each_setting_is_a_flag_that_its_command_writes() {
        assert_passes_all(|setting, text| {
            let command = plan_with(setting, text).command("ordalia").to_string();
            match parse(&Catalog::default(), command.split(' ').map(OsString::from)).unwrap() {
                args::Command::Run(args) => args.plan(),
                args::Command::Sim(args) => args.plan(),
                other => panic!("{other:?}"),
            }
        });
    }

    #[test]
    fn each_setting_is_a_key_of_a_campaign() {
        struct Anything;
        impl PlanCatalog for Anything {
            fn defaults(&self, _: &TestPlan) -> TestPlan {
                TestPlan::default()
            }

            fn check(&self, _: &TestPlan) -> Result<(), PlanError> {
                Ok(())
            }

            fn checkers(&self, _: &TestPlan) -> Vec<String> {
                Vec::new()
            }
        }
        assert_passes_all(|setting, text| {
            let file = format!("[matrix]\ntarget = 'kv'\nseeds = 1\n{} = '{text}'", setting.spec.name);
            parse_plan(&file, Path::new("all.toml"), &Anything).unwrap().cells.remove(0).plan
        });
    }

    #[test]
    fn each_setting_is_a_default_of_a_target_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("kv.toml");
        assert_passes_all(|setting, text| {
            let system = "node.command = 'true'\nclient = { protocol = 'exec', command = 'true' }";
            std::fs::write(&path, format!("{system}\n[defaults]\n{} = '{text}'", setting.spec.name)).unwrap();
            ordalia_external::load(&path).unwrap().defaults().clone()
        });
    }

    #[test]
    fn each_setting_is_a_name_for_the_builder() {
        assert_passes_all(|setting, text| {
            let mut found = TestPlan::default();
            let name_in_rust = setting.spec.name.replace('-', "_");
            drop(ordalia::system("kv.toml").set(&name_in_rust, text).plan(|plan| found = plan.clone()));
            found
        });
    }

    #[test]
    fn each_setting_is_stored_with_a_run() {
        assert_passes_all(|setting, text| {
            let stored = serde_json::json!(RunInfo { plan: plan_with(setting, text), ..RunInfo::default() });
            assert!(!stored["plan"][setting.spec.name].is_null(), "{stored}");
            serde_json::from_value::<RunInfo>(stored).unwrap().plan
        });
    }
}
