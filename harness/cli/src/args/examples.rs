//! The examples at the end of each command's help.

use ordalia::Catalog;

/// What a command does, and its words after the program's name; `TARGET` stands for the catalog's first target.
type Example = (&'static str, &'static str);

const PROGRAM: &[Example] = &[
    ("Test a cluster for 20 seconds while killing and partitioning nodes", "run"),
    ("Run 1000 tests in the simulator", "sim --seeds 0..1000"),
    ("Check a recorded history", "check history.jsonl"),
    ("Show the options for a command", "run --help"),
];

const RUN: &[Example] = &[
    ("Kill and partition nodes for 20 seconds, then write a report", "run TARGET"),
    (
        "Use three nodes, a single fault kind and a fixed seed",
        "run TARGET -n 3 --faults partition:one-way --seed 7",
    ),
    ("Test your own system (create the target file with `target new`)", "run my-kv.toml"),
    ("Preview a test that runs each node on a separate host", "run TARGET --hosts db1,db2,db3 --dry-run"),
    (
        "Test a Maelstrom program using Maelstrom's flags",
        "run --maelstrom ./program -w g-set --nemesis partition",
    ),
    ("Replay the latest run with the same faults", "run --replay results/latest"),
];

const SIM: &[Example] = &[
    ("Run 1000 tests, then shrink and store the first failure", "sim TARGET --seeds 0..1000"),
    ("Run one test and store its trace and report", "sim TARGET --seed 7"),
    ("Run as many tests as possible in one hour", "sim TARGET --budget 1h"),
    ("Replay a stored run exactly", "sim --replay results/latest"),
];

const COMPARE: &[Example] = &[
    ("Plot each metric against cluster size", "compare TARGET --engine sim --by nodes=3,5,7,9"),
    ("Compare two builds under the same faults", "compare TARGET 'TARGET --executable ./old-build'"),
    (
        "Compare a target with and without a planted bug in the simulator",
        "compare TARGET 'TARGET --bug NAME' --engine sim --seeds 0..20",
    ),
    (
        "Measure throughput and latency without faults",
        "compare TARGET --by concurrency=1,10,50 -r max --faults none -t 5s",
    ),
];

const CHECK: &[Example] = &[
    ("Check whether a history is linearizable", "check history.jsonl --model register"),
    (
        "Write an HTML visualization of the violation and a certificate",
        "check history.edn --html page.html --certificate proof.json",
    ),
];

const CAMPAIGN: &[Example] = &[
    (
        "Run every test in a campaign file (add --resume to continue after an interruption)",
        "campaign nightly.toml",
    ),
    ("Run the second of eight shards", "campaign nightly.toml --shard 2/8"),
    ("Run all shards on a Slurm cluster and merge the results", "campaign nightly.toml --on slurm"),
];

const GATE: &[Example] = &[
    ("Fail on any regression from the baseline", "gate --baseline ci.json"),
    ("Create or update the baseline", "gate --baseline ci.json --update --accept 'known issue'"),
];

const RESULTS: &[Example] = &[
    ("List the runs that failed in the last week", "results list --verdict invalid --since 7d"),
    ("Show the verdict and metrics for the latest run", "results show"),
];

const OTHERS: &[Example] = &[
    ("Merge shard results from two directories", "results merge first second"),
    (
        "Merge the results of a sharded gate from an S3 bucket",
        "results merge s3://bucket/prefix --junit gate.xml",
    ),
    ("Search for bugs in your own system for ten minutes", "search my-kv.toml"),
    (
        "Search for an hour using only kills and partitions",
        "search TARGET --budget 1h --faults kill,partition",
    ),
    ("Shrink the latest run (add --resume to continue after an interruption)", "shrink"),
    ("Allow more time for a failure that is hard to reproduce", "shrink RUN --budget 1h"),
    ("Tell whether your change has fixed the latest run's finding", "verify"),
    ("Verify a fix that is an option of the target", "verify RUN --sync always"),
    ("Start five nodes that you can query with curl", "cluster up TARGET -n 5 --http"),
    ("Show which node is the leader", "cluster status"),
    ("Send a write to the leader", "cluster put x 1"),
    ("Kill the leader", "cluster kill leader"),
    ("Read from a specific node", "cluster get x --node n2"),
    ("Check the history recorded so far", "cluster check"),
    ("Change 1 to 2", "cluster cas x 1 2"),
    ("Pause a follower", "cluster pause follower"),
    ("Resume the paused node", "cluster resume faulty"),
    ("Restart a node", "cluster restart n2"),
    ("Partition two nodes from the rest of the cluster", "cluster cut n1 n2"),
    ("Delay a node's messages", "cluster delay n3 500ms"),
    ("Heal all faults", "cluster heal"),
    ("Show the leader's log", "cluster logs leader -n 50"),
    ("List the operations and faults so far", "cluster history"),
    ("Stop the cluster", "cluster down"),
    ("Open the latest report", "results open"),
    ("Open the latest comparison", "results open comparisons/latest"),
    ("Browse the stored results", "results serve"),
    (
        "Share the results over the network, protected by an access token",
        "results serve --host 0.0.0.0 --port 9000",
    ),
    ("Create my-kv.toml", "target new my-kv"),
    ("Exercise each request and each fault once", "target check my-kv.toml"),
    ("Check what this machine supports", "doctor"),
    ("List the available faults", "list faults"),
    ("List a target's planted bugs", "list bugs TARGET"),
    ("Show the differences between two runs", "results diff RUN OTHER-RUN"),
    ("Remove one run", "results rm RUN"),
    ("Remove old runs", "results gc"),
    ("Regenerate the latest report and export its plots as PNG files", "results report --png"),
    ("Look up an anomaly", "explain G-single"),
    ("Convert a history for use with Knossos or Elle", "history convert history.jsonl history.edn"),
    ("Verify a certificate written by `check --certificate`", "history verify history.jsonl proof.json"),
    (
        "Install bash completions",
        "manual completions bash > ~/.local/share/bash-completion/completions/PROGRAM",
    ),
    ("Install the man pages", "manual man ~/.local/share/man/man1"),
    ("Generate the JSON Schema for campaign files", "manual schema campaign > campaign.schema.json"),
    ("Generate the command reference", "manual markdown > reference.md"),
];

/// Adds examples to the help of a command and its subcommands. `path` has its words, each followed by a space.
pub fn with_examples(catalog: &Catalog, command: clap::Command, path: &str) -> clap::Command {
    let examples = if path.is_empty() {
        PROGRAM.to_vec()
    } else {
        [RUN, SIM, COMPARE, CHECK, CAMPAIGN, GATE, RESULTS, OTHERS].concat()
    };
    let own = examples.iter().filter(|(_, words)| format!("{words} ").starts_with(path)).take(5);
    let text: String = own.map(|(about, words)| format!("\n  {about}:\n    PROGRAM {words}")).collect();
    let text = text.replace("TARGET", catalog.default_target()).replace("PROGRAM", catalog.program());
    let command = if text.is_empty() { command } else { command.after_help(format!("Examples:{text}")) };
    command.mut_subcommands(|inner| {
        let path = format!("{path}{} ", inner.get_name());
        with_examples(catalog, inner, &path)
    })
}
