//! `ts_rank_cd`: a query agrees with a text as well as the shortest pieces are short that have all that it asks for.

use super::matching::{Outcome, holds};
use crate::types::described::{Item, Place, TsQuery, TsVector};

/// A place of the text at which a word of the query stands.
struct Spot {
    place: Place,
    /// Which of the vector's words it is.
    lexeme: usize,
    /// The items of the query that ask for it.
    items: Vec<usize>,
}

/// The spots within a piece, as the query sees them.
struct Piece<'q> {
    query: &'q TsQuery,
    /// For each item of the query.
    places: Vec<Vec<u32>>,
}

impl Piece<'_> {
    fn add(&mut self, spot: &Spot) {
        for item in &spot.items {
            let places = &mut self.places[*item];
            let at = places.partition_point(|place| *place < spot.place.position());
            places.insert(at, spot.place.position());
        }
    }

    fn holds(&self) -> bool {
        holds(self.query, &mut |index, _| Outcome::at(&self.places[index]))
    }
}

fn spots(vector: &TsVector, query: &TsQuery) -> Vec<Spot> {
    let mut spots: Vec<Spot> = Vec::new();
    for (index, item) in query.items().iter().enumerate() {
        let Item::Word { word, prefix, weights } = item else { continue };
        for lexeme in vector.find(word, *prefix) {
            let own = vector.words().partition_point(|known| known.word < lexeme.word);
            let counts = |place: &&Place| *weights == 0 || weights & 1 << place.weight() != 0;
            let found = lexeme.places.iter().filter(counts);
            spots.extend(found.map(|place| Spot { place: *place, lexeme: own, items: vec![index] }));
        }
    }
    let order = |spot: &Spot| (spot.place.position(), spot.place.weight(), spot.lexeme);
    spots.sort_by_key(order);
    spots.dedup_by(|next, first| {
        let is_same = order(next) == order(first);
        if is_same {
            first.items.append(&mut next.items);
        }
        is_same
    });
    spots
}

/// The next piece from a spot on: its first and its last spot.
fn next_piece(spots: &[Spot], query: &TsQuery, from: usize) -> Option<(usize, usize)> {
    let empty = || Piece { query, places: vec![Vec::new(); query.items().len()] };
    let mut piece = empty();
    let complete = |piece: &mut Piece<'_>, at: &usize| {
        piece.add(&spots[*at]);
        piece.holds()
    };
    let last = (from..spots.len()).find(|at| complete(&mut piece, at))?;
    piece = empty();
    let first = (from..=last).rev().find(|at| complete(&mut piece, at))?;
    Some((first, last))
}

/// `weights` are those of D, C, B and A; the method is that of [`super::rank`].
pub fn rank_by_covers(weights: &[f32; 4], vector: &TsVector, query: &TsQuery, method: i32) -> f32 {
    let spots = spots(vector, query);
    let (mut rank, mut count, mut nearness, mut last_middle) = (0f64, 0, 0f64, 0f64);
    let mut from = 0;
    while let Some((first, last)) = next_piece(&spots, query, from) {
        from = first + 1;
        let inverse: f64 =
            spots[first..=last].iter().map(|spot| f64::from(1.0 / weights[usize::from(spot.place.weight())])).sum();
        let (start, end) = (spots[first].place.position(), spots[last].place.position());
        let between = last - first;
        // Where all places are the last one, nobody knows how many other words there are.
        let others = ((end - start) as usize).checked_sub(between).unwrap_or(between / 2);
        rank += (between + 1) as f64 / inverse / (1 + others) as f64;
        let middle = f64::from(start + end) / 2.0;
        if count > 0 && middle > last_middle {
            nearness += 1.0 / (middle - last_middle);
        }
        last_middle = middle;
        count += 1;
    }
    let words = vector.words();
    let length = words.iter().map(|word| word.places.len().max(1)).sum::<usize>() as f64;
    let divisors = [
        (1, (length + 1.0).ln()),
        (2, length),
        (4, if nearness > 0.0 { f64::from(count) / nearness } else { 1.0 }),
        (8, words.len() as f64),
        (16, ((words.len() + 1) as f64).ln() / 2f64.ln()),
    ];
    for (bit, divisor) in divisors {
        if method & bit != 0 && !words.is_empty() {
            rank /= divisor;
        }
    }
    (if method & 32 != 0 { rank / (rank + 1.0) } else { rank }) as f32
}
