//! Runs the commands in the documents.
//!
//! The `sh` blocks of a page are one script. Each command must succeed, unless its comment begins with `invalid` or
//! `keeps running`. Fixed ports are replaced by free ones. A block that follows `<!-- file: NAME -->` is written to that file, and one
//! that follows `<!-- append: NAME -->` is added to it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use ordalia_tiers::{needs, nightly, second_tier};

use crate::support::{ROOT, expect_in, results};

const PRELUDE: &str = r#"set -ex
trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
export BROWSER=true HOME=$PWD PYTHONPATH=$PWD/harness/python/src PYTHONDONTWRITEBYTECODE=1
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

/// The line of the script for a line of a block of commands.
fn script_line(line: &str) -> String {
    let (command, about) = line.split_once(" # ").unwrap_or((line, ""));
    if command.starts_with("cargo ") {
        assert!(read(".ci/run").contains(command.trim()), "only .ci/run can run {command}");
        return String::new();
    }
    // The repository's own gate takes a minute, and .ci/run already runs it.
    if let Some(arguments) = command.strip_prefix("ordalia ")
        && arguments.contains("results/baselines/")
    {
        assert!(read(".ci/run").contains(arguments), "only .ci/run can run {command}");
        return String::new();
    }
    if about.starts_with("invalid") {
        return format!("invalid {command}\n");
    }
    if about.starts_with("keeps running") {
        let flag = if command.contains("--http") { "--http-port" } else { "--port" };
        return format!("keep {command} {flag} 0\n");
    }
    let mut line = format!("{line}\n");
    for node in 1..=5 {
        line = line.replace(&format!("localhost:500{node}"), &format!("--fail --noproxy '*' $(url {node})"));
    }
    line
}

/// The script that writes the files of a page, and runs its commands.
fn script_of(page: &str) -> String {
    let mut script = String::new();
    let text = read(page);
    // The parts between the fences are prose and code in turn.
    let parts = Vec::from_iter(text.split("\n```"));
    for pair in parts.as_chunks::<2>().0 {
        let (language, code) = pair[1].split_once('\n').unwrap();
        let last_line = pair[0].trim_end().lines().last().unwrap_or_default();
        let marker = last_line.trim_end_matches(" -->");
        if let Some(name) = marker.strip_prefix("<!-- file: ") {
            script += &format!("cat > {name} <<'END'\n{code}\nEND\n");
        } else if let Some(name) = marker.strip_prefix("<!-- append: ") {
            script += &format!("cat >> {name} <<'END'\n\n{code}\nEND\n");
        } else if language == "sh" {
            script.extend(code.lines().map(script_line));
        }
    }
    script
}

/// All pages below a directory of the repository, in the order of their names.
fn pages_in(directory: &str) -> Vec<PathBuf> {
    let mut pages = Vec::new();
    for entry in fs::read_dir(Path::new(ROOT).join(directory)).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            pages.extend(pages_in(path.to_str().unwrap()));
        } else if path.extension().is_some_and(|extension| extension == "md") {
            pages.push(path);
        }
    }
    pages.sort();
    pages
}

/// Returns the directory in which the commands ran.
pub fn run_page(page: &str) -> TempDir {
    run_script(page, &script_of(page))
}

/// Each chapter goes on in the directory of the previous one.
fn run_tutorial(chapters: usize) {
    let mut script = String::new();
    for page in pages_in("harness/docs/tutorial").iter().take(chapters) {
        script += &script_of(page.to_str().unwrap());
    }
    run_script("the tutorial", &script);
}

fn run_script(page: &str, script: &str) -> TempDir {
    let directory = results();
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

#[needs("python3")]
#[test]
fn the_first_chapters_of_the_tutorial_do_what_they_say() {
    run_tutorial(3);
}

#[nightly]
#[test]
fn the_whole_tutorial_does_what_it_says() {
    run_tutorial(usize::MAX);
}

#[needs("python3 curl")]
#[test]
fn the_commands_of_the_guides_do_what_they_say() {
    for name in [
        "watch-a-run",
        "read-a-finding",
        "maelstrom-program",
        "choose-faults",
        "run-a-campaign",
        "gate-in-ci",
        "compare-algorithms",
    ] {
        run_page(&format!("harness/docs/how-to/{name}.md"));
    }
}

#[needs("python3")]
#[nightly]
#[test]
fn the_guide_for_an_embedded_engine_finds_its_missing_sync() {
    run_page("harness/docs/how-to/embedded-engine.md");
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
    for page in [pages_in("harness/docs"), pages_in("targets")].concat() {
        let text = fs::read_to_string(page).unwrap().replace("\\\n", "");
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
        expect_in(Path::new(ROOT), "run raft-kv --help", 0, "Options for raft-kv")
            .matches("--reads <")
            .count(),
        1
    );
    for wrong in ["raft-vk", "--faults kil", "--bug stale-raed", "-w regster", "--reads locl"] {
        expect_in(Path::new(ROOT), &format!("run {wrong}"), 254, "did you mean");
    }
    expect_in(Path::new(ROOT), "run raft-kv --raeds local", 254, "'--reads'");
}
