//! The defaults of a test plan, and the command that runs it.

use std::time::Duration;

use ordalia_generator::{Bursts, LoadShape};
use ordalia_history::verdict::Budget;

use super::{Command, Concurrency, Mode, PlanError, Rate, SETTINGS, Setting, TestPlan};

#[doc(hidden)]
impl TestPlan {
    /// The shape of the load. A plan has no bursts.
    pub fn load_shape(&self) -> LoadShape {
        let Self { keys, value_size, max_txn_length, max_writes_per_key, .. } = *self;
        let value_bytes = value_size.map(|size| size.max);
        let min_value_bytes = value_size.and_then(|size| size.min);
        let bursts = self
            .burst_period
            .map(super::span::in_ms)
            .map(|every_ms| Bursts { every_ms, for_ms: every_ms.div_ceil(3) });
        LoadShape {
            keys,
            value_bytes,
            min_value_bytes,
            max_txn_length,
            max_writes_per_key,
            write_once_percent: self.write_once,
            bursts,
        }
    }

    /// Sets a setting by its name, from the text that its flag would get: `plan.set("client-timeout", "300ms")`.
    ///
    /// # Errors
    /// Fails if there is no such setting, or if it cannot have this value.
    pub fn set(&mut self, name: &str, text: &str) -> Result<(), PlanError> {
        let setting = Setting::require(name).map_err(|why| PlanError::together(why.to_string()))?;
        let name = setting.spec.name;
        setting.set(self, text).map_err(|why| PlanError::new(name, format!("{name}: {why}")))
    }

    /// The settings that are not open, each with its value as text.
    pub fn given(&self) -> impl Iterator<Item = (&'static Setting, String)> {
        SETTINGS.iter().filter_map(|setting| Some((setting, setting.get(self)?)))
    }

    /// A copy of the plan that takes its open settings from `defaults`, unless they conflict with a setting that it has.
    #[must_use]
    pub fn or_defaults(&self, defaults: &Self) -> Self {
        let mut plan = self.clone();
        for setting in SETTINGS {
            let is_open = setting.get(self).is_none();
            if is_open && !self.given().any(|(given, _)| given.conflicts_with(setting)) {
                setting.copy(&mut plan, defaults);
            }
        }
        plan
    }

    /// A copy of the plan without the setting `name`, and without the settings that conflict with it.
    #[must_use]
    pub fn without_conflicts_of(&self, name: &str) -> Self {
        let mut plan = self.clone();
        let Some(named) = Setting::find(name) else { return plan };
        for setting in SETTINGS {
            if setting.spec.name == name || setting.conflicts_with(named) {
                setting.copy(&mut plan, &Self::default());
            }
        }
        plan
    }

    /// The same test in another mode, without the settings that this mode cannot honour.
    #[must_use]
    pub fn in_mode(&self, mode: Mode) -> Self {
        let mut plan = Self { mode, ..self.clone() };
        for setting in SETTINGS.iter().filter(|setting| !setting.applies_to(mode)) {
            setting.copy(&mut plan, &Self::default());
        }
        plan
    }

    /// The length of the load, or its default.
    pub fn time_limit(&self) -> Duration {
        self.time_limit.unwrap_or(match self.mode {
            Mode::Sim => Duration::from_secs(30),
            Mode::Real => Duration::from_secs(20),
        })
    }

    /// The time limit for the cluster to elect a leader and reply again after all faults were healed, or its default:
    /// about 30 election timeouts in virtual time, and more on a real machine, which may be busy.
    pub fn liveness(&self) -> Duration {
        self.liveness.unwrap_or(match self.mode {
            Mode::Sim => Duration::from_secs(10),
            Mode::Real => Duration::from_secs(30),
        })
    }

    /// The number of clients of a real test, or its default.
    pub fn real_concurrency(&self) -> Concurrency {
        self.concurrency.unwrap_or(Concurrency::PerNode(3))
    }

    /// The rate of a real test, or its default.
    pub fn real_rate(&self) -> Rate {
        self.rate.unwrap_or(Rate(Some(1000.0)))
    }

    /// The mean time between two faults of a real test, or its default.
    pub fn real_fault_interval(&self) -> Duration {
        self.fault_interval.unwrap_or(Duration::from_millis(1500))
    }

    /// The client timeout of a real test, or its default.
    pub fn real_client_timeout(&self) -> Duration {
        self.client_timeout.unwrap_or(Duration::from_secs(1))
    }

    /// The budget of the checkers.
    pub fn budget(&self) -> Budget {
        let default = Budget::default();
        Budget {
            time: self.check_time.unwrap_or(default.time),
            memory_bytes: self.check_memory.unwrap_or(default.memory_bytes),
        }
    }

    /// A copy of the plan with the defaults of a real test filled in. Nothing is drawn for it, and it stays the same if the
    /// defaults change.
    #[must_use]
    pub fn with_real_defaults(&self) -> Self {
        Self {
            concurrency: Some(self.real_concurrency()),
            rate: Some(self.real_rate()),
            time_limit: Some(self.time_limit()),
            client_timeout: Some(self.real_client_timeout()),
            fault_interval: self.schedule.is_none().then(|| self.real_fault_interval()),
            liveness: Some(self.liveness()),
            ..self.clone()
        }
    }

    /// A copy of the plan with only this seed.
    #[must_use]
    pub fn with_seed(&self, seed: u64) -> Self {
        Self { seeds: seed.into(), ..self.clone() }
    }

    /// The command of `program` that runs the test: what was fixed, and the seeds from which the rest is drawn.
    pub fn command(&self, program: &str) -> Command {
        let mut command =
            Command::new([program, if self.mode == Mode::Sim { "sim" } else { "run" }, &self.target]);
        self.write_target(&mut command);
        self.write_settings(&mut command);
        match self.seeds.range() {
            None => {}
            Some(one) if one.end - one.start == 1 => command.flag("--seed", one.start),
            Some(more) => command.flag("--seeds", format!("{}..{}", more.start, more.end)),
        }
        command
    }

    /// Adds a flag for each setting that is not open.
    pub fn write_settings(&self, command: &mut Command) {
        for (setting, text) in self.given() {
            match setting.spec.short {
                Some(letter) => command.word(format!("-{letter}")),
                None => command.word(format!("--{}", setting.spec.name)),
            }
            if setting.spec.value_name.is_some() {
                command.word(text);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan() -> TestPlan {
        let plan = TestPlan {
            mode: Mode::Real,
            workload: Some("register".to_owned()),
            nodes: Some(3),
            rate: Some(Rate(None)),
            time_limit: Some(Duration::from_millis(1500)),
            faults: Some("kill,partition".to_owned()),
            seeds: 7.into(),
            ..TestPlan::default()
        };
        plan.with_target("raft-kv --reads lease").unwrap()
    }

    #[test]
    fn a_plan_is_written_as_the_command_that_runs_it() {
        let expected = "ordalia run raft-kv --reads lease -w register -n 3 -r max -t 1.5s --faults kill,partition --seed 7";
        assert_eq!(plan().command("ordalia").to_string(), expected);
        let sweep = TestPlan {
            beyond_assumptions: true,
            seeds: (0..20).into(),
            ..TestPlan::default().with_target("echo").unwrap()
        };
        assert_eq!(sweep.command("mine").to_string(), "mine sim echo --beyond-assumptions --seeds 0..20");
    }

    #[test]
    fn open_settings_are_not_written_to_files() {
        let text = serde_json::to_string(&plan()).unwrap();
        assert_eq!(serde_json::from_str::<TestPlan>(&text).unwrap(), plan());
        let expected = r#"{"mode":"real","target":"raft-kv","options":{"reads":"lease"},"workload":"register","nodes":3,"rate":"max","time-limit":"1.5s","faults":"kill,partition","seeds":[7]}"#;
        assert_eq!(text, expected);
    }

    #[test]
    fn defaults_fill_only_open_settings() {
        let defaults = TestPlan { nodes: Some(9), keys: Some(2), ..TestPlan::default() };
        assert_eq!(plan().or_defaults(&defaults), TestPlan { keys: Some(2), ..plan() });
    }

    #[test]
    fn a_default_yields_to_a_setting_that_conflicts_with_it() {
        let recorded = TestPlan { schedule: Some("schedule.json".into()), ..TestPlan::default() };
        assert_eq!(recorded.or_defaults(&plan()).faults, None);
        assert_eq!(plan().or_defaults(&recorded).schedule, None);
    }

    #[test]
    fn another_mode_drops_the_settings_that_it_cannot_honour() {
        let real = TestPlan { direct: true, targeted_reads: true, ..plan() };
        assert_eq!(real.in_mode(Mode::Sim), TestPlan { mode: Mode::Sim, targeted_reads: true, ..plan() });
    }
}
