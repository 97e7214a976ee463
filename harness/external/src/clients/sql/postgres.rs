//! The simple queries of PostgreSQL's protocol 3.0, as the user `postgres`.

use std::io;

use ordalia_runner::target::Async;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

use super::{Database, Queried, SqlError};
use crate::clients::is_quiet;
use crate::error::{denied, malformed};
use crate::lines::LONGEST;

pub(in crate::clients) struct Postgres(BufReader<TcpStream>);

impl Postgres {
    pub async fn log_in(stream: BufReader<TcpStream>) -> io::Result<Self> {
        let mut own = Self(stream);
        own.exchange(b"", b"\0\x03\0\0user\0postgres\0").await?.map_err(|error| io::Error::other(error.1))?;
        Ok(own)
    }

    /// Sends a message, and reads until the server is ready for the next.
    async fn exchange(&mut self, kind: &[u8], body: &[u8]) -> Queried {
        self.0.write_all(&[kind, &(body.len() as u32 + 5).to_be_bytes(), body, b"\0"].concat()).await?;
        let mut result = Ok(None);
        loop {
            let (kind, length) = (self.0.read_u8().await?, self.0.read_u32().await? as usize);
            let mut body = vec![
                0;
                length
                    .checked_sub(4)
                    .filter(|length| *length <= LONGEST)
                    .ok_or_else(|| malformed("the answer is not PostgreSQL's"))?
            ];
            self.0.read_exact(&mut body).await?;
            let text = |bytes: Option<&[u8]>| String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned();
            let field =
                |mark| text(body.split(|byte| *byte == 0).find_map(|field| field.strip_prefix(&[mark])));
            match kind {
                b'R' if body != [0; 4] => {
                    return Err(denied("it asks for a password; expected the method trust"));
                }
                // The number of columns, and the length of the only one.
                b'D' => result = Ok(Some(text(body.get(6..)))),
                b'E' if field(b'V') == "FATAL" => return Err(io::Error::other(field(b'M'))),
                b'E' => result = Err(SqlError(field(b'C'), field(b'M'))),
                b'Z' => return Ok(result),
                _ => {}
            }
        }
    }
}

impl Database for Postgres {
    const UPSERT: &str = "ON CONFLICT (k) DO UPDATE SET";

    fn is_open(&self) -> bool {
        is_quiet(&self.0)
    }

    fn query<'a>(&'a mut self, statement: &'a str) -> Async<'a, Queried> {
        Box::pin(self.exchange(b"Q", statement.as_bytes()))
    }
}
