//! Just enough JSON to split arrays and objects. Values are stored as their JSON text.

/// The elements of an array, or the alternating names and values of an object.
pub fn items(text: &str) -> Vec<&str> {
    let mut items = Vec::new();
    let mut depth = 0;
    let mut start = 0;
    let mut quoted = false;
    let mut escaped = false;
    for (at, byte) in text.bytes().enumerate() {
        match byte {
            _ if escaped => escaped = false,
            b'\\' => escaped = true,
            b'"' => quoted = !quoted,
            _ if quoted => {}
            b'[' | b'{' if depth == 0 => (depth, start) = (1, at + 1),
            b'[' | b'{' => depth += 1,
            b',' | b':' | b']' | b'}' if depth == 1 => {
                items.push(text[start..at].trim());
                start = at + 1;
            }
            b']' | b'}' => depth -= 1,
            _ => {}
        }
    }
    items.retain(|item| !item.is_empty());
    items
}

/// The JSON text of a field of an object, or `null` if it is missing.
pub fn field<'a>(object: &'a str, name: &str) -> &'a str {
    items(object).chunks(2).find(|pair| unquote(pair[0]) == name).map_or("null", |pair| pair[1])
}

pub fn unquote(text: &str) -> &str {
    text.trim_matches('"')
}
