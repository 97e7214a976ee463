//! Findings from the checkers to the words and the picture of the page.

use ordalia_checker::models::{FifoQueue, Register};
use ordalia_checker::properties::{SetFull, TotalQueue, UniqueIds};
use ordalia_checker::transactions::Level;
use ordalia_checker::{Budget, Checker, History, Linearizable};
use ordalia_history::{Event, EventType, FaultPhase, Process, fault_event_value};
use ordalia_judge::{RecordedRun, judge};
use ordalia_nemesis::Schedule;
use ordalia_store::record::{ConfinedPath, RunInfo, StoredHistory, write_history};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;

/// A history in which operations follow each other, a tenth of a second for each event.
#[derive(Default)]
struct Script(Vec<Event>);

impl Script {
    fn event(&mut self, process: Process, kind: EventType, f: &str, key: Option<&str>, value: Value) {
        let index = self.0.len() as u64;
        let key = key.map(Value::from);
        let node = process.is_client().then(|| format!("n{}", index / 2 % 3 + 1).into());
        let time = index * 100_000_000;
        let f = f.into();
        self.0.push(Event { index, time, process, kind, f, key, value, error: None, node, intended: None });
    }

    fn ok(mut self, f: &str, key: Option<&str>, input: Value, output: Value) -> Self {
        let process = Process::Client(self.0.len() as u64 / 2 + 5);
        self.event(process, EventType::Invoke, f, key, input);
        self.event(process, EventType::Ok, f, key, output);
        self
    }

    fn kill(mut self, fault: u64, label: &str) -> Self {
        for phase in [FaultPhase::Start, FaultPhase::Healed] {
            self.event(
                Process::Nemesis,
                EventType::Info,
                "kill",
                None,
                fault_event_value(fault, phase, label),
            );
        }
        self
    }

    /// The run of five clients, judged by one checker.
    fn judged(self, checker: Box<dyn Checker>) -> LoadedRun {
        let history = History::new(self.0).unwrap();
        let mut info = RunInfo::default();
        info.plan.set("concurrency", "5").unwrap();
        let schedule = Schedule::empty(3);
        let run =
            RecordedRun { info: &info, schedule: &schedule, faults: &[], history: &history, is_torn: false };
        let verdict = Some(judge(&run, &[], &vec![checker].into(), &Budget::default()).into_judgements());
        LoadedRun { verdict, info: Some(info), ..LoadedRun::default() }.with_history(history.into())
    }
}

/// A run with a violation for each of several checkers, with this key and these two values.
fn violations(key: &str, [a, b]: [&str; 2]) -> Vec<LoadedRun> {
    let key = Some(key);
    let nil = || Value::Null;
    let start = || Script::default().kill(0, "kill n1");
    let put = |script: Script, f, value: &str| script.ok(f, key, json!(value), json!(value));
    let ids = [b, a, a].iter().fold(start(), |script, id| script.ok("generate", None, nil(), json!(id)));
    let register =
        put(put(start(), "write", a).kill(1, "kill n2"), "write", b).ok("read", key, nil(), json!(a));
    let set = put(put(start(), "add", a), "add", b).ok("read", key, nil(), json!([b]));
    let queue = || put(start(), "enqueue", a).ok("dequeue", key, nil(), json!(b));
    let txn = |script: Script, steps: Value| script.ok("txn", None, steps.clone(), steps);
    let lists = txn(txn(start(), json!([["append", key, a]])), json!([["r", key, [a, b]]]));
    vec![
        ids.judged(Box::new(UniqueIds)),
        register.judged(Box::new(Linearizable::new(Register::with_cas(nil())))),
        set.judged(Box::new(SetFull::default())),
        queue().judged(Box::new(TotalQueue::default())),
        queue().judged(Box::new(Linearizable::new(FifoQueue::default()))),
        lists.judged(Box::new(IsolationChecker(Level::ALL[0].1))),
    ]
}

/// All that is shown of a finding: its data, its story, and the operations and times of its picture.
fn shown(loaded: &LoadedRun) -> String {
    let found = Explanation::new(loaded).unwrap();
    let operations: Vec<u64> = found.core.iter().map(|one| one.invoke_index).collect();
    let picture = (
        operations,
        found.failing().map(|one| one.invoke_index),
        found.nodes(),
        found.start_ns,
        found.end_ns,
    );
    json!([found.finding, FindingSummary::new(&found, &Reporter::default()), picture]).to_string()
}

/// Texts that look like parts of a finding. They are short enough that no checker cuts them.
fn hostile() -> impl Strategy<Value = String> {
    r"(process [0-9]|events? [0-9]{1,3}|\(events 2–3\)|at 1\.900 s|; expected that|so to be expected: |n[1-5]|T[0-9]|key n1: )"
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn hostile_values_keys_and_ids_change_only_their_own_text(key in hostile(), a in hostile(), b in hostile()) {
        prop_assume!(a != b);
        let harmless = violations("KEY", ["FIRST", "SECOND"]);
        for (harmless, hostile) in harmless.iter().zip(violations(&key, [&a, &b])) {
            let expected = shown(harmless).replace("KEY", &key).replace("FIRST", &a).replace("SECOND", &b);
            prop_assert_eq!(shown(&hostile), expected);
        }
    }
}

#[test]
fn a_stale_read_has_three_operations_and_only_the_fault_between_them_as_suspect() {
    let loaded = &violations("k", ["old", "new"])[1];
    let found = Explanation::new(loaded).unwrap();
    assert_eq!(Vec::from_iter(found.core.iter().map(|one| one.invoke_index)), [2, 6, 8]);
    assert_eq!((found.finding.facts.wrong, &found.finding.faults[..]), (Some(8), &[1][..]));
    assert_eq!(found.finding.facts.missed, Some(6));
    assert_eq!(
        (&found.finding.facts.found[0], &found.finding.facts.expected[0]),
        (&json!("old"), &json!("new"))
    );
    assert!(found.cause().contains("kill n2") && !found.cause().contains("kill n1"), "{}", found.cause());
}

#[test]
fn a_failed_first_start_names_no_fault_of_the_load() {
    let mut loaded = violations("k", ["lost", "kept"]).remove(2);
    for judgement in loaded.verdict.as_mut().unwrap().checkers.values_mut() {
        for finding in &mut judgement.findings {
            finding.kind = Finding::FIRST_START.to_owned();
        }
    }
    assert!(!Explanation::new(&loaded).unwrap().cause().contains("kill"));
}

#[test]
fn a_kill_before_a_lost_write_is_not_named() {
    let loaded = &violations("k", ["lost", "kept"])[2];
    let cause = Explanation::new(loaded).unwrap().cause();
    assert!(
        cause.contains("The only earlier fault") && cause.contains("600 ms before the violation"),
        "{cause}"
    );
}

#[test]
fn the_page_tells_a_finding_once_with_the_latency_plot_right_after_it() {
    let loaded = &violations("k", ["old", "new"])[1];
    let plots = crate::plots::all(loaded).unwrap();
    let page = crate::page::render(loaded, &Reporter::default(), &plots, &[]).into_string();
    assert_eq!(page.matches("had been overwritten").count(), 1);
    let order = [
        "<nav>",
        "had been overwritten",
        "What happened, in order",
        "✕ finding",
        "id=\"next\"",
        "id=\"why\"",
    ];
    assert!(order.map(|part| page.find(part).expect(part)).is_sorted());
}

#[test]
fn the_violation_in_a_long_history_is_shown_without_loading_it() {
    let write = |script: Script, key, value: u64| script.ok("write", Some(key), json!(value), json!(value));
    let writes = [("other", 1), ("k", 1), ("other", 2), ("k", 2)];
    let script = writes.into_iter().fold(Script::default(), |script, (key, value)| write(script, key, value));
    let script = script.ok("read", Some("k"), Value::Null, json!(1));
    let events = script.0.clone();
    let directory = tempfile::tempdir().unwrap();
    let file = ConfinedPath::new(directory.path()).join("history.jsonl");
    write_history(&file, &events).unwrap();
    let checker = || Linearizable::new(Register::with_cas(Value::Null));
    let short = script.judged(Box::new(checker()));

    // The checker has examined the whole history, or only the failing key.
    let of_key = events.iter().filter(|event| event.key == Some(json!("k"))).cloned().collect();
    for examined in [events, of_key] {
        let (_, files) = checker().check_with_evidence(&History::new(examined).unwrap(), &Budget::default());
        let visualization = serde_json::from_slice(files[0].content.as_ref().unwrap()).unwrap();
        let long = LoadedRun {
            verdict: short.verdict.clone(),
            info: short.info.clone(),
            visualization,
            ..LoadedRun::default()
        };
        let long = long.with_history(StoredHistory::open_with_limit(&file, 0).unwrap());

        assert_eq!(Explanation::new(&long).unwrap().core, Explanation::new(&short).unwrap().core);
        let [key] = &long.visualization.as_ref().unwrap().keys[..] else {
            panic!("{:?}", long.visualization)
        };
        let invoked = |at: &usize| long.depicted()[*at].invoke_index;
        assert_eq!(Vec::from_iter(key.order.iter().chain(&key.stuck).map(invoked)), [2, 6, 8]);
        assert!(crate::excerpt::title(&long).ends_with("1 failing key out of a history of 5 operations"));
        assert!(long.history.in_memory().is_none());
    }
}

#[test]
fn the_rule_of_a_finding_takes_precedence_over_the_description_of_its_checker() {
    let mut loaded = violations("k", ["a", "b"]).remove(0);
    let name = Explanation::new(&loaded).unwrap().checker.to_owned();
    for finding in &mut loaded.verdict.as_mut().unwrap().checkers.get_mut(&name).unwrap().findings {
        finding.rule = Some("a quorum takes over".to_owned());
    }
    let reporter = Reporter { promises: [(name.as_str(), "something else")].into(), ..Reporter::default() };
    assert!(Explanation::new(&loaded).unwrap().promise(&reporter).starts_with("A quorum takes over"));
}

#[test]
fn the_promise_of_a_checker_of_the_user_is_its_own_rule() {
    let mut loaded = violations("k", ["a", "b"]).remove(0);
    let name = Explanation::new(&loaded).unwrap().checker.to_owned();
    let judgement = loaded.verdict.as_mut().unwrap().checkers.get_mut(&name).unwrap();
    for finding in &mut judgement.findings {
        finding.rule = Some("each order has its own number".to_owned());
    }
    let expected = format!("Each order has its own number ({name}).");
    assert_eq!(Explanation::new(&loaded).unwrap().promise(&Reporter::default()), expected);

    // A built-in checker with the same name does not hide it.
    loaded.info.as_mut().unwrap().programs.checkers.insert(name.clone(), Default::default());
    let reporter = Reporter { promises: [(name.as_str(), "something else")].into(), ..Reporter::default() };
    assert_eq!(Explanation::new(&loaded).unwrap().promise(&reporter), expected);
}
