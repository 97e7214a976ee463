//! Collects everything that a target file makes a secret: `[secrets]`, the password or token, and credential headers.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use ordalia_node::NodeId;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::Redactor;

use super::{AccessError, read_secret};
use crate::deployment::Member;
use crate::file::{Secret, TargetFile};
use crate::template::{Values, placeholders, render};

/// The minimum length of a secret that is taken from a header. A cookie such as `v=1` must not mask every 1 in the logs.
const MIN_BYTES_IN_HEADER: usize = 6;

/// Returns whether the target has secrets, even if they cannot be read yet. `common` holds the placeholder values that
/// all nodes share: the target's options and `{directory}`.
pub(crate) fn has_secrets(file: &TargetFile, common: &Values) -> bool {
    sources(file).next().is_some() || !in_headers(file, common).is_empty()
}

/// Returns the secrets that can be read before a deployment exists, when only the nodes' IDs are known.
pub(crate) fn early_secrets(file: &TargetFile, common: &Values) -> Vec<String> {
    let mut secrets = in_headers(file, common);
    let mut values = common.clone();
    for source in sources(file) {
        let (Secret::Env { env: text } | Secret::File { file: text }) = source;
        let is_shared = placeholders(text).iter().all(|(name, _)| common.contains_key(*name));
        for node in NodeId::all(if is_shared { 1 } else { TestPlan::MAX_NODES }) {
            values.insert("id".to_owned(), node.to_string());
            values.insert("number".to_owned(), node.number().to_string());
            values.insert("index".to_owned(), node.index().to_string());
            // A missing secret is reported later, when the credentials are loaded.
            secrets.extend(read_secret("", source, &values).ok());
        }
    }
    secrets
}

/// Returns the secrets of all nodes.
pub(crate) fn deployed_secrets(
    file: &TargetFile,
    common: &Values,
    members: &BTreeMap<NodeId, Member>,
) -> Vec<String> {
    let mut secrets = Vec::from_iter(members.values().flat_map(|member| member.access.secrets()));
    // If the credentials failed to load, read the secrets that exist directly from their sources.
    secrets.extend(if secrets.is_empty() { early_secrets(file, common) } else { in_headers(file, common) });
    secrets
}

/// Makes each node's client redact the secrets of all nodes, because a node may quote its peers' secrets.
pub(crate) fn share_secrets(file: &TargetFile, common: &Values, members: &BTreeMap<NodeId, Member>) {
    let redactor = Redactor::new(deployed_secrets(file, common, members)).for_data(1);
    for member in members.values() {
        member.access.redactor.get_or_init(|| redactor.clone());
    }
}

/// Reads one node's `[secrets]`.
pub(super) fn read_declared(file: &TargetFile, values: &Values) -> Result<Values, AccessError> {
    let read = |(name, source): (&String, &Secret)| {
        Ok((name.clone(), read_secret(&format!("secrets.{name}"), source, values)?))
    };
    file.secrets.iter().map(read).collect()
}

/// Returns an option whose value contains the credentials of a header.
pub(crate) fn option_with_credentials<'a>(file: &'a TargetFile, common: &Values) -> Option<&'a String> {
    let secrets = in_headers(file, common);
    let has_secret = |value: &String| secrets.iter().any(|secret| value.contains(secret));
    file.options.keys().find(|name| common.get(*name).is_some_and(has_secret))
}

fn sources(file: &TargetFile) -> impl Iterator<Item = &Secret> {
    file.client.password.iter().chain(&file.client.token).chain(file.secrets.values())
}

/// Returns the credentials that are written out in `headers`, so that they are also redacted where a program prints them
/// without the header's name. A value that depends on the node or on a declared secret adds none.
fn in_headers(file: &TargetFile, common: &Values) -> Vec<String> {
    let mut secrets = Vec::new();
    for (name, template) in &file.client.headers {
        let is_written_out = placeholders(template).iter().all(|(name, _)| common.contains_key(*name));
        if is_written_out && Redactor::is_credential_header(name) {
            secrets.extend(credentials_in(name, render(template, common).trim()));
        }
    }
    secrets.retain(|secret| secret.len() >= MIN_BYTES_IN_HEADER);
    secrets
}

fn credentials_in(name: &str, value: &str) -> Vec<String> {
    if name.to_ascii_lowercase().ends_with("cookie") {
        let cookies =
            value.split(';').map(|cookie| cookie.split_once('=').map_or(cookie, |(_, value)| value));
        return cookies.map(|cookie| cookie.trim().trim_matches('"').to_owned()).collect();
    }
    let (scheme, credentials) = value.split_once(' ').unwrap_or(("", value));
    let credentials = credentials.trim();
    let password = || {
        let pair = String::from_utf8(BASE64_STANDARD.decode(credentials).ok()?).ok()?;
        Some(pair.split_once(':')?.1.to_owned())
    };
    let password = if scheme.eq_ignore_ascii_case("basic") { password() } else { None };
    [credentials.to_owned()].into_iter().chain(password).collect()
}

#[cfg(test)]
mod tests {
    use ordalia_runner::target::TargetError;

    use super::*;
    use crate::file::Source;

    fn parse(top: &str, client: &str) -> Result<TargetFile, TargetError> {
        let requests = "requests.read.path = '/{key}'\nnode.command = 'db {port}'";
        let text = format!("{top}\n{requests}\n[client]\nprotocol = 'http'\n{client}");
        Source::new("db.toml".to_owned(), text).read(&Values::new())
    }

    #[test]
    fn credentials_that_are_written_out_in_headers_are_secrets() {
        for (header, expected) in [
            ("Authorization = 'Bearer abcdef'", &["abcdef"][..]),
            ("proxy-authorization = 'Basic YXBwOmh1bnRlcjI='", &["YXBwOmh1bnRlcjI=", "hunter2"]),
            ("Cookie = 'v=1; session=\"abc=def\"'", &["abc=def"]),
            ("Authorization = 'Bearer {token}'", &[]),
            ("Accept = 'application/json'", &[]),
        ] {
            let file = parse("", &format!("headers.{header}")).unwrap();
            assert_eq!(early_secrets(&file, &Values::new()), expected);
            assert_eq!(has_secrets(&file, &Values::new()), !expected.is_empty());
        }
    }

    #[test]
    fn each_node_may_have_its_own_secret() {
        let directory = tempfile::tempdir().unwrap();
        for (name, text) in [("n1.txt", "first\n"), ("n2.txt", "second")] {
            std::fs::write(directory.path().join(name), text).unwrap();
        }
        let common = Values::from([("directory".to_owned(), directory.path().display().to_string())]);
        let file = parse("secrets.KEY.file = '{id}.txt'", "").unwrap();
        assert_eq!(early_secrets(&file, &common), ["first", "second"]);
    }

    #[test]
    fn a_secret_is_a_placeholder_only_where_it_is_not_displayed() {
        let error =
            |top: &str| parse(top, "headers.X-Api-Key = '{KEY}'").err().map(|error| error.to_string());
        assert_eq!(error("secrets.KEY.env = 'A'\nrequests.write.path = '/?key={KEY:url}'"), None);
        for (top, expected) in [
            ("secrets.KEY.env = 'A'\nsetup = 'init {KEY}'", "db.toml:2: {KEY} is a secret"),
            ("secrets.KEY = 'hunter2'", "the secret itself must not be in this file"),
            ("secrets.KEY.file = '{data}/key'", "placeholder"),
            ("secrets.port.env = 'A'", "already in use"),
            ("secrets.A-B.env = 'A'", "expected the name of an environment variable"),
        ] {
            let error = error(top).unwrap();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
        }
    }

    #[test]
    fn an_option_must_not_hold_credentials() {
        let file = parse("options.login.default = 'x'", "headers.Authorization = 'Bearer {login}'").unwrap();
        let common = Values::from([("login".to_owned(), "apricot-0123".to_owned())]);
        assert_eq!(option_with_credentials(&file, &common).unwrap(), "login");
    }
}
