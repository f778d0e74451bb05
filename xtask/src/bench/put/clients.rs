//! The least of two protocols that a put needs: one write to a socket, and reads until the answer. With libraries the two
//! sides would have clients of different cost, and xtask would be slow to compile.

use std::{
    io::{BufReader, Read, Write},
    net::TcpStream,
    time::Duration,
};

use anyhow::{Context, Result, bail, ensure};

use crate::bench::servers::Address;

pub trait Client: Send {
    /// Returns when the server has acknowledged the value.
    fn put(&mut self, key: &[u8], value: &[u8]) -> Result<()>;
}

/// A prepared upsert in the protocol of PostgreSQL, version 3, with binary parameters.
pub struct Sql(Socket);

impl Sql {
    pub const TABLE: &str = "CREATE TABLE kv (key bytea PRIMARY KEY, value bytea NOT NULL)";
    const UPSERT: &str = "INSERT INTO kv VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = excluded.value";

    pub fn connect(Address { user, host, port, database, .. }: &Address) -> Result<Sql> {
        let mut client = Sql(Socket::connect(&format!("{host}:{port}"))?);
        client.message(b"", &[&[0, 3, 0, 0], format!("user\0{user}\0database\0{database}\0\0").as_bytes()]);
        client.until_ready()?;
        client.message(b"P", &[b"put\0", Sql::UPSERT.as_bytes(), b"\0", &[0, 0]]);
        client.message(b"S", &[]);
        client.until_ready().map(|()| client)
    }

    fn message(&mut self, tag: &[u8], parts: &[&[u8]]) {
        self.0.queue(&[tag, &(4 + length(parts)).to_be_bytes()]);
        self.0.queue(parts);
    }

    fn until_ready(&mut self) -> Result<()> {
        loop {
            let [tag, size @ ..] = self.0.header::<5>()?;
            let body = self.0.body((u32::from_be_bytes(size) as usize).saturating_sub(4))?;
            match tag {
                b'Z' => return Ok(()),
                b'E' => bail!("the server says: {}", String::from_utf8_lossy(body).replace('\0', " ")),
                b'R' => ensure!(body == [0; 4], "the server wants a password"),
                _ => {}
            }
        }
    }
}

impl Client for Sql {
    fn put(&mut self, key: &[u8], value: &[u8]) -> Result<()> {
        // The unnamed portal and our statement; one format, which is binary; two parameters; no formats of results.
        let (key_size, value_size) = (length(&[key]).to_be_bytes(), length(&[value]).to_be_bytes());
        self.message(b"B", &[b"\0put\0", &[0, 1, 0, 1], &[0, 2], &key_size, key, &value_size, value, &[0, 0]]);
        self.message(b"E", &[b"\0", &[0; 4]]);
        self.message(b"S", &[]);
        self.until_ready()
    }
}

/// etcd's own `KV.Put`: gRPC on HTTP/2 (RFC 9113), one stream for each call.
pub struct Grpc {
    socket: Socket,
    next_stream: u32,
}

// Kinds of frames, and their flags.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RESET: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GO_AWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;
const ACK: u8 = 1;
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;

impl Grpc {
    /// HPACK (RFC 7541): POST and http from the static table, then three fields that enter the dynamic one.
    const FIRST_HEADERS: &[u8] = b"\x83\x86\x44\x14/etcdserverpb.KV/Put\x41\x09localhost\x5f\x10application/grpc";
    /// The same, all by their numbers.
    const LATER_HEADERS: &[u8] = b"\x83\x86\xc0\xbf\xbe";

    pub fn connect(port: u16) -> Result<Grpc> {
        let mut client = Grpc { socket: Socket::connect(&format!("127.0.0.1:{port}"))?, next_stream: 1 };
        client.socket.queue(&[b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"]);
        client.frame(SETTINGS, 0, 0, &[]);
        // Room for more answers than a round has. The server's window is not watched: it holds many of our requests.
        client.frame(WINDOW_UPDATE, 0, 0, &[&(1_u32 << 30).to_be_bytes()]);
        Ok(client)
    }

    fn frame(&mut self, kind: u8, flags: u8, stream: u32, parts: &[&[u8]]) {
        self.socket.queue(&[&length(parts).to_be_bytes()[1..], &[kind, flags], &stream.to_be_bytes()]);
        self.socket.queue(parts);
    }

    /// A call that has failed ends without a message.
    fn until_answered(&mut self) -> Result<()> {
        let mut has_message = false;
        loop {
            let [high, middle, low, kind, flags, ..] = self.socket.header::<9>()?;
            let body = self.socket.body(u32::from_be_bytes([0, high, middle, low]) as usize)?;
            match kind {
                DATA => has_message = true,
                HEADERS if flags & END_STREAM != 0 => {
                    ensure!(has_message, "etcd has refused a put");
                    return Ok(());
                }
                SETTINGS if flags & ACK == 0 => self.frame(SETTINGS, ACK, 0, &[]),
                PING if flags & ACK == 0 => {
                    let echo = body.to_vec();
                    self.frame(PING, ACK, 0, &[&echo]);
                }
                RESET | GO_AWAY => bail!("etcd has broken off: {}", body.escape_ascii()),
                _ => {}
            }
        }
    }
}

impl Client for Grpc {
    fn put(&mut self, key: &[u8], value: &[u8]) -> Result<()> {
        let stream = self.next_stream;
        self.next_stream += 2;
        self.frame(
            HEADERS,
            END_HEADERS,
            stream,
            &[if stream == 1 { Grpc::FIRST_HEADERS } else { Grpc::LATER_HEADERS }],
        );
        let (key_head, value_head) = (field_head(1, key), field_head(2, value));
        let size = length(&[&key_head, key, &value_head, value]).to_be_bytes();
        // The zero says that the message is not compressed.
        self.frame(DATA, END_STREAM, stream, &[&[0], &size, &key_head, key, &value_head, value]);
        self.until_answered()
    }
}

/// What Protocol Buffers put before a field of bytes: its number, and its length as a varint, here always of two bytes.
fn field_head(number: u8, bytes: &[u8]) -> [u8; 3] {
    assert!(bytes.len() < 1 << 14);
    [(number << 3) | 2, bytes.len() as u8 | 0x80, (bytes.len() >> 7) as u8]
}

fn length(parts: &[&[u8]]) -> u32 {
    parts.iter().map(|part| part.len() as u32).sum()
}

/// A connection that sends what was queued, in one write, when it is about to wait for the server.
struct Socket {
    stream: BufReader<TcpStream>,
    queued: Vec<u8>,
    body: Vec<u8>,
}

impl Socket {
    fn connect(address: &str) -> Result<Socket> {
        let stream = TcpStream::connect(address).with_context(|| format!("cannot connect to {address}"))?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(Duration::from_secs(60)))?;
        Ok(Socket { stream: BufReader::new(stream), queued: Vec::new(), body: Vec::new() })
    }

    fn queue(&mut self, parts: &[&[u8]]) {
        parts.iter().for_each(|part| self.queued.extend_from_slice(part));
    }

    fn header<const SIZE: usize>(&mut self) -> Result<[u8; SIZE]> {
        if self.stream.buffer().is_empty() {
            self.stream.get_mut().write_all(&self.queued)?;
            self.queued.clear();
        }
        let mut header = [0; SIZE];
        self.stream.read_exact(&mut header).context("the server does not answer")?;
        Ok(header)
    }

    fn body(&mut self, size: usize) -> Result<&[u8]> {
        self.body.resize(size, 0);
        self.stream.read_exact(&mut self.body)?;
        Ok(&self.body)
    }
}
