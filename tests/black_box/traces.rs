//! Traces reach a collector from every tier, and every tier has metrics.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex},
};

use serde_json::Value;

use crate::{
    between::Process,
    common::{Server, connect, eventually, one, state},
};

const SECRET: &str = "a-constant-of-a-statement";
const CLIENT_SPAN: &str = "00000000000000a1";

/// Takes OTLP/HTTP in JSON. Each span gets the name of its process as `service`.
#[derive(Clone)]
struct Collector {
    endpoint: String,
    spans: Arc<Mutex<Vec<Value>>>,
}

impl Collector {
    fn start() -> Collector {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let endpoint = format!("--otlp-endpoint=http://{}", listener.local_addr().expect("an address"));
        let collector = Collector { endpoint, spans: Arc::default() };
        let serving = collector.clone();
        // A process that is killed leaves half a request.
        std::thread::spawn(move || listener.incoming().flatten().filter_map(|stream| serving.take(stream)).count());
        collector
    }

    fn take(&self, mut stream: TcpStream) -> Option<()> {
        let mut reader = BufReader::new(&stream);
        let head: Vec<String> =
            (&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
        let mut body = vec![0; head.iter().find_map(|line| line.strip_prefix("content-length: "))?.parse().ok()?];
        reader.read_exact(&mut body).ok()?;
        for line in ["POST /v1/traces HTTP/1.1", "content-type: application/json", "x-key: k=1"] {
            assert!(head.iter().any(|given| given == line), "{head:?}");
        }
        let process = &serde_json::from_slice::<Value>(&body).expect("JSON")["resourceSpans"][0];
        for mut span in process["scopeSpans"][0]["spans"].as_array().expect("spans").clone() {
            span["service"] = attribute(&process["resource"], "service.name").into();
            self.spans.lock().expect("no panic").push(span);
        }
        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}").ok()
    }

    fn all(&self) -> Vec<Value> {
        self.spans.lock().expect("no panic").clone()
    }

    /// Waits for a line of spans from the client's on, each the parent of the next and given as `TIER NAME`. Returns the first.
    async fn line(&self, trace: u32, names: &[&str]) -> Value {
        let find = async || follow(&self.all(), &format!("{trace:032x}"), &CLIENT_SPAN.into(), names).cloned();
        eventually(&format!("{names:?} in trace {trace}"), find).await
    }
}

fn follow<'a>(spans: &'a [Value], trace: &str, parent: &Value, names: &[&str]) -> Option<&'a Value> {
    let ((tier, name), rest) = (names[0].split_once(' ')?, &names[1..]);
    let mut children = spans.iter().filter(|span| span["traceId"] == trace && span["parentSpanId"] == *parent);
    children.find(|span| {
        span["service"] == format!("locus-{tier}")
            && span["name"] == name
            && (rest.is_empty() || follow(spans, trace, &span["spanId"], rest).is_some())
    })
}

fn attribute<'a>(owner: &'a Value, key: &str) -> &'a str {
    let found = owner["attributes"].as_array().and_then(|all| all.iter().find(|attribute| attribute["key"] == key));
    found.and_then(|attribute| attribute["value"]["stringValue"].as_str()).unwrap_or_default()
}

fn traceparent(trace: u32, flags: &str) -> String {
    format!("00-{trace:032x}-{CLIENT_SPAN}-{flags}")
}

fn get(address: SocketAddr, path: &str) -> String {
    let (mut stream, mut answer) = (TcpStream::connect(address).expect("it listens"), String::new());
    write!(stream, "GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").expect("a request");
    stream.read_to_string(&mut answer).expect("an answer");
    answer
}

fn free_address() -> SocketAddr {
    let listener = storage::shell::listen_on_lasting_port([127, 0, 0, 1].into());
    listener.and_then(|listener| listener.local_addr()).expect("a port")
}

#[tokio::test]
async fn a_statement_is_one_trace_over_gateway_and_node() {
    let (collector, directory) = (Collector::start(), tempfile::tempdir().expect("a directory"));
    let export = [collector.endpoint.as_str(), "--otlp-header=x-key=k=1"];
    let node = Process::node(1, directory.path(), &[&export[..], &["--insecure"]].concat());
    let gateway =
        Process::gateway(&format!("1={}", node.1), &[&export[..], &["--insecure", "--trace-ratio=0"]].concat());
    let client = connect(&gateway.url()).await;
    client.batch_execute("CREATE TABLE t (k text PRIMARY KEY)").await.unwrap();

    let insert = |trace, flags| {
        format!("INSERT INTO t VALUES ('{SECRET}') /*app='x',traceparent='{}'*/;", traceparent(trace, flags))
    };
    client.batch_execute(&insert(1, "01")).await.unwrap();
    let down_to_the_node =
        ["gateway INSERT", "gateway txn.commit_one_range", "gateway node.evaluate", "node node.evaluate"];
    assert_eq!(attribute(&collector.line(1, &down_to_the_node).await, "db.query.text"), "INSERT INTO t VALUES ($1)");
    // Its message names the key.
    assert_eq!(state(&client.batch_execute(&insert(2, "01")).await.unwrap_err()), "23505");
    let failed = collector.line(2, &["gateway INSERT"]).await;
    assert_eq!((attribute(&failed, "error.type"), &failed["status"]["code"]), ("23505", &2.into()));

    // Not sampled by the client, and no comment.
    client.batch_execute(&insert(9, "00")).await.unwrap_err();
    one(&client, &format!("SELECT $$/*traceparent='{}'*/$$", traceparent(9, "01"))).await;

    // By a setting, in the extended protocol.
    assert_eq!(state(&client.batch_execute("SET locus.traceparent = 'x'").await.unwrap_err()), "22023");
    client.batch_execute(&format!("SET locus.traceparent = '{}'", traceparent(3, "01"))).await.unwrap();
    client.query_one("SELECT k FROM t WHERE k = $1", &[&SECRET]).await.unwrap();
    collector.line(3, &["gateway SELECT", "gateway txn.read", "gateway node.evaluate", "node node.evaluate"]).await;
    client.batch_execute(&format!("CREATE ROLE r PASSWORD '{SECRET}'")).await.unwrap();
    collector.line(3, &["gateway CREATE"]).await;
    for span in collector.all() {
        assert!((1..=3).any(|trace: u32| span["traceId"] == format!("{trace:032x}")), "{span}");
        assert!(!span.to_string().contains(SECRET), "{span}");
    }

    // What the gateway has counted reaches another one, and outlives it.
    let next = Process::gateway(&format!("1={}", node.1), &["--insecure"]);
    let history = "SELECT sum(errors) FROM locus.statement_history WHERE period_seconds = 60";
    let reader = connect(&next.url()).await;
    eventually("the history is saved", async || (one(&reader, history).await == "3").then_some(())).await;
    drop(gateway);
    assert_eq!(one(&reader, history).await, "3");
}

#[tokio::test]
async fn the_web_tier_has_spans_and_metrics() {
    let (collector, metrics) = (Collector::start(), free_address());
    let arguments =
        format!("web --listen 127.0.0.1:0 --metrics-addr {metrics} --trace-ratio 1 --otlp-header x-key=k=1");
    let web = Process::start(&arguments.split(' ').chain([&*collector.endpoint]).collect::<Vec<_>>(), "Page: ");
    assert!(get(web.1, &format!("/pg?text={SECRET}")).starts_with("HTTP/1.1 426"));
    let span = eventually("a span", async || collector.all().pop()).await;
    assert_eq!([&span["service"], &span["name"], &span["parentSpanId"]], ["locus-web", "web.open_session", ""]);
    assert!(!span.to_string().contains(SECRET), "{span}");
    let page = get(metrics, "/metrics");
    assert!(
        page.contains("\nlocus_web_requests_refused_total 1\n") && page.contains("\nlocus_web_sessions 0\n"),
        "{page}"
    );
}

#[tokio::test]
async fn a_collector_that_never_answers_costs_spans_only() {
    let (silent, metrics) = (TcpListener::bind("127.0.0.1:0").expect("a port"), free_address());
    let endpoint = format!("--otlp-endpoint=http://{}", silent.local_addr().expect("an address"));
    let mut server = Server::start(&[&endpoint, "--trace-ratio=1", &format!("--metrics-addr={metrics}")]);
    let client = connect(&server.url).await;
    eventually("spans are dropped", async || {
        assert_eq!(one(&client, "SELECT 1").await, "1");
        let page = get(metrics, "/metrics");
        assert!(page.contains("\nlocus_spans_exported_total 0\n"), "{page}");
        (!page.contains("\nlocus_spans_dropped_total 0\n")).then_some(())
    })
    .await;
    server.terminate();
}
