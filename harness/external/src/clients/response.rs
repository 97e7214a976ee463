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
use crate::error::{impossible, malformed};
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
    /// Whether only the end of the connection marks the end of the body.
    pub may_be_truncated: bool,
}

/// Whether a response's outcome is in doubt because the rest of its body may be missing.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Doubt {
    /// The body is complete, or no continuation would change the outcome.
    None,
    /// The body is complete if the server is still running.
    UnlessRunning,
    /// The body lacks the part that would tell the outcome.
    Always,
}

/// The lists in an `[errors]` table.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Meaning {
    Unknown,
    Redirect,
    Absent,
    Mismatch,
    Conflict,
    Definite,
}

/// Returns the patterns that apply to a `kind` request, in order of precedence.
fn patterns<'a>(kind: &str, errors: &'a Errors) -> impl Iterator<Item = (Meaning, &'a Pattern)> + use<'a> {
    let lists = [
        (Meaning::Unknown, &errors.unknown, true),
        (Meaning::Redirect, &errors.redirect, true),
        (Meaning::Absent, &errors.absent, matches!(kind, "scan" | "read" | "cas" | "delete")),
        (Meaning::Mismatch, &errors.mismatch, matches!(kind, "cas" | "acquire" | "release")),
        (Meaning::Conflict, &errors.conflict, true),
        (Meaning::Definite, &errors.definite, true),
    ];
    (lists.into_iter().filter(|(.., applies)| *applies))
        .flat_map(|(meaning, list, _)| list.iter().map(move |pattern| (meaning, pattern)))
}

/// Returns the response field that holds the result of a `kind` request, if it has one.
fn result_field(kind: &str) -> Option<&'static str> {
    RequestSpec::TYPES.iter().find(|known| known.0 == kind).and_then(|known| known.2)
}

fn squeezed(text: &str) -> String {
    text.split_whitespace().collect()
}

/// Returns whether `text` contains `part`, ignoring whitespace, so that `"ok":false` matches `{"ok": false}`.
pub(crate) fn contains(text: &str, part: &str) -> bool {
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
            Pattern::Text(part) => super::error_text::mentions(&self.text, part),
        }
    }

    /// Returns the outcome for a `kind` request if the response matches one of the patterns in `errors`.
    fn match_errors(&self, kind: &str, errors: &Errors, values: &Values) -> Option<Outcome> {
        let code = match patterns(kind, errors).find(|(_, pattern)| self.matches(pattern))?.0 {
            Meaning::Unknown => ErrorCode::Crash,
            Meaning::Redirect => {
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
            Meaning::Absent if kind == "scan" => {
                return Some(Outcome::Reply(Reply::Response(Body::new(
                    &json!({"type": "scan_ok", "rows": []}),
                ))));
            }
            Meaning::Absent => ErrorCode::KeyDoesNotExist,
            Meaning::Mismatch => ErrorCode::PreconditionFailed,
            Meaning::Conflict => ErrorCode::TxnConflict,
            Meaning::Definite => ErrorCode::TemporarilyUnavailable,
        };
        Some(Outcome::Reply(refused(code, self.to_string())))
    }

    /// Determines whether a longer body could have given a `kind` request another [outcome](Self::outcome).
    pub(super) fn doubt(&self, kind: &str, spec: &RequestSpec, errors: &Errors) -> Doubt {
        if !self.may_be_truncated {
            return Doubt::None;
        }
        let own = patterns(kind, &spec.errors).count();
        let all = Vec::from_iter(patterns(kind, &spec.errors).chain(patterns(kind, errors)));
        let matched = all.iter().position(|(_, pattern)| self.matches(pattern));
        // The texts that would take precedence if the missing part contained them.
        let mut rivals = all[..matched.unwrap_or(all.len())].iter().enumerate().filter_map(
            |(position, (meaning, pattern))| match pattern {
                Pattern::Text(text) => Some((position < own, *meaning, text)),
                Pattern::Number(_) => None,
            },
        );
        let has_rivals = rivals.clone().next().is_some();
        let body = squeezed(&self.text);
        let (lacks_outcome, depends_on_body) = match matched.map(|position| all[position]) {
            Some((Meaning::Unknown, _)) => (false, false),
            None if self.is_error => (false, false),
            // Only the status says that the request failed. A read has no effect either way.
            Some((Meaning::Definite | Meaning::Conflict, Pattern::Number(_))) if kind != "read" => {
                (rivals.any(|(_, meaning, _)| meaning == Meaning::Unknown), has_rivals)
            }
            Some((_, Pattern::Text(text))) if text.is_empty() => (false, true),
            Some(_) => (false, has_rivals),
            None => {
                let has_result = result_field(kind).is_some();
                // An acquire need not return a token.
                let lacks_result =
                    has_result && body.is_empty() && (kind != "acquire" || spec.value.is_some());
                let may_begin_refusal = rivals.any(|(is_own, meaning, text)| {
                    (is_own || meaning == Meaning::Mismatch) && squeezed(text).starts_with(&body)
                });
                (lacks_result || may_begin_refusal, has_result || has_rivals)
            }
        };
        match (lacks_outcome, depends_on_body) {
            (true, _) => Doubt::Always,
            (false, true) => Doubt::UnlessRunning,
            (false, false) => Doubt::None,
        }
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
        // A redirect can follow an update as well as replace it, so only the target file can say what it means.
        if let Some(status @ (301..=303 | 307 | 308)) = self.number.filter(|_| self.is_error) {
            return Err(impossible(format!(
                "the response is a redirect (HTTP {status}) that [errors] does not list; add \
                 `redirect = [{status}]` if the node has not executed the request, or \
                 `unknown = [{status}]` if it may have"
            )));
        }
        if self.is_error {
            return Ok(Outcome::Reply(refused(ErrorCode::Crash, self.to_string())));
        }
        let mut response = json!({"type": format!("{kind}_ok")});
        if let Some(field) = result_field(kind) {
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
    use crate::error::ProtocolError;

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
    fn undeclared_redirect_is_an_error_in_the_target_file() {
        let response = RawResponse { number: Some(307), ..RawResponse::error("n2".to_owned()) };
        let outcome = |errors| {
            response.outcome(
                "write",
                &RequestSpec::default(),
                &toml::from_str(errors).unwrap(),
                &Values::new(),
            )
        };
        let error = outcome("").unwrap_err();
        assert!(matches!(ProtocolError::find_in(&error), Some(ProtocolError::Impossible(_))));
        assert!(error.to_string().contains("`redirect = [307]`"), "{error}");
        assert_eq!(outcome("redirect = [307]").unwrap(), Outcome::Redirect("n2".to_owned()));
        assert!(outcome("unknown = [307]").is_ok());
    }

    #[test]
    fn body_without_length_is_doubted_only_if_it_matters() {
        let timeouts = "absent = [404]\ndefinite = [503, 'no leader']\nunknown = ['timed out']";
        for (kind, status, text, errors, expected) in [
            ("write", 200, "", "absent = ['missing']\nmismatch = ['differs']", Doubt::None),
            ("write", 500, "", timeouts, Doubt::None),
            ("write", 503, "timed out", timeouts, Doubt::None),
            ("write", 503, "", "definite = [503]", Doubt::None),
            ("write", 200, "", timeouts, Doubt::UnlessRunning),
            ("write", 500, "no leader", timeouts, Doubt::UnlessRunning),
            ("read", 404, "", timeouts, Doubt::UnlessRunning),
            ("read", 503, "", timeouts, Doubt::UnlessRunning),
            ("read", 200, "17", "", Doubt::UnlessRunning),
            ("read", 200, "", "absent = ['']", Doubt::UnlessRunning),
            ("acquire", 200, "", "", Doubt::UnlessRunning),
            ("cas", 200, "done", "mismatch = ['differs']", Doubt::UnlessRunning),
            ("cas", 200, "diff", "mismatch = ['differs']", Doubt::Always),
            ("cas", 200, "", "mismatch = ['differs']", Doubt::Always),
            ("write", 503, "replication", timeouts, Doubt::Always),
            ("read", 200, "", "", Doubt::Always),
        ] {
            let response = RawResponse {
                number: Some(status),
                is_error: status != 200,
                may_be_truncated: true,
                ..RawResponse::text(text.to_owned())
            };
            let doubt = response.doubt(kind, &RequestSpec::default(), &toml::from_str(errors).unwrap());
            assert_eq!(doubt, expected, "{kind} {status} {text:?} with {errors}");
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
