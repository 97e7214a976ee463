//! Selects the lines of the engine's or Compose's standard error to include in error messages.

/// The maximum number of lines of a failed command's output quoted in an error.
const SHOWN_LINES: usize = 5;

/// Returns the last error lines, or simply the last lines if none is an error. Skips noise from `podman-compose`: its
/// echoed commands, which may contain secrets, and a spurious error for each volume that it is about to create.
pub(super) fn error_excerpt(errors: &str) -> String {
    let is_command = |line: &&str| {
        line.starts_with("podman ") || line.starts_with("['podman'") || line.contains("no such volume")
    };
    let mut lines =
        Vec::from_iter(errors.lines().filter(|line| !is_command(line) && !line.trim().is_empty()));
    let is_error = |line: &&str| line.trim_start().to_lowercase().starts_with("error");
    if lines.iter().any(is_error) {
        lines.retain(is_error);
    }
    lines[lines.len().saturating_sub(SHOWN_LINES)..].iter().map(|line| format!("\n    {line}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn excerpt_omits_compose_commands() {
        let errors = "using podman\npodman create -e PASSWORD=secret db\nexit code: 125\n";
        assert_eq!(error_excerpt(errors), "\n    using podman\n    exit code: 125");
        assert_eq!(error_excerpt(&format!("{errors}Error: no image\n")), "\n    Error: no image");
    }
}
