//! What a program adds to the reports of its runs.

use crate::section::Section;

/// What a program adds to the report of a run.
#[derive(Debug, Default)]
pub struct Reporter<'a> {
    /// The additional sections of the page. A section is drawn only if the run has data for it.
    pub sections: &'a [Section],
    /// What each checker and invariant demands, by its name.
    pub promises: std::collections::BTreeMap<&'a str, &'a str>,
    /// What can be done with a finding: a verb, and the command.
    pub commands: Vec<(&'a str, String)>,
}
