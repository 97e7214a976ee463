//! Interprets HTTP and Redis responses according to the target file.

use std::{fmt, io};

use base64::prelude::{BASE64_STANDARD, Engine};
use ordalia_generator::Reply;
use ordalia_history::OpError;
use ordalia_node::{Body, ErrorCode, Value};
use ordalia_runner::target::canonical;
use ordalia_store::record::ACCESS_DENIED;
use ordalia_vocabulary::txn::MicroOp;
use serde_json::json;

use super::call::{Outcome, refused};
use super::{rows, steps};
use crate::error::malformed;
use crate::file::{Errors, Pattern, Pointer, RequestSpec};
use crate::template::Values;
use crate::{excerpt, plain};

/// A response that has not been interpreted yet.
#[derive(Debug, Default)]
pub(crate) struct RawResponse {
    /// The HTTP status code or Redis integer reply.
    pub number: Option<i64>,
    pub text: String,
    pub is_error: bool,
    /// The `Location` header.
    pub location: Option<String>,
    /// Whether the response may have been truncated by a kill: it declares no length, and is either empty or
    /// incomplete JSON.
    pub may_be_truncated: bool,
}

/// Returns whether `text` contains `part`, ignoring whitespace, so that `"ok":false` matches `{"ok": false}`.
pub(crate) fn contains(text: &str, part: &str) -> bool {
    let squeezed = |text: &str| text.split_whitespace().collect::<String>();
    if part.is_empty() { text.trim().is_empty() } else { squeezed(text).contains(&squeezed(part)) }
}

/// Reduces an HTML error page to its text, because the markup would fill the whole excerpt. Other bodies are unchanged.
fn without_markup(body: &str) -> String {
    let start = body.trim_start().get(..5).unwrap_or_default();
    if !start.eq_ignore_ascii_case("<!doc") && !start.eq_ignore_ascii_case("<html") {
        return body.to_owned();
    }
    let texts = body.split('<').filter_map(|tag| Some(tag.split_once('>')?.1));
    Vec::from_iter(texts.flat_map(str::split_whitespace)).join(" ")
}

impl fmt::Display for RawResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.number.filter(|number| number.to_string() != self.text) {
            Some(status) => f.write_str(&excerpt(&format!("HTTP {status} {}", without_markup(&self.text)))),
            None => f.write_str(&excerpt(&self.text)),
        }
    }
}

impl RawResponse {
    pub fn text(text: String) -> Self {
        Self { text, ..Self::default() }
    }

    pub fn error(text: String) -> Self {
        Self { text, is_error: true, ..Self::default() }
    }

    pub(super) fn matches(&self, pattern: &Pattern) -> bool {
        match pattern {
            Pattern::Number(number) => self.number == Some(*number),
            Pattern::Text(part) => contains(&self.text, part),
        }
    }

    /// Returns the outcome for a `kind` request if the response matches one of the patterns in `errors`.
    fn match_errors(&self, kind: &str, errors: &Errors, values: &Values) -> Option<Outcome> {
        let is_in = |patterns: &[Pattern]| patterns.iter().any(|pattern| self.matches(pattern));
        let code = match kind {
            _ if is_in(&errors.unknown) => ErrorCode::Crash,
            _ if is_in(&errors.redirect) => {
                let named = errors
                    .leader
                    .as_ref()
                    .and_then(|pointer| pointer.find(&self.text, values))
                    .map(|leader| plain(&leader));
                return Some(Outcome::Redirect(
                    named.or(self.location.clone()).unwrap_or_else(|| excerpt(&self.text)),
                ));
            }
            // Some servers treat a scan of an empty range like a read of a missing key.
            "scan" if is_in(&errors.absent) => {
                return Some(Outcome::Reply(Reply::Response(Body::new(
                    &json!({"type": "scan_ok", "rows": []}),
                ))));
            }
            "read" | "cas" | "delete" if is_in(&errors.absent) => ErrorCode::KeyDoesNotExist,
            "cas" | "acquire" | "release" if is_in(&errors.mismatch) => ErrorCode::PreconditionFailed,
            _ if is_in(&errors.conflict) => ErrorCode::TxnConflict,
            _ if is_in(&errors.definite) => ErrorCode::TemporarilyUnavailable,
            _ => return None,
        };
        Some(Outcome::Reply(refused(code, self.to_string())))
    }

    /// Interprets the response to a `kind` request whose placeholder values are `values`. The request's own error
    /// patterns take precedence over the shared ones in `errors`.
    pub(super) fn outcome(
        &self,
        kind: &str,
        spec: &RequestSpec,
        errors: &Errors,
        values: &Values,
    ) -> io::Result<Outcome> {
        if let Some(outcome) =
            [&spec.errors, errors].into_iter().find_map(|errors| self.match_errors(kind, errors, values))
        {
            return Ok(outcome);
        }
        if matches!(self.number, Some(401 | 403 | 407)) && self.is_error {
            let text = format!("the server denied access: {self}");
            return Ok(Outcome::Reply(Reply::Lost(OpError::with_text(ACCESS_DENIED, text))));
        }
        if self.is_error {
            return Ok(Outcome::Reply(refused(ErrorCode::Crash, self.to_string())));
        }
        let mut response = json!({"type": format!("{kind}_ok")});
        if let Some(field) = RequestSpec::TYPES.iter().find(|known| known.0 == kind).and_then(|known| known.2)
        {
            response[field] = self.value(kind, spec, values)?;
            if kind == "read" && response[field].is_null() {
                return Ok(Outcome::Reply(refused(ErrorCode::KeyDoesNotExist, self.to_string())));
            }
        }
        if let Some(pointer) = &spec.version {
            response["version"] = self.part(kind, pointer, values)?;
        }
        Ok(Outcome::Reply(Reply::Response(Body::new(&response))))
    }

    fn malformed(&self, kind: &str, why: &str) -> io::Error {
        malformed(format!("the response `{self}` does not match [requests.{kind}]: {why}"))
    }

    fn part(&self, kind: &str, pointer: &Pointer, values: &Values) -> io::Result<Value> {
        let absent = || self.malformed(kind, &format!("no value found at {:?}", pointer.render(values)));
        pointer.find(&self.text, values).ok_or_else(absent)
    }

    fn value(&self, kind: &str, spec: &RequestSpec, values: &Values) -> io::Result<Value> {
        let result: Value = match &spec.value {
            Some(pointer) => self.part(kind, pointer, values)?,
            None => self.text.trim().into(),
        };
        if kind != "scan" && kind != "txn" {
            return self.decoded(kind, spec, result);
        }

        // If the result is a JSON document inside a string, parse it. Do not canonicalize it, because keys must remain
        // strings even if they look like numbers.
        let parsed: Option<Value> = result.as_str().and_then(|text| serde_json::from_str(text).ok());
        let result = parsed.unwrap_or(result);
        if kind == "txn" {
            let sent: Vec<MicroOp> =
                values.get("txn").and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
            let invalid = || self.malformed(kind, &format!("expected {}", steps::FORMATS));
            return Ok(json!(steps::complete(sent, &result).ok_or_else(invalid)?));
        }
        let invalid = || self.malformed(kind, &format!("expected {}", rows::FORMATS));
        let mut listed = Vec::new();
        for (key, value) in rows::parse(&result).ok_or_else(invalid)? {
            let value = self.decoded(kind, spec, value.clone())?;
            listed.push(json!([key, value]));
        }
        Ok(Value::Array(listed))
    }

    /// Converts a single response value to its canonical form.
    fn decoded(&self, kind: &str, spec: &RequestSpec, mut value: Value) -> io::Result<Value> {
        let invalid = |why: String| self.malformed(kind, &why);
        if spec.base64 && !value.is_null() {
            let bytes = BASE64_STANDARD
                .decode(plain(&value))
                .map_err(|_| invalid("the value is not base64".to_owned()))?;
            value = String::from_utf8_lossy(&bytes).into();
        }
        // Reject objects and empty strings. No workload writes them, so a checker would report them as anomalies.
        match canonical(value.clone()) {
            Value::Object(fields) if kind == "read" || kind == "scan" => Err(invalid(format!(
                "the value is an object with the fields {:?}",
                Vec::from_iter(fields.keys())
            ))),
            // Redis responds to `SET NX` with nil if the lock is held.
            Value::Null if kind == "acquire" => Err(invalid(
                "the token is null; if this means that the lock is held, list it under `mismatch`".to_owned(),
            )),
            normalized if normalized == "" && kind == "acquire" => Ok(Value::Null),
            normalized if normalized == "" => Err(invalid("the value is empty".to_owned())),
            // Leave IDs as they are, because distinct IDs such as "1.1" and "1.10" would be equal as numbers.
            _ if kind == "generate" => Ok(value),
            normalized => Ok(normalized),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn classify(kind: &str, status: i64, text: &str) -> String {
        let errors = "absent = [404]\nmismatch = ['\"ok\":false']\nconflict = [409]\ndefinite = [503]\nunknown = ['timed out']\nredirect = [421]\nleader = '/leader'";
        let response = RawResponse {
            number: Some(status),
            is_error: status != 200,
            ..RawResponse::text(text.to_owned())
        };
        let values = Values::from([("key".to_owned(), "v".to_owned())]);
        let spec = toml::from_str("value = '/{key}'").unwrap();
        match response.outcome(kind, &spec, &toml::from_str(errors).unwrap(), &values) {
            Ok(Outcome::Reply(Reply::Response(body))) => body.to_string(),
            Ok(Outcome::Reply(Reply::Lost(error))) => error.kind,
            Ok(Outcome::Reply(reply)) => reply.refusal().unwrap().name().to_owned(),
            Ok(Outcome::Redirect(leader)) => leader,
            Err(_) => "malformed".to_owned(),
        }
    }

    #[test]
    fn html_error_page_is_quoted_without_markup() {
        let page = "<!DOCTYPE HTML>\n<html>\n  <body><p>Unsupported method ('POST').</p></body></html>";
        let response = RawResponse { number: Some(501), ..RawResponse::error(page.to_owned()) };
        assert_eq!(response.to_string(), "HTTP 501 Unsupported method ('POST').");
    }

    #[test]
    fn scan_rows_are_parsed_in_every_format() {
        for rows in [
            r#"{"b": 2, "a": "1"}"#,
            r#"[["a", 1], ["b", 2]]"#,
            r#"[{"Key": "a", "Value": 1}, {"key": "b", "value": 2}]"#,
        ] {
            let response = classify("scan", 200, &format!(r#"{{"v": {rows}}}"#));
            assert_eq!(response, r#"{"type":"scan_ok","rows":[["a",1],["b",2]]}"#);
        }
        assert_eq!(classify("scan", 404, ""), r#"{"type":"scan_ok","rows":[]}"#);
        assert_eq!(classify("scan", 200, r#"{"v": ["a", "b"]}"#), "malformed");
    }

    #[test]
    fn only_listed_errors_are_definite() {
        for (kind, status, text, expected) in [
            ("write", 500, "", "crash"),
            ("write", 404, "", "crash"),
            ("write", 401, "", "access-denied"),
            ("generate", 200, r#"{"v": "1.10"}"#, r#"{"type":"generate_ok","id":"1.10"}"#),
            (
                "generate",
                200,
                r#"{"v": 18446744073709551617}"#,
                r#"{"type":"generate_ok","id":"18446744073709551617"}"#,
            ),
            ("write", 503, "", "temporarily-unavailable"),
            ("write", 503, "replication timed out", "crash"),
            ("write", 421, r#"{"leader": "n2"}"#, "n2"),
            ("cas", 200, r#"{"ok": false}"#, "precondition-failed"),
            ("txn", 409, "", "txn-conflict"),
            ("txn", 404, "", "crash"),
            ("read", 404, "", "key-does-not-exist"),
            ("read", 200, r#"{"v": null}"#, "key-does-not-exist"),
            ("read", 200, r#"{"v": "7"}"#, r#"{"type":"read_ok","value":7}"#),
            ("read", 200, r#"{"w": 7}"#, "malformed"),
            ("read", 200, r#"{"v": {"w": 7}}"#, "malformed"),
        ] {
            assert_eq!(classify(kind, status, text), expected, "{kind} {status} {text}");
        }
    }
}
