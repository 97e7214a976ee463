//! The text protocol 4.1 of MySQL and MariaDB, as the user `root` in the database `ordalia`.

use std::io;

use ordalia_runner::target::Async;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

use super::{Database, Queried, SqlError};
use crate::clients::is_quiet;
use crate::error::denied;

/// Long passwords, a database, protocol 4.1, transactions, and a password with a length.
const CAPABILITIES: u32 = 0x1 | 0x8 | 0x200 | 0x2000 | 0x8000;
const UTF8: u8 = 45;
/// The first bytes of packets.
const QUERY: u8 = 0x03;
const OK: u8 = 0x00;
const END: u8 = 0xfe;
const ERROR: u8 = 0xff;
/// "Record has changed since last read", which has no SQLSTATE of its own.
const CHANGED: [u8; 2] = 1020_u16.to_le_bytes();

pub(in crate::clients) struct Mysql(BufReader<TcpStream>);

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

impl Mysql {
    pub async fn log_in(stream: BufReader<TcpStream>) -> io::Result<Self> {
        let mut own = Self(stream);
        own.packet().await?;
        own.send(
            1,
            &[&CAPABILITIES.to_le_bytes()[..], &[0, 0, 0, 1, UTF8], &[0; 23], b"root\0\0ordalia\0"].concat(),
        )
        .await?;
        match &own.packet().await?[..] {
            [OK, ..] => Ok(own),
            // The class 28 of SQLSTATE is an invalid authorization.
            [ERROR, _, _, b'#', b'2', b'8', _, _, _, message @ ..] => Err(denied(text(message))),
            [ERROR, _, _, message @ ..] => Err(io::Error::other(text(message))),
            _ => Err(denied("it asks for a password; expected none for root")),
        }
    }

    async fn send(&mut self, number: u8, body: &[u8]) -> io::Result<()> {
        self.0.write_all(&[&body.len().to_le_bytes()[..3], &[number], body].concat()).await
    }

    async fn packet(&mut self) -> io::Result<Vec<u8>> {
        let mut body = vec![0; self.0.read_u32_le().await? as usize & 0xff_ffff];
        self.0.read_exact(&mut body).await.map(|_| body)
    }
}

impl Database for Mysql {
    const UPSERT: &str = "ON DUPLICATE KEY UPDATE";

    fn is_open(&self) -> bool {
        is_quiet(&self.0)
    }

    fn query<'a>(&'a mut self, statement: &'a str) -> Async<'a, Queried> {
        Box::pin(async move {
            self.send(0, &[&[QUERY], statement.as_bytes()].concat()).await?;
            // A result is its columns, an end, its rows, and an end.
            let (mut is_in_rows, mut value) = (false, None);
            loop {
                match (&self.packet().await?[..], is_in_rows) {
                    ([ERROR, low, high, _, rest @ ..], _) => {
                        let (state, message) = rest.split_at_checked(5).unwrap_or_default();
                        return Ok(Err(SqlError(
                            text(if [*low, *high] == CHANGED { b"40001" } else { state }),
                            text(message),
                        )));
                    }
                    ([OK, ..], false) | ([END, ..], true) => return Ok(Ok(value)),
                    ([END, ..], false) => is_in_rows = true,
                    ([0xfd, _, _, _, row @ ..] | [0xfc, _, _, row @ ..] | [_, row @ ..], true) => {
                        value = Some(text(row))
                    }
                    _ => {}
                }
            }
        })
    }
}
