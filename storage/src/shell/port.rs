//! Ports for processes that must find theirs free again after a restart.

use std::{
    io,
    net::{IpAddr, TcpListener},
    ops::Range,
};

use super::random_u64;

/// Below the ports that Linux (from 32,768) and others (from 49,152) give to outgoing connections and to listeners on port 0.
const LASTING_PORTS: Range<u16> = 10_000..32_768;
const TRIES_MAX: usize = 100;

/// Listens on a free port that the system does not hand out by itself, so no passing connection takes it while its process is down.
pub fn listen_on_lasting_port(ip: IpAddr) -> io::Result<TcpListener> {
    let bind = || TcpListener::bind((ip, LASTING_PORTS.start + (random_u64() % LASTING_PORTS.len() as u64) as u16));
    (1..TRIES_MAX).find_map(|_| bind().ok()).map_or_else(bind, Ok)
}
