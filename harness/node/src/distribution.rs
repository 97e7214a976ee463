//! The distributions from which the simulator samples target options.

use crate::{DeclaredOption, OptionInfo};

/// The distribution from which the simulator samples an option. About half of all seeds keep the default,
/// which need not be in the distribution. No value may weaken the target's guarantees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OptionDistribution {
    /// One of these values, chosen uniformly.
    OneOf(&'static [&'static str]),
    /// A uniformly distributed integer between the two bounds.
    Uniform(u64, u64),
    /// A log-uniformly distributed integer between the two bounds: each power of two is equally likely.
    LogUniform(u64, u64),
}

/// The maximum ratio between a range's bounds. In a wider range, values at one end would almost never be
/// sampled.
const WIDEST_UNIFORM: u64 = 1_000;
const WIDEST_LOG: u64 = 1_000_000;

impl OptionInfo {
    /// Checks that the option accepts every value that can be sampled.
    ///
    /// # Errors
    /// Fails if the option rejects one of the values, or if there are none. The message describes what was
    /// expected.
    pub fn check_distribution(&self) -> Result<(), OptionDistributionError> {
        match self.distribution.and_then(|draw| self.why_not(draw)) {
            Some(why) => Err(OptionDistributionError { option: self.name, why }),
            None => Ok(()),
        }
    }

    /// Returns the reason why `draw` is not valid for this option, or `None` if it is valid.
    fn why_not(&self, draw: OptionDistribution) -> Option<String> {
        let (min, max, widest) = match draw {
            OptionDistribution::OneOf([]) => {
                return Some("expected at least one value to sample, found none".to_owned());
            }
            OptionDistribution::OneOf(values) => {
                let wrong = values.iter().find(|value| !self.takes(value))?;
                return Some(format!("{wrong:?} can be sampled, but is not a valid value for this option"));
            }
            OptionDistribution::Uniform(min, max) => (min, max, WIDEST_UNIFORM),
            OptionDistribution::LogUniform(min, max) => (min, max, WIDEST_LOG),
        };
        let range = format!("the range from {min} to {max}");
        if !self.values.is_empty() {
            return Some(format!("expected to sample from {}, found {range}", self.values.join(", ")));
        }
        match draw {
            _ if min >= max => Some(format!("{range} is empty")),
            OptionDistribution::LogUniform(0, _) => {
                Some(format!("{range} cannot be logarithmic, because it starts at 0"))
            }
            _ if max / min.max(1) > widest => Some(format!("{range} is too wide to sample from")),
            _ => None,
        }
    }

    /// Whether the value has the right form.
    fn takes(&self, value: &str) -> bool {
        if DeclaredOption::from(*self).takes_number() {
            value.parse::<u64>().is_ok()
        } else {
            self.values.is_empty() || self.values.contains(&value)
        }
    }
}

/// An option's [`OptionDistribution`] is inconsistent with the option's declaration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("option {option}: {why}")]
pub struct OptionDistributionError {
    /// The option's name.
    pub option: &'static str,
    /// A description of the inconsistency.
    pub why: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    const NUMBER: &[&str] = &[];

    fn refused(values: &'static [&'static str], draw: OptionDistribution) -> String {
        let option =
            OptionInfo { values, distribution: Some(draw), ..OptionInfo::new("pace", "7", "how fast") };
        option.check_distribution().err().map(|error| error.to_string()).unwrap_or_default()
    }

    #[test]
    fn what_can_be_drawn_is_accepted() {
        assert_eq!(OptionInfo::new("pace", "7", "how fast").check_distribution(), Ok(()));
        for draw in [
            OptionDistribution::OneOf(&["1", "9"]),
            OptionDistribution::Uniform(0, 9),
            OptionDistribution::LogUniform(1, 1_000_000),
        ] {
            assert_eq!(refused(NUMBER, draw), "");
        }
        assert_eq!(refused(&["slow", "fast"], OptionDistribution::OneOf(&["fast"])), "");
    }

    #[test]
    fn what_cannot_be_drawn_is_refused_in_words() {
        for (values, draw, why) in [
            (NUMBER, OptionDistribution::OneOf(&[]), "expected at least one value"),
            (
                NUMBER,
                OptionDistribution::OneOf(&["fast"]),
                "\"fast\" can be sampled, but is not a valid value",
            ),
            (
                &["slow"],
                OptionDistribution::OneOf(&["fast"]),
                "\"fast\" can be sampled, but is not a valid value",
            ),
            (
                &["slow"],
                OptionDistribution::Uniform(1, 9),
                "expected to sample from slow, found the range from 1 to 9",
            ),
            (NUMBER, OptionDistribution::Uniform(9, 9), "the range from 9 to 9 is empty"),
            (NUMBER, OptionDistribution::LogUniform(9, 1), "the range from 9 to 1 is empty"),
            (NUMBER, OptionDistribution::Uniform(1, 9_999), "too wide"),
            (NUMBER, OptionDistribution::LogUniform(1, u64::MAX), "too wide"),
            (NUMBER, OptionDistribution::LogUniform(0, 9), "starts at 0"),
        ] {
            let refused = refused(values, draw);
            assert!(refused.starts_with("option pace: ") && refused.contains(why), "{draw:?}: {refused}");
        }
    }
}
