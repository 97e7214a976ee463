//! Finds the credentials that nodes inherit through the environment, although the target does not declare them.

use std::ffi::OsString;

use super::Redactor;

/// How the names of such variables end, as in `GITHUB_TOKEN` and `AWS_SECRET_ACCESS_KEY`.
const NAME_ENDINGS: [&str; 4] = ["TOKEN", "SECRET", "PASSWORD", "_KEY"];

/// Returns the values of the variables that are named like credentials. Paths and short values are ordinary settings.
pub fn inherited_secrets(variables: impl IntoIterator<Item = (OsString, OsString)>) -> Vec<String> {
    let secret = |(name, value): (OsString, OsString)| {
        let name = name.to_string_lossy().to_ascii_uppercase();
        let value = value.into_string().ok()?;
        let is_setting = value.len() < Redactor::MIN_BYTES_IN_VALUES || value.starts_with('/');
        (NAME_ENDINGS.iter().any(|ending| name.ends_with(ending)) && !is_setting).then_some(value)
    };
    variables.into_iter().filter_map(secret).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_values_with_the_name_of_a_credential_are_secrets() {
        let variables = [
            ("GITHUB_TOKEN", "ghp_0123456789"),
            ("db_password", "correct horse battery"),
            ("CLUSTER_TOKEN", "test"),
            ("TLS_KEY", "/etc/ssl/private/node.pem"),
            ("JAVA_OPTIONS", "-Xms256m -Xmx256m"),
        ];
        let secrets = inherited_secrets(variables.map(|(name, value)| (name.into(), value.into())));
        assert_eq!(secrets, ["ghp_0123456789", "correct horse battery"]);
    }
}
