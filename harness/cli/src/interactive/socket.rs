//! How `cluster` reaches `up`: one action and one reply as JSON, over a Unix socket in the directory of results.

use std::fs::{self, File, Permissions};
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use ordalia::Error;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixListener;

use super::{Operator, Reply};
use crate::args::Action;

const MAX_BYTES: u64 = 1 << 20;

/// The path of the socket through the open directory, because the path of a socket has at most 107 bytes.
fn path_in(directory: &File) -> String {
    format!("/proc/self/fd/{}/up.sock", directory.as_raw_fd())
}

/// The socket of a cluster. It is removed when this is dropped.
pub struct Socket(File);

impl Socket {
    /// Opens the socket and serves requests on the current runtime.
    #[expect(clippy::disallowed_methods, reason = "the user chose this path")]
    pub fn open(results: &Path, operator: Arc<Operator>) -> Result<Self, Error> {
        let name = || results.display().to_string();
        let directory = fs::create_dir_all(results).and_then(|()| File::open(results)).with_context(name)?;
        if directory.try_lock().is_err() {
            return Err(Error::usage(format!(
                "a cluster is already running in {}; stop it with `cluster down`, or use a different \
                 --results directory",
                name()
            )));
        }
        // A killed cluster leaves its socket.
        let _ = fs::remove_file(path_in(&directory));
        let listener = UnixListener::bind(path_in(&directory)).with_context(name)?;
        fs::set_permissions(path_in(&directory), Permissions::from_mode(0o600)).with_context(name)?;
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(answer(stream, Arc::clone(&operator)));
            }
        });
        Ok(Self(directory))
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        let _ = fs::remove_file(path_in(&self.0));
    }
}

async fn answer(mut stream: tokio::net::UnixStream, operator: Arc<Operator>) -> anyhow::Result<()> {
    let mut request = Vec::new();
    (&mut stream).take(MAX_BYTES).read_to_end(&mut request).await?;
    let action = serde_json::from_slice(&request)?;
    stream.write_all(&serde_json::to_vec(&operator.act(&action).await)?).await?;
    if matches!(action, Action::Down) {
        // The connection ends with the process, so `cluster down` returns when the report is written.
        std::future::pending::<()>().await;
    }
    Ok(())
}

/// Sends an action to the cluster of this results directory, and returns its reply.
#[expect(clippy::disallowed_methods, reason = "the user chose this path")]
pub fn ask(results: &Path, action: &Action) -> Result<Reply, Error> {
    let stream =
        File::open(results).and_then(|directory| UnixStream::connect(path_in(&directory))).map_err(|_| {
            Error::usage(format!(
                "you have no cluster running in {}; start one with `cluster up` from another terminal in \
             the same directory",
                results.display()
            ))
        })?;
    serde_json::to_writer(&stream, action)?;
    stream.shutdown(std::net::Shutdown::Write)?;
    let reply: Result<Reply, String> = serde_json::from_reader(std::io::BufReader::new(stream))
        .context("the cluster shut down before responding")?;
    reply.map_err(Error::usage)
}
