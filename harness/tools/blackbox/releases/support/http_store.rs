//! Serves GET and PUT on /kv/KEY from a store, with one thread per connection.

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

pub trait Store: Sync {
    fn get(&self, key: &str) -> Result<Option<Vec<u8>>>;
    fn put(&self, key: &str, value: &[u8]) -> Result<()>;
}

struct Request {
    method: String,
    key: String,
    body: Vec<u8>,
}

pub fn serve(address: &str, store: &impl Store) -> Result<()> {
    let listener = TcpListener::bind(address)?;
    std::thread::scope(|scope| {
        for stream in listener.incoming().flatten() {
            scope.spawn(move || serve_connection(&stream, store).ok());
        }
    });
    Ok(())
}

fn serve_connection(mut stream: &TcpStream, store: &impl Store) -> Result<()> {
    let mut reader = BufReader::new(stream);
    loop {
        let (status, body) = respond(store, &read_request(&mut reader)?);
        let head = format!("HTTP/1.1 {status}\r\nContent-Length: {}\r\n\r\n", body.len());
        stream.write_all(&[head.into_bytes(), body].concat())?;
    }
}

fn read_request(reader: &mut impl BufRead) -> Result<Request> {
    let first = read_line(reader)?;
    let [method, path, _version] = first.split(' ').collect::<Vec<_>>()[..] else {
        return Err("expected a request line".into());
    };
    let mut length = 0;
    while let Some((name, value)) = read_line(reader)?.split_once(':') {
        if name.eq_ignore_ascii_case("content-length") {
            length = value.trim().parse()?;
        }
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body)?;
    Ok(Request { method: method.into(), key: path.trim_start_matches("/kv/").into(), body })
}

fn read_line(reader: &mut impl BufRead) -> Result<String> {
    let mut line = String::new();
    reader.read_line(&mut line)?;
    Ok(line.strip_suffix("\r\n").ok_or("the connection was closed")?.into())
}

/// Returns the status and the body of the response.
fn respond(store: &impl Store, request: &Request) -> (&'static str, Vec<u8>) {
    let result = if request.method == "PUT" {
        store.put(&request.key, &request.body).map(|()| Some(Vec::new()))
    } else {
        store.get(&request.key)
    };
    match result {
        Ok(Some(body)) => ("200 OK", body),
        Ok(None) => ("404 Not Found", Vec::new()),
        Err(error) => ("500 Internal Server Error", error.to_string().into_bytes()),
    }
}
