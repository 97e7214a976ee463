//! A correct history is never invalid because of a guess, without a hint that names the right flag.

use crate::transactions::Case;

#[test]
fn a_set_is_recognised_by_any_of_its_operations() {
    for operations in ["0 add 3 3; 1 read null [3]; 1 contains 4 [4,false]", "0 remove 3 3; 1 read null []"] {
        let case = Case::of_operations(operations);
        case.expect("check h --certificate c", 0, "using the set model");
        case.expect("history verify h c", 0, "verified");
    }
}

#[test]
fn another_property_that_holds_is_named_unless_the_user_has_chosen() {
    let redelivery = "0 enqueue 1 1; 0 enqueue 2 2; 1 dequeue null 1; 1 dequeue null 1";
    for (operations, guess, flag) in [
        ("0 acquire null 5; 1 acquire null 9; 1 release 9 9", "--model fenced-lock", "--model lease"),
        (r#"0 write "a" 3; 1 cas [3,"b"] 17"#, "--model cas-register", "--model revision-register"),
        (
            format!("{redelivery}; 1 drain null [2]").as_str(),
            "--checker total-queue",
            "--checker total-queue-at-least-once",
        ),
    ] {
        let case = Case::of_operations(operations);
        case.expect("check h", 1, &format!("hint: valid with {flag},"));
        case.expect(&format!("check h {flag}"), 0, "valid");
        assert!(!case.expect(&format!("check h {guess}"), 1, "invalid").contains("hint"));
    }
    let lost = Case::of_operations(&format!("{redelivery}; 1 drain null []"));
    assert!(!lost.expect("check h", 1, "invalid").contains("hint"));
    Case::of_operations(redelivery).expect("check h", 254, "--checker total-queue-at-least-once");
}

#[test]
fn reads_of_values_with_revisions_leave_the_model_open() {
    for writes in
        [r#"0 write "a" 3; 1 cas [3,"b"] 17"#, r#"0 write "a" {"revision":3}; 1 write "b" {"revision":17}"#]
    {
        let case = Case::of_operations(&format!(r#"{writes}; 0 read null ["b",17]"#));
        case.expect("check h", 2, "revision-register");
        case.expect("check h --model revision-register", 0, "valid");
    }
}

#[test]
fn a_field_that_may_order_the_commits_gets_a_hint() {
    for field in ["commit", "commit_ts", "commitSeq", "commit_lsn", "committed_at"] {
        let case = Case::new(&format!(
            "start,end,{field},ops\n1,5,10,[[:w 1 1]]\n1,5,20,[[:w 1 2]]\n6,7,30,[[:r 1 1]]\n"
        ));
        case.expect("check h", 0, &format!("use --map commit={field}"));
        case.expect(&format!("check h --map commit={field}"), 1, "invalid");
    }
}
