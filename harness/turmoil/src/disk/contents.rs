//! The bytes of a file.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

const PAGE_BYTES: usize = 4096;

/// Holes take no memory, and clones share their pages, so a sync does not copy the file.
#[derive(Clone, Default)]
pub(crate) struct Contents {
    length: u64,
    /// All bytes beyond `length` are zero.
    pages: BTreeMap<u64, Arc<[u8; PAGE_BYTES]>>,
}

impl Contents {
    pub(crate) fn length(&self) -> u64 {
        self.length
    }

    /// Returns the number of bytes read, which is less than the buffer's length only at the end of the file.
    pub(crate) fn read(&self, buffer: &mut [u8], offset: u64) -> usize {
        let count = self.length.saturating_sub(offset).min(buffer.len() as u64) as usize;
        for (page, in_page, in_buffer) in pieces(offset, count) {
            match self.pages.get(&page) {
                Some(page) => buffer[in_buffer].copy_from_slice(&page[in_page]),
                None => buffer[in_buffer].fill(0),
            }
        }
        count
    }

    pub(crate) fn write(&mut self, bytes: &[u8], offset: u64) {
        for (page, in_page, in_bytes) in pieces(offset, bytes.len()) {
            self.length = self.length.max(offset + in_bytes.end as u64);
            let page = self.pages.entry(page).or_insert_with(|| Arc::new([0; PAGE_BYTES]));
            Arc::make_mut(page)[in_page].copy_from_slice(&bytes[in_bytes]);
        }
    }

    pub(crate) fn set_length(&mut self, length: u64) {
        let (last, end) = position(length);
        self.pages.retain(|page, _| *page <= last);
        if let Some(page) = self.pages.get_mut(&last) {
            Arc::make_mut(page)[end..].fill(0);
        }
        self.length = length;
    }
}

/// The page that contains an offset, and the offset within that page.
fn position(offset: u64) -> (u64, usize) {
    (offset / PAGE_BYTES as u64, (offset % PAGE_BYTES as u64) as usize)
}

/// Splits a transfer at page boundaries into the page, the range within it and the range within the transfer.
fn pieces(offset: u64, count: usize) -> impl Iterator<Item = (u64, Range<usize>, Range<usize>)> {
    let mut done = 0;
    std::iter::from_fn(move || {
        let (page, start) = position(offset + done as u64);
        let size = (PAGE_BYTES - start).min(count - done);
        done += size;
        (size > 0).then(|| (page, start..start + size, done - size..done))
    })
}
