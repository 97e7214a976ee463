//! Keeps text from histories, nodes and campaign files literal in GitHub's Markdown.

/// Escapes a text for one line of a paragraph.
pub fn plain(text: &str) -> String {
    let text = text.trim();
    let mut plain = String::with_capacity(text.len());
    for (at, c) in text.char_indices() {
        let before = &text[..at];
        let after = &text[at + c.len_utf8()..];
        let starts_list = match c {
            '-' | '+' => at == 0,
            '.' | ')' => before.bytes().all(|byte| byte.is_ascii_digit()) && after.starts_with(' '),
            _ => false,
        };
        match c {
            '\n' | '\r' => plain.push(' '),
            '<' => plain.push_str("&lt;"),
            '>' => plain.push_str("&gt;"),
            '&' => plain.push_str("&amp;"),
            // GitHub finds mentions and references after rendering, so only a zero-width space stops them.
            '@' | '#' if after.starts_with(char::is_alphanumeric) => plain.extend([c, '\u{200b}']),
            _ if starts_list || "\\`*_~[]|$#".contains(c) => plain.extend(['\\', c]),
            _ => plain.push(c),
        }
    }
    plain
}

/// A code span. Backslashes escape nothing in it.
pub fn code(text: &str) -> String {
    let fence = fence(text, 1);
    let padding = if text.starts_with('`') || text.ends_with('`') { " " } else { "" };
    format!("{fence}{padding}{}{padding}{fence}", text.replace(['\n', '\r'], " "))
}

/// At least `min` backticks, and more than the text has in a row.
pub fn fence(text: &str, min: usize) -> String {
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    "`".repeat(min.max(longest + 1))
}

/// Escapes the destination of a link, for use between angle brackets.
pub fn destination(link: &str) -> String {
    let escaped = |c| match c {
        '<' | '>' | '\\' | '\n' | '\r' => format!("%{:02X}", u32::from(c)),
        '&' => "&amp;".to_owned(),
        _ => c.to_string(),
    };
    link.chars().map(escaped).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_markup_stays_active() {
        assert_eq!(plain("_a_ ~~b~~ &lt; `c` $d$ [e](f)"), r"\_a\_ \~\~b\~\~ &amp;lt; \`c\` \$d\$ \[e\](f)");
        assert_eq!(plain("@name fixes #12"), "@\u{200b}name fixes #\u{200b}12");
        assert_eq!(["# a", "- a", "1. a", "1.5 - a"].map(plain), [r"\# a", r"\- a", r"1\. a", "1.5 - a"]);
    }

    #[test]
    fn code_is_shown_as_it_is() {
        assert_eq!(code(r"a_[1]|\*"), r"`a_[1]|\*`");
        assert_eq!(code("`a``"), "``` `a`` ```");
        assert_eq!(fence("echo '```'", 3), "````");
        assert_eq!(destination("a>b\\&lt;"), "a%3Eb%5C&amp;lt;");
    }
}
