//! Values of these types for the tests of formats, keys and rows.

use proptest::prelude::*;

use super::*;

/// Types that [`samples`] has values of.
#[rustfmt::skip]
pub(crate) const SAMPLED: &[DataType] = &[
    DataType::INET, DataType::CIDR, DataType::MACADDR, DataType::MACADDR8, DataType::TIMETZ, DataType::BIT, DataType::VARBIT, DataType::PG_LSN,
    DataType::MONEY, DataType::TSVECTOR, DataType::INT4RANGE, DataType::NUMRANGE, DataType::TSRANGE, DataType::DATEMULTIRANGE, DataType::NUMMULTIRANGE,
];

/// One of a few values, so that ranges meet.
fn bound(ty: DataType) -> BoxedStrategy<(Option<Value>, bool)> {
    let value = (-9i64..9, 0i64..3).prop_map(move |(number, scale)| match ty {
        DataType::INT4 => Value::Int4(number as i32),
        DataType::DATE => Value::Date(number as i32),
        DataType::TIMESTAMP => Value::Timestamp(number * 1_000_000),
        _ => Value::Numeric(crate::types::Numeric::new((number * 10i64.pow(scale as u32)).into(), scale)),
    });
    (prop::option::weighted(0.9, value), any::<bool>()).boxed()
}

fn range(ty: DataType) -> BoxedStrategy<Range> {
    let values = ty.range_values().unwrap();
    let made = move |(a, b): ((Option<Value>, bool), (Option<Value>, bool))| {
        let swapped = matches!((&a.0, &b.0), (Some(a), Some(b)) if a > b);
        let (lower, upper) = if swapped { (b, a) } else { (a, b) };
        Range::new(ty, lower, upper).unwrap()
    };
    (bound(values), bound(values)).prop_map(made).boxed()
}

pub(crate) fn samples(ty: DataType) -> BoxedStrategy<Value> {
    match ty {
        DataType::INET | DataType::CIDR => {
            let address = prop_oneof![
                any::<[u8; 4]>().prop_map(Into::into),
                any::<[u8; 16]>().prop_map(Into::into),
                (0u8..4).prop_map(|last| [10, 0, 0, last].into())
            ];
            let made = move |(address, bits): (std::net::IpAddr, u8)| {
                let host = Inet::host(address);
                let bits = bits % (host.width() + 1);
                let network = if ty == DataType::CIDR { host.masked(bits) } else { host };
                Inet { bits, is_cidr: ty == DataType::CIDR, ..network }.into_value()
            };
            (address, any::<u8>()).prop_map(made).boxed()
        }
        DataType::TIMETZ => {
            let made = |(micros, east)| TimeTz { micros, east }.into_value();
            (0i64..=86_400_000_000, -57_599i32..57_600).prop_map(made).boxed()
        }
        DataType::BIT | DataType::VARBIT => {
            let made = move |bits: Vec<bool>| {
                let read = Bits::collect(bits.len(), |at| bits[at]);
                if ty == DataType::BIT { read.into_value() } else { read.as_varying().into_value() }
            };
            prop::collection::vec(any::<bool>(), 0..20).prop_map(made).boxed()
        }
        DataType::TSVECTOR => {
            let place = (1u32..20, 0u8..4).prop_map(|(position, weight)| Place::new(position, weight));
            let word = ("[a-c' é]{1,3}", prop::collection::vec(place, 0..3));
            let made = |words: Vec<(String, Vec<Place>)>| TsVector::new(words).unwrap().into_value();
            prop::collection::vec(word, 0..4).prop_map(made).boxed()
        }
        DataType::PG_LSN => any::<u64>().prop_map(|place| Lsn(place).into_value()).boxed(),
        DataType::MONEY => any::<i64>().prop_map(|cents| Money(cents).into_value()).boxed(),
        ty if ty.is_range() => range(ty).prop_map(IntoValue::into_value).boxed(),
        ty if ty.is_multirange() => {
            let ranges = prop::collection::vec(range(ty.range().unwrap()), 0..4);
            let made = move |ranges: Vec<Range>| {
                Multirange::new(ty, ranges.iter().flat_map(|range| range.spans()).cloned().collect()).into_value()
            };
            ranges.prop_map(made).boxed()
        }
        _ => {
            let octets = prop::collection::vec(any::<u8>(), if ty == DataType::MACADDR { 6 } else { 8 });
            octets.prop_map(|octets| Mac::new(&octets).into_value()).boxed()
        }
    }
}

/// What PostgreSQL 15's send functions answer.
#[test]
fn values_have_postgresqls_binary_form() {
    let options = FormatOptions::default();
    for (ty, text, expected) in [
        ("inet", "10.1.2.3/8", "020800040a010203"),
        ("inet", "::1", "0380001000000000000000000000000000000001"),
        ("cidr", "10.0.0.0/8", "020801040a000000"),
        ("macaddr", "08:00:2b:01:02:03", "08002b010203"),
        ("macaddr8", "08:00:2b:ff:fe:01:02:03", "08002bfffe010203"),
        ("timetz", "10:00:00.5+05:30", "0000000861cc0920ffffb2a8"),
        ("bit varying", "10110", "00000005b0"),
        ("bit varying", "", "00000000"),
        ("bit varying", "1111111101", "0000000aff40"),
        ("money", "-$1,234.56", "fffffffffffe1dc0"),
        ("int4range", "[1,5)", "0200000004000000010000000400000005"),
        ("int4range", "(,5)", "080000000400000005"),
        ("int4range", "empty", "01"),
        ("numrange", "(1.5,]", "100000000c000200000000000100011388"),
        (
            "int4multirange",
            "{[1,2),[5,)}",
            "0000000200000011020000000400000001000000040000000200000009120000000400000005",
        ),
        ("tsvector", "'b' 'a':1A,2", "0000000261000002c001000262000000"),
        ("tsquery", "a:*A & !(b | c) <2> d", "00000008020202040002010000640002010203010000630001000062000108016100"),
    ] {
        let (ty, _) = crate::types::parse_type_name(ty).unwrap();
        let value = Described::parse(text, ty, &options).unwrap().unwrap();
        let mut sent = BytesMut::new();
        value.send(&mut sent);
        assert_eq!(sent.iter().map(|byte| format!("{byte:02x}")).collect::<String>(), expected, "{text}");
        assert_eq!(Described::receive(&mut &sent[..], ty).unwrap(), Some(value), "{text}");
    }
}
