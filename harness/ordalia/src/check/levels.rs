//! Isolation level names, including Elle's names for unsupported levels.

use crate::Error;
use ordalia_checker::transactions::Level;

use super::unsupported::UnsupportedLevel;

/// The levels that are not supported, with a supported one that implies them, and one that they imply.
const UNSUPPORTED: [(&[&str], &str, &str); 7] = [
    (
        &["monotonic-view", "pl-2l", "monotonic-snapshot-read", "pl-msr"],
        "snapshot-isolation",
        "read-committed",
    ),
    (
        &["consistent-view", "pl-2+", "forward-consistent-view", "pl-fcv"],
        "snapshot-isolation",
        "read-committed",
    ),
    (&["causal-cerone", "update-atomic"], "strong-session-snapshot-isolation", "read-atomic"),
    (&["parallel-snapshot-isolation", "prefix"], "strong-session-snapshot-isolation", "read-atomic"),
    (&["update-serializable", "pl-3u"], "serializable", "read-committed"),
    (&["view-serializable", "1sr"], "serializable", "read-committed"),
    (&["session-serializable", "linearizable", "sequential"], "strict-serializable", "read-committed"),
];

fn folded(name: &str) -> String {
    name.trim_start_matches(':').to_ascii_lowercase().replace(['_', ' '], "-")
}

/// The level with this name, in any letter case.
///
/// # Errors
/// Fails with [`UnsupportedLevel`] for a level of the literature that cannot be checked, and as wrong usage for any other name.
pub fn named(name: &str) -> Result<Level, Error> {
    let folded = folded(name);
    let level = name.parse().or_else(|_| folded.parse());
    level.map_err(|expected| match UNSUPPORTED.iter().find(|(names, ..)| names.contains(&folded.as_str())) {
        Some((_, stronger, weaker)) => UnsupportedLevel::level(format!(
            "isolation level {name} is not supported; it holds if --level {stronger} is valid, and is \
             violated if --level {weaker} is invalid"
        )),
        None => Error::usage(format!("--level: {expected}, found {name:?}")),
    })
}

/// The level that implies all of these. `origin` says where they were found.
///
/// # Errors
/// Fails with [`UnsupportedLevel`] if one of them cannot be checked, or if none implies all others.
pub fn strongest(names: &[String], origin: &str) -> Result<Level, Error> {
    let unsupported =
        |why| UnsupportedLevel::level(format!("{origin} specifies {}: {why}", names.join(", ")));
    let levels = names.iter().map(|name| named(name).map_err(|why| unsupported(why.to_string())));
    let levels: Vec<Level> = levels.collect::<Result<_, _>>()?;
    let strongest = levels.iter().find(|level| levels.iter().all(|other| level.implies(*other)));
    strongest
        .copied()
        .ok_or_else(|| unsupported("none implies the others; check each with --level".to_owned()))
}

/// The supported level that the name of a test has among its words; `None` if it has none, or several.
pub fn named_in(text: &str) -> Option<&'static str> {
    let mut words = format!("-{}-", folded(text).replace(|letter: char| !letter.is_alphanumeric(), "-"));
    let mut names: Vec<&str> = Level::NAMES.into_iter().chain(["strong-serializable"]).collect();
    // The name of a level can be the end of a longer one.
    names.sort_by_key(|name| std::cmp::Reverse(name.len()));
    names.retain(|name| {
        let rest = words.replace(&format!("-{name}-"), "--");
        std::mem::replace(&mut words, rest) != words
    });
    if names.len() == 1 { Some(names[0]) } else { None }
}
