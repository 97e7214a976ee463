//! The three verdicts.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_json::Value;

/// A verdict. Verdicts form a lattice and are combined by taking the greatest, so an unknown verdict never
/// masks an invalid one and is never treated as valid.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Verdict {
    /// The property holds in this history.
    #[default]
    Valid,
    /// The checker could not decide, or the history provides too little evidence.
    Unknown,
    /// The property is violated.
    Invalid,
}

impl Verdict {
    /// Returns the exit status: 0 for valid, 2 for unknown and 1 for invalid, as in Jepsen.
    pub fn exit_status(self) -> u8 {
        match self {
            Verdict::Valid => 0,
            Verdict::Invalid => 1,
            Verdict::Unknown => 2,
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Verdict::Valid => "valid",
            Verdict::Unknown => "unknown",
            Verdict::Invalid => "invalid",
        })
    }
}

/// A verdict is `true`, `false` or `"unknown"` in JSON.
impl Serialize for Verdict {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Verdict::Valid => serializer.serialize_bool(true),
            Verdict::Invalid => serializer.serialize_bool(false),
            Verdict::Unknown => serializer.serialize_str("unknown"),
        }
    }
}

impl<'de> Deserialize<'de> for Verdict {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match Value::deserialize(deserializer)? {
            Value::Bool(true) => Ok(Verdict::Valid),
            Value::Bool(false) => Ok(Verdict::Invalid),
            Value::String(text) if text == "unknown" => Ok(Verdict::Unknown),
            other => Err(de::Error::custom(format!("expected true, false or \"unknown\", found {other}"))),
        }
    }
}

#[cfg(test)]
impl schemars::JsonSchema for Verdict {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Verdict".into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        schemars::json_schema!({"description": "True means valid, and false means invalid.", "enum": [true, false, "unknown"]})
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_worst_verdict_counts() {
        let worst = [Verdict::Unknown, Verdict::Invalid, Verdict::Valid].into_iter().max();
        assert_eq!(worst, Some(Verdict::Invalid));
        assert_eq!(Verdict::Unknown.max(Verdict::Valid), Verdict::Unknown);
    }

    #[test]
    fn only_valid_has_exit_status_0() {
        let statuses = [Verdict::Valid, Verdict::Invalid, Verdict::Unknown].map(Verdict::exit_status);
        assert_eq!(statuses, [0, 1, 2]);
    }

    #[test]
    fn verdicts_roundtrip() {
        for (verdict, text) in
            [(Verdict::Valid, "true"), (Verdict::Invalid, "false"), (Verdict::Unknown, "\"unknown\"")]
        {
            assert_eq!(serde_json::to_string(&verdict).unwrap(), text);
            assert_eq!(serde_json::from_str::<Verdict>(text).unwrap(), verdict);
        }
        assert!(serde_json::from_str::<Verdict>("null").is_err());
    }
}
