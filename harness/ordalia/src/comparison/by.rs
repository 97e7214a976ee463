//! The setting that a comparison varies.

use std::fmt;
use std::str::FromStr;

use ordalia_store::plan::ValueError;

/// The maximum number of values of a setting.
const MAX_VALUES: usize = 100;

/// A setting with its values: `nodes=3,5,7`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VariedSetting {
    /// A numeric test setting or target option.
    pub setting: String,
    /// The values in ascending order. Never empty.
    pub values: Vec<u64>,
}

impl FromStr for VariedSetting {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, ValueError> {
        let wrong = || {
            ValueError::Invalid(format!(
                "expected a setting with up to {MAX_VALUES} whole numbers, such as nodes=3,5,7"
            ))
        };
        let (setting, values) = text.split_once('=').ok_or_else(wrong)?;
        let values = values.split(',').map(|value| value.trim().parse().map_err(|_| wrong()));
        let mut values: Vec<u64> = values.collect::<Result<_, _>>()?;
        values.sort_unstable();
        values.dedup();
        (values.len() <= MAX_VALUES).then(|| Self { setting: setting.to_owned(), values }).ok_or_else(wrong)
    }
}

impl fmt::Display for VariedSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let values: Vec<String> = self.values.iter().map(u64::to_string).collect();
        write!(f, "{}={}", self.setting, values.join(","))
    }
}
