//! The sections that workloads add to the report of a run.

mod rounds;

use ordalia_report::Section;

/// All sections, in the order in which a report shows them.
pub static ALL: &[Section] = &[rounds::SECTION];
