//! A simple ZooKeeper ensemble for tests: several servers share a tree in memory. A test can make it lose replies and
//! end sessions.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::sync::{Arc, Mutex, MutexGuard};

use ordalia_external::zookeeper::jute::{Reader, Writer};
use ordalia_external::zookeeper::protocol::NodeStat;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// What happens to a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::bridge) enum Delivery {
    /// The request is not carried out, and the connection breaks.
    Lost,
    /// The request is carried out, and the connection breaks.
    ResponseLost,
    /// The request is carried out and answered.
    Responded,
}

#[derive(Debug, Default)]
pub(in crate::bridge) struct State {
    zxid: i64,
    pub nodes: BTreeMap<String, (Vec<u8>, NodeStat)>,
    pub sessions: BTreeSet<i64>,
    sequence: u64,
    /// What happens to the next transactions. Later ones are answered.
    pub deliveries: VecDeque<Delivery>,
    pub pings: usize,
}

/// The fake ensemble.
#[derive(Clone, Debug, Default)]
pub(in crate::bridge) struct Fake(Arc<Mutex<State>>);

impl Fake {
    pub fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    /// Starts a server.
    pub async fn server(&self) -> SocketAddrV4 {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let SocketAddr::V4(address) = listener.local_addr().unwrap() else { panic!("expected IPv4") };
        let fake = self.clone();
        tokio::spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                let fake = fake.clone();
                // An error means that the client has disconnected.
                tokio::spawn(async move { fake.serve(stream).await.ok() });
            }
        });
        address
    }

    async fn serve(&self, mut stream: TcpStream) -> std::io::Result<()> {
        let hello = frame(&mut stream).await?;
        let welcome = self.lock().welcome(&hello);
        stream.write_all(&welcome).await?;
        let mut reader = Reader(&hello[16..]);
        let session = match reader.long().unwrap() {
            0 => *self.lock().sessions.last().unwrap(),
            session => session,
        };
        loop {
            let request = frame(&mut stream).await?;
            let Some(replies) = self.lock().respond(session, &request) else { return Ok(()) };
            stream.write_all(&replies).await?;
        }
    }
}

async fn frame(stream: &mut TcpStream) -> std::io::Result<Vec<u8>> {
    let mut frame = vec![0; stream.read_u32().await? as usize];
    stream.read_exact(&mut frame).await?;
    // Padding, because the fake does not read all fields. The golden tests check the complete format.
    frame.extend([0; 32]);
    Ok(frame)
}

impl State {
    fn welcome(&mut self, hello: &[u8]) -> Vec<u8> {
        let mut reader = Reader(hello);
        let _protocol = reader.int();
        let seen = reader.long().unwrap();
        let timeout = reader.int().unwrap();
        assert!(seen <= self.zxid, "the client has seen a transaction that does not exist");
        let requested = reader.long().unwrap();
        let id = if requested == 0 { 0x100 + self.next() } else { requested };
        if requested == 0 {
            self.sessions.insert(id);
        }
        let granted = if self.sessions.contains(&id) { timeout } else { 0 };
        let mut welcome = Writer::default();
        welcome.int(0).int(granted).long(id).bytes(&[7; 16]).flag(false);
        welcome.frame()
    }

    fn next(&mut self) -> i64 {
        self.zxid += 1;
        self.zxid
    }

    /// Sets the data of a node, or creates it, like another client.
    pub fn put(&mut self, path: &str, data: &str) {
        let zxid = self.next();
        let created = NodeStat { czxid: zxid, version: -1, ..NodeStat::default() };
        let (now, stat) = self.nodes.entry(path.to_owned()).or_insert((Vec::new(), created));
        *now = data.as_bytes().to_vec();
        stat.mzxid = zxid;
        stat.version += 1;
    }

    /// Ends a session.
    pub fn expire(&mut self, session: i64) {
        self.sessions.remove(&session);
        self.nodes.retain(|_, (_, stat)| stat.owner != session);
        self.next();
    }

    /// The reply; `None` if the connection breaks.
    fn respond(&mut self, session: i64, request: &[u8]) -> Option<Vec<u8>> {
        let mut reader = Reader(request);
        let xid = reader.int().unwrap();
        let op = reader.int().unwrap();
        let reply = |zxid: i64, code: i32| {
            let mut writer = Writer::default();
            writer.int(xid).long(zxid).int(code);
            writer
        };
        let mut writer = reply(self.zxid, 0);
        match op {
            _ if !self.sessions.contains(&session) => writer = reply(self.zxid, -112),
            3 | 4 => match self.nodes.get(&reader.text().unwrap()) {
                Some((data, stat)) => {
                    if op == 4 {
                        writer.bytes(data);
                    }
                    write_stat(&mut writer, stat);
                }
                None => writer = reply(self.zxid, -101),
            },
            11 => self.pings += 1,
            12 => {
                let directory = reader.text().unwrap().trim_end_matches('/').to_owned() + "/";
                let names = self.nodes.keys().filter_map(|path| path.strip_prefix(&directory));
                let names: Vec<String> =
                    names.filter(|name| !name.contains('/')).map(str::to_owned).collect();
                writer.texts(&names);
                write_stat(&mut writer, &NodeStat::default());
            }
            14 => return self.transaction(session, xid, reader),
            105 => return Some(self.missed(reader, &writer.frame())),
            -11 => self.expire(session),
            _ => {}
        }
        Some(writer.frame())
    }

    /// The events that a client missed while it was disconnected, and the reply.
    fn missed(&self, mut reader: Reader<'_>, reply: &[u8]) -> Vec<u8> {
        let since = reader.long().unwrap();
        let mut frames = Vec::new();
        for path in reader.texts().unwrap() {
            let kind = match self.nodes.get(&path) {
                None => 2,
                Some((_, stat)) if stat.mzxid > since => 3,
                Some(_) => continue,
            };
            let mut event = Writer::default();
            event.int(-1).long(-1).int(0).int(kind).int(3).bytes(path.as_bytes());
            frames.extend(event.frame());
        }
        frames.extend(reply);
        frames
    }

    fn transaction(&mut self, session: i64, xid: i32, mut reader: Reader<'_>) -> Option<Vec<u8>> {
        let delivery = self.deliveries.pop_front().unwrap_or(Delivery::Responded);
        if delivery == Delivery::Lost {
            return None;
        }
        let before = self.nodes.clone();
        let zxid = self.next();
        let mut parts = Writer::default();
        let mut codes = Vec::new();
        loop {
            let kind = reader.int().unwrap();
            let is_last = reader.flag().unwrap();
            let _code = reader.int().unwrap();
            if is_last {
                break;
            }
            match self.write(kind, &mut reader, zxid, session, &mut parts) {
                Ok(()) => codes.push(0),
                Err(code) => codes.push(code),
            }
        }
        let mut writer = Writer::default();
        writer.int(xid).long(zxid).int(0);
        if let Some(refused) = codes.iter().position(|code| *code != 0) {
            self.nodes = before;
            for (at, code) in codes.iter().enumerate() {
                let code = if at > refused { -2 } else { *code };
                writer.int(-1).flag(false).int(code).int(code);
            }
        } else {
            writer.append(&parts);
        }
        writer.int(-1).flag(true).int(-1);
        (delivery == Delivery::Responded).then(|| writer.frame())
    }

    fn write(
        &mut self,
        kind: i32,
        reader: &mut Reader<'_>,
        zxid: i64,
        session: i64,
        parts: &mut Writer,
    ) -> Result<(), i32> {
        let mut path = reader.text().unwrap();
        if kind == 1 {
            let data = reader.bytes().unwrap().to_vec();
            let _acl = (reader.int(), reader.int(), reader.text(), reader.text());
            let flags = reader.int().unwrap();
            if flags & 2 != 0 {
                path += &format!("{:010}", self.sequence);
                self.sequence += 1;
            }
            if self.nodes.contains_key(&path) {
                return Err(-110);
            }
            parts.int(1).flag(false).int(0).bytes(path.as_bytes());
            let owner = if flags & 1 != 0 { session } else { 0 };
            self.nodes
                .insert(path, (data, NodeStat { czxid: zxid, mzxid: zxid, owner, ..NodeStat::default() }));
            return Ok(());
        }
        let data = if kind == 5 { reader.bytes().unwrap().to_vec() } else { Vec::new() };
        let version = reader.int().unwrap();
        let (now, stat) = self.nodes.get_mut(&path).ok_or(-101)?;
        if version != -1 && version != stat.version {
            return Err(-103);
        }
        parts.int(kind).flag(false).int(0);
        match kind {
            2 => drop(self.nodes.remove(&path)),
            5 => {
                *now = data;
                stat.mzxid = zxid;
                stat.version += 1;
                write_stat(parts, stat);
            }
            _ => {}
        }
        Ok(())
    }
}

fn write_stat(writer: &mut Writer, stat: &NodeStat) {
    writer.long(stat.czxid).long(stat.mzxid).long(0).long(0).int(stat.version).int(stat.cversion).int(0);
    writer.long(stat.owner).int(0).int(0).long(stat.czxid);
}
