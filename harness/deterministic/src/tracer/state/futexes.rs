//! The threads that wait on futexes.

use ordalia_supervisor::Mapping;

const PAGE_BYTES: u64 = 4096;

/// A thread that waits on a futex. It has been woken when it is no longer in the list.
#[derive(Clone, Copy, Debug)]
pub(in crate::tracer) struct Waiter {
    pub tid: i32,
    pub futex: Futex,
    /// The value that the futex had.
    pub value: u32,
    pub bits: u32,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::tracer) struct Futex {
    pub pid: i32,
    pub address: u64,
    /// Whether other processes may use it too.
    pub is_shared: bool,
}

impl Futex {
    pub fn is_same_as(self, other: Self) -> bool {
        if self.pid == other.pid && self.address == other.address {
            return true;
        }
        // Reading the mappings is slow, so the cheap conditions come first.
        let may_be =
            self.is_shared && other.is_shared && self.address % PAGE_BYTES == other.address % PAGE_BYTES;
        may_be && self.place_in_file().is_some_and(|place| Some(place) == other.place_in_file())
    }

    /// The device, the inode and the offset of a futex in shared memory. It may be mapped at different addresses.
    fn place_in_file(self) -> Option<(String, u64, u64)> {
        let mappings = Mapping::for_process(self.pid).ok()?;
        let mapping = mappings
            .into_iter()
            .find(|mapping| mapping.is_shared && mapping.addresses.contains(&self.address))?;
        Some((mapping.device, mapping.inode, mapping.offset + self.address - mapping.addresses.start))
    }
}
