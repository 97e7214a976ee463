//! A PostgreSQL client that uses the simple query protocol. The user and the database both default to `postgres`.

use std::error::Error as _;
use std::io;
use std::net::SocketAddr;

use ordalia_runner::target::BoxedFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::task::JoinSet;
use tokio_postgres::config::SslMode;
use tokio_postgres::error::{Severity, SqlState};
use tokio_postgres::{Client, Config, Error, NoTls, SimpleQueryMessage};

use super::transactions::{Database, QueryResult, Sql, SqlError};
use crate::access::{Access, Stream};
use crate::clients::spec::Endpoint;
use crate::deployment::Member;
use crate::error::{ProtocolError, denied};
use crate::file::ClientSpec;
use crate::socket;

/// The `SSLRequest` message: its length, followed by the code 80877103.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];

/// A PostgreSQL connection, which is closed on drop.
pub(super) struct Postgres {
    client: Client,
    _task: JoinSet<()>,
}

pub(super) async fn connect(endpoint: Endpoint<'_>) -> io::Result<Sql<Postgres>> {
    Postgres::connect(&endpoint.deployment.file.client, endpoint.member).await.map(Sql::new)
}

impl Postgres {
    async fn connect(spec: &ClientSpec, member: &Member) -> io::Result<Self> {
        let access = &member.access;
        let mut config = Config::new();
        config.user(access.user.as_deref().unwrap_or("postgres"));
        config.dbname(member.render(spec.database.as_deref().unwrap_or("postgres")));
        if let Some(password) = &access.password {
            config.password(password);
        }
        // We set up TLS ourselves, so that certificate checks and error messages match the other protocols.
        config.ssl_mode(SslMode::Disable);
        let stream = open(member.environment.listen, access).await?;
        let (client, connection) =
            config.connect_raw(stream, NoTls).await.map_err(|error| login_error(&error))?;
        let mut task = JoinSet::new();
        // If the connection fails, the current query returns an error.
        task.spawn(async move { drop(connection.await) });
        Ok(Self { client, _task: task })
    }
}

async fn open(address: SocketAddr, access: &Access) -> io::Result<Box<dyn Stream>> {
    let mut stream = socket::connect(address).await?.into_inner();
    if access.tls.is_some() {
        stream.write_all(&SSL_REQUEST).await?;
        match stream.read_u8().await? {
            b'S' => {}
            b'N' => return Err(ProtocolError::Tls("the server does not support TLS".to_owned()).into()),
            _ => return Err(io::Error::other("the server refuses the connection")),
        }
    }
    access.secure(stream).await
}

/// Returns the server's message if there is one, and otherwise the error with its cause.
fn describe(error: &Error) -> String {
    match (error.as_db_error(), error.source()) {
        (Some(error), _) => error.message().to_owned(),
        (None, Some(cause)) => format!("{error}: {cause}"),
        (None, None) => error.to_string(),
    }
}

fn login_error(error: &Error) -> io::Error {
    let text = describe(error);
    // SQLSTATE class 28 is "invalid authorization specification".
    let is_denied = |state: &SqlState| {
        state.code().starts_with("28")
            || [SqlState::INVALID_CATALOG_NAME, SqlState::INSUFFICIENT_PRIVILEGE].contains(state)
    };
    match error.code() {
        Some(state) if is_denied(state) => denied(text),
        None if text.ends_with("password missing") => denied("a password is required"),
        _ => io::Error::other(text),
    }
}

impl Database for Postgres {
    const UPSERT: &str = "ON CONFLICT (k) DO UPDATE SET";

    fn is_open(&self) -> bool {
        !self.client.is_closed()
    }

    fn query<'a>(&'a mut self, statement: &'a str) -> BoxedFuture<'a, QueryResult> {
        Box::pin(async move {
            let error = match self.client.simple_query(statement).await {
                Ok(messages) => return Ok(Ok(messages.iter().filter_map(columns).collect())),
                Err(error) => error,
            };
            // Treat a `FATAL` or `PANIC` error as a lost connection, because the server disconnects, possibly in the
            // middle of a commit.
            match error.as_db_error().filter(|error| error.parsed_severity() == Some(Severity::Error)) {
                Some(error) => Ok(Err(SqlError(error.code().code().to_owned(), error.message().to_owned()))),
                None => Err(io::Error::other(describe(&error))),
            }
        })
    }
}

/// Returns a row's columns as strings, or `None` if the message is not a row.
fn columns(message: &SimpleQueryMessage) -> Option<Vec<String>> {
    let SimpleQueryMessage::Row(row) = message else { return None };
    let text = |position: usize| row.try_get(position).ok().flatten().unwrap_or_default().to_owned();
    Some((0..row.len()).map(text).collect())
}
