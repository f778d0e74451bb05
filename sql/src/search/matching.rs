//! Whether a `tsvector` has what a `tsquery` asks for.

use crate::types::described::{Item, Lexeme, TsQuery, TsVector};

/// Where something was found: the place of its last word, and how far before that its first one is. Inverted: everywhere else.
#[derive(Clone, Debug, Default)]
pub(super) struct Found {
    inverted: bool,
    places: Vec<u32>,
    width: u32,
}

/// What one part of a query comes to.
pub(super) struct Outcome {
    holds: bool,
    /// Only phrases ask for it; `None`: the vector has no places.
    found: Option<Found>,
}

/// Which places of two lists are kept: those in the left only, in both, in the right only.
type Keep = [bool; 3];

fn merged(left: &[u32], right: &[u32], keep: Keep) -> Vec<u32> {
    let (mut left, mut right) = (left.iter().copied().peekable(), right.iter().copied().peekable());
    let mut kept = Vec::new();
    loop {
        let (place, which) = match (left.peek(), right.peek()) {
            (None, None) => return kept,
            (Some(a), Some(b)) if a == b => (*a, 1),
            (Some(a), b) if b.is_none_or(|b| a < b) => (*a, 0),
            (_, Some(b)) => (*b, 2),
            (Some(a), None) => (*a, 0),
        };
        left.next_if_eq(&place);
        right.next_if_eq(&place);
        if keep[which] {
            kept.push(place);
        }
    }
}

impl Outcome {
    /// Of a word that is at these places and nowhere else.
    pub(super) fn at(places: &[u32]) -> Outcome {
        let found = Found { places: places.to_vec(), ..Found::default() };
        Outcome { holds: !places.is_empty(), found: Some(found) }
    }
}

impl Found {
    fn moved(&self, by: u32) -> Vec<u32> {
        self.places.iter().map(|place| place.saturating_add(by)).collect()
    }

    fn is_nowhere(&self) -> bool {
        !self.inverted && self.places.is_empty()
    }

    /// The second one so many places behind the first one.
    fn followed_by(&self, next: &Found, distance: u32) -> Found {
        let behind = distance.saturating_add(next.width);
        let found = Found { width: behind.saturating_add(self.width), ..Found::default() };
        self.both(next, (behind, 0), found)
    }

    fn and(&self, other: &Found) -> Found {
        let width = self.width.max(other.width);
        self.both(other, (width - self.width, width - other.width), Found { width, ..Found::default() })
    }

    fn both(&self, other: &Found, moves: (u32, u32), mut found: Found) -> Found {
        let keep = match (self.inverted, other.inverted) {
            (true, true) => [true, true, true],
            (true, false) => [false, false, true],
            (false, true) => [true, false, false],
            (false, false) => [false, true, false],
        };
        found.inverted = self.inverted && other.inverted;
        found.places = merged(&self.moved(moves.0), &other.moved(moves.1), keep);
        found
    }

    fn or(&self, other: &Found) -> Found {
        let width_of = |found: &Found| if found.is_nowhere() { 0 } else { found.width };
        let width = width_of(self).max(width_of(other));
        let keep = match (self.inverted, other.inverted) {
            (true, true) => [false, true, false],
            (true, false) => [true, false, false],
            (false, true) => [false, false, true],
            (false, false) => [true, true, true],
        };
        let (left, right) = (self.moved(width - width_of(self)), other.moved(width - width_of(other)));
        Found { inverted: self.inverted || other.inverted, places: merged(&left, &right, keep), width }
    }
}

/// The words of the vector that an operand means, each with the places that count.
fn word(vector: &TsVector, word: &str, prefix: bool, weights: u8, wants_places: bool) -> Outcome {
    let mut outcome = Outcome { holds: false, found: Some(Found::default()) };
    for lexeme in vector.find(word, prefix) {
        if lexeme.places.is_empty() {
            outcome = Outcome { holds: true, found: None };
            continue;
        }
        let mut places = counting(lexeme, weights).peekable();
        outcome.holds |= places.peek().is_some();
        if let Some(found) = outcome.found.as_mut().filter(|_| wants_places) {
            let more: Vec<u32> = places.collect();
            found.places = merged(&found.places, &more, [true; 3]);
        }
    }
    outcome
}

fn counting(lexeme: &Lexeme, weights: u8) -> impl Iterator<Item = u32> + '_ {
    let counts = move |weight: u8| weights == 0 || weights & 1 << weight != 0;
    lexeme.places.iter().filter(move |place| counts(place.weight())).map(|place| place.position())
}

pub fn matches(vector: &TsVector, query: &TsQuery) -> bool {
    let wants_places = wants_places(query);
    holds(query, &mut |_, item| match item {
        Item::Word { word: text, prefix, weights } => word(vector, text, *prefix, *weights, wants_places),
        _ => Outcome::at(&[]),
    })
}

fn wants_places(query: &TsQuery) -> bool {
    query.items().iter().any(|item| matches!(item, Item::Phrase(_)))
}

/// Whether a query holds, given what each of its words comes to.
pub(super) fn holds(query: &TsQuery, word: &mut dyn FnMut(usize, &Item) -> Outcome) -> bool {
    let wants_places = wants_places(query);
    let mut stack: Vec<Outcome> = Vec::new();
    for (index, item) in query.items().iter().enumerate() {
        let outcome = match item {
            Item::Word { .. } => word(index, item),
            Item::Not => {
                let Some(inner) = stack.pop() else { return false };
                let found = inner.found.map(|found| Found { inverted: !found.inverted, ..found });
                Outcome { holds: !inner.holds, found }
            }
            Item::And | Item::Or | Item::Phrase(_) => {
                let (Some(right), Some(left)) = (stack.pop(), stack.pop()) else { return false };
                let both = left.found.as_ref().zip(right.found.as_ref()).filter(|_| wants_places);
                match item {
                    Item::Phrase(distance) => {
                        let found = both.map(|(a, b)| a.followed_by(b, u32::from(*distance)));
                        Outcome { holds: found.as_ref().is_some_and(|found| !found.is_nowhere()), found }
                    }
                    Item::And => Outcome { holds: left.holds && right.holds, found: both.map(|(a, b)| a.and(b)) },
                    _ => Outcome { holds: left.holds || right.holds, found: both.map(|(a, b)| a.or(b)) },
                }
            }
        };
        stack.push(outcome);
    }
    stack.pop().is_some_and(|outcome| outcome.holds)
}
