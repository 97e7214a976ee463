//! The address space of a process; see `proc_pid_maps(5)`.

use std::ops::Range;
use std::{fs, io};

/// One line of a process's `maps` file.
#[derive(Debug)]
pub struct Mapping {
    /// The addresses that are mapped.
    pub addresses: Range<u64>,
    /// Whether the mapping has the `r` permission.
    pub is_readable: bool,
    /// Whether the mapping has the `w` permission.
    pub is_writable: bool,
    /// Whether the mapping has the `x` permission.
    pub is_executable: bool,
    /// Whether writes to the mapping are visible to other processes.
    pub is_shared: bool,
    /// The mapping's offset in the backing file.
    pub offset: u64,
    /// The backing file's device, such as `fe:00`.
    pub device: String,
    /// The backing file's inode, or 0 for private anonymous memory.
    pub inode: u64,
    /// The backing file's path, a name such as `[stack]`, or an empty string.
    pub path: String,
}

impl Mapping {
    /// Returns the memory mappings of the process that a thread belongs to.
    ///
    /// # Errors
    /// Fails if the thread has exited or belongs to another user.
    pub fn for_process(pid: i32) -> io::Result<Vec<Self>> {
        let maps = fs::read(format!("/proc/{pid}/maps"))?;
        Ok(String::from_utf8_lossy(&maps).lines().filter_map(Self::parse).collect())
    }

    /// The first of these addresses whose memory is locked.
    pub(crate) fn first_locked(pid: i32, addresses: &Range<u64>) -> Option<u64> {
        Self::first_with_flags(pid, addresses, |flags| flags.contains(" lo "))
    }

    /// Whether this mapping was made through a read-only descriptor. The kernel then clears its shared flag, although `maps`
    /// still shows it.
    pub(crate) fn has_read_only_descriptor(&self, pid: i32) -> bool {
        Self::first_with_flags(pid, &self.addresses, |flags| !flags.contains(" sh ")).is_some()
    }

    /// The first of these addresses whose `VmFlags` match. The deterministic engine shows none.
    fn first_with_flags(pid: i32, addresses: &Range<u64>, matches: impl Fn(&str) -> bool) -> Option<u64> {
        let details = fs::read(format!("/proc/{pid}/smaps")).ok()?;
        let mut start = None;
        for line in String::from_utf8_lossy(&details).lines() {
            if let Some(mapping) = Self::parse(line) {
                start = mapping.offsets_at(addresses).map(|_| mapping.addresses.start.max(addresses.start));
            } else if start.is_some() && line.strip_prefix("VmFlags:").is_some_and(&matches) {
                return start;
            }
        }
        None
    }

    /// The offsets in its file that are mapped at these addresses. `None` if it has none of them.
    pub(crate) fn offsets_at(&self, addresses: &Range<u64>) -> Option<Range<u64>> {
        let from = addresses.start.max(self.addresses.start);
        let to = addresses.end.min(self.addresses.end);
        if from >= to {
            return None;
        }
        let offset_of = |address: u64| self.offset + (address - self.addresses.start);
        Some(offset_of(from)..offset_of(to))
    }

    fn parse(line: &str) -> Option<Self> {
        let hex = |digits| u64::from_str_radix(digits, 16).ok();
        let mut fields = line.splitn(6, ' ');
        let (start, end) = fields.next()?.split_once('-')?;
        let permissions = fields.next()?;
        Some(Self {
            addresses: hex(start)?..hex(end)?,
            is_readable: permissions.contains('r'),
            is_writable: permissions.contains('w'),
            is_executable: permissions.contains('x'),
            is_shared: permissions.contains('s'),
            offset: hex(fields.next()?)?,
            device: fields.next()?.to_owned(),
            inode: fields.next()?.parse().ok()?,
            path: fields.next().unwrap_or_default().trim_start().to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_become_offsets_in_the_mapped_file() {
        let mapping = Mapping::parse("7000-a000 rw-s 00002000 fe:00 41 /data/with a space").unwrap();
        assert_eq!(mapping.offsets_at(&(0x8000..0x20000)), Some(0x3000..0x5000));
        assert_eq!(mapping.offsets_at(&(0xa000..0xb000)), None);
    }
}
