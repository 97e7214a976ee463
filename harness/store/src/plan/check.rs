//! Which values of a plan are possible.

use crate::plan::{PlanError, TestPlan};

#[doc(hidden)]
impl TestPlan {
    /// The maximum number of nodes.
    pub const MAX_NODES: u16 = super::values::MAX_NODES;

    /// The maximum number of real node processes. Larger clusters run only in the simulator, which records
    /// neither a trace nor link totals for them.
    pub const MAX_PROCESSES: u16 = 99;

    /// Validates every value against the command line's rules, whether it came from a flag, a campaign file
    /// or a stored run. This prevents time overflows and excessive memory use.
    ///
    /// # Errors
    /// Fails on the first invalid value. The message includes the setting's name and what was expected.
    pub fn check(&self) -> Result<(), PlanError> {
        let mut parsed = Self::default();
        for (setting, text) in self.given() {
            let name = setting.spec.name;
            parsed.set(name, &text)?;
            if !setting.applies_to(self.engine()) {
                let why = if self.is_simulated() {
                    "this setting applies only to real processes, not to the simulator"
                } else {
                    "this setting applies only to the simulator, not to real processes"
                };
                return Err(PlanError::new(name, format!("{name}: {why}")));
            }
        }
        if let Some(nodes) = self.nodes.filter(|nodes| !self.is_simulated() && *nodes > Self::MAX_PROCESSES) {
            let why = format!("expected at most {} real processes, found {nodes}", Self::MAX_PROCESSES);
            return Err(PlanError::new(
                "nodes",
                format!("nodes: {why}; use the simulator for larger clusters"),
            ));
        }
        self.check_hosts().map_err(|why| PlanError::new("target", format!("--hosts: {why}")))
    }

    /// Checks for mutually exclusive settings, such as `schedule` and `faults`.
    ///
    /// # Errors
    /// Fails on the first conflict. The message includes both settings.
    pub fn check_conflicts(&self) -> Result<(), PlanError> {
        for (setting, _) in self.given() {
            if let Some((other, _)) =
                self.given().find(|(other, _)| setting.spec.excludes.contains(&other.spec.name))
            {
                let name = setting.spec.name;
                return Err(PlanError::new(
                    name,
                    format!("{name} cannot be combined with {}", other.spec.name),
                ));
            }
        }
        Ok(())
    }

    /// A host is an argument of `ssh`, so it must not look like an option.
    fn check_hosts(&self) -> Result<(), String> {
        if self.is_simulated() && !self.hosts.is_empty() {
            return Err("hosts apply only to real processes, not to the simulator".to_owned());
        }
        for (at, host) in self.hosts.iter().enumerate() {
            let (name, address) = host.split_once('=').unwrap_or((host, "0.0.0.0"));
            let is_word = !name.is_empty()
                && !name.starts_with('-')
                && !name.contains(|letter: char| letter <= ' ' || letter == ',');
            if !is_word || address.parse::<std::net::Ipv4Addr>().is_err() {
                return Err(format!("expected a host such as db1, user@db1 or db1=10.0.0.1, found {host:?}"));
            }
            if self.hosts[..at].contains(host) {
                return Err(format!("each node requires a separate host, found {host} twice"));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::plan::{Concurrency, Engine, Rate};

    #[test]
    fn impossible_values_are_named() {
        let most = Some(Duration::MAX);
        let plan = TestPlan::default;
        for (plan, expected) in [
            (TestPlan { nodes: Some(0), ..plan() }, "nodes: expected 1 to 1000, found 0"),
            (TestPlan { nodes: Some(u16::MAX), ..plan() }, "nodes: expected 1 to 1000"),
            (TestPlan { time_limit: Some(Duration::ZERO), ..plan() }, "time-limit: expected a duration"),
            (TestPlan { time_limit: most, ..plan() }, "time-limit: expected a duration"),
            (TestPlan { client_timeout: most, ..plan() }, "client-timeout: expected a duration"),
            (TestPlan { liveness: most, ..plan() }, "liveness: expected a duration"),
            (TestPlan { check_time: most, ..plan() }, "check-time: expected a duration"),
            (TestPlan { check_memory: Some(0), ..plan() }, "check-memory: expected a size"),
            (
                TestPlan { concurrency: Some(Concurrency::Total(usize::MAX)), ..plan() },
                "concurrency: expected 1 to 10000 clients",
            ),
            (TestPlan { rate: Some(Rate(Some(f64::NAN))), ..plan() }, "rate: expected operations per second"),
            (TestPlan { rate: Some(Rate(Some(-1.0))), ..plan() }, "rate: expected operations per second"),
        ] {
            let error = plan.check().unwrap_err().to_string();
            assert!(error.starts_with(expected), "{error}");
        }
    }

    #[test]
    fn a_setting_that_the_engine_cannot_honour_is_refused_by_name() {
        let simulated = TestPlan { engine: Some(Engine::Sim), direct: true, ..TestPlan::default() };
        assert_eq!(simulated.check().unwrap_err().setting, Some("direct"));
        let real = TestPlan { no_invariants: true, ..TestPlan::default() };
        assert_eq!(real.check().unwrap_err().setting, Some("no-invariants"));
    }

    #[test]
    fn possible_values_are_accepted() {
        assert_eq!(TestPlan::default().check(), Ok(()));
        let plan = TestPlan {
            // The shrinker divides time limits, so they need not be whole milliseconds.
            time_limit: Some(Duration::from_nanos(1_234_567_891)),
            client_timeout: Some(Duration::from_millis(300)),
            check_memory: Some(u64::MAX),
            nodes: Some(99),
            ..TestPlan::default()
        };
        assert_eq!(plan.with_real_defaults().check(), Ok(()));
    }
}
