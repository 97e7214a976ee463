//! The fast way of drafts gives what the way of maps gives, wherever the pieces of a stream end.

use std::io::{BufReader, Read};
use std::path::Path;

use proptest::prelude::*;
use proptest::sample::select;

use crate::{Event, Format, ImportOptions, StreamItem};

/// The members of a record as EDN and as JSON. Each list has the usual ones more often.
const MEMBERS: [&[(&str, &str)]; 8] = [
    &[
        (":type :invoke", r#""type":"invoke""#),
        (":type :ok", r#""type": "ok""#),
        (":type :ok", r#""type":"ok""#),
        (":type :fail", r#""type":"fail""#),
        (":type\n:info", r#""type" :"info""#),
        (":type :return", r#""type":"return""#),
    ],
    &[
        (":f :read", r#""f":"read""#),
        (":f :write", r#""f":"write""#),
        (":f :Écrit", r#""f":"\u00c9crit""#),
        (":f \"cas\"", r#""f":"cas""#),
    ],
    &[
        (":process 0", r#""process":0"#),
        (":process 12", r#""process":12"#),
        (":process 7N", "\"process\":\n7"),
        (":process :nemesis", r#""process":"nemesis""#),
        (":process \"node:1\"", r#""process":"node:1""#),
    ],
    &[
        ("", ""),
        (":time 5", r#""time":5"#),
        (":time 1700000000000000000", r#""time":1700000000000000000"#),
        (":time 2.5", r#""time":2.5"#),
    ],
    // With an index and a time, JSON is of our own form, in which null and errors have other meanings.
    &[("", ""), (":index 3", ""), (":index nil", r#""index":null"#)],
    &[
        ("", ""),
        (":value nil", r#""value":null"#),
        (":value [1 [:a \"b\nc\"]]", r#""value":[1,["a","b"]]"#),
        (":value #jepsen.independent/tuple [1 -2]", r#""value":[{"t":1.5}]"#),
        (":value #_ 1 #{10} ; }\n", r#""value":-2"#),
    ],
    &[
        ("", ""),
        ("", ""),
        (":key nil", r#""key":null"#),
        (":key \"\\ud83d\\ude00\"", r#""key":"}""#),
        (":error false", r#""error":false"#),
        (":error [:a nil 1]", r#""error":["a",null,1]"#),
        (":node \"n1\" :intended 4", r#""node":"n1","intended":4"#),
        (":node 1", r#""node":1"#),
    ],
    &[
        ("", ""),
        ("", ""),
        ("", ""),
        (":z 1, :y [2]", r#""z":1,"y":[2]"#),
        (":z 1 :z 2", r#""z":1,"z":2"#),
        (":result 4", r#""result":4"#),
        (":table 1", r#""table":1"#),
        (":table 2", r#""table":2"#),
        (":f :again", r#""f":"again""#),
    ],
];

/// The same records as EDN and as JSON.
fn texts() -> impl Strategy<Value = [String; 2]> {
    let record = (MEMBERS.map(select).to_vec().prop_shuffle(), select(&["", "#jepsen.history.Op"][..]));
    prop::collection::vec(record, 1..4).prop_map(|records| {
        let mut edn = String::new();
        let mut json = String::new();
        for (members, tag) in records {
            let (of_edn, mut of_json): (Vec<_>, Vec<_>) = members.into_iter().unzip();
            of_json.retain(|member| !member.is_empty());
            edn += &format!("{tag}{{{}}}\n", of_edn.join(", "));
            json += &format!("{{{}}}\n", of_json.join(","));
        }
        [edn, json]
    })
}

/// All that is read, as text. The stream ends a piece at `cut`.
fn read(import: &ImportOptions, format: Format, text: &str, cut: usize) -> String {
    let (first, second) = text.as_bytes().split_at(cut.min(text.len()));
    match import.collect(format, BufReader::new(first.chain(second)), Path::new("")) {
        Ok(mut recorded) => {
            recorded.reading.idle.clear();
            format!("{recorded:?}")
        }
        Err(error) => error.to_string(),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(600))]

    #[test]
    fn drafts_are_read_like_maps(texts in texts(), cut in 0..200_usize) {
        // A word for an outcome rules out drafts.
        let with_maps = ImportOptions { renames: vec![("absent".to_owned(), "ok".to_owned())], ..ImportOptions::default() };
        for (format, text) in [Format::Edn, Format::Jsonl].into_iter().zip(texts) {
            prop_assert_eq!(read(&ImportOptions::default(), format, &text, cut), read(&with_maps, format, &text, 0), "{}", text);
        }
    }
}

#[test]
fn a_piece_of_a_stream_may_end_anywhere() {
    let edn = "; é\n[#_ x #a{:process 10, :type :invoke, :f :é, :value [\\newline \"\\ud83d\\ude00\" ##Inf -1.5]}\n#_{} {:process 10 :type :ok :f :é}]";
    let json = "[{\"process\":10,\"type\":\"invoke\",\"f\":\"é\",\n\"value\":[\"\\\"}\",true]},\n{\"process\":10,\"type\":\"ok\",\"op\":\"é\"}]";
    for (format, text) in [(Format::Edn, edn), (Format::Jsonl, json)] {
        let whole = read(&ImportOptions::default(), format, text, 0);
        assert!(whole.contains("index: 1"), "{whole}");
        for cut in 1..text.len() {
            assert_eq!(read(&ImportOptions::default(), format, text, cut), whole, "{cut}");
        }
    }
}

#[test]
fn a_stream_with_micro_operations_has_the_events_of_the_file() {
    let edn = "{:process 0, :type :invoke, :f :txn, :value [[:r 1 nil] [:append 1 2]], :x 1}\n{:process 0, :type :ok, :f :txn, :value [[:r 1 [1]] [:append 1 \"2\"]]}";
    let json = r#"{"index":0,"time":0,"process":0,"type":"ok","f":"step","value": [["w",1,2]],"table":1}
        {"index":1,"time":1,"process":0,"type":"ok","f":"step","value":[["r",1,null]],"table":2}"#;
    for (text, expected) in [(edn, 1), (json, 2)] {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text).unwrap();
        let mut events = Vec::new();
        let mut count = 0;
        let streamed = ImportOptions::default().stream(file.path(), &mut |streamed| {
            count += usize::from(matches!(streamed, StreamItem::MicroOps(..)));
            events.extend(match streamed {
                StreamItem::MicroOps(event, steps) => Some(Event { value: steps.to_value(), ..event }),
                StreamItem::Event(event) => Some(event),
                StreamItem::Txn(_) => None,
            });
            Ok(())
        });
        let read = ImportOptions::default().read(file.path()).unwrap();
        assert_eq!((events, count), (read.events, expected));
        assert_eq!(format!("{:?}", streamed.unwrap().reading), format!("{:?}", read.reading));
    }
}
