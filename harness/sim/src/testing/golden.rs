//! Golden scenarios: scripts with their expected output, one scenario per file.
//!
//! A line that begins with `>` is a command. The lines after it are its output. `UPDATE_GOLDEN=1 cargo test` writes the
//! current output. Review it before you commit it.

use std::path::{Path, PathBuf};

/// The text of a scenario in a directory of the crate under test.
///
/// # Panics
/// Panics if the file does not exist.
pub fn script(directory: &str, name: &str) -> String {
    read(&format!("{directory}/{name}.txt"))
}

/// The content of a file of the crate under test.
pub(super) fn read(file: &str) -> String {
    let path = manifest().join(file);
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Runs a scenario and compares its output with its file.
///
/// # Panics
/// Panics if the output differs from the file. The message says where.
pub fn check(directory: &str, name: &str, play: impl Fn(&str) -> String) {
    let expected = script(directory, name);
    let found = play(&expected);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(file(directory, name), &found).unwrap();
        return;
    }
    for (number, (expected, found)) in expected.lines().zip(found.lines()).enumerate() {
        assert_eq!(expected, found, "{name}.txt:{}", number + 1);
    }
    assert_eq!(expected, found, "{name}.txt has a different length");
}

/// Checks that every file of the directory is one of these scenarios.
///
/// # Panics
/// Panics if a file is not listed in `names`.
pub fn check_listed(directory: &str, names: &[&str]) {
    for file in std::fs::read_dir(manifest().join(directory)).unwrap() {
        let file = file.unwrap().file_name().into_string().unwrap();
        let name = file.strip_suffix(".txt");
        assert!(name.is_none_or(|name| names.contains(&name)), "{directory}/{file} is not listed");
    }
}

/// Passes each command of a script to a function, and adds the output after the command. Comments and blank lines are
/// kept.
pub fn transcript(script: &str, mut command: impl FnMut(&str) -> String) -> String {
    let mut transcript = String::new();
    for line in script.lines().filter(|line| line.is_empty() || line.starts_with(['>', '#'])) {
        transcript += line;
        transcript.push('\n');
        if let Some(words) = line.strip_prefix("> ") {
            transcript += &command(words);
        }
    }
    transcript
}

fn file(directory: &str, name: &str) -> PathBuf {
    manifest().join(directory).join(format!("{name}.txt"))
}

/// The directory of the crate whose tests run. Cargo sets it.
pub(super) fn manifest() -> &'static Path {
    static DIRECTORY: std::sync::LazyLock<PathBuf> = std::sync::LazyLock::new(|| {
        std::env::var_os("CARGO_MANIFEST_DIR").map_or_else(|| PathBuf::from("."), PathBuf::from)
    });
    &DIRECTORY
}

/// Defines a test for each golden scenario of a directory, and one that checks that all of its files are listed.
///
/// ```ignore
/// ordalia_sim::golden_scenarios! { "tests/scenarios", play; election figure_8 }
/// ```
#[macro_export]
macro_rules! golden_scenarios {
    ($directory:literal, $play:expr; $($name:ident)*) => {
        $(#[test]
        fn $name() {
            $crate::testing::golden::check($directory, stringify!($name), $play);
        })*

        #[test]
        fn every_scenario_is_listed() {
            $crate::testing::golden::check_listed($directory, &[$(stringify!($name)),*]);
        }
    };
}
