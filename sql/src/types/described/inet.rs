//! `inet` and `cidr`: an address with the length of its network part. Of a `cidr` nothing is set behind that.

use std::{
    fmt::Write as _,
    hash::Hash,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
};

use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

use super::{Conversion, DataType, Describe, FormatOptions, Value, ordered};
use crate::{
    error::{Result, SqlError, SqlState},
    types::{
        binary::take,
        convert::{CastContext, IntoValue},
        text::invalid_input,
    },
};

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Inet {
    pub address: IpAddr,
    pub bits: u8,
    pub is_cidr: bool,
}

ordered!(Inet);

/// Families as the binary format numbers them.
const FAMILIES: [(u8, u8); 2] = [(2, 4), (3, 16)];

impl Inet {
    /// A host.
    pub fn host(address: IpAddr) -> Inet {
        Inet { address, bits: if address.is_ipv4() { 32 } else { 128 }, is_cidr: false }
    }

    /// What is common to both decides, then the shorter network, then the host.
    fn order(&self) -> impl Ord + Hash {
        (self.masked(self.bits).address, self.bits, self.address)
    }

    /// Bits of an address of this family.
    pub fn width(&self) -> u8 {
        if self.address.is_ipv4() { 32 } else { 128 }
    }

    /// The address as a number.
    pub fn number(&self) -> u128 {
        match self.address {
            IpAddr::V4(address) => u128::from(u32::from(address)),
            IpAddr::V6(address) => u128::from(address),
        }
    }

    /// The same with another address, of which only as many bits count as the family has.
    pub fn with_number(self, number: u128) -> Inet {
        let address = match self.address {
            IpAddr::V4(_) => IpAddr::V4(Ipv4Addr::from(number as u32)),
            IpAddr::V6(_) => IpAddr::V6(Ipv6Addr::from(number)),
        };
        Inet { address, ..self }
    }

    /// The bits behind the network part, all set.
    pub fn host_mask(&self, bits: u8) -> u128 {
        let all = u128::MAX >> (128 - self.width());
        all.checked_shr(bits.into()).unwrap_or(0)
    }

    /// The network of so many bits, nothing set behind them.
    pub fn masked(self, bits: u8) -> Inet {
        Inet { bits, ..self.with_number(self.number() & !self.host_mask(bits)) }
    }

    pub fn same_family(&self, other: &Inet) -> bool {
        self.width() == other.width()
    }

    /// Whether the first bits are those of the other address.
    pub fn agrees(&self, other: &Inet, bits: u8) -> bool {
        self.same_family(other) && (self.number() ^ other.number()) & !self.host_mask(bits) == 0
    }

    /// The address, and the length of the network unless it is the whole.
    fn write_short(&self, out: &mut String) {
        self.write_address(out);
        if self.bits != self.width() {
            let _ = write!(out, "/{}", self.bits);
        }
    }

    pub fn write_address(&self, out: &mut String) {
        let _ = match self.address {
            // An address of version 4 behind zeros shows as one.
            IpAddr::V6(address) if holds_v4(address) && address.to_ipv4_mapped().is_none() => {
                write!(out, "::{}", Ipv4Addr::from(u128::from(address) as u32))
            }
            address => write!(out, "{address}"),
        };
    }

    /// As `text` and the like have it: always with the length.
    fn write_full(&self, out: &mut String) {
        self.write_address(out);
        let _ = write!(out, "/{}", self.bits);
    }

    /// `abbrev(cidr)`: without what lies behind the network.
    pub fn write_network(&self, out: &mut String) {
        let start = out.len();
        match self.address {
            IpAddr::V4(address) => {
                let count = usize::from(self.bits).div_ceil(8).max(1);
                let octets: Vec<String> = address.octets()[..count].iter().map(u8::to_string).collect();
                out.push_str(&octets.join("."));
            }
            IpAddr::V6(_) if self.bits == 0 => out.push_str("::"),
            IpAddr::V6(address) if self.bits > 120 && holds_v4(address) => self.write_address(out),
            IpAddr::V6(address) => {
                let segments = &address.segments()[..usize::from(self.bits).div_ceil(16).max(2)];
                let zeros = longest_zeros(segments);
                for (at, segment) in segments.iter().enumerate() {
                    if zeros.contains(&at) {
                        out.push_str(if at == zeros.start { ":" } else { "" });
                        out.push_str(if at + 1 == segments.len() { ":" } else { "" });
                        continue;
                    }
                    out.push_str(if out.len() > start { ":" } else { "" });
                    let _ = write!(out, "{segment:x}");
                }
            }
        }
        let _ = write!(out, "/{}", self.bits);
    }
}

/// Whether an address of version 4 stands at the end of this one.
fn holds_v4(address: Ipv6Addr) -> bool {
    address.to_ipv4_mapped().is_some() || (u128::from(address) >> 32 == 0 && address.segments()[6] != 0)
}

/// The first of the longest runs of zeros.
fn longest_zeros(segments: &[u16]) -> std::ops::Range<usize> {
    let mut best = 0..0;
    let mut start = 0;
    for (at, segment) in segments.iter().enumerate() {
        if *segment != 0 {
            start = at + 1;
        } else if at + 1 - start > best.len() {
            best = start..at + 1;
        }
    }
    best
}

fn octets(address: IpAddr) -> Bytes {
    match address {
        IpAddr::V4(address) => Bytes::copy_from_slice(&address.octets()),
        IpAddr::V6(address) => Bytes::copy_from_slice(&address.octets()),
    }
}

fn from_octets(octets: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(octets).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(octets).map(IpAddr::from)).ok()
}

/// The length behind the slash: digits only.
fn length(text: &str, max: u8) -> Option<u8> {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let value =
        is_number.then(|| text.trim_start_matches('0')).map(|digits| if digits.is_empty() { "0" } else { digits })?;
    value.parse().ok().filter(|bits| *bits <= max)
}

/// Octets between points; those at the end may be missing.
fn parse_v4(text: &str, is_cidr: bool) -> Option<(IpAddr, u8)> {
    let (address, bits) = match text.split_once('/') {
        Some((address, bits)) => (address, Some(length(bits, 32)?)),
        None => (text, None),
    };
    let octets: Vec<u8> = match address.strip_prefix("0x").or_else(|| address.strip_prefix("0X")) {
        Some(digits) if is_cidr => hexadecimal(digits)?,
        _ => {
            // A point too many does no harm in an `inet`.
            let digits = if is_cidr { address } else { address.strip_suffix('.').unwrap_or(address) };
            digits.split('.').map(|octet| length(octet, 255)).collect::<Option<_>>()?
        }
    };
    if octets.len() > 4 {
        return None;
    }
    let mut whole = [0; 4];
    whole[..octets.len()].copy_from_slice(&octets);
    let bits = match bits {
        Some(bits) if is_cidr || usize::from(bits / 8) <= octets.len() => bits,
        None if is_cidr => network_class(&octets),
        None if octets.len() == 4 => 32,
        _ => return None,
    };
    Some((whole.into(), bits))
}

fn hexadecimal(digits: &str) -> Option<Vec<u8>> {
    let digit = |c: &u8| char::from(*c).to_digit(16).map(|digit| digit as u8);
    let pair = |pair: &[u8]| Some(digit(&pair[0])? << 4 | pair.get(1).map_or(Some(0), digit)?);
    digits.as_bytes().chunks(2).map(pair).collect::<Option<Vec<u8>>>().filter(|octets| !octets.is_empty())
}

/// How long a network is that does not say it: by the classes of old, and no shorter than what was written.
fn network_class(octets: &[u8]) -> u8 {
    let class = match octets[0] {
        240.. => 32,
        224.. => 8,
        192.. => 24,
        128.. => 16,
        _ => 8,
    };
    match class.max(octets.len() as u8 * 8) {
        8 if octets[0] == 224 => 4,
        bits => bits,
    }
}

fn parse_v6(text: &str) -> Option<(IpAddr, u8)> {
    let (address, bits) = match text.split_once('/') {
        Some((_, bits)) if bits.len() > 1 && bits.starts_with('0') => return None,
        Some((address, bits)) => (address, length(bits, 128)?),
        None => (text, 128),
    };
    Some((IpAddr::V6(address.parse().ok()?), bits))
}

impl Describe for Inet {
    fn ty(&self) -> DataType {
        if self.is_cidr { DataType::CIDR } else { DataType::INET }
    }

    fn parse(text: &str, ty: DataType, _: &FormatOptions) -> Result<Inet> {
        let is_cidr = ty == DataType::CIDR;
        let found = if text.contains(':') { parse_v6(text) } else { parse_v4(text, is_cidr) };
        let (address, bits) = found.ok_or_else(|| invalid_input(if is_cidr { "cidr" } else { "inet" }, text))?;
        let read = Inet { address, bits, is_cidr };
        if is_cidr && read.number() & read.host_mask(bits) != 0 {
            let message = format!("invalid cidr value: \"{text}\"");
            return Err(SqlError::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
                .detail("Value has bits set to right of mask."));
        }
        Ok(read)
    }

    fn write(&self, _: &FormatOptions, out: &mut String) {
        if self.is_cidr { self.write_full(out) } else { self.write_short(out) }
    }

    /// Family, length of the network, whether it is a `cidr`, number of octets, octets.
    fn send(&self, out: &mut BytesMut) {
        let octets = octets(self.address);
        let family = FAMILIES.iter().find(|(_, count)| usize::from(*count) == octets.len()).map_or(0, |found| found.0);
        out.put_slice(&[family, self.bits, u8::from(self.is_cidr), octets.len() as u8]);
        out.put_slice(&octets);
    }

    fn receive(input: &mut &[u8], ty: DataType) -> Result<Inet> {
        let invalid = |what: &str| {
            SqlError::new(SqlState::INVALID_BINARY_REPRESENTATION, format!("invalid {what} in external \"{ty}\" value"))
        };
        let header = take(input, 4)?;
        let (family, bits, count) = (header[0], header[1], header[3]);
        if !FAMILIES.iter().any(|(known, _)| *known == family) {
            return Err(invalid("address family"));
        }
        if !FAMILIES.contains(&(family, count)) {
            return Err(invalid("length"));
        }
        let address = from_octets(take(input, count.into())?).ok_or_else(|| invalid("length"))?;
        let read = Inet { address, bits, is_cidr: ty == DataType::CIDR };
        if bits > read.width() {
            return Err(invalid("bits"));
        }
        if read.is_cidr && read.number() & read.host_mask(bits) != 0 {
            return Err(SqlError::new(SqlState::INVALID_BINARY_REPRESENTATION, "invalid external \"cidr\" value")
                .detail("Value has bits set to right of mask."));
        }
        Ok(read)
    }

    fn key_types(_: DataType) -> Vec<DataType> {
        vec![DataType::BOOL, DataType::BYTEA, DataType::INTERNAL_CHAR, DataType::BYTEA]
    }

    fn key(&self) -> Vec<Value> {
        let network = octets(self.masked(self.bits).address);
        vec![
            Value::Bool(self.address.is_ipv6()),
            Value::Bytea(network),
            Value::Char(self.bits),
            Value::Bytea(octets(self.address)),
        ]
    }

    fn from_key(ty: DataType, parts: Vec<Value>) -> Option<Inet> {
        match &parts[..] {
            [_, _, Value::Char(bits), Value::Bytea(octets)] => {
                Some(Inet { address: from_octets(octets)?, bits: *bits, is_cidr: ty == DataType::CIDR })
                    .filter(|read| *bits <= read.width())
            }
            _ => None,
        }
    }
}

const fn to_text(from: DataType, to: DataType) -> Conversion {
    Conversion { from, to, context: CastContext::Assignment, convert: |value, _, _| shown(value).map(Value::text) }
}

fn of(value: &Value) -> Result<&Inet> {
    super::FromValue::from_value(value)
}

/// As the cast to text writes it.
fn shown(value: &Value) -> Result<String> {
    let mut text = String::new();
    of(value)?.write_full(&mut text);
    Ok(text)
}

pub(super) const CONVERSIONS: &[Conversion] = &[
    Conversion {
        from: DataType::CIDR,
        to: DataType::INET,
        context: CastContext::Implicit,
        convert: |value, _, _| Ok(Inet { is_cidr: false, ..*of(value)? }.into_value()),
    },
    Conversion {
        from: DataType::INET,
        to: DataType::CIDR,
        context: CastContext::Assignment,
        convert: |value, _, _| {
            let value = of(value)?;
            Ok(Inet { is_cidr: true, ..value.masked(value.bits) }.into_value())
        },
    },
    to_text(DataType::INET, DataType::TEXT),
    to_text(DataType::INET, DataType::VARCHAR),
    to_text(DataType::CIDR, DataType::TEXT),
    to_text(DataType::CIDR, DataType::VARCHAR),
];
