//! The defaults of a test plan, and the command that runs it.

use std::time::Duration;

use ordalia_generator::{Bursts, LoadShape};
use ordalia_history::verdict::Budget;

use super::{Command, Concurrency, Engine, PlanError, Rate, SETTINGS, Setting, TestPlan};

#[doc(hidden)]
impl TestPlan {
    /// The target option with the period of the `sensors` workload.
    pub const SAMPLING_PERIOD: &str = "sampling-period-ms";

    /// Returns the engine, or its default.
    pub fn engine(&self) -> Engine {
        self.engine.unwrap_or(Engine::Native)
    }

    /// Returns true if the test runs in the simulator.
    pub fn is_simulated(&self) -> bool {
        self.engine() == Engine::Sim
    }

    /// Returns true if the test runs real processes in the deterministic engine.
    pub fn is_deterministic(&self) -> bool {
        self.engine() == Engine::Deterministic
    }

    /// The highest rate of a compressed clock.
    pub const MAX_CLOCK_RATE: u64 = 20;

    /// Returns true if the test's clock may run faster than real time.
    pub fn is_compressed(&self) -> bool {
        self.compress_time > Some(1)
    }

    /// Returns true if data is written before the load.
    pub fn has_preload(&self) -> bool {
        self.preload.is_some_and(|preload| preload.0 > 0) || self.preload_keys.is_some()
    }

    /// Returns the key count, value size and other workload parameters.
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
            first_key: 0,
            value_bytes,
            min_value_bytes,
            max_txn_length,
            max_writes_per_key,
            write_once_percent: self.write_once,
            lock_ttl_ms: self.lock_ttl.map(super::span::in_ms),
            sampling_period_ms: self.options.get(Self::SAMPLING_PERIOD).and_then(|text| text.parse().ok()),
            is_redelivery_guessed: self.is_redelivery_guessed,
            bursts,
            // The simulator runs many seeds, and in most of them clients race even without faults.
            mismatched_cas: !self.is_simulated(),
            recognizable_values: !self.is_simulated(),
        }
    }

    /// Sets a setting by name, using the same syntax as its flag: `plan.set("client-timeout", "300ms")`.
    ///
    /// # Errors
    /// Fails if the setting does not exist or the value is invalid.
    pub fn set(&mut self, name: &str, text: &str) -> Result<(), PlanError> {
        let setting = Setting::require(name).map_err(|why| PlanError::together(why.to_string()))?;
        let name = setting.spec.name;
        setting.set(self, text).map_err(|why| PlanError::new(name, format!("{name}: {why}")))
    }

    /// Iterates over the specified settings and their values as text.
    pub fn given(&self) -> impl Iterator<Item = (&'static Setting, String)> {
        SETTINGS.iter().filter_map(|setting| Some((setting, setting.get(self)?)))
    }

    /// Returns a copy with unspecified settings filled in from `defaults`, except where they conflict with an
    /// existing setting.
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

    /// Returns a copy without the `name` setting or any settings that conflict with it.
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

    /// Returns the same test for another engine, without the settings that this engine does not support.
    #[must_use]
    pub fn with_engine(&self, engine: Engine) -> Self {
        let mut plan = Self { engine: Some(engine), ..self.clone() };
        for setting in SETTINGS.iter().filter(|setting| !setting.applies_to(engine)) {
            setting.copy(&mut plan, &Self::default());
        }
        plan
    }

    /// Returns the duration of the load phase, or its default.
    pub fn time_limit(&self) -> Duration {
        self.time_limit.unwrap_or(Duration::from_secs(if self.is_simulated() { 30 } else { 20 }))
    }

    /// Returns the time allowed for the cluster to elect a leader and respond again after all faults are
    /// healed. The default is about 30 election timeouts in virtual time, and longer on a real machine, which
    /// may be busy.
    pub fn liveness(&self) -> Duration {
        self.liveness.unwrap_or(Duration::from_secs(if self.is_simulated() { 10 } else { 30 }))
    }

    /// Sets a liveness limit that the user has not chosen. A single node leaves `liveness` unset if the limit is the usual one,
    /// so that [`TestPlan::overtaken_patience`] applies.
    pub fn set_default_liveness(&mut self, limit: Duration) {
        self.liveness = None;
        if self.nodes != Some(1) || limit != self.liveness() {
            self.liveness = Some(limit);
        }
    }

    /// Returns how long a real test waits for a write that is missing although later ones are visible. A single node has no peer
    /// from which that write could still arrive, so it gets less than the liveness limit, unless that limit was raised or set.
    pub fn overtaken_patience(&self) -> Duration {
        if !self.is_simulated() && self.nodes == Some(1) && self.liveness.is_none() {
            self.liveness() / 3
        } else {
            self.liveness()
        }
    }

    /// Returns the number of clients for a real test, or its default.
    pub fn real_concurrency(&self) -> Concurrency {
        self.concurrency.unwrap_or(Concurrency::PerNode(3))
    }

    /// Returns the rate for a real test, or its default.
    pub fn real_rate(&self) -> Rate {
        self.rate.unwrap_or(Rate(Some(1000.0)))
    }

    /// Returns the mean time between faults for a real test, or its default.
    pub fn real_fault_interval(&self) -> Duration {
        self.fault_interval.unwrap_or(Duration::from_millis(1500))
    }

    /// Returns the client timeout for a real test, or its default.
    pub fn real_client_timeout(&self) -> Duration {
        self.client_timeout.unwrap_or(Duration::from_secs(1))
    }

    /// Returns the checkers' budget.
    pub fn budget(&self) -> Budget {
        let default = Budget::default();
        Budget {
            time: self.check_time.unwrap_or(default.time),
            memory_bytes: self.check_memory.unwrap_or(default.memory_bytes),
        }
    }

    /// Returns a copy with the real-test defaults filled in, so that nothing is randomized and later changes
    /// to the defaults do not affect it.
    #[must_use]
    pub fn with_real_defaults(&self) -> Self {
        Self {
            concurrency: Some(self.real_concurrency()),
            rate: Some(self.real_rate()),
            time_limit: Some(self.time_limit()),
            client_timeout: Some(self.real_client_timeout()),
            fault_interval: self.schedule.is_none().then(|| self.real_fault_interval()),
            // A single node keeps the shorter wait of `overtaken_patience`.
            liveness: self.liveness.or((self.nodes != Some(1)).then(|| self.liveness())),
            ..self.clone()
        }
    }

    /// Returns a copy of the plan with only this seed.
    #[must_use]
    pub fn with_seed(&self, seed: u64) -> Self {
        Self { seeds: seed.into(), ..self.clone() }
    }

    /// Builds the `program` command that runs the test, with the fixed settings and the seeds from which the
    /// rest are sampled.
    pub fn command(&self, program: &str) -> Command {
        let mut command =
            Command::new([program, if self.is_simulated() { "sim" } else { "run" }, &self.target]);
        self.write_target(&mut command);
        // The `sim` command implies its engine.
        let engine = self.engine.filter(|engine| *engine != Engine::Sim);
        Self { engine, ..self.clone() }.write_settings(&mut command);
        match self.seeds.range() {
            None => {}
            Some(one) if one.end - one.start == 1 => command.flag("--seed", one.start),
            Some(more) => command.flag("--seeds", format!("{}..{}", more.start, more.end)),
        }
        command
    }

    /// Adds a flag for each specified setting.
    pub fn write_settings(&self, command: &mut Command) {
        for (setting, text) in self.given() {
            if setting.spec.is_advanced {
                command.flag("--set", format!("{}={text}", setting.spec.name));
                continue;
            }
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
            engine: Some(Engine::Sim),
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
        let expected = r#"{"target":"raft-kv","options":{"reads":"lease"},"workload":"register","nodes":3,"rate":"max","time-limit":"1.5s","faults":"kill,partition","seeds":[7]}"#;
        assert_eq!(text, expected);
    }

    #[test]
    fn a_single_node_keeps_its_shorter_wait_when_the_defaults_are_filled_in() {
        let wait =
            |nodes| TestPlan { nodes: Some(nodes), ..plan() }.with_real_defaults().overtaken_patience();
        assert_eq!([wait(1), wait(3)], [10, 30].map(Duration::from_secs));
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
    fn another_engine_drops_the_settings_that_it_cannot_honour() {
        let real = TestPlan { direct: true, targeted_reads: true, ..plan() };
        assert_eq!(
            real.with_engine(Engine::Sim),
            TestPlan { engine: Some(Engine::Sim), targeted_reads: true, ..plan() }
        );
    }
}
