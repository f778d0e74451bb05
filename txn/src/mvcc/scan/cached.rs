//! A forward scan that takes the versions at the beginning of its span from blocks of the row cache, and the rest from the engine.

use std::sync::Arc;

use base::Span;
use bytes::Bytes;
use storage::{Reader, Result};

use super::{Intents, Output, Passed, Request, Stop};
use crate::mvcc::{
    Version,
    block::Block,
    read::{Newest, Versions},
};

pub(super) fn forward(reader: &dyn Reader, blocks: &[Arc<Block>], output: &mut Output<'_, '_>) -> Result<Option<Stop>> {
    let request = output.request;
    let Some(last) = blocks.last().map(|last| last.span()) else { return super::forward(reader, request, output) };
    if last.end.is_empty() || !request.span.contains(&last.end) {
        return walk(reader, blocks, request, output);
    }
    let part = |start: &Bytes, end: &Bytes| Request { span: Span::new(start.clone(), end.clone()), ..request.clone() };
    match walk(reader, blocks, &part(&request.span.start, &last.end), output)? {
        None => super::forward(reader, &part(&last.end, &request.span.end), output),
        stop => Ok(stop),
    }
}

/// Scans a span that the blocks cover.
fn walk(
    reader: &dyn Reader,
    blocks: &[Arc<Block>],
    request: &Request,
    output: &mut Output<'_, '_>,
) -> Result<Option<Stop>> {
    let (mut intents, mut older) = (Intents::new(reader, request)?, None);
    for newest in blocks.iter().flat_map(|block| block.within(&request.span)) {
        match intents.up_to(Some(newest.key), output)? {
            Passed::Stopped(stop) => return Ok(Some(stop)),
            Passed::Covered => {}
            Passed::Free => visible_row(reader, newest, &mut older, output)?,
        }
        if output.is_full() {
            return Ok(Some(Stop::After(Bytes::copy_from_slice(newest.key))));
        }
    }
    intents.up_to_end(output)
}

/// Puts out the version of a key that the scan sees. Only the engine has the `older` ones.
fn visible_row<'r>(
    reader: &'r dyn Reader,
    newest: Newest<'_>,
    older: &mut Option<Versions<'r>>,
    output: &mut Output<'_, '_>,
) -> Result<()> {
    let (key, request) = (newest.key, output.request);
    output.meter.version(key, newest.stored);
    if newest.ts <= request.read_ts {
        return Version::decode(newest.stored)?.value.map_or(Ok(()), |value| output.row(key, value));
    }
    let versions = match older {
        Some(versions) => versions,
        None => older.insert(Versions::within(reader, &request.span)?),
    };
    let Some(value) = versions.read(key, request.read_ts)?.0 else { return Ok(()) };
    output.meter.version(key, &value);
    output.row(key, &value)
}
