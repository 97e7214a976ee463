//! Credentials: the user name, the password or token, the declared secrets, and the TLS configuration.
//!
//! Secrets are read when a run starts and are kept only in memory. They are placeholders only in requests, so they
//! cannot appear in a run's commands or files.

mod login;
mod secrets;
mod tls;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};
use std::{env, io};

use base64::prelude::{BASE64_STANDARD, Engine};
use ordalia_store::record::{RecordError, Redactor, read_text};
pub(crate) use secrets::{
    deployed_secrets, early_secrets, has_secrets, option_with_credentials, share_secrets,
};
use thiserror::Error;
pub(crate) use tls::Tls;
#[cfg(feature = "mysql")]
pub(crate) use tls::explain;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::deployment::Member;
use crate::file::{Secret, TargetFile};
use crate::socket::connect;
use crate::template::{Values, render};

/// A connection, with or without TLS.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// The credentials for one node. The default value has no credentials and no TLS.
#[derive(Default)]
pub(crate) struct Access {
    pub user: Option<String>,
    pub password: Option<String>,
    /// The value of the `Authorization` header, if the protocol is `http`.
    pub authorization: Option<String>,
    pub tls: Option<Tls>,
    /// The values of `[secrets]`, by name.
    pub declared: Values,
    /// The last auth token that this etcd server issued. It is cached because each new token costs the server a Raft
    /// proposal and a bcrypt hash.
    pub etcd_token: Mutex<Option<String>>,
    is_accepted: AtomicBool,
    /// When the node first returned HTTP 403. If it still does so `forbidden_grace` later, the credentials are
    /// considered invalid.
    first_forbidden: OnceLock<Instant>,
    forbidden_grace: Duration,
    redactor: OnceLock<Redactor>,
    data_redactor: OnceLock<Redactor>,
}

/// Why the credentials cannot be loaded. No variant contains a secret.
#[derive(Debug, Error)]
pub(crate) enum AccessError {
    #[error("{key}: the environment variable {name} is not set, or is empty")]
    Variable { key: String, name: String },
    #[error("{key}: cannot read {source}")]
    Unreadable { key: String, source: RecordError },
    #[error("{key}: expected {expected} in {}", path.display())]
    Content { key: String, path: PathBuf, expected: &'static str },
    #[error("client.tls.server_name: expected a host name or an IP address, found {0:?}")]
    ServerName(String),
    #[error("client.tls: cannot use the certificate and key: {0}")]
    Identity(#[from] tokio_rustls::rustls::Error),
}

impl Access {
    /// Loads the secrets and certificates specified in the target file, expanding this node's placeholders.
    pub fn load(file: &TargetFile, member: &Member) -> Result<Self, AccessError> {
        let client = &file.client;
        let read = |key, secret: &Option<Secret>| {
            secret.as_ref().map(|secret| read_secret(key, secret, &member.values)).transpose()
        };
        let user = client.user.as_ref().map(|user| member.render(user));
        let password = read("client.password", &client.password)?;
        let basic = match (&user, &password) {
            (Some(user), Some(password)) if client.protocol.spec().uses_basic_auth() => {
                Some(format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))))
            }
            _ => None,
        };
        Ok(Self {
            authorization: read("client.token", &client.token)?
                .map(|token| format!("Bearer {token}"))
                .or(basic),
            tls: client.tls.as_ref().map(|tls| Tls::load(tls, member)).transpose()?,
            declared: secrets::read_declared(file, &member.values)?,
            user,
            password,
            forbidden_grace: file.start_limit() / 2,
            ..Self::default()
        })
    }

    /// Returns whether the initial login succeeded. Later authentication errors are not blamed on the target
    /// file.
    pub fn is_accepted(&self) -> bool {
        self.is_accepted.load(Ordering::Relaxed)
    }

    /// Returns whether an HTTP status indicates invalid credentials. Some systems respond with 403 until they
    /// have elected a leader, so that status is conclusive only if it persists.
    pub fn is_refused_by(&self, status: u16) -> bool {
        let is_unverified = (self.authorization.is_some() || self.tls.is_some()) && !self.is_accepted();
        is_unverified
            && (status == 401
                || status == 403
                    && self.first_forbidden.get_or_init(Instant::now).elapsed() > self.forbidden_grace)
    }

    /// Returns the environment variables that pass the declared secrets to a program. A dry run only displays them.
    pub fn variables(&self, is_dry_run: bool) -> impl Iterator<Item = (String, String)> {
        let shown = move |value: &String| if is_dry_run { "***".to_owned() } else { value.clone() };
        self.declared.iter().map(move |(name, value)| (name.clone(), shown(value)))
    }

    /// Returns the declared secrets, the password, and the token or the encoded credentials in the `Authorization` header.
    pub fn secrets(&self) -> Vec<String> {
        let header = self.authorization.as_ref().and_then(|value| Some(value.split_once(' ')?.1));
        let credentials = header.into_iter().chain(self.password.as_deref()).map(str::to_owned);
        credentials.chain(self.declared.values().cloned()).collect()
    }

    /// Redacts a successful response, skipping secrets that are short enough to occur in the data by chance.
    pub fn redact_data(&self, text: String) -> String {
        self.data_redactor
            .get_or_init(|| self.redactor().for_data(Redactor::MIN_BYTES_IN_VALUES))
            .redact(text)
    }

    /// Redacts an error message. Some servers quote all or part of a rejected request.
    pub fn redact(&self, text: String) -> String {
        self.redactor().redact(text)
    }

    fn redactor(&self) -> &Redactor {
        self.redactor.get_or_init(|| Redactor::new(self.secrets()).for_data(1))
    }

    /// Opens a connection, using TLS if it is configured.
    pub async fn open(&self, address: SocketAddr) -> io::Result<Box<dyn Stream>> {
        self.secure(connect(address).await?.into_inner()).await
    }

    /// Starts TLS on a connection, if TLS is configured.
    pub async fn secure(&self, stream: TcpStream) -> io::Result<Box<dyn Stream>> {
        match &self.tls {
            Some(tls) => tls.start(stream, !self.is_accepted()).await,
            None => Ok(Box::new(stream)),
        }
    }
}

fn read_secret(key: &str, secret: &Secret, values: &Values) -> Result<String, AccessError> {
    match secret {
        Secret::Env { env } => {
            let name = render(env, values);
            env::var(&name)
                .ok()
                .filter(|text| !text.is_empty())
                .ok_or(AccessError::Variable { key: key.to_owned(), name })
        }
        Secret::File { file } => read_file(
            key,
            Path::new(&values["directory"]).join(render(file, values)),
            "one line of text",
            |bytes| {
                let line = std::str::from_utf8(bytes).ok()?.trim_end_matches(['\r', '\n']);
                (line.lines().count() == 1).then(|| line.to_owned())
            },
        ),
    }
}

/// Reads and parses the file named by a key of the target file. Errors never quote the file's contents.
fn read_file<T>(
    key: &str,
    path: PathBuf,
    expected: &'static str,
    parse: impl FnOnce(&[u8]) -> Option<T>,
) -> Result<T, AccessError> {
    let key = key.to_owned();
    match read_text(&path) {
        Ok(text) => parse(text.as_bytes()).ok_or(AccessError::Content { key, path, expected }),
        Err(source) => Err(AccessError::Unreadable { key, source }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_token(forbidden_grace: Duration) -> Access {
        Access { authorization: Some("Bearer s3cret".to_owned()), forbidden_grace, ..Access::default() }
    }

    #[test]
    fn a_password_file_may_be_saved_on_windows() {
        let directory = tempfile::tempdir().unwrap();
        let values = Values::from([("directory".to_owned(), directory.path().display().to_string())]);
        let secret: Secret = toml::from_str("file = 'password.txt'").unwrap();
        let marked = "\u{feff}s3cret\r\n";
        for content in [marked.into(), Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes))] {
            std::fs::write(directory.path().join("password.txt"), content).unwrap();
            assert_eq!(read_secret("password", &secret, &values).unwrap(), "s3cret");
        }
    }

    #[test]
    fn http_401_means_bad_credentials_only_before_first_login() {
        let access = with_token(Duration::from_hours(1));
        assert_eq!([401, 403, 500].map(|status| access.is_refused_by(status)), [true, false, false]);
        access.is_accepted.store(true, Ordering::Relaxed);
        assert!(!access.is_refused_by(401));
        assert!(!Access::default().is_refused_by(401));
    }

    #[test]
    fn secrets_are_redacted_from_messages() {
        let access = Access { password: Some("hunter2".to_owned()), ..with_token(Duration::ZERO) };
        assert_eq!(access.redact("Bearer s3cret, hunter2".to_owned()), "Bearer ***, ***");
    }
}
