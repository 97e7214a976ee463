//! The environment variables of the guests.
//!
//! A run depends on each byte of its environment, and variables may be secrets. So the guests get only a few common ones, whose
//! values are stored with the run, and those that the target file mentions, whose values are not.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{env, fs};

/// The common variables, besides those whose names end like [`COMMON_ENDINGS`].
const COMMON_NAMES: [&str; 7] =
    ["HOME", "LANG", "LC_ALL", "TZ", "VIRTUAL_ENV", "CONDA_PREFIX", "PYENV_VERSION"];
const COMMON_ENDINGS: [&str; 3] = ["PATH", "_HOME", "_ROOT"];

/// The variables that describe the user's shell, or that the engine sets. They are never passed.
const SHELL_NAMES: [&str; 7] = ["_", "OLDPWD", "PWD", "SHELL", "SHLVL", "TERM", "TMPDIR"];

/// The variables of this process that are valid Unicode.
fn variables() -> impl Iterator<Item = (String, String)> {
    env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()))
}

fn is_common(name: &str) -> bool {
    COMMON_NAMES.contains(&name) || COMMON_ENDINGS.iter().any(|ending| name.ends_with(ending))
}

/// The variables that every guest gets.
pub(super) fn common() -> BTreeMap<String, String> {
    variables().filter(|(name, _)| is_common(name)).collect()
}

/// The variables whose names occur in a text or a binary file.
pub(super) fn mentioned_in(text: &[u8]) -> BTreeMap<String, String> {
    variables().filter(|(name, _)| !SHELL_NAMES.contains(&name.as_str()) && has_word(text, name)).collect()
}

fn has_word(text: &[u8], word: &str) -> bool {
    let is_in_word = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_';
    memchr::memmem::find_iter(text, word).any(|start| {
        !text[..start].last().is_some_and(is_in_word) && !text.get(start + word.len()).is_some_and(is_in_word)
    })
}

/// The names of the variables that the guests did not get, although one of the user's own `files` mentions them. Those are the
/// files below one of the `directories`, because runtimes and system libraries mention many variables that no test needs.
pub(super) fn withheld<'a>(
    files: impl Iterator<Item = &'a PathBuf>,
    directories: &[&Path],
    passed: &BTreeMap<String, String>,
) -> Vec<String> {
    let runner = env::current_exe().unwrap_or_default();
    let mut names = BTreeSet::new();
    for file in files
        .filter(|file| **file != runner && directories.iter().any(|directory| file.starts_with(directory)))
    {
        let mentioned = mentioned_in(&fs::read(file).unwrap_or_default());
        names.extend(mentioned.into_keys().filter(|name| !passed.contains_key(name)));
    }
    Vec::from_iter(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_counts_only_as_a_whole_word() {
        assert!(has_word(b"token = { env = 'TOKEN' }", "TOKEN"));
        assert!(!has_word(b"$MY_TOKEN $TOKENS", "TOKEN"));
    }
}
