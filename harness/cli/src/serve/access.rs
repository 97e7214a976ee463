//! Access control: the token that requests need, and the headers that restrict browsers.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use super::{Problem, Site};
use crate::http::names_loopback;

const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; frame-ancestors 'none'";

pub(super) async fn guard(State(site): State<Arc<Site>>, request: Request, next: Next) -> Response {
    let refusal = match &site.token {
        Some(token) => (!shows(&request, token))
            .then_some("Use the URL printed by `results serve`, including its token."),
        None => (!names_loopback(request.headers())).then_some("Use the URL printed by `results serve`."),
    };
    if let Some(why) = refusal {
        return Problem(StatusCode::FORBIDDEN, why.to_owned()).into_response();
    }
    let mut response = next.run(request).await;
    for (name, value) in [
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
    ] {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    let cookie = site.token.as_ref().and_then(|token| {
        HeaderValue::try_from(format!("ordalia-token={token}; Path=/; HttpOnly; SameSite=Lax")).ok()
    });
    response.headers_mut().extend(cookie.map(|cookie| (header::SET_COOKIE, cookie)));
    response
}

/// Whether the token is in the address or in a cookie.
fn shows(request: &Request, token: &str) -> bool {
    let in_address =
        request.uri().query().unwrap_or_default().split('&').filter_map(|pair| pair.strip_prefix("token="));
    let cookies = request
        .headers()
        .get(header::COOKIE)
        .and_then(|cookie_header| cookie_header.to_str().ok())
        .unwrap_or_default();
    let mut shown =
        in_address.chain(cookies.split("; ").filter_map(|pair| pair.strip_prefix("ordalia-token=")));
    // The time of the comparison must not say how much of a guess is right.
    shown.any(|shown| {
        shown.len() == token.len()
            && shown.bytes().zip(token.bytes()).fold(0, |sum, (a, b)| sum | (a ^ b)) == 0
    })
}
