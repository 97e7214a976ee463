//! What the injectors of all engines share: which faults each supports, how faults add up, and what an injector reports.

pub(crate) mod absences;
pub(crate) mod evidence;
pub(crate) mod injector;
pub(crate) mod link_state;
pub(crate) mod outcome;
pub(crate) mod shaper;
