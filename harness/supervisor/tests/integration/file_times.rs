//! Files have the times of the node's clock.

use std::fs::{self, File};
use std::time::{Duration, SystemTime};

use ordalia_tiers::needs;

use crate::machine::Machine;

const DAY_S: i64 = 86_400;

/// How many days each of the printed times is ahead of the true time.
fn days_ahead(output: &str) -> Vec<i64> {
    let now_s = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs_f64();
    let days = |time: &str| ((time.parse::<f64>().unwrap() - now_s) / DAY_S as f64).round() as i64;
    output.split_whitespace().map(days).collect()
}

#[needs("python3")]
#[test]
fn each_way_to_ask_shows_the_wrong_time_of_a_new_file() {
    let machine = Machine::with_clock();
    machine.set_clock_ahead(DAY_S);
    let output = machine.python(
        "f = open('f', O_CREAT | O_WRONLY); symlink('f', 'link')
print(fstat(f).st_mtime, stat('link').st_ctime, lstat('link').st_mtime, stat(getcwd() + '/f').st_atime)
print(stat('data/f', dir_fd=open('..', O_RDONLY)).st_mtime, flush=True); system('stat -c %Y f')",
    );
    assert_eq!(days_ahead(&output), [1; 6]);
}

#[needs("python3")]
#[test]
fn a_file_keeps_its_wrong_time_after_the_fault() {
    let machine = Machine::with_clock();
    machine.set_clock_ahead(-DAY_S);
    fs::write(machine.path("f"), "").unwrap();
    machine.supervisor.end(0).unwrap();
    assert_eq!(days_ahead(&machine.python("print(stat('f').st_mtime)")), [-1]);
}

#[needs("python3")]
#[test]
fn a_time_from_before_the_fault_stays_right() {
    let machine = Machine::with_clock();
    let earlier = SystemTime::now() - Duration::from_secs(60);
    File::create(machine.path("f")).unwrap().set_modified(earlier).unwrap();
    machine.set_clock_ahead(DAY_S);
    assert_eq!(days_ahead(&machine.python("print(stat('f').st_mtime)")), [0]);
}

#[needs("python3")]
#[test]
fn a_time_that_the_node_has_set_is_not_shifted_again() {
    let machine = Machine::with_clock();
    machine.set_clock_ahead(DAY_S);
    let script = format!(
        "open('f', O_CREAT); yesterday = time.time() - {DAY_S}; utime('f', (yesterday, yesterday)); print(stat('f').st_mtime)"
    );
    assert_eq!(days_ahead(&machine.python(&script)), [0]);
}

#[needs("python3")]
#[test]
fn all_other_fields_are_those_of_the_kernel() {
    let machine = Machine::with_clock();
    let script = "s = stat('f'); print(s[:7], s.st_blksize, s.st_blocks, s.st_rdev, flush=True)
system('stat -c \"%d %i %f %h %u %g %s %b %o %t\" f')";
    machine.set_clock_ahead(DAY_S);
    fs::write(machine.path("f"), "text").unwrap();
    let unchanged = Machine::with_clock().python(&format!("chdir({:?}); {script}", machine.path("")));
    assert_eq!(machine.python(script), unchanged);
}
