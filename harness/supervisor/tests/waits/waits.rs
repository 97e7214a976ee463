//! Waits for the given milliseconds in each way that the standard library offers, and prints how long each took.

use std::io::Read;
use std::os::unix::net::UnixStream;
use std::sync::{Condvar, Mutex, mpsc};
use std::time::{Duration, Instant};

fn measure<T>(name: &str, wait: impl FnOnce() -> T) {
    let start = Instant::now();
    wait();
    println!("{name} {}", start.elapsed().as_nanos().div_ceil(1_000_000));
}

fn main() {
    let span = Duration::from_millis(std::env::args().nth(1).unwrap().parse().unwrap());
    println!("ready");
    measure("sleep", || std::thread::sleep(span));
    measure("park_timeout", || std::thread::park_timeout(span));
    let mutex = Mutex::new(());
    measure("condvar", || drop(Condvar::new().wait_timeout_while(mutex.lock().unwrap(), span, |()| true)));
    let (_sender, receiver) = mpsc::channel::<()>();
    measure("recv_timeout", || receiver.recv_timeout(span));
    let (mut socket, _peer) = UnixStream::pair().unwrap();
    socket.set_read_timeout(Some(span)).unwrap();
    measure("read_timeout", || socket.read(&mut [0]));
}
