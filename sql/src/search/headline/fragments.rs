//! `MaxFragments`: a headline of several pieces of the text, each with what was found in its middle.

use std::{cmp::Reverse, ops::Range};

use super::{Piece, Style, next_cover};
use crate::{error::Result, interrupt, types::described::TsQuery};

/// Returns the fragments with the most words that are asked for, the shorter ones first, in the order of the text.
pub(super) fn best(pieces: &[Piece<'_>], query: &TsQuery, style: &Style) -> Result<Vec<Range<usize>>> {
    let (mut candidates, mut from) = (Vec::new(), 0);
    while let Some((first, last)) = next_cover(pieces, query, from, style)? {
        divide(pieces, first..last + 1, style, &mut candidates);
        from = first + 1;
    }
    let asked_for = |range: &Range<usize>| pieces[range.clone()].iter().filter(|piece| piece.is_asked_for()).count();
    candidates.sort_by_cached_key(|range| (Reverse(asked_for(range)), words(&pieces[range.clone()])));
    let mut chosen: Vec<Range<usize>> = Vec::new();
    for range in candidates {
        interrupt::check()?;
        let is_free = chosen.iter().all(|other| other.end <= range.start || range.end <= other.start);
        if is_free && chosen.len() < style.fragments_max {
            let place = chosen.partition_point(|other| other.end <= range.start);
            let room = chosen[..place].last().map_or(0, |other| other.end)
                ..chosen.get(place).map_or(pieces.len(), |other| other.start);
            chosen.insert(place, stretched(pieces, range, room, style));
        }
    }
    Ok(chosen)
}

fn words(pieces: &[Piece<'_>]) -> usize {
    pieces.iter().filter(|piece| piece.is_word()).count()
}

/// Returns how many of the pieces it takes to have `count` words; all of them if they have fewer.
fn span<'p>(pieces: impl Iterator<Item = &'p Piece<'p>>, mut count: usize) -> usize {
    let is_wanted = |piece: &&Piece<'_>| {
        let is_wanted = count > 0;
        count = count.saturating_sub(usize::from(piece.is_word()));
        is_wanted
    };
    pieces.take_while(is_wanted).count()
}

/// Cuts a cover into parts that are short enough, and begin and end with a word that is asked for.
fn divide(pieces: &[Piece<'_>], mut cover: Range<usize>, style: &Style, parts: &mut Vec<Range<usize>>) {
    while let Some(first) = cover.clone().find(|at| pieces[*at].is_asked_for()) {
        let limit = (first + span(pieces[first..cover.end].iter(), style.words_max) + 1).min(cover.end);
        cover.start = (first..limit).rfind(|at| pieces[*at].is_asked_for()).unwrap_or(first) + 1;
        parts.push(first..cover.start);
    }
}

/// Makes a fragment longer at both ends, within `room`: by half of what it may grow at its beginning, by the rest at its end.
fn stretched(pieces: &[Piece<'_>], core: Range<usize>, room: Range<usize>, style: &Style) -> Range<usize> {
    let spare = |start: usize| style.words_max.saturating_sub(words(&pieces[start..core.end]));
    let is_good = |at: &usize| pieces[*at].is_good_end(style);
    let before = span(pieces[room.start..core.start].iter().rev(), spare(core.start) / 2);
    let start = (core.start - before..core.start).find(is_good).unwrap_or(core.start);
    let behind = span(pieces[core.end..room.end].iter(), spare(start));
    start..(core.end..core.end + behind).rfind(is_good).map_or(core.end, |last| last + 1)
}
