//! ZooKeeper's encoding: integers in network byte order, and length-prefixed byte strings.
//!
//! The formats come from `zookeeper.jute` in the ZooKeeper source tree. All lengths in received messages are
//! validated.

use thiserror::Error;

/// A message does not have the expected format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("a ZooKeeper message is too long or truncated")]
pub struct MalformedMessage;

/// Encodes a message.
#[derive(Debug, Default)]
pub struct Writer(Vec<u8>);

impl Writer {
    /// Writes a 32-bit integer.
    pub fn int(&mut self, value: i32) -> &mut Self {
        self.0.extend_from_slice(&value.to_be_bytes());
        self
    }

    /// Writes a 64-bit integer.
    pub fn long(&mut self, value: i64) -> &mut Self {
        self.0.extend_from_slice(&value.to_be_bytes());
        self
    }

    /// Writes a boolean as one byte.
    pub fn flag(&mut self, value: bool) -> &mut Self {
        self.0.push(u8::from(value));
        self
    }

    /// Writes a list of strings.
    pub fn texts(&mut self, values: &[String]) -> &mut Self {
        self.int(i32::try_from(values.len()).unwrap_or(i32::MAX));
        for value in values {
            self.bytes(value.as_bytes());
        }
        self
    }

    /// Writes a length-prefixed byte string. Its length is not checked here, because the server rejects oversized
    /// messages.
    pub fn bytes(&mut self, value: &[u8]) -> &mut Self {
        self.int(i32::try_from(value.len()).unwrap_or(i32::MAX));
        self.0.extend_from_slice(value);
        self
    }

    /// Appends the content of another writer.
    pub fn append(&mut self, other: &Writer) {
        self.0.extend_from_slice(&other.0);
    }

    /// Returns the message with its length prefix.
    pub fn frame(&self) -> Vec<u8> {
        let mut frame = Writer::default();
        frame.bytes(&self.0);
        frame.0
    }
}

/// Decodes a message from the front of a byte slice.
#[derive(Debug)]
pub struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, length: usize) -> Result<&'a [u8], MalformedMessage> {
        let (taken, rest) = self.0.split_at_checked(length).ok_or(MalformedMessage)?;
        self.0 = rest;
        Ok(taken)
    }

    /// Reads a 32-bit integer.
    pub fn int(&mut self) -> Result<i32, MalformedMessage> {
        let bytes = self.take(4)?.try_into().map_err(|_| MalformedMessage)?;
        Ok(i32::from_be_bytes(bytes))
    }

    /// Reads a 64-bit integer.
    pub fn long(&mut self) -> Result<i64, MalformedMessage> {
        let bytes = self.take(8)?.try_into().map_err(|_| MalformedMessage)?;
        Ok(i64::from_be_bytes(bytes))
    }

    /// Reads a one-byte boolean.
    pub fn flag(&mut self) -> Result<bool, MalformedMessage> {
        match self.take(1)? {
            [byte] => Ok(*byte != 0),
            _ => Err(MalformedMessage),
        }
    }

    /// Reads a length-prefixed UTF-8 string.
    pub fn text(&mut self) -> Result<String, MalformedMessage> {
        String::from_utf8(self.bytes()?.to_vec()).map_err(|_| MalformedMessage)
    }

    /// Reads a list of strings. The count needs no upper bound: each string occupies at least four bytes, so an
    /// inflated count soon runs into the end of the message.
    pub fn texts(&mut self) -> Result<Vec<String>, MalformedMessage> {
        let count = self.int()?.max(0);
        (0..count).map(|_| self.text()).collect()
    }

    /// Reads a byte string. A null string is treated as empty.
    pub fn bytes(&mut self) -> Result<&'a [u8], MalformedMessage> {
        let length = self.int()?;
        if length == -1 {
            return Ok(&[]);
        }
        self.take(usize::try_from(length).map_err(|_| MalformedMessage)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_round_trip() {
        let mut writer = Writer::default();
        writer.int(-2).long(1 << 40).bytes("día".as_bytes()).flag(true);
        let frame = writer.frame();
        let mut reader = Reader(&frame);
        assert_eq!(reader.int(), Ok(i32::try_from(frame.len()).unwrap() - 4));
        assert_eq!((reader.int(), reader.long()), (Ok(-2), Ok(1 << 40)));
        assert_eq!((reader.bytes(), reader.0), (Ok("día".as_bytes()), &[1][..]));
    }

    #[test]
    fn list_length_is_validated() {
        let mut writer = Writer::default();
        writer.texts(&["a".to_owned(), "bc".to_owned()]).flag(true);
        let frame = writer.frame();
        let mut reader = Reader(&frame[4..]);
        assert_eq!(reader.texts(), Ok(vec!["a".to_owned(), "bc".to_owned()]));
        assert_eq!((reader.flag(), reader.flag()), (Ok(true), Err(MalformedMessage)));
        assert_eq!(Reader(&[0x7f, 0xff, 0xff, 0xff, 0, 0, 0, 0]).texts(), Err(MalformedMessage));
        assert_eq!(Reader(&[0, 0, 0, 1, 0xff]).text(), Err(MalformedMessage));
    }

    #[test]
    fn string_length_is_validated() {
        for invalid in [&[0, 0, 0, 9, 1][..], &[0xff, 0, 0, 0], &[0, 0], &[0x7f, 0xff, 0xff, 0xff]] {
            assert_eq!(Reader(invalid).bytes(), Err(MalformedMessage), "{invalid:?}");
        }
        assert_eq!(Reader(&[0xff; 4]).bytes(), Ok(&[][..]));
    }
}
