//! Arguments that a model or a checker would drop.

use crate::transactions::Case;

#[test]
fn the_names_of_locks_are_used_or_refused() {
    let case = Case::of_operations("1 acquire 0 true; 2 acquire 7 7; 1 release 0 null; 2 release 7 7");
    let as_keys = "--map key=acquire.argument,key=release.argument";
    case.expect("check h --model mutex", 254, as_keys);
    case.expect(&format!("check h --model mutex {as_keys}"), 0, "2 keys");
    case.expect("check h --model mutex --map key=acquire.argument", 254, "one release has no key");
    case.expect("check h --model mutex --ignore acquire.argument,release.argument", 1, "invalid");
}

#[test]
fn one_name_is_one_lock() {
    let acquire = |process| format!(r#"{process} acquire "a" "a""#);
    Case::of_operations(&format!("{}; {}", acquire(1), acquire(2))).expect("check h", 1, "invalid");
}

#[test]
fn a_dropped_argument_is_not_blamed_on_the_system() {
    for (operations, flags, f) in [
        (r#"1 acquire "a" 5; 2 acquire "b" 6"#, "--model fenced-lock", "acquire"),
        (r#"1 acquire "a" 5; 2 acquire "b" 1"#, "--model lease", "acquire"),
        (r#"1 elect "a" [1,"n1"]; 2 elect "b" [1,"n2"]"#, "--model leader", "elect"),
        (r#"0 write 1 1; 0 write 2 2; 0 read {"as_of":1} 1"#, "", "read"),
        ("0 add 1 1; 0 contains 2 [1,false]", "--model set", "contains"),
        (r#"0 generate "a" 1; 0 generate "b" 1"#, "--checker unique-ids", "generate"),
        (r#"0 add 1 1; 0 read "a" 1; 0 read "b" 0"#, "--checker counter", "read"),
    ] {
        let case = Case::of_operations(operations);
        case.expect(&format!("check h {flags}"), 254, &format!("--ignore {f}.argument"));
        case.expect(&format!("check h {flags} --ignore {f}.argument"), 1, "invalid");
    }
}

#[test]
fn a_table_without_values_does_not_pass() {
    Case::new("f,call,return\nwrite,1,2\nread,3,4\n").expect("check h", 2, "--map value=NAME");
}

#[test]
fn a_table_keeps_the_arguments_of_its_rows() {
    let reads = "f,input,output,call,return\nwrite,1,,1,2\nread,x,1,3,4\nread,y,,5,6\n";
    Case::new(reads).expect("check h", 254, "--ignore read.argument");
    let writes = "f,arg,value,result,call,return\nwrite,x,1,2,1,2\n";
    Case::new(writes).expect("check h", 254, "--map key=arg");
}
