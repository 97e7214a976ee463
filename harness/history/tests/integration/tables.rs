//! CSV as spreadsheets, editors and logging programs save it.

use ordalia_history::{ImportOptions, LoadedHistory, ReadError};
use serde_json::json;

const TABLE: &str = "process,f,key,value,call,return\n0,write,x,a b,10,20\n1,read,x,a b,30,40\n";

pub fn read_with(text: &str, options: &ImportOptions) -> Result<LoadedHistory, ReadError> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    options.read(file.path())
}

pub fn read(text: &str) -> Result<LoadedHistory, ReadError> {
    read_with(text, &ImportOptions::default())
}

#[test]
fn the_layout_of_a_table_does_not_change_its_events() {
    let quoted = TABLE.lines().map(|line| format!("\"{}\"\r\n", line.replace(',', "\",\""))).collect();
    for text in [
        TABLE.replace('\n', "\r\n"),
        TABLE.replace('\n', "\r"),
        TABLE.replace('\n', ",\n"),
        TABLE.replace('\n', "\n \n,,,,,\n\n"),
        TABLE.replace(',', "\t"),
        TABLE.replace(',', ", "),
        TABLE.replace(",write,x,a b", ", write, x, a b"),
        TABLE.replace("20\n", "20\nprocess,f,key,value,call,return\n"),
        TABLE.trim_end().to_owned(),
        format!("sep=;\r\n{}", TABLE.replace(',', ";")),
        format!("Nightly test,,,,,\n,,,,,\n{TABLE}"),
        format!("\n{TABLE}"),
        format!("# exported, at noon\n{TABLE}"),
        TABLE.replace(',', ";").replace("0\n", "0,0\n"),
        quoted,
    ] {
        assert_eq!(read(&text).unwrap().events, read(TABLE).unwrap().events, "{text:?}");
    }
}

#[test]
fn a_row_is_known_by_the_line_on_which_it_begins() {
    let text = "Title\nprocess,type,f,value\n\n0,invoke,write,\"a\n\nb\"\n,,,\n0,ok,write,1\n";
    for text in [text.to_owned(), text.replace('\n', "\r\n")] {
        let history = read(&text).unwrap();
        assert_eq!([0, 1].map(|index| history.lines.line(index)), [Some(4), Some(8)], "{text:?}");
        assert_eq!(history.notices, ["skipped 1 line above the header"]);
    }
    assert_eq!(read(text).unwrap().events[0].value, json!("a\n\nb"));
}

#[test]
fn an_open_quote_does_not_hide_the_later_rows() {
    let error = read("f,call,return,error\nwrite,1,2,\nwrite,3,4,\"timeout\nread,5,6,\n").unwrap_err();
    assert!(error.to_string().contains(":3: expected \" to close the cell"), "{error}");
}

#[test]
fn a_row_has_a_limit() {
    let error = read(&format!("{TABLE}0,write,x,\"{}", "x\n".repeat(17 << 20))).unwrap_err();
    assert!(error.exceeds_limit() && error.to_string().contains(":4: expected a row of at most"), "{error}");
}

#[test]
fn capitals_do_not_change_the_outcome_of_a_cas() {
    let table = |word: &str| format!("f,value,result,call,return\ncas,[1 2],{word},1,2\n");
    for word in ["False", "FALSE"] {
        assert_eq!(read(&table(word)).unwrap().events, read(&table("false")).unwrap().events);
    }
}

#[test]
fn two_stray_quotes_do_not_hide_the_rows_between_them() {
    let table = |last: &str| format!("f,call,return,error\nwrite,1,2,\"slow\nread,3,4,\nread,5,6,{last}\n");
    let error = read(&table("\"fast")).unwrap_err();
    assert!(error.to_string().contains(":2: expected the end of a cell"), "{error}");
    assert_eq!(read(&table("\"\"quoted\"\"\"")).unwrap().events.len(), 2);
}

#[test]
fn times_that_may_have_a_thousands_separator_are_refused() {
    let table = |first: &str| format!("f;value;call;return\nwrite;1;{first}\nread;1;1.300;1.400\n");
    assert!(read(&table("900;950")).unwrap_err().to_string().contains("thousands separator"));
    assert_eq!(read(&table("0.900;1")).unwrap().events.len(), 4);
}

#[test]
fn the_name_of_a_lock_is_not_dropped() {
    let error = read("process,f,name,call,return\n1,acquire,A,1,2\n2,acquire,B,3,4\n").unwrap_err();
    assert!(error.to_string().contains("--map key=name"), "{error}");
}
