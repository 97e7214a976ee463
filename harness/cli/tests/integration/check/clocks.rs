//! Operations whose times are equal.

use crate::transactions::Case;

/// A table in which all operations begin and end at the same time.
fn in_one_tick(rows: &str) -> Case {
    let rows = String::from_iter(rows.split("; ").map(|row| format!("{row},5,5\n")));
    Case::new(&format!("process,f,value,call,return\n{rows}"))
}

#[test]
fn a_coarse_clock_does_not_hide_a_stale_read() {
    for operations in [
        "0,write,1; 1,read,1; 0,write,2; 2,write,3; 1,read,@",
        "0,write,1; 1,write,3; 2,read,@",
        "0,txn,[[:w 0 1]]; 1,txn,[[:r 0 1] [:w 0 3]]; 2,txn,[[:r 0 @]]",
    ] {
        in_one_tick(&operations.replace('@', "1")).expect("check h", 2, "the clock is too coarse");
        in_one_tick(&operations.replace('@', "3")).expect("check h", 0, "valid");
        in_one_tick(&operations.replace('@', "9")).expect("check h", 1, "invalid");
    }
}

#[test]
fn operations_of_porcupine_that_touch_are_concurrent() {
    let history = |call: u64| {
        let put =
            r#"{"ClientId":0,"Input":{"Op":"put","Value":"a"},"Call":0,"Output":{"Value":""},"Return":10}"#;
        let get = put.replace(r#""put","Value":"a""#, r#""get","Value":"""#).replace(":10", ":20");
        Case::new(&format!("{put}\n{}\n", get.replace(r#""Call":0"#, &format!(r#""Call":{call}"#))))
    };
    history(10).expect("check h", 0, "valid");
    history(11).expect("check h", 1, "invalid");
}
