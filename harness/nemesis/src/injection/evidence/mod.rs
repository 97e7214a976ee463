//! The evidence that injectors record about a fault.

pub(crate) mod process;
