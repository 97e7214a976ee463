//! An attribute for tests that need programs which may not be installed.
//!
//! A test cannot tell `cargo test` at run time that it was skipped: it can only pass or fail. So this is decided when the test
//! is compiled.

use std::env;
use std::path::Path;
use std::process::Command;

use proc_macro::TokenStream;

/// With this variable nothing is ignored, so a test fails if its program is missing. CI sets it.
const DEMAND: &str = "ORDALIA_DEMAND_REAL";

/// Marks a test as ignored unless the machine has all that the test needs: `#[needs("python3 curl")]`.
///
/// | word | what must exist |
/// |---|---|
/// | `python3` | a program in `PATH`, or in an `sbin` beside it |
/// | `/usr/share/java/server.jar` | a file |
/// | `$NAME` | an environment variable; this is never demanded |
/// | `root` | the user root, or `sudo` without a password |
/// | `namespaces` | the permission to create user, network and PID namespaces |
///
/// Cargo does not notice that a program was installed later. `ORDALIA_DEMAND_REAL=1 cargo test` compiles and runs all tests.
#[proc_macro_attribute]
pub fn needs(words: TokenStream, test: TokenStream) -> TokenStream {
    let words = words.to_string();
    let words = words.trim_matches('"').split_whitespace();
    let is_demanded = |word: &str| env::var_os(DEMAND).is_some() && !word.starts_with('$');
    let missing = Vec::from_iter(words.clone().filter(|word| !is_demanded(word) && !exists(word)));
    // Cargo compiles a crate again if a variable that it reads has changed.
    let variables = words.filter_map(|word| word.strip_prefix('$')).chain([DEMAND]);
    let mut code: String =
        variables.map(|name| format!("const _: Option<&str> = option_env!({name:?});")).collect();
    if !missing.is_empty() {
        code += &format!("#[ignore = {:?}]", format!("needs {}", missing.join(", ")));
    }
    code.parse::<TokenStream>().into_iter().chain([test]).collect()
}

fn exists(word: &str) -> bool {
    match word {
        "namespaces" => {
            let output = Command::new("unshare").args(["-Urnpf", "--mount-proc", "true"]).output();
            output.is_ok_and(|output| output.status.success())
        }
        "root" => {
            let output = Command::new("sh").args(["-c", r#"[ "$(id -u)" = 0 ] || sudo -n true"#]).output();
            output.is_ok_and(|output| output.status.success())
        }
        _ if word.starts_with('$') => env::var_os(&word[1..]).is_some(),
        _ if word.starts_with('/') => Path::new(word).exists(),
        _ => env::split_paths(&env::var_os("PATH").unwrap_or_default())
            .any(|bin| bin.join(word).is_file() || bin.with_file_name("sbin").join(word).is_file()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_files_and_variables_are_looked_for() {
        assert_eq!(["sh", "/proc", "$PATH"].map(exists), [true; 3]);
        assert_eq!(["no-such-program", "/no/such/file", "$NO_SUCH_VARIABLE"].map(exists), [false; 3]);
    }
}
