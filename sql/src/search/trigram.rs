//! Trigrams, as the extension `pg_trgm` defines them (PostgreSQL's manual, appendix F): three characters in a row of a word in small
//! letters, with two blanks before it and one behind.

use std::collections::BTreeSet;

use crate::{error::Result, interrupt, names::small_letter};

pub type Trigram = [char; 3];

/// The trigrams of a text in their order, repetitions included.
fn each(text: &str) -> impl Iterator<Item = Trigram> {
    let letters = text.chars().map(small_letter).map(|letter| if letter.is_alphanumeric() { letter } else { ' ' });
    let mut before = [' '; 2];
    letters.chain([' ']).filter_map(move |letter| {
        let [first, second] = before;
        before = if letter == ' ' { [' '; 2] } else { [second, letter] };
        (second != ' ' || letter != ' ').then_some([first, second, letter])
    })
}

/// The distinct trigrams of a text.
pub fn of(text: &str) -> Result<BTreeSet<Trigram>> {
    let mut found = BTreeSet::new();
    for trigram in each(text) {
        interrupt::check()?;
        found.insert(trigram);
    }
    Ok(found)
}

/// Trigrams that every text has which matches a pattern of LIKE or ILIKE.
pub fn of_pattern(pattern: &str) -> Result<BTreeSet<Trigram>> {
    // Wildcards and the escape end a word, as any sign does. What stands beside a word is not known.
    Ok(of(pattern)?.into_iter().filter(|trigram| !trigram.contains(&' ')).collect())
}

/// The share of their trigrams that two texts have in common, from 0 to 1.
pub fn similarity(a: &str, b: &str) -> Result<f32> {
    let (a, b) = (of(a)?, of(b)?);
    Ok(share(a.intersection(&b).count(), a.len() + b.len()))
}

/// The greatest similarity of `word` with any stretch of `text`; with `whole_words`, of those that cut no word.
pub fn word_similarity(word: &str, text: &str, whole_words: bool) -> Result<f32> {
    let (wanted, text) = (of(word)?, each(text).collect::<Vec<_>>());
    let may_begin = |trigram: &Trigram| if whole_words { trigram[1] == ' ' } else { wanted.contains(trigram) };
    let mut best = 0.0_f32;
    for start in (0..text.len()).filter(|start| may_begin(&text[*start])) {
        let (mut seen, mut common) = (BTreeSet::new(), 0);
        for trigram in &text[start..] {
            interrupt::check()?;
            // Once the first trigram comes again, a stretch that begins later has the same ones.
            if !whole_words && !seen.is_empty() && *trigram == text[start] {
                break;
            }
            common += usize::from(seen.insert(trigram) && wanted.contains(trigram));
            if !whole_words || trigram[2] == ' ' {
                best = best.max(share(common, wanted.len() + seen.len()));
            }
            // No longer stretch can be better, even with all that is wanted.
            if share(wanted.len(), 2 * wanted.len() + seen.len() - common) <= best {
                break;
            }
        }
    }
    Ok(best)
}

/// `both` counts the trigrams of the two sides together, the common ones twice.
fn share(common: usize, both: usize) -> f32 {
    if common == 0 { 0.0 } else { common as f32 / (both - common) as f32 }
}
