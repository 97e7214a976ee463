//! A client for `protocol = "exec"`. Replace `call` with calls to your own library. Usage: ADDRESS

use std::io::{self, Write};
use std::net::TcpStream;

use serde_json::{Value, json};

fn call(address: &str, request: &Value) -> io::Result<Value> {
    let Ok(mut server) = TcpStream::connect(address) else {
        // Definite: nothing was sent.
        return Ok(json!({"type": "error", "code": 11, "text": "no connection"}));
    };
    let (method, done) = if request["type"] == "read" { ("GET", "read_ok") } else { ("PUT", "write_ok") };
    let key = request["key"].as_str().unwrap_or_default();
    let body = json!({"value": request["value"]}).to_string();
    write!(server, "{method} /kv/{key} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len())?;
    let response = io::read_to_string(server)?;
    let (head, body) = response.split_once("\r\n\r\n").unwrap_or_default();
    match head.split(' ').nth(1) {
        Some("200") => Ok(json!({"type": done, "value": serde_json::from_str::<Value>(body)?["value"]})),
        Some("404") if method == "GET" => Ok(json!({"type": "error", "code": 20, "text": "no such key"})),
        _ => Err(io::Error::other(response)),
    }
}

fn main() -> io::Result<()> {
    let address = std::env::args().nth(1).unwrap_or_default();
    let unknown = |error: io::Error| json!({"type": "error", "code": 13, "text": error.to_string()});
    println!("{}", json!({"type": "ready"}));
    for line in io::stdin().lines() {
        println!("{}", call(&address, &serde_json::from_str(&line?)?).unwrap_or_else(unknown));
    }
    Ok(())
}
