//! Amounts of memory.

use bytesize::ByteSize;

use super::ValueError;

/// Parses a number of bytes such as `512MB` or `2GiB`.
///
/// # Errors
/// Fails if the text is malformed or the size is 0.
pub fn parse(text: &str) -> Result<u64, ValueError> {
    let size: Option<ByteSize> = text.parse().ok();
    let bytes = size.map(|size| size.as_u64()).filter(|bytes| *bytes > 0);
    bytes.ok_or_else(|| ValueError::Invalid(format!("expected a size such as 512MB or 2GiB, found {text:?}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_a_unit_and_are_not_zero() {
        assert_eq!(parse("2GB"), Ok(2_000_000_000));
        assert_eq!(parse("1MiB"), Ok(1 << 20));
        for wrong in ["0", "", "GB", "1 parrot", "-1MB"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
