//! Client credentials: the user name, the password or token, and the TLS configuration.
//!
//! Secrets are read when a run starts and are kept only in memory. They are not available as placeholders, so
//! they cannot appear in a run's commands or files, and the types that hold them do not implement `Debug`.

mod login;
mod tls;

use std::net::SocketAddr;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};
use std::{env, fs, io};

use base64::prelude::{BASE64_STANDARD, Engine};
use thiserror::Error;
pub(crate) use tls::Tls;
#[cfg(feature = "mysql")]
pub(crate) use tls::explain;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::deployment::Member;
use crate::file::{Description, Protocol, Secret};
use crate::socket::connect;

/// A connection, with or without TLS.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// The credentials for one node. The default has none, and no TLS.
#[derive(Default)]
pub(crate) struct Access {
    pub user: Option<String>,
    pub password: Option<String>,
    /// The value of the `Authorization` header, if the protocol is `http`.
    pub authorization: Option<String>,
    pub tls: Option<Tls>,
    /// The last token issued by this etcd server. Each new token costs the server a proposal and a round of
    /// bcrypt.
    pub etcd_token: Mutex<Option<String>>,
    is_accepted: AtomicBool,
    /// When the node first returned HTTP 403, and how long it may keep doing so before the credentials are
    /// considered invalid.
    first_forbidden: OnceLock<Instant>,
    patience: Duration,
}

/// Why the credentials in `[client]` cannot be loaded. No variant contains a secret.
#[derive(Debug, Error)]
pub(crate) enum AccessError {
    #[error("client.{key}: the environment variable {name} is not set, or is empty")]
    Variable { key: &'static str, name: String },
    #[error("client.{key}: cannot read {}: {source}", path.display())]
    Unreadable { key: &'static str, path: PathBuf, source: io::Error },
    #[error("client.{key}: expected {expected} in {}", path.display())]
    Content { key: &'static str, path: PathBuf, expected: &'static str },
    #[error("client.tls.server_name: expected a host name or an IP address, found {0:?}")]
    ServerName(String),
    #[error("client.tls: cannot use the certificate and key: {0}")]
    Identity(#[from] tokio_rustls::rustls::Error),
}

/// The beginning of a secret is hidden too if it has at least this many bytes.
const SHORTEST_PREFIX: usize = 12;

fn with_unicode_escapes(text: &str, is_escaped: fn(char) -> bool) -> String {
    let escape =
        |c: char| String::from_iter(c.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")));
    text.chars().map(|c| if is_escaped(c) { escape(c) } else { c.to_string() }).collect()
}

impl Access {
    /// Loads the secrets and certificates specified in the target file, expanding this node's placeholders.
    pub fn load(file: &Description, member: &Member) -> Result<Self, AccessError> {
        let client = &file.client;
        let read = |key, secret: &Option<Secret>| {
            secret.as_ref().map(|secret| read_secret(key, secret, member)).transpose()
        };
        let user = client.user.as_ref().map(|user| member.render(user));
        let password = read("password", &client.password)?;
        let basic = match (&user, &password) {
            (Some(user), Some(password)) if client.protocol == Protocol::Http => {
                Some(format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))))
            }
            _ => None,
        };
        Ok(Self {
            authorization: read("token", &client.token)?.map(|token| format!("Bearer {token}")).or(basic),
            tls: client.tls.as_ref().map(|tls| Tls::load(tls, member)).transpose()?,
            user,
            password,
            patience: file.start_limit() / 2,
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
        let is_on_trial = (self.authorization.is_some() || self.tls.is_some()) && !self.is_accepted();
        is_on_trial
            && (status == 401
                || status == 403 && self.first_forbidden.get_or_init(Instant::now).elapsed() > self.patience)
    }

    /// Returns the password and the header's token or encoded password, including their JSON-escaped forms.
    pub fn secrets(&self) -> Vec<String> {
        let header = self.authorization.as_ref().and_then(|value| Some(value.split_once(' ')?.1));
        let mut spellings = Vec::new();
        for secret in header.into_iter().chain(self.password.as_deref()).filter(|secret| !secret.is_empty()) {
            let json = secret.replace('\\', r"\\").replace('"', "\\\"");
            // Go also escapes the characters of HTML, Python all but ASCII, and PHP slashes.
            let go = with_unicode_escapes(&json, |c| "<>&".contains(c));
            let python = with_unicode_escapes(&json, |c| !c.is_ascii());
            spellings.extend([secret.to_owned(), python.replace('/', r"\/"), python, go, json]);
        }
        spellings.dedup();
        spellings
    }

    /// Removes the secrets from a successful response, unless one is so short that it could also be part of the data.
    pub fn hide_in_data(&self, text: String) -> String {
        if self.secrets().iter().all(|secret| secret.len() >= SHORTEST_PREFIX) {
            self.hide(text)
        } else {
            text
        }
    }

    /// Redacts the secrets in an error message. Some servers quote all or part of a rejected request.
    pub fn hide(&self, mut text: String) -> String {
        for secret in self.secrets() {
            let ends = SHORTEST_PREFIX.min(secret.len())..=secret.len();
            let found = ends.filter_map(|end| secret.get(..end)).take_while(|prefix| text.contains(prefix));
            let prefixes: Vec<&str> = found.collect();
            text = prefixes.iter().rev().fold(text, |text, prefix| text.replace(prefix, "***"));
        }
        text
    }

    /// Overwrites the secrets in a log with asterisks. The log's length is preserved, because the run records
    /// offsets into it.
    pub fn hide_in(&self, log: &Path) -> io::Result<()> {
        const STEP: u64 = 1 << 20;
        for secret in self.secrets().iter().map(String::as_bytes) {
            let file = fs::File::options().read(true).write(true).open(log)?;
            let mut chunk = vec![0; STEP as usize + secret.len()];
            for start in (0..file.metadata()?.len()).step_by(STEP as usize) {
                let length = file.read_at(&mut chunk, start)?;
                let found =
                    memchr::memmem::find_iter(&chunk[..length], &secret[..secret.len().min(SHORTEST_PREFIX)]);
                for at in found.filter(|at| (*at as u64) < STEP) {
                    let matching =
                        chunk[at..length].iter().zip(secret).take_while(|(byte, own)| byte == own).count();
                    file.write_all_at(&vec![b'*'; matching], start + at as u64)?;
                }
            }
        }
        Ok(())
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

fn read_secret(key: &'static str, secret: &Secret, member: &Member) -> Result<String, AccessError> {
    match secret {
        Secret::Env { env } => {
            let name = member.render(env);
            env::var(&name).ok().filter(|text| !text.is_empty()).ok_or(AccessError::Variable { key, name })
        }
        Secret::File { file } => read_file(key, member.path(file), "one line of text", |bytes| {
            let line = std::str::from_utf8(bytes).ok()?.trim_end_matches(['\r', '\n']);
            (line.lines().count() == 1).then(|| line.to_owned())
        }),
    }
}

/// Reads and parses the file that a key of `[client]` names. The error never quotes the file.
fn read_file<T>(
    key: &'static str,
    path: PathBuf,
    expected: &'static str,
    parse: impl FnOnce(&[u8]) -> Option<T>,
) -> Result<T, AccessError> {
    match fs::read(&path) {
        Ok(bytes) => parse(&bytes).ok_or(AccessError::Content { key, path, expected }),
        Err(source) => Err(AccessError::Unreadable { key, path, source }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_token(patience: Duration) -> Access {
        Access { authorization: Some("Bearer s3cret".to_owned()), patience, ..Access::default() }
    }

    #[test]
    fn a_status_blames_the_credentials_only_before_they_were_accepted() {
        let access = with_token(Duration::from_secs(3600));
        assert_eq!([401, 403, 500].map(|status| access.is_refused_by(status)), [true, false, false]);
        access.is_accepted.store(true, Ordering::Relaxed);
        assert!(!access.is_refused_by(401));
        assert!(!Access::default().is_refused_by(401));
    }

    #[test]
    fn secrets_are_removed_from_messages() {
        let access = Access { password: Some("hunter2".to_owned()), ..with_token(Duration::ZERO) };
        assert_eq!(access.hide("Bearer s3cret, hunter2".to_owned()), "Bearer ***, ***");
        let long = Access { password: Some("0123456789abcdefgh".to_owned()), ..Access::default() };
        assert_eq!(long.hide("found 0123456789abcd… at 0123".to_owned()), "found ***… at 0123");
    }

    #[test]
    fn escaped_and_truncated_secrets_are_hidden_in_a_log() {
        let access = Access { password: Some("p&ssword-0123456".to_owned()), ..Access::default() };
        let log = tempfile::NamedTempFile::new().unwrap();
        fs::write(&log, r"a p\u0026ssword-0123456 b p&ssword-01234 c").unwrap();
        access.hide_in(log.path()).unwrap();
        assert_eq!(fs::read_to_string(&log).unwrap().replace('*', ""), "a  b  c");
    }
}
