//! How well a `tsvector` agrees with a `tsquery`: `ts_rank`, by how often its words are there, how much they weigh, and how near they are
//! to each other.

use std::collections::BTreeMap;

use crate::types::described::{Item, Lexeme, Place, TsQuery, TsVector};

/// What divides the rank, as bits of `ts_rank`'s last argument.
const LOG_LENGTH: i32 = 1;
const LENGTH: i32 = 2;
const WORDS: i32 = 8;
const LOG_WORDS: i32 = 16;
const ITSELF: i32 = 32;

/// Stands for the places of a word that has none.
const NOWHERE: [Place; 1] = [Place::LAST];

fn places(lexeme: &Lexeme) -> &[Place] {
    if lexeme.places.is_empty() { &NOWHERE } else { &lexeme.places }
}

/// `weights` are those of D, C, B and A.
pub fn rank(weights: &[f32; 4], vector: &TsVector, query: &TsQuery, method: i32) -> f32 {
    let words = vector.words();
    let mut wanted: BTreeMap<&str, bool> = BTreeMap::new();
    for item in query.items() {
        if let Item::Word { word, prefix, .. } = item {
            *wanted.entry(word).or_default() |= prefix;
        }
    }
    if words.is_empty() || wanted.is_empty() {
        return 0.0;
    }
    let found: Vec<Vec<&Lexeme>> = wanted.iter().map(|(word, prefix)| vector.find(word, *prefix).collect()).collect();
    let asks_for_all = matches!(query.items().last(), Some(Item::And | Item::Phrase(_)));
    let mut rank = if asks_for_all && found.len() > 1 { near(weights, &found) } else { often(weights, &found) };
    if rank < 0.0 {
        rank = 1e-20;
    }
    let length: usize = words.iter().map(|word| word.places.len().max(1)).sum();
    if method & LOG_LENGTH != 0 {
        rank = (f64::from(rank) / (((length + 1) as f64).ln() / 2f64.ln())) as f32;
    }
    if method & LENGTH != 0 {
        rank /= length as f32;
    }
    if method & WORDS != 0 {
        rank /= words.len() as f32;
    }
    if method & LOG_WORDS != 0 {
        rank = (f64::from(rank) / (((words.len() + 1) as f64).ln() / 2f64.ln())) as f32;
    }
    if method & ITSELF != 0 {
        rank /= rank + 1.0;
    }
    rank
}

/// Each word by itself: the heaviest place counts whole, the others less and less.
fn often(weights: &[f32; 4], found: &[Vec<&Lexeme>]) -> f32 {
    /// What the weights would sum up to without end: pi^2 / 6.
    const LIMIT: f64 = 1.64493406685;
    let mut rank = 0f32;
    for lexeme in found.iter().flatten() {
        let (mut sum, mut best, mut best_at) = (0f32, -1f32, 0usize);
        for (at, place) in places(lexeme).iter().enumerate() {
            let weight = weights[usize::from(place.weight())];
            sum += weight / ((at + 1) * (at + 1)) as f32;
            if weight > best {
                (best, best_at) = (weight, at);
            }
        }
        let whole = best + sum - best / ((best_at + 1) * (best_at + 1)) as f32;
        rank = (f64::from(rank) + f64::from(whole) / LIMIT) as f32;
    }
    rank / found.len() as f32
}

/// Each pair of places of two words counts by its distance; negative: there is none.
fn near(weights: &[f32; 4], found: &[Vec<&Lexeme>]) -> f32 {
    let mut rank = -1f32;
    // Of several words with one beginning the last one is compared with those that follow.
    let mut earlier: Vec<&[Place]> = Vec::new();
    for lexemes in found {
        for lexeme in lexemes {
            let own = places(lexeme);
            for other in &earlier {
                for (a, b) in own.iter().flat_map(|a| other.iter().map(move |b| (a, b))) {
                    let unknown = std::ptr::eq(own, &NOWHERE[..]) || std::ptr::eq(*other, &NOWHERE[..]);
                    let distance = match a.position().abs_diff(b.position()) {
                        0 if unknown => 1 << 14,
                        0 => continue,
                        distance => distance,
                    };
                    let weight = weights[usize::from(a.weight())] * weights[usize::from(b.weight())];
                    let pair = f64::from(weight * closeness(distance)).sqrt() as f32;
                    rank = if rank < 0.0 {
                        pair
                    } else {
                        (1.0 - (1.0 - f64::from(rank)) * (1.0 - f64::from(pair))) as f32
                    };
                }
            }
        }
        earlier.extend(lexemes.last().map(|lexeme| places(lexeme)));
    }
    rank
}

fn closeness(distance: u32) -> f32 {
    if distance > 100 {
        return 1e-30;
    }
    (1.0 / (1.005 + 0.05 * f64::from(distance as f32 / 1.5 - 2.0).exp())) as f32
}
