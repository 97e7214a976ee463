//! The axes of a figure.

use ordalia_history::verdict::MetricUnit;

use crate::quantiles::round_step;

/// An axis is logarithmic if its greatest value is this many times its least.
const WIDE: f64 = 30.0;

/// Maps values to the range from 0 to 1.
pub(crate) struct Axis {
    pub title: String,
    /// The values with a label, in ascending order.
    pub ticks: Vec<(f64, String)>,
    /// Whether the values are only the positions of unordered categories.
    pub is_categorical: bool,
    is_logarithmic: bool,
    low: f64,
    high: f64,
}

/// The least and the greatest value.
fn ends(values: impl Iterator<Item = f64> + Clone) -> (f64, f64) {
    (values.clone().reduce(f64::min).unwrap_or(0.0), values.reduce(f64::max).unwrap_or(1.0))
}

impl Axis {
    /// An axis with exactly these ticks, and a margin at both ends.
    pub fn at(title: &str, ticks: Vec<(f64, String)>) -> Self {
        let (least, greatest) = ends(ticks.iter().map(|tick| tick.0));
        let is_logarithmic = least > 0.0 && greatest >= WIDE * least;
        let [low, high] = [least, greatest].map(|value| if is_logarithmic { value.ln() } else { value });
        let margin = if high > low { (high - low) * 0.05 } else { 1.0 };
        Self {
            title: title.to_owned(),
            ticks,
            is_categorical: false,
            is_logarithmic,
            low: low - margin,
            high: high + margin,
        }
    }

    /// An axis with the categories at 0, 1, 2 and so on.
    pub fn categories(title: &str, labels: impl Iterator<Item = String>) -> Self {
        let ticks = Vec::from_iter((0..).map(f64::from).zip(labels));
        Self { is_categorical: true, low: -0.5, high: ticks.len() as f64 - 0.5, ..Self::at(title, ticks) }
    }

    /// An axis with round ticks that includes these values. A linear one begins at 0, unless it shows fractions near 100 %.
    pub fn around(title: &str, values: impl Iterator<Item = f64> + Clone, unit: MetricUnit) -> Self {
        let (least, greatest) = ends(values.filter(|value| value.is_finite()));
        let is_logarithmic = least > 0.0 && greatest >= WIDE * least && unit != MetricUnit::Fraction;
        let values = if is_logarithmic {
            Vec::from_iter(
                (least.log10().floor() as i32..=greatest.log10().ceil() as i32)
                    .map(|power| 10_f64.powi(power)),
            )
        } else {
            let (from, to) = match unit {
                MetricUnit::Fraction if least > 0.5 && greatest <= 1.0 => (least.min(0.99), 1.0),
                _ => (least.min(0.0), if greatest > 0.0 { greatest } else { 1.0 }),
            };
            let step = round_step((to - from) / 5.0);
            // The tolerance keeps a rounding error from adding a tick.
            let steps = (from / step + 1e-9).floor() as i64..=(to / step - 1e-9).ceil() as i64;
            Vec::from_iter(steps.map(|count| count as f64 * step))
        };
        let (low, high) = ends(values.iter().map(|value| if is_logarithmic { value.ln() } else { *value }));
        let margin = (high - low) * 0.03;
        Self {
            title: if is_logarithmic { format!("{title} (log scale)") } else { title.to_owned() },
            ticks: values.into_iter().map(|value| (value, tick_text(value, unit))).collect(),
            is_categorical: false,
            is_logarithmic,
            low: low - margin,
            high: high + margin,
        }
    }

    /// The position of a value, from 0 to 1.
    pub fn position(&self, value: f64) -> f64 {
        let value = if self.is_logarithmic { value.ln() } else { value };
        ((value - self.low) / (self.high - self.low)).clamp(0.0, 1.0)
    }
}

/// Formats a round value without trailing zeros.
fn tick_text(value: f64, unit: MetricUnit) -> String {
    if value == 0.0 {
        return "0".to_owned();
    }
    let text = unit.text(value);
    let (number, suffix) =
        text.split_at(text.find(|c: char| !(c.is_ascii_digit() || ".,-".contains(c))).unwrap_or(text.len()));
    if number.contains('.') {
        format!("{}{suffix}", number.trim_end_matches('0').trim_end_matches('.'))
    } else {
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn labels(values: &[f64], unit: MetricUnit) -> String {
        let ticks = Axis::around("", values.iter().copied(), unit).ticks;
        Vec::from_iter(ticks.into_iter().map(|tick| tick.1)).join(", ")
    }

    #[test]
    fn ticks_are_round_and_include_the_values() {
        assert_eq!(labels(&[0.962, 0.99], MetricUnit::Fraction), "96 %, 97 %, 98 %, 99 %, 100 %");
        assert_eq!(labels(&[2.0, 900.0], MetricUnit::Milliseconds), "1 ms, 10 ms, 100 ms, 1 s");
        assert_eq!(labels(&[0.0, 7.0], MetricUnit::Count), "0, 2, 4, 6, 8");
    }
}
