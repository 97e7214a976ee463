//! The functions of the vDSO that are replaced in each program.

use std::io;

use ordalia_supervisor::vdso_function;

use crate::tracer::sys::SharedPage;

/// The offsets of each replaced function in the vDSO and of its replacement in the shared page.
#[derive(Debug)]
pub(in crate::tracer) struct Vdso(pub Vec<(u64, u64)>);

impl Vdso {
    pub fn new() -> io::Result<Self> {
        let mut functions = Vec::new();
        for entry in SharedPage::ENTRIES {
            // Older kernels have no `getrandom` in their vDSO.
            functions.extend(vdso_function(entry.name)?.map(|offset| (offset, entry.offset)));
        }
        if functions.is_empty() {
            Err(io::Error::other("it has no known function"))
        } else {
            Ok(Self(functions))
        }
    }
}
