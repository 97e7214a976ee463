//! The examples at the end of each command's help.

use std::fmt::Write;

use crate::Catalog;

/// What a command does, and its words after the program's name; `TARGET` stands for the catalog's first target.
type Example = (&'static str, &'static str);

const PROGRAM: &[Example] = &[
    ("Test a cluster under kills and partitions for 20 seconds", "run"),
    ("Run 1000 tests in the simulator", "sim --seeds 0..1000"),
    ("Check a recorded history", "check history.jsonl"),
    ("Show the options of a command", "run --help"),
];

const RUN: &[Example] = &[
    ("Kill and partition nodes for 20 seconds, then write a report", "run TARGET"),
    (
        "Use three nodes, one kind of fault and a fixed seed",
        "run TARGET -n 3 --faults partition:one-way --seed 7",
    ),
    ("Test your own system; `new target` writes such a file", "run my-kv.toml"),
    (
        "Test a program for Maelstrom, with its flags",
        "run --maelstrom ./program -w g-set --nemesis partition",
    ),
    ("Repeat the newest run with the same faults", "run --repeat results/latest"),
];

const SIM: &[Example] = &[
    ("Run 1000 tests; shrink and store the first failure", "sim TARGET --seeds 0..1000"),
    ("Run one test and store its trace and report", "sim TARGET --seed 7"),
    ("Search for an hour: vary tests that reached something new", "sim TARGET --search --for 1h"),
    ("Repeat a stored run exactly", "sim --repeat results/latest"),
];

const COMPARE: &[Example] = &[
    ("Draw each figure over the size of the cluster", "compare TARGET --sim --by nodes=3,5,7,9"),
    ("Compare two builds under the same faults", "compare TARGET 'TARGET --executable ./old-build'"),
    (
        "Compare with a planted bug, in the simulator",
        "compare TARGET 'TARGET --bug NAME' --sim --seeds 0..20",
    ),
];

const MUTANTS: &[Example] = &[
    ("Search for each planted bug of a target", "mutants TARGET"),
    (
        "Search for one bug and store a small test that finds it",
        "mutants TARGET --bug NAME --shrink 1m --keep found",
    ),
];

const CHECK: &[Example] = &[
    ("Check whether a history is linearizable", "check history.jsonl --model register"),
    (
        "Write a page that shows the violation, and a certificate",
        "check history.edn --html page.html --certificate proof.json",
    ),
];

const CAMPAIGN: &[Example] =
    &[("Run all tests of a file; run it again to resume after an interrupt", "campaign nightly.toml")];

const GATE: &[Example] = &[
    ("Fail if something is worse than in the baseline", "gate --baseline ci.json"),
    ("Write the baseline", "gate --baseline ci.json --update --accept 'known since spring'"),
];

const RESULTS: &[Example] = &[
    ("List the runs that failed in the last week", "results list --verdict invalid --since 7d"),
    ("Show the verdict and figures of the newest run", "results show"),
];

/// The examples of a command, or of the program if the name is empty. Not every command has examples.
pub fn examples(catalog: &Catalog, command: &str) -> String {
    let examples = match command {
        "" => PROGRAM,
        "run" => RUN,
        "sim" => SIM,
        "compare" => COMPARE,
        "mutants" => MUTANTS,
        "check" => CHECK,
        "campaign" => CAMPAIGN,
        "gate" => GATE,
        "results" => RESULTS,
        _ => return String::new(),
    };
    let mut text = "Examples:".to_owned();
    for (about, words) in examples {
        let words = words.replace("TARGET", catalog.default_target());
        // Writing to a string cannot fail.
        let _ = write!(text, "\n  {about}:\n    {} {words}", catalog.program());
    }
    text
}
