//! The message for an unknown name.

/// The maximum length of a name for which a similar one is searched. The search takes quadratic time.
const LONGEST_NAME: usize = 64;

/// Builds the error message for an unknown name, suggesting a similar name and listing the known ones.
pub fn unknown<'a>(what: &str, name: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    let known: Vec<&str> = known.into_iter().collect();
    if known.is_empty() {
        return format!("unknown {what} {name:?}; none are available");
    }
    let listed = known.join(", ");
    match most_similar(name, &known) {
        Some(near) => format!("unknown {what} {name:?}; did you mean {near:?}? (known: {listed})"),
        None => format!("unknown {what} {name:?}; known: {listed}"),
    }
}

/// Returns the most similar known name, if it is similar enough to suggest.
pub fn most_similar<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    if name.is_empty() || name.len() > LONGEST_NAME {
        return None;
    }
    let distance = |known: &str| strsim::damerau_levenshtein(name, known);
    let near = known.iter().copied().min_by_key(|known| distance(known))?;
    let allowed = (near.chars().count() / 3).max(1);
    let begun = near.starts_with(name) || name.starts_with(near);
    (distance(near) <= allowed || begun).then_some(near)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_similar_name_is_suggested() {
        assert!(unknown("fault", "partitoin", ["kill", "partition"]).contains("did you mean \"partition\"?"));
        let far = unknown("fault", "fire", ["kill", "partition"]);
        assert_eq!(far, "unknown fault \"fire\"; known: kill, partition");
        assert!(unknown("bug of echo", "x", []).ends_with("none are available"));
    }
}
