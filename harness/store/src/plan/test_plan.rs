//! The test plan.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use ordalia_generator::LoadShape;
use ordalia_history::verdict::Budget;
use serde::{Deserialize, Serialize};

use crate::plan::span::{self, milliseconds};
use crate::plan::{Command, Concurrency, Mode, Rate, Seeds};

/// The settings of a test, or of several tests that differ only in their seed. Absent settings are open: a simulated
/// test draws them from its seed, a real test does so only with `draw`, and otherwise uses the defaults of this type.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TestPlan {
    /// Whether the test is simulated or runs real processes.
    pub mode: Mode,
    /// The target's name.
    pub target: String,
    /// The given options of the target.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub options: BTreeMap<String, String>,
    /// The names of the bugs that are planted in the target.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bugs: Vec<String>,
    /// Another build of the program, which runs the nodes of a real test.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub executable: Option<PathBuf>,
    /// The host of each node of a real test: a destination of `ssh`, which may be followed by `=` and the node's IPv4 address.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// The name of the workload. Absent for the target's default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workload: Option<String>,
    /// The faults, as on the command line: `kill,partition`, or `none`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub faults: Option<String>,
    /// The number of nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes: Option<u16>,
    /// The length of the load.
    #[serde(
        rename = "time_limit_ms",
        default,
        skip_serializing_if = "Option::is_none",
        with = "milliseconds"
    )]
    pub time_limit: Option<Duration>,
    /// The number of clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub concurrency: Option<Concurrency>,
    /// Operations per second over all clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<Rate>,
    /// The number of objects on which the clients work at a time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<u64>,
    /// The length of written values, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_bytes: Option<u64>,
    /// The most reads and writes in one transaction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_txn_length: Option<u64>,
    /// The most writes of one key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_writes_per_key: Option<u64>,
    /// The mean time between the starts of two faults.
    #[serde(
        rename = "fault_interval_ms",
        default,
        skip_serializing_if = "Option::is_none",
        with = "milliseconds"
    )]
    pub fault_interval: Option<Duration>,
    /// How long a client waits for a reply.
    #[serde(
        rename = "client_timeout_ms",
        default,
        skip_serializing_if = "Option::is_none",
        with = "milliseconds"
    )]
    pub client_timeout: Option<Duration>,
    /// The time limit for the cluster to elect a leader and reply again after all faults were healed.
    #[serde(rename = "liveness_ms", default, skip_serializing_if = "Option::is_none", with = "milliseconds")]
    pub liveness: Option<Duration>,
    /// The file of a fault schedule, which is used instead of a generated one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schedule: Option<PathBuf>,
    /// The CRC-32 of that file, in hexadecimal. A changed schedule is a different plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schedule_checksum: Option<String>,
    /// Whether faults may violate the assumptions of the target.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub beyond_assumptions: bool,
    /// The number of nodes that a Byzantine fault affects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub byzantine_nodes: Option<u16>,
    /// Whether a simulated test checks only the history, and not the invariants of the nodes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_invariants: bool,
    /// The only invariant that a simulated test checks. Otherwise the first one that fails hides the others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invariant: Option<String>,
    /// Whether the nodes of a real test communicate without proxies. Then link faults are not possible.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub direct: bool,
    /// Whether a real test draws its open settings from its seed, as a simulated one always does.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub draw: bool,
    /// Whether a real test ends at the first violation that is found while it runs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fail_fast: bool,
    /// Whether each node of a real test leads in turn in the final phase, and answers the final reads.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub leaders_in_turn: bool,
    /// Whether a real test reads acknowledged writes back from the nodes that may have missed them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub aimed_reads: bool,
    /// The time limit of the checkers. Beyond it the verdict is unknown.
    #[serde(
        rename = "check_time_ms",
        default,
        skip_serializing_if = "Option::is_none",
        with = "milliseconds"
    )]
    pub check_time: Option<Duration>,
    /// The memory limit of the checkers, in bytes. Beyond it the verdict is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_memory: Option<u64>,
    /// The seeds, one for each test.
    #[serde(default)]
    pub seeds: Seeds,
}

impl TestPlan {
    /// The shape of the load. A plan has no bursts.
    pub fn load_shape(&self) -> LoadShape {
        let Self { keys, value_bytes, max_txn_length, max_writes_per_key, .. } = *self;
        LoadShape { keys, value_bytes, max_txn_length, max_writes_per_key, bursts: None }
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
        self.write_load(&mut command);
        match self.seeds.range() {
            None => {}
            Some(one) if one.end - one.start == 1 => command.flag("--seed", one.start),
            Some(more) => command.flag("--seeds", format!("{}..{}", more.start, more.end)),
        }
        if self.direct {
            command.word("--direct");
        }
        if self.draw && self.mode == Mode::Real {
            command.word("--draw");
        }
        if self.fail_fast && self.mode == Mode::Real {
            command.word("--fail-fast");
        }
        if self.leaders_in_turn && self.mode == Mode::Real {
            command.word("--leaders-in-turn");
        }
        if self.aimed_reads && self.mode == Mode::Real {
            command.word("--aimed-reads");
        }
        command.flag_if("--invariant", self.invariant.as_ref());
        if self.no_invariants {
            command.word("--no-invariants");
        }
        command
    }

    /// Adds the workload, the size, the load, the faults and the limits of the checkers: everything that several
    /// targets can share.
    pub fn write_load(&self, command: &mut Command) {
        command.flag_if("-w", self.workload.as_ref());
        command.flag_if("-n", self.nodes);
        command.flag_if("-c", self.concurrency);
        command.flag_if("-r", self.rate);
        command.flag_if("--keys", self.keys);
        command.flag_if("--value-size", self.value_bytes);
        command.flag_if("--max-txn-length", self.max_txn_length);
        command.flag_if("--max-writes-per-key", self.max_writes_per_key);
        command.flag_if("-t", self.time_limit.map(span::text));
        command.flag_if("--client-timeout", self.client_timeout.map(span::text));
        command.flag_if("--faults", self.faults.as_ref());
        command.flag_if("--fault-interval", self.fault_interval.map(span::text));
        command.flag_if("--schedule", self.schedule.as_ref().map(|path| path.display()));
        command.flag_if("--byzantine-nodes", self.byzantine_nodes);
        if self.beyond_assumptions {
            command.word("--beyond-assumptions");
        }
        command.flag_if("--liveness", self.liveness.map(span::text));
        command.flag_if("--check-time", self.check_time.map(span::text));
        command.flag_if("--check-memory", self.check_memory);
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
        let expected = r#"{"mode":"real","target":"raft-kv","options":{"reads":"lease"},"workload":"register","faults":"kill,partition","nodes":3,"time_limit_ms":1500,"rate":"max","seeds":[7]}"#;
        assert_eq!(text, expected);
    }
}
