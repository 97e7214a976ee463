//! What `check` prints and draws must be true, and clear without other knowledge.

use crate::transactions::Case;

#[test]
fn a_return_before_its_call_is_shown() {
    let case = Case::new("process,f,value,call,return\n0,write,1,10,20\n1,read,1,30,4");
    case.expect("check h", 255, "found a return at 4 and a call at 30");
}

#[test]
fn an_unknown_verdict_offers_no_level_that_cannot_help() {
    let unsupported = Case::serial("0 ok [:w :x 1]; 1 ok [:incr :x 1]; 2 ok [:r :x 2]");
    assert!(!unsupported.expect("check h", 2, "incr").contains("--level"));
    let completions =
        Case::new("{:process 0 :type :ok :value [[:w 1 1]]}\n{:process 1 :type :ok :value [[:r 1 1]]}");
    let said = completions.expect("check h --level strict-serializable", 2, "unknown: strict-serializable");
    assert!(!said.contains("--level"), "{said}");
}

#[test]
fn an_unknown_verdict_names_the_most_common_error() {
    for operation in [":f :txn :value [[:r 1 nil]]", ":f :write :value 1"] {
        let failed = |error| {
            format!(
                "{{:process 0 :type :invoke {operation}}}\n{{:process 0 :type :fail {operation} :error :{error}}}\n"
            )
        };
        Case::new(&["busy", "not-supported", "not-supported"].map(failed).concat()).expect(
            "check h",
            2,
            "the most common error (2 of 3 operations) is not-supported",
        );
    }
}

#[test]
fn the_operations_that_the_headline_leaves_out_are_explained() {
    let case = Case::new("f,value,call,return,type\nwrite,1,1,2,ok\nwrite,2,3,4,fail\nread,1,5,6,ok\n");
    assert!(
        case.expect("check h", 0, "register, 2 operations").contains("the verdict is based on the 2 that")
    );
    assert!(
        !Case::of_operations("0 write 1 1; 0 read null 1")
            .expect("check h", 0, "2 ok")
            .contains("is based on the")
    );
}

#[test]
fn a_file_without_times_shows_none() {
    let case = Case::of_operations("0 write 1 1; 0 write 2 2; 1 read null 1");
    let said = case.expect("check h --html timeline", 1, "1 event before this read began");
    case.expect("check h --checker linearizable,sequential --html p", 1, "invalid");
    let set = Case::of_operations("0 add 1 1; 1 read null [1]; 1 read null []");
    set.expect("check h --checker set-full --html p", 1, "invalid");
    for text in [said, case.read("timeline"), case.read("p"), set.read("p")] {
        for measurement in ["0.000000 s", "1 ns", "p50", "Latency"] {
            assert!(!text.contains(measurement), "{measurement}");
        }
    }
}

#[test]
fn hints_are_on_the_pages() {
    let case = Case::of_operations(r#"0 write 4 4; 1 read null "4""#);
    case.expect("check h --html p", 1, "--coerce");
    assert!(case.read("p").contains("valid with --coerce"));
    let case = Case::of_operations("0 enqueue 1 1; 1 dequeue null 1; 1 drain null [1]");
    case.expect("check h --html p", 1, "hint");
    assert!(case.read("p").contains("valid with --checker total-queue-at-least-once"));
}

#[test]
fn a_wrong_poll_is_drawn_with_its_result() {
    let case = Case::of_operations(
        r#"0 send [["send","a",1]] [["send","a",[0,1]]]; 1 poll [["poll"]] [["poll",{"a":[[0,1],[1,7]]}]]"#,
    );
    case.expect("check h --html p", 1, "garbage-read");
    assert!(case.read("p").contains("[[poll (a: [[0 1] [1 7]])]]"));
}
