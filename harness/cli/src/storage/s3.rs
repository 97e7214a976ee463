//! A bucket of S3, or of a compatible server, as the storage of shards.
//!
//! `rusty-s3` signs the requests and `ureq` sends them. A signed URL contains the key's ID and the session token, so no message
//! may contain one.

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

use ordalia_campaign::shard::Storage;
use ordalia_store::record::{RecordError, max_file_bytes};
use rusty_s3::actions::ListObjectsV2;
use rusty_s3::{Bucket, Credentials, S3Action, UrlStyle};
use tokio_rustls::rustls::crypto::ring;
use ureq::http::{Response, StatusCode};
use ureq::tls::{PemItem, RootCerts, TlsConfig, parse_pem};
use ureq::{Agent, Body};

/// How long a signature is valid.
const SIGNED_FOR: Duration = Duration::from_secs(15 * 60);

/// The time limit for connecting, and for each read or write.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The delays between retries. S3 returns status 503 when many workers write concurrently.
const PAUSES_MS: [u64; 4] = [100, 500, 2_000, 5_000];

/// Reads a variable of the environment.
type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

/// The objects below a prefix.
pub struct S3 {
    agent: Agent,
    bucket: Bucket,
    credentials: Credentials,
    /// Empty, or with a slash at its end.
    prefix: String,
}

impl S3 {
    /// `location` is `BUCKET/PREFIX`. The endpoint, the region and the credentials come from the variables of the AWS tools.
    pub(crate) fn new(location: &str, variables: Variables<'_>) -> Result<Self, String> {
        let first =
            |names: &[&str]| names.iter().find_map(|name| variables(name).filter(|value| !value.is_empty()));
        let (name, prefix) = location.split_once('/').unwrap_or((location, ""));
        if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c)) {
            return Err("expected s3://BUCKET/PREFIX, where the bucket name consists of letters, digits, \
                 hyphens and dots"
                .to_owned());
        }
        let (key, secret) =
            first(&["AWS_ACCESS_KEY_ID"]).zip(first(&["AWS_SECRET_ACCESS_KEY"])).ok_or_else(|| {
                format!(
                    "s3://{location}: expected credentials in AWS_ACCESS_KEY_ID and \
                     AWS_SECRET_ACCESS_KEY; `aws configure export-credentials --format env` prints a \
                     profile's credentials"
                )
            })?;
        let credentials = match first(&["AWS_SESSION_TOKEN"]) {
            Some(token) => Credentials::new_with_token(key, secret, token),
            None => Credentials::new(key, secret),
        };
        let region = first(&["AWS_REGION", "AWS_DEFAULT_REGION"]).unwrap_or_else(|| "us-east-1".to_owned());
        let bucket = bucket(name, region, first(&["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"]))?;
        let prefix =
            prefix.split('/').filter(|part| !part.is_empty()).map(|part| format!("{part}/")).collect();
        Ok(Self { agent: agent(first(&["AWS_CA_BUNDLE"]))?, bucket, credentials, prefix })
    }

    /// Sends a request until it succeeds or fails for good, and returns the body of the response.
    fn send(
        &self,
        key: &str,
        request: impl Fn() -> Result<Response<Body>, ureq::Error>,
    ) -> Result<Vec<u8>, RecordError> {
        let mut pauses = PAUSES_MS.into_iter();
        loop {
            let answer = request().and_then(|mut response| {
                let body = response.body_mut().with_config().limit(max_file_bytes()).read_to_vec()?;
                Ok((response.status(), body))
            });
            let (may_pass, why) = match answer {
                Ok((status, body)) if status.is_success() => return Ok(body),
                Ok((status, body)) => {
                    let body = String::from_utf8_lossy(&body);
                    (is_transient(status, &body), refusal(status, &body))
                }
                Err(error) => (!matches!(error, ureq::Error::BodyExceedsLimit(_)), self.unreachable(&error)),
            };
            match pauses.next() {
                Some(pause) if may_pass => std::thread::sleep(Duration::from_millis(pause)),
                _ => return Err(self.error(key, io::Error::other(why))),
            }
        }
    }

    fn unreachable(&self, error: &ureq::Error) -> String {
        let host = self.bucket.base_url().authority();
        match error {
            // Its text has the signed URL.
            ureq::Error::BadUri(_) => format!("{host} is not a valid address; check AWS_ENDPOINT_URL"),
            _ => format!(
                "no response from {host}: {error}; check AWS_ENDPOINT_URL, AWS_REGION and AWS_CA_BUNDLE"
            ),
        }
    }

    fn error(&self, key: &str, source: io::Error) -> RecordError {
        RecordError::Io { path: self.address(key).into(), source }
    }

    /// The name of the object with a key. Keys may come from stored files, and must not lead out of the prefix.
    fn object(&self, key: &str) -> Result<String, RecordError> {
        if key.split('/').any(|part| part == "..") {
            return Err(
                self.error(key, io::Error::new(ErrorKind::InvalidInput, "expected a name without .."))
            );
        }
        Ok(format!("{}{key}", self.prefix))
    }
}

fn bucket(name: &str, region: String, endpoint: Option<String>) -> Result<Bucket, String> {
    // Other servers seldom have a host name for each bucket, and the certificate of AWS covers no name with dots.
    let style = if endpoint.is_some() || name.contains('.') { UrlStyle::Path } else { UrlStyle::VirtualHost };
    let endpoint = endpoint.unwrap_or_else(|| format!("https://s3.{region}.amazonaws.com"));
    let wrong = |why: String| {
        format!(
            "AWS_ENDPOINT_URL: expected a URL such as https://s3.example.com, for the bucket {name}: {why}"
        )
    };
    let endpoint = endpoint.parse().map_err(|error| wrong(format!("{error}")))?;
    Bucket::new(endpoint, style, name.to_owned(), region).map_err(|error| wrong(error.to_string()))
}

/// Creates a client that trusts the certificate authorities in a PEM file, or by default the ones that
/// browsers trust.
#[expect(clippy::disallowed_methods, reason = "the user chose this path")]
fn agent(authorities: Option<String>) -> Result<Agent, String> {
    let roots = authorities.map_or(Ok(RootCerts::WebPki), |path| {
        let pem = std::fs::read(&path).map_err(|error| format!("AWS_CA_BUNDLE: {path}: {error}"))?;
        let certificates = parse_pem(&pem).filter_map(|item| match item {
            Ok(PemItem::Certificate(certificate)) => Some(certificate),
            _ => None,
        });
        match &certificates.collect::<Vec<_>>()[..] {
            [] => Err(format!("AWS_CA_BUNDLE: {path}: expected certificates in PEM format")),
            certificates => Ok(RootCerts::new_with_certs(certificates)),
        }
    })?;
    #[allow(deprecated, reason = "ring has no post-quantum algorithms, but builds much faster than aws-lc")]
    let provider = Arc::new(ring::default_provider());
    let tls = TlsConfig::builder().root_certs(roots).unversioned_rustls_crypto_provider(provider).build();
    let config = Agent::config_builder().tls_config(tls).http_status_as_error(false).max_redirects(0);
    let timeout = Some(TIMEOUT);
    Ok(config.timeout_connect(timeout).timeout_per_read(timeout).timeout_per_write(timeout).build().into())
}

/// The text of an element in the body of an error.
fn element<'a>(body: &'a str, name: &str) -> Option<&'a str> {
    Some(body.split_once(&format!("<{name}>"))?.1.split_once('<')?.0)
}

/// Whether the same request may succeed later. S3 reports a slow or interrupted upload with status 400, and
/// concurrent changes of one object with 409.
fn is_transient(status: StatusCode, body: &str) -> bool {
    matches!(status.as_u16(), 408 | 429 | 500 | 502..=504)
        || matches!(element(body, "Code"), Some("RequestTimeout" | "IncompleteBody" | "OperationAborted"))
}

/// Describes a server error and suggests a fix. The rest of the body is omitted because it may quote the
/// credentials.
fn refusal(status: StatusCode, body: &str) -> String {
    let code = element(body, "Code").unwrap_or("no code");
    let message = element(body, "Message").unwrap_or("no message");
    let remedy = match (status.as_u16(), code) {
        (_, "NoSuchBucket") => "; create the bucket",
        (301 | 307, _) => "; set AWS_REGION to the bucket's region",
        (401 | 403, _) => {
            "; check the credentials and their permission to list, get and put objects under this prefix"
        }
        (507, _) | (_, "QuotaExceeded" | "XMinioAdminBucketQuotaExceeded") => "; free up space in the bucket",
        _ => "",
    };
    format!("the server returned {status} ({code}): {}{remedy}", message.trim_end_matches('.'))
}

impl Storage for S3 {
    fn address(&self, key: &str) -> String {
        format!("s3://{}/{}{key}", self.bucket.name(), self.prefix)
    }

    fn secrets(&self) -> Vec<&str> {
        [Some(self.credentials.secret()), self.credentials.token()].into_iter().flatten().collect()
    }

    fn put(&self, key: &str, content: &[u8]) -> Result<(), RecordError> {
        let object = self.object(key)?;
        let action = self.bucket.put_object(Some(&self.credentials), &object);
        self.send(key, || self.agent.put(action.sign(SIGNED_FOR).as_str()).send(content)).map(drop)
    }

    fn get(&self, key: &str) -> Result<Vec<u8>, RecordError> {
        let object = self.object(key)?;
        let action = self.bucket.get_object(Some(&self.credentials), &object);
        self.send(key, || self.agent.get(action.sign(SIGNED_FOR).as_str()).call())
    }

    fn list(&self, key: &str) -> Result<Vec<(String, bool)>, RecordError> {
        let prefix = self.object(key)? + if key.is_empty() { "" } else { "/" };
        let mut entries = Vec::new();
        let mut token = None::<String>;
        loop {
            let mut action = self.bucket.list_objects_v2(Some(&self.credentials));
            action.with_prefix(prefix.clone());
            action.with_delimiter("/");
            if let Some(token) = token {
                action.with_continuation_token(token);
            }
            let body = self.send(key, || self.agent.get(action.sign(SIGNED_FOR).as_str()).call())?;
            let page = ListObjectsV2::parse_response(&String::from_utf8_lossy(&body)).map_err(|error| {
                self.error(key, io::Error::other(format!("expected a list of objects: {error}")))
            })?;
            let files = page.contents.into_iter().map(|object| (object.key, false));
            let directories = page.common_prefixes.into_iter().map(|common| (common.prefix, true));
            entries.extend(files.chain(directories).filter_map(|(name, is_directory)| {
                let name = name.strip_prefix(&prefix)?.trim_end_matches('/');
                (!name.is_empty()).then(|| (name.to_owned(), is_directory))
            }));
            token = page.next_continuation_token;
            if token.is_none() {
                entries.sort();
                return Ok(entries);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(location: &str, more: &[(&str, &str)]) -> Result<S3, String> {
        let all = [more, &[("AWS_ACCESS_KEY_ID", "id"), ("AWS_SECRET_ACCESS_KEY", "secret")]].concat();
        S3::new(location, &|name| {
            all.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
        })
    }

    #[test]
    fn the_address_follows_from_the_usual_variables() {
        let url = |location, more| open(location, more).unwrap().bucket.base_url().to_string();
        assert_eq!(url("b/p", &[("AWS_REGION", "eu-west-1")]), "https://b.s3.eu-west-1.amazonaws.com/");
        assert_eq!(url("a.b", &[]), "https://s3.us-east-1.amazonaws.com/a.b/");
        assert_eq!(url("b", &[("AWS_ENDPOINT_URL", "http://store:9000")]), "http://store:9000/b/");
        let s3 = open("b//night/ly/", &[]).unwrap();
        assert_eq!(s3.address("shards"), "s3://b/night/ly/shards");
        assert!(s3.object("runs/../../other").is_err());
    }

    #[test]
    fn a_timeout_is_retried_although_its_status_is_400() {
        let transient = |code| is_transient(StatusCode::BAD_REQUEST, &format!("<Error><Code>{code}</Code>"));
        assert!(transient("RequestTimeout") && !transient("InvalidBucketName"));
    }

    #[test]
    fn wrong_settings_name_the_variable() {
        for (location, variable, expected) in [
            ("id:secret@b/p", ("", ""), "expected s3://BUCKET/PREFIX"),
            ("b", ("AWS_SECRET_ACCESS_KEY", ""), "expected credentials in AWS_ACCESS_KEY_ID"),
            ("b", ("AWS_ENDPOINT_URL", "store:9000"), "AWS_ENDPOINT_URL: expected a URL"),
            ("b", ("AWS_CA_BUNDLE", "/dev/null"), "expected certificates in PEM format"),
        ] {
            let error = open(location, &[variable]).err().unwrap();
            assert!(error.contains(expected) && !error.contains("id:secret"), "{error}");
        }
    }

    #[test]
    fn a_refusal_has_the_reason_but_not_the_credentials() {
        let body = "<Error><Code>InvalidToken</Code><Message>It is malformed.</Message><Token-0>hidden</Token-0></Error>";
        let text = refusal(StatusCode::BAD_REQUEST, body);
        assert_eq!(text, "the server returned 400 Bad Request (InvalidToken): It is malformed");
    }
}
