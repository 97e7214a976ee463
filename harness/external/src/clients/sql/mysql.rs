//! MySQL and MariaDB, with the text protocol. By default the user is `root`, and the database is `ordalia`.

use std::io;

use mysql_async::prelude::Queryable;
use mysql_async::{ClientIdentity, Conn, DriverError, Error, IoError, OptsBuilder, Row, SslOpts, Value};
use ordalia_runner::target::BoxedFuture;

use super::{Database, Queried, SqlError};
use crate::access::explain;
use crate::deployment::Member;
use crate::error::{ProtocolError, denied};
use crate::file::{ClientSpec, TlsSpec};

/// "Record has changed since last read", which has no SQLSTATE of its own.
const CHANGED: u16 = 1020;
/// The errors that refuse a login: no right to the database, a wrong password, no such database, a host that is not allowed,
/// a missing password, and a connection without TLS.
const DENIED: [u16; 6] = [1044, 1045, 1049, 1130, 1698, 3159];

pub(in crate::clients) struct Mysql(Conn);

impl Mysql {
    pub async fn connect(spec: &ClientSpec, member: &Member) -> io::Result<Self> {
        let access = &member.access;
        let address = member.place.listen;
        let options = OptsBuilder::default()
            .ip_or_hostname(address.ip().to_string())
            .tcp_port(address.port())
            // A Unix socket would go around the faults of the network.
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

/// The library cannot be given a stream, so it gets the files.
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

    /// The library notices a closed connection only when it uses it. So the first request after a kill has an unknown outcome.
    fn is_open(&self) -> bool {
        !self.0.is_disconnected()
    }

    fn query<'a>(&'a mut self, statement: &'a str) -> BoxedFuture<'a, Queried> {
        Box::pin(async move {
            match self.0.query::<Row, _>(statement).await {
                Ok(rows) => Ok(Ok(rows.iter().map(columns).collect())),
                Err(Error::Server(error)) => {
                    let state = if error.code == CHANGED { "40001".to_owned() } else { error.state };
                    Ok(Err(SqlError(state, error.message)))
                }
                Err(error) => Err(io::Error::other(error)),
            }
        })
    }
}

/// The texts in the columns of a row.
fn columns(row: &Row) -> Vec<String> {
    let text = |position: usize| match row.as_ref(position) {
        Some(Value::Bytes(bytes)) => String::from_utf8_lossy(bytes).into_owned(),
        _ => String::new(),
    };
    (0..row.len()).map(text).collect()
}
