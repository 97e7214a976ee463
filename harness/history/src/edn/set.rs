//! Sets. They are equal if they have the same elements, so they become arrays in one fixed order.

use serde_json::Value;

/// The elements of a set as an array: first the integers in ascending order, and then all others by their text.
pub(super) fn sorted(mut elements: Vec<Value>) -> Value {
    // The reads of a set test return thousands of integers each, and these sort much faster on their own.
    if let Some(mut numbers) = elements.iter().map(Value::as_i64).collect::<Option<Vec<_>>>() {
        if !numbers.is_sorted() {
            numbers.sort_unstable();
            for (element, number) in elements.iter_mut().zip(numbers) {
                *element = number.into();
            }
        }
    } else if elements.iter().all(Value::is_string) {
        elements.sort_unstable_by(|left, right| left.as_str().cmp(&right.as_str()));
    } else {
        elements.sort_by_cached_key(|element| element.as_i64().ok_or_else(|| element.to_string()));
    }
    Value::Array(elements)
}
