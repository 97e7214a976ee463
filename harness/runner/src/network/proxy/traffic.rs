//! Logs the traffic delivered in one direction of a link. The report for a deterministic run renders its
//! message arrows from this log.

use std::sync::Mutex;
use std::time::Duration;

use ordalia_history::nanos;
use ordalia_history::verdict::text::{many, shorten};
use ordalia_node::NodeId;
use ordalia_store::record::ForwardedData;

use crate::lock;

/// The longest text of a message, in characters.
const MAX_TEXT: usize = 200;

#[derive(Debug)]
pub(crate) struct TrafficLog {
    from: NodeId,
    to: NodeId,
    entries: Mutex<Vec<ForwardedData>>,
}

impl TrafficLog {
    pub fn new(from: NodeId, to: NodeId) -> Self {
        Self { from, to, entries: Mutex::default() }
    }

    /// Records bytes that are delivered now, after they have `waited` in the proxy. Unless they are a stream, each line is an entry.
    pub fn add(&self, bytes: &[u8], waited: Duration, is_stream: bool) {
        let mut texts = Vec::new();
        if is_stream {
            texts.push(many(bytes.len(), "byte"));
        } else {
            for line in String::from_utf8_lossy(bytes).lines() {
                texts.push(shorten(line, MAX_TEXT));
            }
        }

        let delivered_ns = ordalia_host::monotonic_ns();
        let taken_ns = delivered_ns.saturating_sub(nanos(waited));
        let mut entries = lock(&self.entries);
        for text in texts {
            entries.push(ForwardedData { from: self.from, to: self.to, taken_ns, delivered_ns, text });
        }
    }

    pub fn take(&self) -> Vec<ForwardedData> {
        std::mem::take(&mut lock(&self.entries))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn recorded(bytes: &[u8], is_stream: bool) -> Vec<ForwardedData> {
        let log = TrafficLog::new(NodeId::new(1), NodeId::new(2));
        log.add(bytes, Duration::from_millis(3), is_stream);
        log.take()
    }

    #[test]
    fn each_line_is_a_message_with_its_time_in_the_proxy() {
        let entries = recorded(b"vote\nappend\n", false);
        assert_eq!(Vec::from_iter(entries.iter().map(|entry| entry.text.as_str())), ["vote", "append"]);
        assert_eq!(entries[0].delivered_ns - entries[0].taken_ns, 3_000_000);
    }

    #[test]
    fn only_the_length_of_a_stream_is_kept() {
        assert_eq!(recorded(b"a\nb", true)[0].text, "3 bytes");
    }
}
