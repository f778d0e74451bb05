use bytes::Bytes;
use futures::FutureExt;

use super::*;
use crate::{
    exec::MemoryPool,
    scratch::InMemory,
    types::{Array, DataType, Interval, Numeric, Record, Value},
};

fn memory(memory_bytes: usize) -> (InMemory, Reservation) {
    let scratch = InMemory::default();
    let workspace = Workspace { memory_bytes, scratch: Arc::new(scratch.clone()), disk: DiskQuota::default() };
    (scratch, Reservation::in_workspace(&MemoryPool::new(0), 0, workspace))
}

/// Files in memory answer at once.
fn now<T>(work: impl Future<Output = Result<T>>) -> T {
    work.now_or_never().expect("nothing to wait for").expect("no error")
}

fn write<T: Item>(items: impl IntoIterator<Item = T>, memory: &Reservation) -> Arc<Tape<T>> {
    let mut tape = TapeWriter::new(&now(File::create(memory)), memory);
    items.into_iter().for_each(|item| now(tape.push(&item)));
    now(tape.finish())
}

#[test]
fn values_of_all_kinds_come_back_as_they_were() {
    let interval = Interval { months: -1, days: 2, micros: 3 };
    let row = vec![
        Value::Null,
        Value::Bool(true),
        Value::Int2(-1),
        Value::Int4(i32::MIN),
        Value::Int8(i64::MAX),
        Value::Float4(-0.5),
        Value::Float8(f64::INFINITY),
        Value::Numeric(Numeric::parse("123456789012345678901234567890.1200").expect("a number")),
        Value::text("für \0 alle"),
        Value::Bytea(Bytes::from_static(b"\xff\0")),
        Value::Date(-5),
        Value::Time(1),
        Value::Timestamp(i64::MIN),
        Value::TimestampTz(9),
        Value::Interval(interval),
        Value::Uuid([7; 16]),
        Value::Oid(u32::MAX),
        Value::Char(200),
        Value::array(Array::new(DataType::INT4, vec![Value::Int4(1), Value::Null])),
        Value::Record(Record::of_type(vec![Value::text(""), Value::Null])),
    ];
    let (_, memory) = memory(0);
    let tape = write([row.clone(), Vec::new()], &memory);
    let mut reader = tape.read(&memory);
    assert_eq!(format!("{:?}", now(reader.next())), format!("{:?}", Some(row)));
    assert_eq!(now(reader.next()), Some(Vec::new()));
    assert_eq!((now(reader.next()), reader.left()), (None, 0));
}

#[test]
fn tapes_share_a_file_and_are_read_from_anywhere() {
    let (scratch, memory) = memory(0);
    let file = now(File::create(&memory));
    let mut tapes = [TapeWriter::new(&file, &memory), TapeWriter::new(&file, &memory)];
    let row = |number: i64| vec![Value::Int8(number), Value::text("x".repeat(50))];
    for number in 0..1000 {
        now(tapes[number as usize % 2].push(&row(number)));
    }
    drop(file);
    let [even, odd] = tapes.map(|tape| now(tape.finish()));
    assert!(scratch.bytes() > 50_000);
    for number in [0, 1, 250, 499] {
        let (first, rows) = now(odd.around(number));
        assert_eq!(rows[(number - first) as usize], row(2 * number as i64 + 1));
    }
    drop(odd);
    let mut reader = even.read(&memory);
    drop(even);
    for number in (0..1000).step_by(2) {
        assert_eq!(now(reader.next()), Some(row(number)));
    }
    drop(reader);
    assert_eq!(scratch.bytes(), 0);
}
