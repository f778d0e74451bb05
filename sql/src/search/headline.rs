//! `ts_headline`: the piece of a text that shows best what a query has found there, with the words in question marked.

use std::ops::Range;

use super::{
    Config, WORD_MAX,
    matching::{Outcome, holds},
    token::{Kind, Token, tokens},
};
use crate::{
    error::Result,
    interrupt,
    types::described::{Item, TsQuery},
};

mod fragments;

/// The options of `ts_headline`.
pub struct Style {
    pub start: String,
    pub stop: String,
    pub words_max: usize,
    pub words_min: usize,
    /// Words of so many letters are no good end.
    pub short_word: usize,
    /// The whole text.
    pub all: bool,
    /// How many pieces of the text are shown, with what between them; 0: the one best.
    pub fragments_max: usize,
    pub delimiter: String,
}

impl Default for Style {
    fn default() -> Style {
        let (start, stop) = ("<b>".to_owned(), "</b>".to_owned());
        Style {
            start,
            stop,
            words_max: 35,
            words_min: 15,
            short_word: 3,
            all: false,
            fragments_max: 0,
            delimiter: " ... ".to_owned(),
        }
    }
}

struct Piece<'t> {
    token: Token<'t>,
    place: u32,
    /// Items of the query that ask for this word.
    items: Vec<usize>,
}

impl Piece<'_> {
    /// Whether the parts of this one follow.
    fn is_compound(&self) -> bool {
        matches!(self.token.kind, Kind::Url | Kind::HyphenatedNumbered | Kind::HyphenatedAscii | Kind::Hyphenated)
    }

    /// Whether it counts towards the length.
    fn is_word(&self) -> bool {
        !self.is_compound() && !matches!(self.token.kind, Kind::Blank | Kind::Tag)
    }

    fn is_asked_for(&self) -> bool {
        !self.items.is_empty()
    }

    fn is_good_end(&self, style: &Style) -> bool {
        let is_number =
            matches!(self.token.kind, Kind::Scientific | Kind::Version | Kind::Decimal | Kind::Signed | Kind::Unsigned);
        let is_long = self.token.text.len() > style.short_word;
        let is_nothing = !self.is_word() || self.token.kind.is_nothing();
        self.is_asked_for() || (!is_nothing && !is_number && is_long)
    }
}

fn pieces<'t>(config: Config, text: &'t str, query: &TsQuery) -> Result<Vec<Piece<'t>>> {
    let mut place = 0;
    let piece = |token: Token<'t>| {
        let is_word = !token.kind.is_nothing() && token.text.len() <= WORD_MAX;
        place += u32::from(is_word);
        let word = if is_word { config.word(token.kind, token.text) } else { None };
        let asks = |item: &Item| match (item, &word) {
            (Item::Word { word: wanted, prefix, .. }, Some(word)) => {
                if *prefix {
                    word.starts_with(&**wanted)
                } else {
                    **word == **wanted
                }
            }
            _ => false,
        };
        let items = query.items().iter().enumerate().filter(|(_, item)| asks(item)).map(|(index, _)| index);
        interrupt::check()?;
        Ok(Piece { token, place, items: items.collect() })
    };
    tokens(text).map(piece).collect()
}

/// From a word that is asked for to another, as few as satisfy the query.
fn next_cover(pieces: &[Piece<'_>], query: &TsQuery, from: usize, style: &Style) -> Result<Option<(usize, usize)>> {
    let length_max = style.words_max.saturating_mul(10).max(100).saturating_mul(style.fragments_max.max(1));
    let next = |from: usize| (from..pieces.len()).find(|at| pieces[*at].is_asked_for());
    let mut first = next(from);
    while let Some(start) = first {
        let mut places = vec![Vec::new(); query.items().len()];
        let mut last = Some(start);
        while let Some(end) = last.filter(|end| end - start < length_max) {
            interrupt::check()?;
            pieces[end].items.iter().for_each(|item| places[*item].push(pieces[end].place));
            if holds(query, &mut |index, _| Outcome::at(&places[index])) {
                return Ok(Some((start, end)));
            }
            last = next(end + 1);
        }
        first = next(start + 1);
    }
    Ok(None)
}

/// A piece of the text that may become the headline.
struct Candidate {
    first: usize,
    last: usize,
    asked_for: usize,
    /// It has all of what satisfied the query.
    is_whole: bool,
    ends_well: bool,
}

/// Makes a cover longer or shorter, to a good end and a length within bounds.
fn fitted(pieces: &[Piece<'_>], (start, end): (usize, usize), style: &Style) -> Candidate {
    let mut words = 0;
    let (mut first, mut last) = (start, start);
    let mut at = start;
    while at <= end && words < style.words_max {
        words += usize::from(pieces[at].is_word());
        last = at;
        at += 1;
    }
    if words < style.words_max {
        // The end of the cover is looked at again: it may be good enough.
        for (at, piece) in pieces.iter().enumerate().skip(at - 1) {
            words += usize::from(at > end && piece.is_word());
            last = at;
            if (piece.is_good_end(style) && words >= style.words_min) || words >= style.words_max {
                break;
            }
        }
        if words < style.words_min {
            first = 0;
            for at in (0..start).rev() {
                words += usize::from(pieces[at].is_word());
                let is_enough = words >= style.words_min && pieces[at].is_good_end(style);
                if words >= style.words_max || is_enough {
                    first = at;
                    break;
                }
            }
        }
    } else {
        let mut at = at.min(end);
        while words > style.words_min && !pieces[at].is_good_end(style) && at > start {
            words -= usize::from(pieces[at].is_word());
            at -= 1;
            last = at;
        }
    }
    let asked_for = pieces[first..=last].iter().filter(|piece| piece.is_asked_for()).count();
    let is_whole = first <= start && last >= end;
    Candidate { first, last, asked_for, is_whole, ends_well: pieces[last].is_good_end(style) }
}

fn best(pieces: &[Piece<'_>], query: &TsQuery, style: &Style) -> Result<Option<Range<usize>>> {
    let mut best: Option<Candidate> = None;
    let mut from = 0;
    while let Some(cover) = next_cover(pieces, query, from, style)? {
        from = cover.0 + 1;
        let found = fitted(pieces, cover, style);
        let worth = |candidate: &Candidate| (candidate.is_whole, candidate.asked_for, candidate.ends_well);
        if best.as_ref().is_none_or(|best| worth(&found) > worth(best)) {
            best = Some(found);
        }
    }
    Ok(best.map(|best| best.first..best.last + 1))
}

/// What is shown where nothing was found.
fn beginning(pieces: &[Piece<'_>], style: &Style) -> Range<usize> {
    let mut words = 0;
    let enough = pieces.iter().position(|piece| {
        words += usize::from(piece.is_word());
        words >= style.words_min
    });
    0..enough.map_or(pieces.len(), |at| at + 1)
}

pub fn headline(config: Config, text: &str, query: &TsQuery, style: &Style) -> Result<String> {
    let pieces = pieces(config, text, query)?;
    let mut shown = match style.fragments_max {
        0 if style.all => Vec::from_iter(Some(0..pieces.len())),
        0 => Vec::from_iter(best(&pieces, query, style)?),
        _ => fragments::best(&pieces, query, style)?,
    };
    if shown.is_empty() {
        shown.push(beginning(&pieces, style));
    }
    let (mut out, mut next) = (String::new(), None);
    for at in shown.into_iter().flatten() {
        if next.replace(at + 1).is_some_and(|next| next != at) {
            out.push_str(&style.delimiter);
        }
        crate::types::limit::check_bytes(out.len())?;
        let piece = &pieces[at];
        match piece.token.kind {
            _ if piece.is_compound() => {}
            Kind::Tag if !style.all => out.push(' '),
            _ if piece.is_asked_for() => out.extend([&style.start, piece.token.text, &style.stop]),
            _ => out.push_str(piece.token.text),
        }
    }
    Ok(out)
}
