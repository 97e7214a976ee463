//! Serves the stored files unchanged.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::header::{CONTENT_SECURITY_POLICY, CONTENT_TYPE};
use axum::response::IntoResponse;
use tokio_util::io::ReaderStream;

use super::{Problem, Site};

/// The content security policy of stored files. Their scripts may come from somebody else, so they cannot read other pages.
const POLICY: &str = "sandbox allow-scripts allow-downloads; default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src 'self'";

/// Sends a whole file in pieces.
pub(super) async fn file(
    State(site): State<Arc<Site>>,
    Path(name): Path<String>,
) -> Result<impl IntoResponse, Problem> {
    let file = site.file(name).ok_or_else(|| Problem::missing("file"))?;
    let path = file.path();
    let is_of_node = path.strip_prefix(&site.results)?.iter().any(|part| part == "nodes");
    let kind = match path.extension().and_then(|ending| ending.to_str()) {
        _ if is_of_node => "text/plain; charset=utf-8",
        Some("html") => "text/html; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some("png") => "image/png",
        // Browsers download these.
        Some("gz" | "zst" | "bin" | "pcapng" | "json" | "csv") => "application/octet-stream",
        _ => "text/plain; charset=utf-8",
    };
    let pieces = ReaderStream::with_capacity(tokio::fs::File::from_std(file.open()?), 1 << 16);
    Ok(([(CONTENT_TYPE, kind), (CONTENT_SECURITY_POLICY, POLICY)], Body::from_stream(pieces)))
}
