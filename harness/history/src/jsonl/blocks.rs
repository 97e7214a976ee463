//! Splits a text into blocks of whole lines.

use std::io::{BufRead, Read};

use memchr::memrchr;

use crate::source::MAX_FORM_BYTES;

/// The approximate size of a block. It has some thousand events, so passing it to another thread costs almost
/// nothing.
pub(super) const BLOCK_BYTES: usize = 1 << 20;

/// Why the text cannot be split further.
#[derive(Debug)]
pub(super) enum SplitError {
    /// The input cannot be read.
    Io(std::io::Error),
    /// The next line is longer than any event.
    TooLong,
}

/// Splits a text into blocks.
pub(super) struct Blocks<R> {
    input: R,
    /// The beginning of a line whose end is not read yet.
    begun: Vec<u8>,
    failed: Option<SplitError>,
}

impl<R: BufRead> Blocks<R> {
    pub(super) fn new(input: R) -> Self {
        Self { input, begun: Vec::new(), failed: None }
    }

    /// The next block. It consists of whole lines, except that the last block ends where the text ends.
    ///
    /// After a read error, the whole lines before it are returned first.
    pub(super) fn next(&mut self) -> Result<Option<Vec<u8>>, SplitError> {
        let mut block = std::mem::take(&mut self.begun);
        while self.failed.is_none() {
            let known = block.len();
            let wanted = BLOCK_BYTES.saturating_sub(known).max(BLOCK_BYTES / 4);
            if let Err(error) = self.input.by_ref().take(wanted as u64).read_to_end(&mut block) {
                self.failed = Some(SplitError::Io(error));
            } else if block.len() - known < wanted {
                // The end of the text.
                return Ok(Some(block).filter(|block| !block.is_empty()));
            }
            let newline = memrchr(b'\n', &block[known..]).map(|at| known + at);
            let unfinished = block.len() - newline.map_or(0, |at| at + 1);
            if unfinished > MAX_FORM_BYTES {
                self.failed.get_or_insert(SplitError::TooLong);
            }
            if let Some(newline) = newline {
                self.begun = block.split_off(newline + 1);
                return Ok(Some(block));
            }
        }
        self.failed.take().map_or(Ok(None), Err)
    }
}
