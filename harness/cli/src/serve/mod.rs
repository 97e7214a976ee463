//! `ordalia results serve`: pages over the directory of results. They only read, and only files inside it.

mod access;
mod files;
mod history;
mod layout;
mod lists;
mod run;
mod side_by_side;
mod trends;

use std::collections::BTreeMap;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::extract::{Query, State};
use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse};
use axum::routing::{MethodRouter, get};
use axum::{Router, middleware};
use layout::Problem;
use maud::Markup;
use ordalia::results::{StoredRun, results_directory};
use ordalia_store::record::ConfinedPath;

use crate::args::ServeArgs;
use crate::exit::Outcome;
use crate::http;
use crate::streams::stdout;

struct Site {
    /// The results directory, as a path without symbolic links.
    results: PathBuf,
    /// What requests must show; `None` on loopback.
    token: Option<String>,
}

/// The parameters of a request.
struct QueryParameters(BTreeMap<String, String>);

type Page = Result<Markup, Problem>;

/// Serves until the program is ended.
pub fn serve(results: &std::path::Path, args: &ServeArgs) -> Outcome {
    let token = (!args.host.is_loopback()).then(|| format!("{:032x}", rand::random::<u128>()));
    let site = Arc::new(Site { results: results_directory(results)?, token });
    let router = Router::new()
        .route("/", page(lists::runs))
        .route("/campaigns", page(lists::campaigns))
        .route("/comparisons", page(lists::comparisons))
        .route("/trends", page(trends::page))
        .route("/run", page(run::page))
        .route("/history", page(history::page))
        .route("/side-by-side", page(side_by_side::page))
        .route("/files/{*path}", get(files::file))
        .route(
            "/site.js",
            get(async || {
                let script = [include_str!("site.js"), ordalia_report::SCRIPT].concat();
                ([(header::CONTENT_TYPE, "text/javascript")], script)
            }),
        )
        .route("/favicon.ico", get(async || StatusCode::NO_CONTENT))
        .fallback(async || Problem::missing("page"))
        .layer(middleware::from_fn_with_state(Arc::clone(&site), access::guard))
        .with_state(Arc::clone(&site));
    tokio::runtime::Builder::new_current_thread().enable_all().max_blocking_threads(16).build()?.block_on(
        async {
            let listener = http::listen((args.host, args.port).into(), "--port").await?;
            let token = site.token.as_ref().map_or(String::new(), |token| format!("?token={token}"));
            writeln!(stdout(), "http://{}/{token}", listener.local_addr()?)?;
            http::serve(listener, router).await;
            Ok(None)
        },
    )
}

/// Creates the route of a page. The page reads files, so it is made on a thread that may block.
fn page(make: fn(&Site, &QueryParameters) -> Page) -> MethodRouter<Arc<Site>> {
    get(move |State(site): State<Arc<Site>>, Query(query)| async move {
        let made = tokio::task::spawn_blocking(move || make(&site, &QueryParameters(query))).await;
        made.unwrap_or_else(|error| Err(error.into())).map(|page| Html(page.into_string())).into_response()
    })
}

impl Site {
    /// A file or a directory, if it is inside the results after all links are followed.
    fn inside(&self, path: impl AsRef<Path>) -> Option<PathBuf> {
        self.results
            .join(path)
            .canonicalize()
            .ok()
            .filter(|path| path.starts_with(&self.results) && (path.is_file() || path.is_dir()))
    }

    /// A regular file of the results. Links that stay inside the results, such as `latest`, are followed.
    fn file(&self, path: impl AsRef<Path>) -> Option<ConfinedPath> {
        let file =
            ConfinedPath::new(&self.results).join(self.inside(path)?.strip_prefix(&self.results).ok()?);
        file.is_file().then_some(file)
    }

    /// Whether a directory has only ordinary files and directories. A link could lead outside, and a pipe would block its reader.
    fn is_safe(&self, directory: &Path) -> bool {
        let is_plain =
            |entry: std::fs::DirEntry| entry.file_type().is_ok_and(|kind| kind.is_file() || kind.is_dir());
        self.inside(directory)
            .and_then(|directory| directory.read_dir().ok())
            .is_some_and(|entries| entries.flatten().all(is_plain))
    }

    fn run(&self, name: &str) -> Result<StoredRun, Problem> {
        let root = self.inside(name).filter(|root| self.is_safe(root));
        let name =
            root.as_ref().and_then(|root| root.strip_prefix(&self.results).ok()?.to_str()?.split_once('/'));
        name.map(|(test, directory)| StoredRun::at(&self.results, test, directory))
            .ok_or_else(|| Problem::missing("run, or it contains links or special files"))
    }
}

impl QueryParameters {
    fn text(&self, name: &str) -> &str {
        self.0.get(name).map_or("", |text| text.trim())
    }

    /// The position of the first row.
    fn from(&self) -> Result<usize, Problem> {
        let number = Some(self.text("from")).filter(|text| !text.is_empty()).map_or(Ok(0), str::parse::<u32>);
        number.map(|from| from as usize).map_err(|_| {
            Problem(StatusCode::BAD_REQUEST, format!("from: expected a number from 0 to {}", u32::MAX))
        })
    }

    /// The address of the same page with another first row.
    fn at(&self, from: usize) -> String {
        let others = self.0.iter().filter(|(name, _)| !["from", "token"].contains(&name.as_str()));
        others.fold(format!("?from={from}"), |address, (name, value)| {
            format!("{address}&{}={}", layout::encoded(name), layout::encoded(value))
        })
    }
}
