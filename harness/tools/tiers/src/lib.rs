//! Attributes that put a test into the second tier, or into the nightly run.
//!
//! | attribute | tier | run by |
//! |---|---|---|
//! | none | first | `cargo test` |
//! | [`second_tier`] or [`needs`] | second | `.ci/second-tier`; `cargo test` reports the test as ignored |
//! | [`nightly`] | nightly | `.ci/nightly tests` |
//! | `#[ignore = "…"]` | none | the command in the reason; soak tests need a release build |

use std::env;
use std::path::Path;
use std::process::{Command, ExitCode};

use libtest_mimic::{Arguments, Trial};
pub use ordalia_tiers_macros::{needs, needs_variable, nightly, second_tier};

/// Runs named tests of the first tier in a test program that has `harness = false`, such as a program that is also its own
/// node. The program gets the command line of an ordinary test program, which nextest needs to list the tests.
pub fn run_tests(tests: &[(&str, fn())]) -> ExitCode {
    let mut trials = Vec::new();
    for &(name, test) in tests {
        trials.push(Trial::test(name, move || {
            test();
            Ok(())
        }));
    }
    let arguments = Arguments { test_threads: Some(1), ..Arguments::from_args() };
    libtest_mimic::run(&arguments, trials).exit_code()
}

/// Checks that this machine meets the requirements of a test, which are separated by spaces.
///
/// | requirement | what must exist |
/// |---|---|
/// | `python3` | a program in `PATH`, or in an `sbin` beside a directory of `PATH` |
/// | `/usr/share/java/server.jar` | a file |
/// | `root` | the user root, or `sudo` without a password |
/// | `namespaces` | the permission to create user, network and PID namespaces |
///
/// # Panics
/// Panics if a requirement is not met. The message names each such requirement and its remedy.
#[track_caller]
pub fn require(requirements: &str) {
    let mut problems = Vec::new();
    for requirement in requirements.split_whitespace() {
        if !is_met(requirement) {
            problems.push(format!("this test needs {requirement}; {}", remedy(requirement)));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

fn is_met(requirement: &str) -> bool {
    match requirement {
        "namespaces" => succeeds("unshare -Urnpf --mount-proc true"),
        "root" => succeeds(r#"[ "$(id -u)" = 0 ] || sudo -n true"#),
        file if file.starts_with('/') => Path::new(file).exists(),
        program => is_installed(program),
    }
}

fn remedy(requirement: &str) -> &'static str {
    match requirement {
        "namespaces" => "run the test where `unshare -Urn true` succeeds, such as in a privileged container",
        "root" => "run the test as root, or as a user with `sudo` without a password",
        _ => "install it with the command `.ci/install`",
    }
}

fn succeeds(script: &str) -> bool {
    let output = Command::new("/bin/sh").args(["-c", script]).output();
    output.is_ok_and(|output| output.status.success())
}

fn is_installed(program: &str) -> bool {
    let path = env::var_os("PATH").unwrap_or_default();
    env::split_paths(&path)
        .any(|bin| bin.join(program).is_file() || bin.with_file_name("sbin").join(program).is_file())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn installed_programs_and_existing_files_are_accepted() {
        require("sh /proc");
    }

    #[test]
    #[should_panic(expected = "needs no-such-program; install it with the command `.ci/install`")]
    fn a_missing_program_is_named_with_the_command_that_installs_it() {
        require("sh no-such-program");
    }

    #[test]
    #[should_panic(expected = "needs /no/such/file")]
    fn a_missing_file_is_named() {
        require("/no/such/file");
    }
}
