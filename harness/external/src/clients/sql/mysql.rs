//! A MySQL and MariaDB client that uses the text protocol. The user defaults to `root`, and the database to
//! `ordalia`.

use std::io;

use mysql_async::prelude::Queryable;
use mysql_async::{ClientIdentity, Conn, DriverError, Error, IoError, OptsBuilder, Row, SslOpts, Value};
use ordalia_runner::target::BoxedFuture;

use super::transactions::{Database, QueryResult, Sql, SqlError};
use crate::access::explain;
use crate::clients::spec::Endpoint;
use crate::deployment::Member;
use crate::error::{ProtocolError, denied};
use crate::file::{ClientSpec, TlsSpec};

/// The error code for "Record has changed since last read", which has no dedicated SQLSTATE.
const RECORD_CHANGED: u16 = 1020;
/// Error codes for a rejected login: no access to the database, wrong password, unknown database, host not allowed,
/// missing password, and TLS required.
const DENIED: [u16; 6] = [1044, 1045, 1049, 1130, 1698, 3159];

pub(super) struct Mysql(Conn);

pub(super) async fn connect(endpoint: Endpoint<'_>) -> io::Result<Sql<Mysql>> {
    Mysql::connect(&endpoint.deployment.file.client, endpoint.member).await.map(Sql::new)
}

impl Mysql {
    async fn connect(spec: &ClientSpec, member: &Member) -> io::Result<Self> {
        let access = &member.access;
        let address = member.environment.listen;
        let options = OptsBuilder::default()
            .ip_or_hostname(address.ip().to_string())
            .tcp_port(address.port())
            // A Unix socket would bypass network faults.
            .prefer_socket(false)
            .user(Some(access.user.as_deref().unwrap_or("root")))
            .pass(access.password.as_deref())
            .db_name(Some(member.render(spec.database.as_deref().unwrap_or("ordalia"))))
            .ssl_opts(spec.tls.as_ref().map(|tls| tls_options(tls, member)));
        Conn::new(options).await.map(Self).map_err(|error| match error {
            Error::Server(error) if DENIED.contains(&error.code) => denied(error.message),
            Error::Driver(DriverError::NoClientSslFlagFromServer) => {
                ProtocolError::Tls("the server does not support TLS".to_owned()).into()
            }
            Error::Io(IoError::Io(error)) => explain(error),
            other => io::Error::other(other),
        })
    }
}

/// Builds the TLS options from the certificate files, because the library cannot use a TLS stream that we open.
fn tls_options(spec: &TlsSpec, member: &Member) -> SslOpts {
    let identity = spec.certificate.as_ref().zip(spec.key.as_ref()).map(|(certificate, key)| {
        ClientIdentity::new(member.path(certificate).into(), member.path(key).into())
    });
    SslOpts::default()
        .with_disable_built_in_roots(true)
        .with_root_certs(vec![member.path(&spec.ca).into()])
        .with_client_identity(identity)
        .with_danger_tls_hostname_override(spec.server_name.as_ref().map(|name| member.render(name)))
}

impl Database for Mysql {
    const UPSERT: &str = "ON DUPLICATE KEY UPDATE";

    /// The library detects a closed connection only when it next uses it, so the first request after a kill is
    /// indeterminate.
    fn is_open(&self) -> bool {
        !self.0.is_disconnected()
    }

    fn query<'a>(&'a mut self, statement: &'a str) -> BoxedFuture<'a, QueryResult> {
        Box::pin(async move {
            match self.0.query::<Row, _>(statement).await {
                Ok(rows) => Ok(Ok(rows.iter().map(columns).collect())),
                Err(Error::Server(error)) => {
                    let state = if error.code == RECORD_CHANGED { "40001".to_owned() } else { error.state };
                    Ok(Err(SqlError(state, error.message)))
                }
                Err(error) => Err(io::Error::other(error)),
            }
        })
    }
}

/// Returns a row's columns as strings.
fn columns(row: &Row) -> Vec<String> {
    let text = |position: usize| match row.as_ref(position) {
        Some(Value::Bytes(bytes)) => String::from_utf8_lossy(bytes).into_owned(),
        _ => String::new(),
    };
    (0..row.len()).map(text).collect()
}
