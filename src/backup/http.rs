//! HTTP for `object_store` and for traces, on the `hyper` and `rustls` that are here anyway: its own client would make the first build longer.
//! Each request has a connection of its own, which costs little beside a file of some megabytes.

use std::{
    env, fs, io,
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};

use async_trait::async_trait;
use http_body_util::BodyExt;
use hyper::{Uri, client::conn::http1, header};
use hyper_util::rt::TokioIo;
use object_store::{
    ClientOptions,
    client::{
        HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpResponseBody, HttpService,
    },
};
use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::{
    TlsConnector,
    rustls::{ClientConfig, RootCertStore, pki_types::ServerName},
};

use crate::{cert::pem, web::upstream::Stream};

const CONNECT_TIME: Duration = Duration::from_secs(10);
/// From the first byte of a request to the last of its answer.
const EXCHANGE_TIME: Duration = Duration::from_secs(120);

/// Where systems keep the authorities that they trust.
const BUNDLES: [&str; 3] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"];

#[derive(Debug)]
pub struct Connector;

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(Client::default()))
    }
}

#[derive(Debug, Default)]
struct Client {
    /// Made when it is first needed.
    tls: OnceLock<Result<Arc<ClientConfig>, String>>,
}

#[async_trait]
impl HttpService for Client {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let uri = request.uri().clone();
        let stream = timeout(CONNECT_TIME, self.connect(&uri)).await.unwrap_or_else(|late| Err(late.into()));
        let stream = stream.map_err(|error| HttpError::new(HttpErrorKind::Connect, error))?;
        // Every request for an archive may be repeated.
        let broken = |error: hyper::Error| HttpError::new(HttpErrorKind::Request, error);
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(broken)?;
        // Its errors, and its end at the deadline, reach whoever waits for the answer.
        #[allow(clippy::disallowed_methods)]
        tokio::spawn(timeout(EXCHANGE_TIME, connection));
        if let Some(host) = uri.authority().and_then(|authority| authority.as_str().parse().ok()) {
            request.headers_mut().entry(header::HOST).or_insert(host);
        }
        *request.uri_mut() = uri.path_and_query().cloned().map(Uri::from).unwrap_or_default();
        let response = sender.send_request(request).await.map_err(broken)?;
        Ok(response.map(|body| HttpResponseBody::new(body.map_err(broken))))
    }
}

impl Client {
    async fn connect(&self, uri: &Uri) -> io::Result<Stream> {
        let host = uri.host().unwrap_or_default().trim_start_matches('[').trim_end_matches(']');
        let is_plain = uri.scheme_str() == Some("http");
        let stream = TcpStream::connect((host, uri.port_u16().unwrap_or(if is_plain { 80 } else { 443 }))).await?;
        stream.set_nodelay(true)?;
        if is_plain {
            return Ok(Box::new(stream));
        }
        let config = self.tls.get_or_init(tls).clone().map_err(io::Error::other)?;
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        Ok(Box::new(TlsConnector::from(config).connect(name, stream).await?))
    }
}

fn tls() -> Result<Arc<ClientConfig>, String> {
    let named = env::var_os("SSL_CERT_FILE").map(PathBuf::from);
    let path = named.or_else(|| BUNDLES.into_iter().map(PathBuf::from).find(|path| path.exists()));
    let path = path.ok_or("this system has no list of certificate authorities: name one by SSL_CERT_FILE")?;
    let certificates = fs::read_to_string(&path).map_err(anyhow::Error::from).and_then(|text| pem::chain(&text));
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates.map_err(|error| format!("in {}: {error:#}", path.display()))?);
    Ok(Arc::new(ClientConfig::builder().with_root_certificates(roots).with_no_client_auth()))
}
