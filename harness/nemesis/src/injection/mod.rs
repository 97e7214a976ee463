//! Code shared by the injectors of all engines: which faults they support, how faults combine, and what they report.

pub(crate) mod evidence;
pub(crate) mod injector;
pub(crate) mod link_state;
pub(crate) mod outcome;
pub(crate) mod removed_members;
pub(crate) mod shaper;
