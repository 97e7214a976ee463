//! Nodes that are no children of the controller: on hosts, in containers, or already running.
//!
//! All components are real. `lab.sh` starts them in private namespaces, which needs root or `sudo`.

mod compose;
mod containers;
mod hosts;
mod paths;
mod running;

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};

use serde_json::Value;

use crate::support::{ROOT, eventually};

/// A schedule for etcd that shows stale reads, with each kind of fault that all places have.
const SCHEDULE: &str = r#"{"version": 1, "nodes": 3, "faults": [
    {"id": 0, "at_ms": 500, "for_ms": 6000, "kind": "partition", "shape": "one",
     "links": [["n1", "n2"], ["n1", "n3"], ["n2", "n1"], ["n3", "n1"]]},
    {"id": 1, "at_ms": 7000, "for_ms": 1500, "kind": "delay", "links": [["n1", "n2"], ["n2", "n3"], ["n3", "n1"]], "delay_ms": 50},
    {"id": 2, "at_ms": 8500, "for_ms": 300, "kind": "pause", "targets": {"nodes": ["n1"]}},
    {"id": 3, "at_ms": 9000, "for_ms": 300, "kind": "kill", "targets": {"nodes": ["n2"]}}]}"#;

/// A shell in private namespaces. Dropping it ends all that it has started.
struct Lab {
    shell: Child,
    output: BufReader<ChildStdout>,
}

impl Lab {
    /// `kind` is the argument of `lab.sh`. Commands have the function `ordalia`, `$ORDALIA` and `$ROOT`.
    fn with(kind: &str) -> Self {
        let mut command = Command::new("bash");
        command.arg(format!("{ROOT}/harness/cli/tests/integration/elsewhere/lab.sh")).arg(kind);
        let mut shell = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut lab = Self { output: BufReader::new(shell.stdout.take().unwrap()), shell };
        let program = env!("CARGO_BIN_EXE_ordalia");
        lab.run(&format!(r#"export ROOT='{ROOT}' ORDALIA='{program}'; ordalia() {{ "$ORDALIA" "$@"; }}"#));
        lab
    }

    /// The status and all output of a command of one line.
    fn try_run(&mut self, command: &str) -> (i32, String) {
        writeln!(
            self.shell.stdin.as_ref().unwrap(),
            r#"{{ {command}; }} 2>&1; printf '\nlab: status %s\n' $?"#
        )
        .unwrap();
        let mut said = String::new();
        for line in (&mut self.output).lines().map(Result::unwrap) {
            match line.strip_prefix("lab: status ") {
                Some(status) => return (status.parse().unwrap(), said.trim().to_owned()),
                None => said += &(line + "\n"),
            }
        }
        panic!("the lab has ended at {command}: {said}");
    }

    #[track_caller]
    fn expect(&mut self, command: &str, status: i32, text: &str) -> String {
        let (found, said) = self.try_run(command);
        assert!(
            found == status && said.contains(text),
            "{command}: expected {status} and {text:?}, found {found}: {said}"
        );
        said
    }

    #[track_caller]
    fn run(&mut self, command: &str) -> String {
        self.expect(command, 0, "")
    }

    fn write(&mut self, name: &str, text: &str) {
        let escaped = text.replace('\\', r"\\").replace('\n', r"\n");
        self.run(&format!("printf %b {} > {name}", shlex::try_quote(&escaped).unwrap()));
    }

    fn wait_until(&mut self, command: &str) {
        eventually(command, || (self.try_run(command).0 == 0).then_some(()));
    }

    /// Starts a run whose process id is `$!`, and whose output goes to the file `out`.
    fn start(&mut self, args: &str) {
        self.run(&format!(r#": > out; "$ORDALIA" run {args} --plain >> out 2>&1 & true"#));
    }

    #[track_caller]
    fn assert_clean(&mut self) {
        assert_eq!(self.run("leftovers"), "");
    }

    #[expect(clippy::print_stderr, reason = "the test runner captures this")]
    fn wait_until_clean(&mut self) {
        let mut previous = String::new();
        eventually("the end of the leftovers that are printed above", || {
            let leftovers = self.run("leftovers");
            if leftovers != previous {
                eprintln!("leftovers: {leftovers:?}");
                previous = leftovers;
            }
            previous.is_empty().then_some(())
        });
    }

    /// The number of faults of the last run that are shown to have had an effect.
    fn effective_faults(&mut self) -> usize {
        let records = self.run("cat results/latest/faults.jsonl");
        records
            .lines()
            .filter(|line| serde_json::from_str::<Value>(line).unwrap()["effective"] == true)
            .count()
    }

    /// etcd is valid under [`SCHEDULE`], and invalid with serializable reads.
    fn check_etcd(&mut self, target: &str) {
        self.write("schedule.json", SCHEDULE);
        let run =
            format!("ordalia run {target} --schedule schedule.json -t 10s -r 200 -c 30 --seed 1 --plain");
        self.expect(&format!("{run} --reads linearizable"), 0, "VALID");
        assert_eq!(self.effective_faults(), 4, "{}", self.run("cat results/latest/faults.jsonl"));
        self.assert_clean();

        // This run stops at the first stale read, so it may not reach the later faults.
        self.expect(&format!("{run} --reads serializable"), 1, "linearizab");
        self.assert_clean();
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        // This closes its input first.
        let _ = self.shell.wait();
    }
}

/// Times from 0 to `longest` seconds, for faults of the controller at any moment.
fn random_times(count: usize, longest: f64) -> impl Iterator<Item = f64> {
    (0..count).map(move |_| rand::random::<f64>() * longest)
}
