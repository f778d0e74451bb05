//! Connections of strangers, who have not signed in: each costs a file descriptor, which sessions and temporary files need as well.
//! Every listener accepts through a [`Lobby`], which has a fixed number of places.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, VecDeque},
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use auth::throttle;
use parking_lot::Mutex;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{Notify, OwnedSemaphorePermit, Semaphore},
};

/// Connections that have lost their place and are not closed yet. Beyond that newcomers wait in the socket's queue.
const LEAVING_MAX: usize = 8;
/// Pause after a failed accept (out of file descriptors, mostly).
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Places for strangers. When all are taken a newcomer displaces a connection of the address that has most of them, which may be its
/// own: the oldest one that has said nothing, else the oldest. So a flood costs other addresses nothing, and a silent one nobody anything.
pub struct Lobby {
    places: usize,
    /// One permit an open connection.
    descriptors: Arc<Semaphore>,
    state: Mutex<Waiting>,
}

#[derive(Default)]
struct Waiting {
    count: usize,
    next: u64,
    /// In order of arrival.
    by_address: BTreeMap<IpAddr, VecDeque<Entry>>,
}

struct Entry {
    number: u64,
    has_spoken: bool,
    displaced: Arc<Notify>,
}

/// A place in a [`Lobby`]. To be dropped when the connection is closed, or is no stranger's any more.
pub struct Stranger {
    lobby: Arc<Lobby>,
    address: IpAddr,
    number: u64,
    displaced: Arc<Notify>,
    _descriptor: OwnedSemaphorePermit,
}

impl Lobby {
    /// A lobby with so many places, and one at least.
    pub fn new(places: usize) -> Arc<Lobby> {
        let places = places.clamp(1, Semaphore::MAX_PERMITS - LEAVING_MAX);
        let descriptors = Arc::new(Semaphore::new(places + LEAVING_MAX));
        Arc::new(Lobby { places, descriptors, state: Mutex::default() })
    }

    /// Waits for the next connection and gives it a place. May be dropped while it waits: nothing is lost.
    pub async fn accept(self: &Arc<Lobby>, listener: &TcpListener) -> (TcpStream, SocketAddr, Stranger) {
        let descriptor = Arc::clone(&self.descriptors).acquire_owned().await.expect("the semaphore is never closed");
        loop {
            match listener.accept().await {
                Ok((stream, peer)) => return (stream, peer, self.enter(peer.ip(), descriptor)),
                Err(error) => {
                    tracing::error!(%error, address = ?listener.local_addr().ok(), "cannot accept a connection");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    fn enter(self: &Arc<Lobby>, address: IpAddr, descriptor: OwnedSemaphorePermit) -> Stranger {
        let address = throttle::network(address);
        let mut state = self.state.lock();
        if state.count >= self.places {
            state.displace(address);
        }
        let (number, displaced) = (state.next, Arc::new(Notify::new()));
        state.next += 1;
        state.count += 1;
        let entry = Entry { number, has_spoken: false, displaced: Arc::clone(&displaced) };
        state.by_address.entry(address).or_default().push_back(entry);
        Stranger { lobby: Arc::clone(self), address, number, displaced, _descriptor: descriptor }
    }
}

impl Waiting {
    /// Makes room for a connection from this address.
    fn displace(&mut self, newcomer: IpAddr) {
        let candidates = self.by_address.iter().filter_map(|(address, entries)| {
            let entry = entries.iter().find(|entry| !entry.has_spoken).or(entries.front())?;
            let share = entries.len() + usize::from(*address == newcomer);
            Some((share, !entry.has_spoken, Reverse(entry.number), *address))
        });
        if let Some((.., Reverse(number), address)) = candidates.max()
            && let Some(entry) = self.leave(address, number)
        {
            entry.displaced.notify_one();
        }
    }

    /// Takes a place back, unless that has been done.
    fn leave(&mut self, address: IpAddr, number: u64) -> Option<Entry> {
        let entries = self.by_address.get_mut(&address)?;
        let entry = entries.remove(entries.iter().position(|entry| entry.number == number)?)?;
        if entries.is_empty() {
            self.by_address.remove(&address);
        }
        self.count -= 1;
        Some(entry)
    }
}

impl Stranger {
    /// Runs `work` while the place is this connection's. `None`: a newcomer has got it, and the connection must be closed at once.
    pub async fn until_displaced<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = self.displaced.notified() => None,
            done = work => Some(done),
        }
    }

    /// Notes that the client has said what it wants: those that have not go first.
    pub fn has_spoken(&self) {
        let mut state = self.lobby.state.lock();
        let mut entries = state.by_address.get_mut(&self.address).into_iter().flatten();
        if let Some(entry) = entries.find(|entry| entry.number == self.number) {
            entry.has_spoken = true;
        }
    }
}

impl Drop for Stranger {
    fn drop(&mut self) {
        self.lobby.state.lock().leave(self.address, self.number);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    fn enter(lobby: &Arc<Lobby>, last: u8) -> Stranger {
        let descriptor = Arc::clone(&lobby.descriptors).try_acquire_owned().expect("few are leaving");
        lobby.enter(IpAddr::from([10, 0, 0, last]), descriptor)
    }

    /// Which of them were displaced since the last call.
    fn displaced(strangers: &[Stranger]) -> Vec<usize> {
        (0..strangers.len()).filter(|at| strangers[*at].displaced.notified().now_or_never().is_some()).collect()
    }

    #[test]
    fn the_greediest_address_makes_room() {
        let lobby = Lobby::new(4);
        let mut all = Vec::from([2, 1, 1, 1].map(|last| enter(&lobby, last)));
        all[1].has_spoken();
        all.push(enter(&lobby, 1));
        assert_eq!(displaced(&all), [2], "its own oldest that is silent");
        all[3..].iter().for_each(Stranger::has_spoken);
        all.push(enter(&lobby, 3));
        assert_eq!(displaced(&all), [1], "its oldest, though that of another address is older and silent");
        // A displaced one leaves later, and gives nothing back a second time.
        all.drain(1..3);
        assert_eq!(lobby.state.lock().count, 4);
        drop(all);
        let state = lobby.state.lock();
        assert_eq!((state.count, state.by_address.len()), (0, 0));
    }
}
