//! The examples at the end of each command's help.

use ordalia::Catalog;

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
    ("Test your own system; `target new` writes such a file", "run my-kv.toml"),
    (
        "Put each node on a host of its own, and only say what would be done",
        "run TARGET --hosts db1,db2,db3 --dry-run",
    ),
    (
        "Test a program for Maelstrom, with its flags",
        "run --maelstrom ./program -w g-set --nemesis partition",
    ),
    ("Repeat the newest run with the same faults", "run --replay results/latest"),
];

const SIM: &[Example] = &[
    ("Run 1000 tests; shrink and store the first failure", "sim TARGET --seeds 0..1000"),
    ("Run one test and store its trace and report", "sim TARGET --seed 7"),
    ("Run as many tests as fit into an hour", "sim TARGET --budget 1h"),
    ("Repeat a stored run exactly", "sim --replay results/latest"),
];

const COMPARE: &[Example] = &[
    ("Draw each metric over the size of the cluster", "compare TARGET --sim --by nodes=3,5,7,9"),
    ("Compare two builds under the same faults", "compare TARGET 'TARGET --executable ./old-build'"),
    (
        "Compare with a planted bug, in the simulator",
        "compare TARGET 'TARGET --bug NAME' --sim --seeds 0..20",
    ),
    (
        "Measure throughput and latency without faults",
        "compare TARGET --by concurrency=1,10,50 -r max --faults none -t 5s",
    ),
];

const BENCH: &[Example] = &[
    ("Measure the speed of the simulator", "bench sim TARGET"),
    ("Test the claims of a target", "bench claims TARGET"),
    ("Search for each planted bug of a target", "bench bugs TARGET"),
    (
        "Search for one bug and store a small test that finds it",
        "bench bugs TARGET --bug NAME --shrink --keep found",
    ),
];

const CHECK: &[Example] = &[
    ("Check whether a history is linearizable", "check history.jsonl --model register"),
    (
        "Write a page that shows the violation, and a certificate",
        "check history.edn --html page.html --certificate proof.json",
    ),
];

const CAMPAIGN: &[Example] = &[
    ("Run all tests of a file; run it again to resume after an interrupt", "campaign nightly.toml"),
    ("Run the second of eight parts", "campaign nightly.toml --shard 2/8"),
    ("Run all parts on a cluster, and merge them", "campaign nightly.toml --on slurm"),
];

const GATE: &[Example] = &[
    ("Fail if something is worse than in the baseline", "gate --baseline ci.json"),
    ("Write the baseline", "gate --baseline ci.json --update --accept 'known since spring'"),
];

const RESULTS: &[Example] = &[
    ("List the runs that failed in the last week", "results list --verdict invalid --since 7d"),
    ("Show the verdict and metrics of the newest run", "results show"),
];

const OTHERS: &[Example] = &[
    ("Merge the shards that wrote to two directories", "results merge first second"),
    ("Merge the shards of a gate from a bucket", "results merge s3://bucket/prefix --junit gate.xml"),
    ("Search your own system for ten minutes", "search my-kv.toml"),
    (
        "Search for an hour, only with kills and partitions",
        "search TARGET --budget 1h --faults kill,partition",
    ),
    ("Shrink the newest run; after an interrupt, go on", "shrink"),
    ("Give a rare finding more time", "shrink RUN --budget 1h"),
    ("Start five nodes that curl can talk to", "cluster up TARGET -n 5 --http"),
    ("See who leads", "cluster status"),
    ("Write at the leader", "cluster put x 1"),
    ("Kill the leader", "cluster kill leader"),
    ("Read at one node", "cluster get x --node n2"),
    ("Have it all judged", "cluster check"),
    ("Change 1 to 2", "cluster cas x 1 2"),
    ("Stop a follower", "cluster pause follower"),
    ("Let it go on", "cluster resume faulty"),
    ("Bring a node back", "cluster restart n2"),
    ("Cut two nodes off from the others", "cluster cut n1 n2"),
    ("Make a node slow", "cluster delay n3 500ms"),
    ("Make all well again", "cluster heal"),
    ("Read a log", "cluster logs leader -n 50"),
    ("See what was done", "cluster history"),
    ("Stop the cluster", "cluster down"),
    ("Show the newest report", "results open"),
    ("Show the newest comparison", "results open comparisons/latest"),
    ("Browse the results of this directory", "results serve"),
    ("Let others browse them, with a token", "results serve --host 0.0.0.0 --port 9000"),
    ("Write my-kv.toml", "target new my-kv"),
    ("Try each request and each fault once", "target check my-kv.toml"),
    ("See what this machine can do", "doctor"),
    ("See which faults there are", "list faults"),
    ("See the planted bugs of a target", "list bugs TARGET"),
    ("See how two runs differ", "results diff RUN OTHER-RUN"),
    ("Remove one run", "results rm RUN"),
    ("Remove old runs", "results gc"),
    ("Write the plots of the newest run as PNG too", "results report --png"),
    ("Look up an anomaly", "explain G-single"),
    ("Write a history for Knossos or Elle", "history convert history.jsonl history.edn"),
    ("Verify what `check --certificate` wrote", "history verify history.jsonl proof.json"),
    (
        "Install the completions for bash",
        "manual completions bash > ~/.local/share/bash-completion/completions/PROGRAM",
    ),
    ("Install the pages", "manual man ~/.local/share/man/man1"),
    ("Write the schema of campaign files", "manual schema campaign > campaign.schema.json"),
    ("Write the reference", "manual markdown > reference.md"),
];

/// Adds examples to the help of a command and its subcommands. `path` has its words, each followed by a space.
pub fn with_examples(catalog: &Catalog, command: clap::Command, path: &str) -> clap::Command {
    let examples = if path.is_empty() {
        PROGRAM.to_vec()
    } else {
        [RUN, SIM, COMPARE, BENCH, CHECK, CAMPAIGN, GATE, RESULTS, OTHERS].concat()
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
