//! Branches: points in time at which a run continues with other random numbers.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// A point in time after which all random numbers come from another seed: latencies, losses, what survives a crash, and
/// the random numbers of the nodes. The run before it does not change.
///
/// As text it is `MICROSECONDS:SEED`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Branch {
    /// The time of the branch, in microseconds since the start of the load.
    pub at_us: u64,
    /// The seed of the later random numbers.
    pub seed: u64,
}

impl FromStr for Branch {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let numbers =
            text.split_once(':').and_then(|(at, seed)| Some((at.parse().ok()?, seed.parse().ok()?)));
        let (at_us, seed) = numbers.ok_or_else(|| {
            format!("expected microseconds of the load and a seed, such as 2500000:7, found {text:?}")
        })?;
        Ok(Self { at_us, seed })
    }
}

impl fmt::Display for Branch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.at_us, self.seed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_written_branch_is_read_again() {
        let branch = Branch { at_us: 2_500_000, seed: u64::MAX };
        assert_eq!(branch.to_string().parse(), Ok(branch));
        for wrong in ["", "7", "2.5s:7", "-1:7", "1:2:3"] {
            assert!(wrong.parse::<Branch>().is_err(), "{wrong}");
        }
    }
}
