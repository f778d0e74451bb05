use std::task::{Context, Waker};

use super::*;
use crate::{BoxFuture, Rng, runtime::yield_now};

const SAMPLED: &str = "00-0123456789abcdef0123456789abcdef-00000000000000a1-01";

/// Time stands still.
struct Still(Mutex<Rng>);

impl Runtime for Still {
    fn now(&self) -> Monotonic {
        Monotonic(0)
    }

    fn wall_micros(&self) -> i64 {
        0
    }

    fn sleep(&self, _: Duration) -> BoxFuture<'static, ()> {
        Box::pin(std::future::pending())
    }

    fn spawn(&self, _: BoxFuture<'static, ()>) {}

    fn random_u64(&self) -> u64 {
        self.0.lock().unwrap().next_u64()
    }
}

fn tracer(ratio: f64) -> Arc<Tracer> {
    Tracer::new(Arc::new(Still(Mutex::new(Rng::new(1)))), ratio)
}

#[test]
fn traceparents_are_read_strictly() {
    let context = SpanContext { trace_id: 0x0123456789abcdef0123456789abcdef, span_id: 0xa1 };
    assert_eq!(Traceparent::parse(SAMPLED), Some(Traceparent { context, is_sampled: true }));
    let later_version = format!("07{}-more", SAMPLED[2..].replace("a1-01", "a1-02"));
    assert_eq!(Traceparent::parse(&later_version), Some(Traceparent { context, is_sampled: false }));
    let wrong = [("a1", "00"), ("a1", "A1"), ("a1", "a"), ("a1-01", "a1-01-"), ("a1-01", "a1-+1"), ("00-01", "ff-01")];
    for (part, by) in wrong {
        assert_eq!(Traceparent::parse(&SAMPLED.replace(part, by)), None, "{part} as {by}");
    }
}

#[test]
fn the_client_decides_before_the_ratio() {
    let sampled = |ratio, client| {
        let tracer = tracer(ratio);
        (0..4000).filter_map(|_| tracer.sample(client, String::new)).count()
    };
    assert_eq!((sampled(0.0, None), sampled(1.0, None)), (0, 4000));
    assert!((900..1100).contains(&sampled(0.25, None)));
    let client = Traceparent::parse(SAMPLED);
    assert_eq!(sampled(0.0, client), 4000);
    assert_eq!(sampled(1.0, client.map(|client| Traceparent { is_sampled: false, ..client })), 0);
}

#[test]
fn a_span_is_current_only_while_its_work_is_polled() {
    let tracer = tracer(1.0);
    let root = tracer.begin(None, "root".into(), SpanKind::Server);
    let work = pin!(async {
        yield_now().await;
        Some(inherit(async { child("later", SpanKind::Internal) }))
    });
    let (mut traced, mut context) = (pin!(within(Some(root.as_parent()), work)), Context::from_waker(Waker::noop()));
    assert!(traced.as_mut().poll(&mut context).is_pending());
    assert!(child("between", SpanKind::Internal).is_none());
    let std::task::Poll::Ready(Some(task)) = traced.poll(&mut context) else { panic!("it has yielded once") };
    assert!(pin!(task).poll(&mut context).is_ready());
    let ended: Vec<_> = tracer.take().into_iter().map(|span| (span.name, span.parent_id)).collect();
    assert_eq!(ended, [("later".to_owned(), Some(root.context().span_id))]);
}

#[test]
fn the_queue_and_its_texts_are_bounded() {
    let tracer = tracer(1.0);
    tracer.begin(None, String::new(), SpanKind::Server).set("text", Attribute::Text("€".repeat(TEXT_BYTES_MAX)));
    (0..QUEUE_MAX + 2).for_each(|_| drop(tracer.sample(None, String::new)));
    let spans = tracer.take();
    assert_eq!((spans.len(), tracer.overflowed()), (QUEUE_MAX, 3));
    assert_eq!(spans[0].attributes, [("text", Attribute::Text("€".repeat(TEXT_BYTES_MAX / 3)))]);
}
