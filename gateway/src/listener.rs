//! The front door: accepts connections, bounds them, brings each to a session, and closes up in order.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use base::Runtime;
use pgwire::messages::startup::{BackendKeyData, SecretKey};
use sql::{
    Database, Session, SqlError, SqlState,
    security::sign_in::SignedIn,
    session::{ClientInfo, ListenerInfo, Startup},
};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::watch,
    task::JoinSet,
    time::timeout,
};

use crate::{
    admission::{Place, Places},
    cancel::{Registration, Registry},
    connection::Connection,
    error::{End, error_response, state},
    lobby::{Lobby, Stranger},
    pulse::Pulse,
    sign_in,
    socket::Socket,
    startup::{self, Opening, Packet},
    tls::{Identity, Tls},
    turns::Turns,
    wire::Wire,
};

/// Keepalive: a peer that vanished without a word is noticed after about two minutes.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(60);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
/// Greatest message of a client that has not signed in: nobody needs more to do so, and strangers get little memory.
const MESSAGE_BYTES_BEFORE_SIGN_IN: usize = 64 << 10;
/// Places for connections that have not signed in yet, however few sessions there may be.
const STRANGERS_MIN: usize = 64;
/// How long it may take to tell a connection that it has lost its place.
const FAREWELL_TIMEOUT: Duration = Duration::from_millis(20);

#[derive(Clone)]
pub struct Options {
    /// Sessions at the same time; one more is refused with 53300.
    pub connections_max: usize,
    /// Those of them that only superusers get.
    pub reserved_connections: usize,
    /// Connections that have not signed in yet may be as many as sessions, but never more than this.
    pub strangers_max: usize,
    /// Greatest message of a client, in bytes; a greater one is refused with 54000.
    pub message_bytes_max: usize,
    /// How long a client may take from connecting to a session.
    pub startup_timeout: Duration,
    /// How long sessions may take to end at shutdown before they are cut off.
    pub drain_timeout: Duration,
    /// TLS is offered when there is a certificate for it.
    pub tls: Option<Tls>,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            connections_max: 1000,
            reserved_connections: 3,
            strangers_max: usize::MAX,
            message_bytes_max: 128 << 20,
            startup_timeout: Duration::from_secs(10),
            drain_timeout: Duration::from_secs(5),
            tls: None,
        }
    }
}

/// The PostgreSQL front end over one database.
pub struct Gateway {
    database: Arc<Database>,
    runtime: Arc<dyn Runtime>,
    options: Options,
    registry: Arc<Registry>,
    turns: Arc<Turns>,
    places: Arc<Places>,
    lobby: Arc<Lobby>,
}

/// Where a connection comes from, and the address that it has reached, if the system tells.
#[derive(Clone, Copy)]
struct Ends {
    peer: SocketAddr,
    own: Option<SocketAddr>,
}

impl Gateway {
    pub fn new(database: Arc<Database>, runtime: Arc<dyn Runtime>, options: Options) -> Gateway {
        Gateway {
            database,
            runtime,
            registry: Arc::default(),
            turns: Turns::new(),
            places: Places::new(options.connections_max, options.reserved_connections),
            lobby: Lobby::new(options.connections_max.max(STRANGERS_MIN).min(options.strangers_max)),
            options,
        }
    }

    /// Sessions that exist now.
    pub fn session_count(&self) -> usize {
        self.registry.len()
    }

    /// Serves clients until `shutdown` becomes true and every session has ended or been cut off.
    pub fn serve(
        self: Arc<Gateway>,
        listener: TcpListener,
        shutdown: watch::Receiver<bool>,
    ) -> base::BoxFuture<'static, ()> {
        // Boxed, or all of this crate's futures would be compiled with the caller, which is not optimised.
        Box::pin(self.serve_until(listener, shutdown))
    }

    async fn serve_until(self: Arc<Gateway>, listener: TcpListener, shutdown: watch::Receiver<bool>) {
        let mut tasks = JoinSet::new();
        let sessions = Arc::clone(&self.registry);
        let turns = Arc::clone(&self.turns);
        let _pulse = Pulse::start(move || {
            turns.relieve();
            sessions.terminate(Socket::has_hung_up);
            sessions.len() > 0
        });
        let mut stop = shutdown.clone();
        loop {
            tokio::select! {
                () = async { drop(stop.wait_for(|stop| *stop).await) } => break,
                Some(_) = tasks.join_next() => {}
                (stream, peer, stranger) = self.lobby.accept(&listener) => {
                    prepare_socket(&stream);
                    let gateway = self.clone();
                    let shutdown = shutdown.clone();
                    let ends = Ends { peer, own: stream.local_addr().ok() };
                    tasks.spawn(async move { gateway.welcome(stranger, Socket::new(stream), ends, shutdown).await });
                }
            }
        }
        drop(listener);
        self.registry.terminate(|_| true);
        let drained = timeout(self.options.drain_timeout, async { while tasks.join_next().await.is_some() {} }).await;
        if drained.is_err() {
            tracing::warn!(sessions = tasks.len(), "sessions were cut off at shutdown");
            tasks.abort_all();
        }
    }

    /// One connection from its first byte to its last.
    async fn welcome(&self, stranger: Stranger, socket: Socket, ends: Ends, shutdown: watch::Receiver<bool>) {
        let mut wire =
            Wire::new(Box::new(socket.clone()), MESSAGE_BYTES_BEFORE_SIGN_IN.min(self.options.message_bytes_max));
        let established = async {
            match self.establish(&mut wire, &stranger, ends, &shutdown).await {
                Ok(established) => established,
                Err(end) => {
                    refuse(&mut wire, end).await;
                    None
                }
            }
        };
        match stranger.until_displaced(established).await {
            Some(Some((session, _place, registration))) => {
                registration.attach(session.canceller(), socket);
                drop(stranger);
                Connection::new(wire, session, shutdown, Arc::clone(&self.turns)).run().await;
            }
            Some(None) => {}
            None => dismiss(&mut wire).await,
        }
    }

    /// Brings a connection to its session; `None` where it wanted none.
    async fn establish(
        &self,
        wire: &mut Wire,
        stranger: &Stranger,
        ends: Ends,
        shutdown: &watch::Receiver<bool>,
    ) -> Result<Option<(Session, Place, Registration)>, End> {
        let identity = self.options.tls.as_ref().map(Tls::identity);
        let opened = startup::open(wire, identity.as_deref());
        let packet = match timeout(self.options.startup_timeout, opened).await {
            Ok(Ok(Opening::Session(packet))) => packet,
            Ok(Ok(Opening::Cancel { pid, secret })) => {
                self.registry.cancel(pid, secret);
                return Ok(None);
            }
            Ok(Err(end)) => return Err(end),
            Err(_) => {
                tracing::debug!(peer = %ends.peer, "no start-up packet in time");
                return Ok(None);
            }
        };
        stranger.has_spoken();
        if *shutdown.borrow() {
            return Err(End::shutdown());
        }
        let signed_in = self.begin_session(wire, packet, ends, identity.as_deref());
        match timeout(self.options.startup_timeout, signed_in).await {
            Ok(session) => session.map(Some),
            Err(_) => {
                let message = "canceling authentication due to timeout";
                Err(End::Fatal(SqlError::new(state::INVALID_AUTHORIZATION, message)))
            }
        }
    }

    /// Signs the client in and makes its session. Only who has signed in takes the place of one.
    async fn begin_session(
        &self,
        wire: &mut Wire,
        packet: Packet,
        Ends { peer, own }: Ends,
        identity: Option<&Identity>,
    ) -> Result<(Session, Place, Registration), End> {
        packet.negotiate(wire)?;
        let end_point = identity.map(|identity| &*identity.end_point);
        // It must end before the client's own time does.
        let patience = self.options.startup_timeout * 3 / 4;
        let SignedIn { role, database, factors } =
            sign_in::sign_in(wire, &packet, peer.ip(), &self.database, end_point, patience).await?;
        if packet.is_replication && !role.superuser && !role.replication {
            let message = "must be superuser or replication role to start walsender";
            return Err(End::Fatal(SqlError::new(SqlState("42501"), message)));
        }
        wire.set_message_bytes_max(self.options.message_bytes_max);
        let place = self.places.take(&role).map_err(End::Fatal)?;
        let registration = self.registry.register(self.runtime.random_u64() as i32);
        let of_both = database.role_settings.get(&role.oid).into_iter().flatten();
        let defaults = database.settings.iter().chain(&role.settings).chain(of_both).cloned().collect();
        let client = ClientInfo {
            address: Some(peer.ip()),
            port: Some(peer.port()),
            encrypted: wire.is_encrypted(),
            listener: own.map(|address| ListenerInfo { address, offers_tls: identity.is_some() }),
            factors,
            superuser: role.superuser,
            is_replication: packet.is_replication,
        };
        let startup = Startup {
            role: role.oid,
            user: role.name.clone(),
            database,
            defaults,
            settings: packet.settings,
            backend_pid: registration.pid,
            client,
        };
        let session = Session::new(self.database.clone(), startup).map_err(End::Fatal)?;
        wire.put(&BackendKeyData::new(registration.pid, SecretKey::I32(registration.secret)))?;
        Ok((session, place, registration))
    }
}

/// Tells a client that it has lost its place before it has signed in. A flood is worth neither a line in the log nor a wait.
async fn dismiss(wire: &mut Wire) {
    let error = SqlError::new(SqlState::TOO_MANY_CONNECTIONS, "sorry, too many clients are signing in already");
    if wire.put(&error_response("FATAL", &error)).is_ok() {
        // The connection is closed either way.
        let _ = timeout(FAREWELL_TIMEOUT, wire.flush()).await;
    }
}

/// Tells the client why it gets no session.
async fn refuse(wire: &mut Wire, end: End) {
    if let End::Fatal(error) = end {
        tracing::info!(%error, "connection refused");
        if wire.put(&error_response("FATAL", &error)).is_ok() {
            wire.finish().await;
        }
    }
}

fn prepare_socket(stream: &TcpStream) {
    let keepalive = socket2::TcpKeepalive::new().with_time(KEEPALIVE_IDLE).with_interval(KEEPALIVE_INTERVAL);
    // A socket that takes neither still works.
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "no TCP_NODELAY");
    }
    if let Err(error) = socket2::SockRef::from(stream).set_tcp_keepalive(&keepalive) {
        tracing::debug!(%error, "no TCP keepalive");
    }
}
