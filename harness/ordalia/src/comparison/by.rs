//! A setting that a comparison varies.

use std::fmt;
use std::str::FromStr;

use ordalia_store::metrics::curves::AxisValue;
use ordalia_store::plan::ValueError;

/// The maximum number of values of a setting.
const MAX_VALUES: usize = 100;

/// A setting with its values: `nodes=3,5,7` or `faults=none,kill,kill+partition`.
#[derive(Clone, Debug, PartialEq)]
pub struct VariedSetting {
    /// A test setting or a target option.
    pub setting: String,
    /// The distinct values. Numbers are in ascending order. Never empty.
    pub values: Vec<AxisValue>,
}

impl FromStr for VariedSetting {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, ValueError> {
        let (setting, values) = text.split_once('=').unwrap_or((text, ""));
        let texts = Vec::from_iter(values.split(',').map(str::trim));
        if texts.len() > MAX_VALUES || texts.contains(&"") {
            return Err(ValueError::Invalid(format!(
                "expected a setting with up to {MAX_VALUES} values, such as nodes=3,5,7 or faults=none,kill+partition"
            )));
        }
        let numbers = texts.iter().map(|text| text.parse().map(AxisValue::Number));
        let mut given: Vec<AxisValue> = numbers
            .collect::<Result<_, _>>()
            .unwrap_or_else(|_| texts.iter().map(|text| AxisValue::Text((*text).to_owned())).collect());
        given.sort_by(|one, other| one.number().unwrap_or(0.0).total_cmp(&other.number().unwrap_or(0.0)));
        let mut values = Vec::new();
        for value in given {
            if !values.contains(&value) {
                values.push(value);
            }
        }
        Ok(Self { setting: setting.to_owned(), values })
    }
}

impl fmt::Display for VariedSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let values: Vec<String> = self.values.iter().map(AxisValue::to_string).collect();
        write!(f, "{}={}", self.setting, values.join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_numbers_are_sorted() {
        let read = |text: &str| text.parse::<VariedSetting>().map(|by| by.to_string()).ok();
        assert_eq!(read("rate=100,0.5,20,100").unwrap(), "rate=0.5,20,100");
        assert_eq!(read("faults=none,kill+pause,none").unwrap(), "faults=none,kill+pause");
        assert_eq!([read("nodes"), read("nodes=3,")], [None, None]);
    }
}
