//! Reads damaged histories of every format: no reader panics, and everything that can be read can be written
//! and read again.
//!
//! The damage is specific to the formats: it moves whole lines and words, and inserts text with a meaning. A
//! long run, which prints the number of histories: `cargo test --release -p ordalia-history fuzz --
//! --ignored --nocapture`

// Tests may panic.
#![allow(clippy::print_stdout)]

use std::fs;
use std::io::Write;
use std::path::Path;
use std::time::{Duration, Instant};

use ordalia_history::edn::KeyEncoding;
use ordalia_history::{Event, Format, HistoryFileWriter, edn, jsonl, pair, read, read_auto, read_with};
use ordalia_tiers::second_tier;

const SAMPLES: [&str; 4] = [
    r##"; a register
[{:process 0, :type :invoke, :f :cas, :value [1 2], :time 20, :index 4}
 {"process" 1 "type" "invoke" "f" "txn" "value" [[:append 1 "x"] [:r 2 nil]], :time 15}
 #jepsen.history.Op{:index 9, :time 30, :type :ok, :process 0, :f :cas, :value #jepsen.independent/tuple [7 (1 2)]}
 #_ {:left #out ["entirely"]} #_ #_ 1 2
 {:process :nemesis, :type :info, :f :start, :value #{:n1}, :error [:no-such-node nil "n1"]}
 {:process 1, :type :info, :f :txn, :value nil, :error :timeout, :node "n1", :exception {:at [a.b/c \x -1.5]}}]
"##,
    "INFO  jepsen.util - 0\t:invoke\t:write\t3\nINFO  jepsen.util - 1\t:invoke\t:cas\t[3 4]\n\
     INFO  jepsen.util - :nemesis\t:info\t:start\tnil\nINFO  jepsen.util - 0\t:info\t:write\t:timed-out\n\
     INFO  jepsen.util - 1\t:fail\t:cas\t[3 4]\n",
    "{:process 4, :type :invoke, :f :put, :key \"k\", :value \"a \\\"b\\\" é\"}\n\
     {:process 4, :type :ok, :f :put, :key \"k\", :value \"a \\\"b\\\" é\"}\n",
    r#"{"index":0,"time":7,"process":0,"type":"invoke","f":"txn","key":"k\u00e9","value":[["append",1,-2.5]],"node":"n1"}
{"index":1,"time":8,"process":0,"type":"ok","f":"txn","key":"k\u00e9","value":{"a":[true,null]},"error":["x","y"]}
{"index":2,"time":8,"process":"nemesis","type":"info","f":"kill","value":{"fault":0,"phase":"start"},"intended":3}
"#,
];

const FORMS: [&[u8]; 12] = [
    include_bytes!("../forms/array.json"),
    include_bytes!("../forms/awdit.txt"),
    include_bytes!("../forms/calls.csv"),
    include_bytes!("../forms/cobra/T1.log"),
    include_bytes!("../forms/completions.edn"),
    include_bytes!("../forms/dbcop.bincode"),
    include_bytes!("../forms/dbcop.json"),
    include_bytes!("../forms/history.txt"),
    include_bytes!("../forms/jepsen.log"),
    include_bytes!("../forms/loose.jsonl"),
    include_bytes!("../forms/plume.txt"),
    include_bytes!("../forms/tags.edn"),
];

const WORDS: [&str; 40] = [
    "{",
    "}",
    "[",
    "]",
    "(",
    ")",
    "#{",
    "#_",
    "#",
    "\"",
    "\\",
    "\\u",
    "\\ud83d",
    ":",
    ";",
    ",",
    "\n",
    " ",
    "null",
    "nil",
    "true",
    "-",
    "0",
    "1e999",
    "1.5",
    "18446744073709551615",
    "18446744073709551616",
    "-9223372036854775809",
    "\"index\":1,",
    ":index 3 ",
    ":time -1 ",
    ":process 0 ",
    ":key [1] ",
    "#jepsen.independent/tuple ",
    "##NaN",
    "\"f\":\"\",",
    "\u{0}",
    "é",
    "INFO  jepsen.util - ",
    ":nemesis",
];

/// A pseudo-random number generator (splitmix64, Steele, Lea & Flood 2014).
struct Rng(u64);

impl Rng {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % bound.max(1) as u64) as usize
    }

    /// A random part of a text: whole lines, a word, or any bytes.
    fn part(&mut self, text: &[u8]) -> std::ops::Range<usize> {
        let any = self.below(text.len() + 1);
        let ends: fn(u8) -> bool = match self.below(3) {
            0 => |byte| byte == b'\n',
            1 => |byte| matches!(byte, b' ' | b',' | b':' | b'{' | b'}' | b'[' | b']' | b'\t' | b'\n'),
            _ => return any..(any + self.below(6)).min(text.len()),
        };
        let begin = text[..any].iter().rposition(|byte| ends(*byte)).map_or(0, |at| at + 1);
        let end = text[any..].iter().position(|byte| ends(*byte)).map_or(text.len(), |at| any + at + 1);
        begin..end.min(text.len())
    }

    /// Damages the text once.
    fn damage(&mut self, text: &mut Vec<u8>) {
        let part = self.part(text);
        let at = self.below(text.len() + 1);
        match self.below(8) {
            0 => drop(text.drain(part)),
            1 => {
                let copy = text[part].to_vec();
                text.splice(at..at, copy);
            }
            2 | 3 => drop(text.splice(part, WORDS[self.below(WORDS.len())].bytes())),
            4 => drop(text.splice(at..at, WORDS[self.below(WORDS.len())].bytes())),
            5 => text.truncate(at),
            6 => drop(text.splice(at..at, WORDS[self.below(24)].repeat(self.below(300)).bytes())),
            _ => {
                if let Some(byte) = text.get_mut(at) {
                    *byte ^= 1 << self.below(8);
                }
            }
        }
    }
}

/// Writes the events, and reads them again.
fn again(path: &Path, format: Format, events: &[Event]) -> Vec<Event> {
    let mut sink = HistoryFileWriter::create(path).unwrap();
    for event in events {
        match format {
            Format::Edn => edn::write_event(&mut sink, event, KeyEncoding::Tagged).unwrap(),
            _ => jsonl::write_event(&mut sink, event).unwrap(),
        }
    }
    sink.finish().unwrap();
    read(path, format).unwrap().events
}

/// Reads a damaged history in every way. Returns whether anything could be read.
fn trial(rng: &mut Rng, directory: &Path) -> bool {
    let samples = [&SAMPLES.map(str::as_bytes)[..], &FORMS].concat();
    let mut text = samples[rng.below(samples.len())].to_vec();
    for _ in 0..=rng.below(4) {
        rng.damage(&mut text);
    }
    let path = directory.join(["h", "h.gz", "h.zst"][rng.below(8).saturating_sub(5)]);
    let mut sink = HistoryFileWriter::create(&path).unwrap();
    sink.write_all(&text).unwrap();
    sink.finish().unwrap();
    if path.extension().is_some() && rng.below(2) == 0 {
        let mut packed = fs::read(&path).unwrap();
        rng.damage(&mut packed);
        fs::write(&path, packed).unwrap();
    }
    let _ = read_with(&path, None, KeyEncoding::Plain);
    for format in [
        Format::Jsonl,
        Format::Edn,
        Format::Porcupine,
        Format::Jepsen,
        Format::Csv,
        Format::Plume,
        Format::Dbcop,
        Format::Cobra,
    ] {
        let _ = read(&path, format);
    }
    let Ok(recorded) = read_auto(&path) else { return false };
    let events = recorded.events;
    if let Err(error) = pair(&events) {
        assert!(recorded.lines.line(error.index()).is_some(), "{error} has no line");
    }
    assert_eq!(again(&directory.join("again.jsonl"), Format::Jsonl, &events), events);
    if events.is_sorted_by_key(|event| event.time) {
        assert_eq!(again(&directory.join("again.edn"), Format::Edn, &events), events);
    }
    !events.is_empty()
}

/// One trial for each seed from 0, until it is enough. Returns the number of trials, and how many could be
/// read.
fn trials(mut enough: impl FnMut(u64) -> bool) -> (u64, u64) {
    let directory = tempfile::tempdir().unwrap();
    let mut done = 0;
    let mut held = 0;
    while !enough(done) {
        let seed = done;
        let trial = std::panic::AssertUnwindSafe(|| trial(&mut Rng(seed), directory.path()));
        match std::panic::catch_unwind(trial) {
            Ok(read) => held += u64::from(read),
            Err(_) => panic!("the trial of seed {seed} failed"),
        }
        done += 1;
    }
    (done, held)
}

#[second_tier]
#[test]
fn damaged_files_are_errors_or_read_consistently() {
    let (done, held) = trials(|done| done == 1500);
    // If all files were rejected, only the first lines would be tested.
    assert!(held > done / 10 && held < done * 9 / 10, "{held} of {done} could be read");
}

#[test]
#[ignore = "takes three minutes"]
fn damaged_files_are_errors_or_read_consistently_soak() {
    let begun = Instant::now();
    let (done, held) = trials(|_| begun.elapsed() > Duration::from_secs(180));
    println!("{done} damaged histories, of which {held} could be read");
}
