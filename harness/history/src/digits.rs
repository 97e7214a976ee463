//! Reads numbers without changing them.

use serde_json::{Number, Value};

/// The maximum number of digits guaranteed to fit in 64 bits.
const MAX_DIGITS: usize = 19;

/// The decimal number with which a text begins, and its length. `None` if there is none, if it has a leading zero, or if it has
/// more than 19 digits.
#[inline]
pub(crate) fn leading_integer(text: &[u8]) -> Option<(u64, usize)> {
    let mut number = 0_u64;
    let mut length = 0;
    while let Some(digit @ 0..=9) = text.get(length).map(|byte| byte.wrapping_sub(b'0')) {
        number = number.wrapping_mul(10).wrapping_add(digit.into());
        length += 1;
    }
    (length == 1 || (2..=MAX_DIGITS).contains(&length) && text[0] != b'0').then_some((number, length))
}

/// The value of a number with a fraction or an exponent. It is the float only if that is printed as `text` again, and
/// otherwise the text. So no digit is lost, and `1.10` stays apart from `1.1`, as two versions or keys must.
pub(crate) fn decimal(float: Number, text: &str) -> Value {
    // The two zeros are equal as floats.
    if float.to_string() == text && text != "-0.0" { Value::Number(float) } else { text.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_exact_numbers_are_read() {
        assert_eq!(leading_integer(b"0,"), Some((0, 1)));
        assert_eq!(leading_integer(b"9999999999999999999]"), Some((9_999_999_999_999_999_999, 19)));
        for text in ["", "x", "-1", "01", "18446744073709551616"] {
            assert_eq!(leading_integer(text.as_bytes()), None, "{text}");
        }
    }
}
