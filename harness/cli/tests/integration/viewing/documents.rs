//! Runs the commands in the documents.
//!
//! The `sh` blocks of a page are one script. Each command must succeed, unless its comment begins with `invalid` or
//! `keeps running`. Fixed ports are replaced by free ones.

use std::fs;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

use ordalia_tiers::{needs, second_tier};

use crate::support::{ROOT, expect_in, results};

const PRELUDE: &str = r#"set -ex
trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
export BROWSER=true HOME=$PWD PYTHONDONTWRITEBYTECODE=1
invalid() { "$@" && return 1; [ $? = 1 ]; }
keep() { "$@" > kept & until grep -q http: kept; do kill -0 $!; sleep 0.1; done; }
url() { grep "n$1$" kept | grep -o 'http://[0-9.:]*'; }
"#;

fn read(page: &str) -> String {
    fs::read_to_string(Path::new(ROOT).join(page)).unwrap()
}

fn commands(text: &str) -> impl Iterator<Item = &str> {
    text.split("```sh\n").skip(1).flat_map(|block| block.split("```").next().unwrap().lines())
}

/// Returns the directory in which the commands ran.
pub fn run_page(page: &str) -> TempDir {
    let line = |line: &str| match line.split_once(" # ").unwrap_or((line, "")) {
        (command, _) if command.starts_with("cargo ") => {
            assert!(read(".ci/run").contains(command.trim()), "only .ci/run can run {command}");
            String::new()
        }
        (command, about) if about.starts_with("invalid") => format!("invalid {command}\n"),
        (command, about) if about.starts_with("keeps running") => {
            format!("keep {command} --{}port 0\n", if command.contains("--http") { "http-" } else { "" })
        }
        _ => (1..=5).fold(format!("{line}\n"), |line, node| {
            line.replace(&format!("localhost:500{node}"), &format!("--fail --noproxy '*' $(url {node})"))
        }),
    };
    let directory = results();
    let script = commands(&read(page)).map(line).collect::<String>();
    for name in ["harness", "targets"] {
        std::os::unix::fs::symlink(Path::new(ROOT).join(name), directory.path().join(name)).unwrap()
    }
    let path = format!(
        "{}:{}",
        Path::new(env!("CARGO_BIN_EXE_ordalia")).parent().unwrap().display(),
        std::env::var("PATH").unwrap()
    );
    let output = Command::new("bash")
        .args(["-c", &format!("exec 2>&1\n{PRELUDE}{script}")])
        .env("PATH", path)
        .current_dir(&directory)
        .output()
        .unwrap();
    assert!(output.status.success(), "{page}: {}", String::from_utf8_lossy(&output.stdout));
    directory
}

#[needs("python3 curl")]
#[test]
fn the_commands_of_the_guide_do_what_it_says() {
    for page in fs::read_dir(format!("{ROOT}/harness/docs/guide")).unwrap() {
        drop(run_page(page.unwrap().path().to_str().unwrap()));
    }
}

#[needs("curl fc-list")]
#[test]
fn so_do_those_of_the_readme_and_the_other_introductions() {
    // PNG needs a font.
    for page in [
        "README.md",
        "harness/docs/how-to/interactive.md",
        "harness/docs/how-to/recipes.md",
        "harness/docs/how-to/migration.md",
        "harness/docs/how-to/scale-out.md",
        "harness/docs/reference/verdicts.md",
    ] {
        run_page(page);
    }
}

/// The other pages have measurements that take hours, and files of the reader.
#[second_tier]
#[test]
fn the_flags_on_all_other_pages_exist() {
    let entries =
        |directory| fs::read_dir(Path::new(ROOT).join(directory)).unwrap().map(|entry| entry.unwrap().path());
    let pages = entries("harness/docs").chain(
        entries("targets").chain(entries("targets/algorithms/src")).map(|target| target.join("README.md")),
    );
    for text in pages.filter_map(|page| fs::read_to_string(page).ok()).map(|text| text.replace("\\\n", "")) {
        for command in commands(&text)
            .filter_map(|line| line.strip_prefix("ordalia ")?.split(['#', '>', '|', '&']).next())
            .filter(|line| !line.contains(".toml") && !line.contains('$'))
        {
            expect_in(Path::new(ROOT), &format!("{command} --help"), 0, "Examples:");
        }
    }
}

#[second_tier]
#[test]
fn the_reference_is_that_of_the_program() {
    let reference = expect_in(Path::new(ROOT), "manual markdown", 0, "");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(format!("{ROOT}/harness/docs/reference/commands.md"), &reference).unwrap();
    }
    assert!(reference == read("harness/docs/reference/commands.md"), "UPDATE_GOLDEN=1 writes it again");
    for help in reference.split("\n### ").skip(1) {
        assert!(help.contains("Examples:"), "{help}");
    }
    assert!(!reference.contains("--reads <"));
    assert_eq!(
        expect_in(Path::new(ROOT), "run raft-kv --help", 0, "Options of raft-kv")
            .matches("--reads <")
            .count(),
        1
    );
    for wrong in ["raft-vk", "--faults kil", "--bug stale-raed", "-w regster", "--reads locl"] {
        expect_in(Path::new(ROOT), &format!("run {wrong}"), 254, "did you mean");
    }
    expect_in(Path::new(ROOT), "run raft-kv --raeds local", 254, "'--reads'");
}
