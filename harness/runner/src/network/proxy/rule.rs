//! Traffic rules for directed links.

use std::time::Duration;

use thiserror::Error;

/// The maximum delay and jitter of a rule.
pub const MAX_DELAY: Duration = Duration::from_hours(1);

/// Whether a link forwards, blocks or rejects traffic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// Data is forwarded according to the rest of the rule.
    #[default]
    Pass,
    /// Nothing is read or written. Existing connections stay open, and new connections receive no response.
    /// Pending data is forwarded once the link is healed.
    Drop,
    /// All connections, old and new, are reset (TCP RST).
    Reject,
}

/// The traffic rule for a directed link. Defaults to [`Rule::pass`].
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Rule {
    /// Whether the link forwards, blocks or rejects traffic.
    pub mode: Mode,
    /// Whether new connections can still be established under [`Mode::Drop`], with only their data held.
    pub accepts_connections: bool,
    /// The delay added to every message.
    pub delay: Duration,
    /// An additional random delay per message, uniformly distributed between zero and this value. As in TCP,
    /// messages stay in order, so a late message delays the messages behind it.
    pub jitter: Duration,
    /// The probability that a message is lost.
    pub loss: f64,
    /// The probability that a message arrives twice in a row.
    pub duplicate: f64,
    /// The probability that a message is swapped with the next one. If none follows, it is sent after a short timeout.
    pub reorder: f64,
    /// The bandwidth limit in bytes per second, shared by all connections on the link.
    pub bandwidth: Option<u64>,
    /// How long a bandwidth-limited link initially stalls, measured from its first message.
    pub jam: Duration,
    /// A bit mask of message types to hold until a later rule clears this field. Each connection numbers the types from
    /// 0 in order of first appearance, and bit n selects type n.
    pub held_types: u16,
    /// The probability that a copy of a message is saved, to be delivered when a later rule clears this
    /// field. Each connection saves only a few copies.
    pub replay: f64,
    /// Whether a connection forwards only a random beginning of its next data, and is then reset.
    pub truncates: bool,
}

impl Rule {
    /// Returns a rule that forwards traffic unchanged.
    pub fn pass() -> Self {
        Self::default()
    }

    /// Returns a rule that blocks all traffic; see [`Mode::Drop`].
    pub fn drop() -> Self {
        Self { mode: Mode::Drop, ..Self::default() }
    }

    /// Returns a rule that resets all connections; see [`Mode::Reject`].
    pub fn reject() -> Self {
        Self { mode: Mode::Reject, ..Self::default() }
    }

    /// Whether bytes can be forwarded without a queue.
    pub(crate) fn is_plain(&self) -> bool {
        !self.shapes_messages() && self.bandwidth.is_none()
    }

    /// Whether the rule operates on individual messages, which requires splitting the stream.
    pub(crate) fn shapes_messages(&self) -> bool {
        self.loss > 0.0
            || self.duplicate > 0.0
            || self.reorder > 0.0
            || self.keeps_messages()
            || !self.delay.is_zero()
            || !self.jitter.is_zero()
    }

    /// Whether messages may be held until the rule is lifted.
    pub(crate) fn keeps_messages(&self) -> bool {
        self.held_types != 0 || self.replay > 0.0
    }

    /// Checks that probabilities are between 0 and 1, delays at most [`MAX_DELAY`], and the bandwidth at least one byte
    /// per second.
    ///
    /// # Errors
    /// Fails if a field is out of range.
    pub fn check(&self) -> Result<(), RuleError> {
        let probabilities = [
            ("loss", self.loss),
            ("duplicate", self.duplicate),
            ("reorder", self.reorder),
            ("replay", self.replay),
        ];
        for (field, value) in probabilities {
            if !(0.0..=1.0).contains(&value) {
                return Err(RuleError::Probability { field, value });
            }
        }
        for (field, value) in [("delay", self.delay), ("jitter", self.jitter), ("jam", self.jam)] {
            if value > MAX_DELAY {
                return Err(RuleError::Delay { field, value });
            }
        }
        match self.bandwidth {
            Some(0) => Err(RuleError::Bandwidth),
            _ => Ok(()),
        }
    }
}

/// A field of a rule is out of range.
#[derive(Clone, Debug, Error, PartialEq)]
pub enum RuleError {
    /// A probability is out of range.
    #[error("{field}: expected a probability from 0 to 1, found {value}")]
    Probability {
        /// The name of the invalid [`Rule`] field.
        field: &'static str,
        /// The value that is out of range.
        value: f64,
    },
    /// A delay is too long.
    #[error("{field}: expected at most {MAX_DELAY:?}, found {value:?}")]
    Delay {
        /// The name of the invalid [`Rule`] field.
        field: &'static str,
        /// The value that is out of range.
        value: Duration,
    },
    /// The bandwidth is zero.
    #[error("bandwidth: expected at least 1 byte per second, found 0; use the drop mode to cut a link")]
    Bandwidth,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_field() {
        let field = |rule: Rule| rule.check().unwrap_err().to_string();
        assert!(field(Rule { loss: 1.5, ..Rule::pass() }).starts_with("loss"));
        assert!(field(Rule { duplicate: f64::NAN, ..Rule::pass() }).starts_with("duplicate"));
        assert!(field(Rule { reorder: -0.1, ..Rule::pass() }).starts_with("reorder"));
        assert!(field(Rule { delay: Duration::MAX, ..Rule::pass() }).starts_with("delay"));
        assert!(field(Rule { jitter: Duration::MAX, ..Rule::pass() }).starts_with("jitter"));
        assert!(field(Rule { replay: 2.0, ..Rule::pass() }).starts_with("replay"));
        assert!(field(Rule { jam: Duration::MAX, ..Rule::pass() }).starts_with("jam"));
        assert!(field(Rule { bandwidth: Some(0), ..Rule::pass() }).starts_with("bandwidth"));
        assert_eq!(Rule { loss: 1.0, bandwidth: Some(1), ..Rule::drop() }.check(), Ok(()));
    }
}
