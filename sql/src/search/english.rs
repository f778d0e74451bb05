//! English words without their endings, by M. Porter's second algorithm (snowballstem.org/algorithms/english), and those that are too
//! frequent to be searched for.

/// As PostgreSQL's `english.stop` has them.
#[rustfmt::skip]
const STOP_WORDS: &[&str] = &[
    "a", "about", "above", "after", "again", "against", "all", "am", "an", "and", "any", "are", "as", "at", "be", "because", "been",
    "before", "being", "below", "between", "both", "but", "by", "can", "did", "do", "does", "doing", "don", "down", "during", "each",
    "few", "for", "from", "further", "had", "has", "have", "having", "he", "her", "here", "hers", "herself", "him", "himself", "his",
    "how", "i", "if", "in", "into", "is", "it", "its", "itself", "just", "me", "more", "most", "my", "myself", "no", "nor", "not",
    "now", "of", "off", "on", "once", "only", "or", "other", "our", "ours", "ourselves", "out", "over", "own", "s", "same", "she",
    "should", "so", "some", "such", "t", "than", "that", "the", "their", "theirs", "them", "themselves", "then", "there", "these",
    "they", "this", "those", "through", "to", "too", "under", "until", "up", "very", "was", "we", "were", "what", "when", "where",
    "which", "while", "who", "whom", "why", "will", "with", "you", "your", "yours", "yourself", "yourselves",
];

pub fn is_stop_word(word: &str) -> bool {
    STOP_WORDS.binary_search(&word).is_ok()
}

/// Words that the rules would get wrong.
#[rustfmt::skip]
const EXCEPTIONS: &[(&str, &str)] = &[
    ("skis", "ski"), ("skies", "sky"), ("dying", "die"), ("lying", "lie"), ("tying", "tie"), ("idly", "idl"), ("gently", "gentl"),
    ("ugly", "ugli"), ("early", "earli"), ("only", "onli"), ("singly", "singl"), ("sky", "sky"), ("news", "news"), ("howe", "howe"),
    ("atlas", "atlas"), ("cosmos", "cosmos"), ("bias", "bias"), ("andes", "andes"),
];

/// Complete once the plural is gone.
const COMPLETE: &[&str] = &["inning", "outing", "canning", "herring", "earring", "proceed", "exceed", "succeed"];

/// Endings of step 2, longest first where one ends with another.
#[rustfmt::skip]
const STEP_2: &[(&str, &str)] = &[
    ("ization", "ize"), ("ational", "ate"), ("fulness", "ful"), ("ousness", "ous"), ("iveness", "ive"), ("tional", "tion"),
    ("biliti", "ble"), ("lessli", "less"), ("entli", "ent"), ("ation", "ate"), ("alism", "al"), ("aliti", "al"), ("ousli", "ous"),
    ("iviti", "ive"), ("fulli", "ful"), ("enci", "ence"), ("anci", "ance"), ("abli", "able"), ("izer", "ize"), ("ator", "ate"),
    ("alli", "al"), ("bli", "ble"), ("ogi", "og"), ("li", ""),
];

#[rustfmt::skip]
const STEP_3: &[(&str, &str)] = &[
    ("ational", "ate"), ("tional", "tion"), ("alize", "al"), ("icate", "ic"), ("iciti", "ic"), ("ative", ""), ("ical", "ic"),
    ("ness", ""), ("ful", ""),
];

#[rustfmt::skip]
const STEP_4: &[&str] = &[
    "ement", "ance", "ence", "able", "ible", "ment", "ant", "ent", "ism", "ate", "iti", "ous", "ive", "ize", "ion", "al", "er", "ic",
];

/// A word on its way; a `Y` is one that is no vowel.
struct Stem {
    letters: Vec<char>,
    /// Where the first region begins: behind the first consonant that follows a vowel.
    r1: usize,
    /// The same again within the first region.
    r2: usize,
}

fn is_vowel(letter: char) -> bool {
    matches!(letter, 'a' | 'e' | 'i' | 'o' | 'u' | 'y')
}

/// The word without its ending. It must be in small letters.
pub fn stem(word: &str) -> String {
    if let Some((_, stem)) = EXCEPTIONS.iter().find(|(known, _)| *known == word) {
        return (*stem).to_owned();
    }
    let mut letters: Vec<char> = word.chars().collect();
    if letters.len() < 3 {
        return word.to_owned();
    }
    for at in 0..letters.len() {
        if letters[at] == 'y' && (at == 0 || is_vowel(letters[at - 1])) {
            letters[at] = 'Y';
        }
    }
    let region = |from: usize| {
        let vowel = (from..letters.len()).find(|at| is_vowel(letters[*at]));
        vowel
            .and_then(|vowel| (vowel..letters.len()).find(|at| !is_vowel(letters[*at])))
            .map_or(letters.len(), |at| at + 1)
    };
    let known = ["gener", "commun", "arsen"].iter().find(|prefix| word.starts_with(**prefix));
    let r1 = known.map_or_else(|| region(0), |prefix| prefix.len());
    let r2 = region(r1);
    let mut stem = Stem { letters, r1, r2 };
    stem.plural();
    if !COMPLETE.iter().any(|known| stem.is(known)) {
        stem.past();
        stem.last_y();
        stem.derived();
        stem.qualities();
        stem.suffix();
        stem.last_letter();
    }
    stem.letters.into_iter().map(|letter| if letter == 'Y' { 'y' } else { letter }).collect()
}

impl Stem {
    fn is(&self, word: &str) -> bool {
        self.letters.iter().copied().eq(word.chars())
    }

    fn ends(&self, ending: &str) -> bool {
        self.letters.len() >= ending.len()
            && self.letters[self.letters.len() - ending.len()..].iter().copied().eq(ending.chars())
    }

    /// Where an ending begins, if the word has it.
    fn before(&self, ending: &str) -> Option<usize> {
        self.ends(ending).then(|| self.letters.len() - ending.len())
    }

    fn replace(&mut self, from: usize, new: &str) {
        self.letters.truncate(from);
        self.letters.extend(new.chars());
    }

    fn has_vowel(&self, before: usize) -> bool {
        self.letters[..before].iter().any(|letter| is_vowel(*letter))
    }

    /// Whether a short syllable ends before this place.
    fn is_short_at(&self, end: usize) -> bool {
        match self.letters[..end] {
            [a, b] => is_vowel(a) && !is_vowel(b),
            [.., a, b, c] => !is_vowel(a) && is_vowel(b) && !is_vowel(c) && !matches!(c, 'w' | 'x' | 'Y'),
            _ => false,
        }
    }

    /// Steps 0 and 1a.
    fn plural(&mut self) {
        if let Some(at) = ["'s'", "'s", "'"].iter().find_map(|ending| self.before(ending)) {
            self.letters.truncate(at);
        }
        if let Some(at) = self.before("sses") {
            self.replace(at, "ss");
        } else if let Some(at) = self.before("ied").or_else(|| self.before("ies")) {
            self.replace(at, if at > 1 { "i" } else { "ie" });
        } else if self.ends("s") && !self.ends("us") && !self.ends("ss") {
            let end = self.letters.len() - 1;
            if end > 0 && self.has_vowel(end - 1) {
                self.letters.truncate(end);
            }
        }
    }

    /// Step 1b.
    fn past(&mut self) {
        if let Some(at) = self.before("eedly").or_else(|| self.before("eed")) {
            if at >= self.r1 {
                self.replace(at, "ee");
            }
            return;
        }
        let Some(at) = ["ingly", "edly", "ing", "ed"].iter().find_map(|ending| self.before(ending)) else { return };
        if !self.has_vowel(at) {
            return;
        }
        self.letters.truncate(at);
        let is_double = matches!(self.letters[..], [.., a, b] if a == b && "bdfgmnprt".contains(a));
        if ["at", "bl", "iz"].iter().any(|ending| self.ends(ending)) {
            self.letters.push('e');
        } else if is_double {
            self.letters.pop();
        } else if self.r1 >= self.letters.len() && self.is_short_at(self.letters.len()) {
            self.letters.push('e');
        }
    }

    /// Step 1c.
    fn last_y(&mut self) {
        if let [_, .., before, last @ ('y' | 'Y')] = &mut self.letters[..]
            && !is_vowel(*before)
        {
            *last = 'i';
        }
    }

    /// Step 2.
    fn derived(&mut self) {
        let found = STEP_2.iter().find_map(|(ending, new)| Some((self.before(ending)?, *ending, *new)));
        let Some((at, ending, new)) = found.filter(|(at, ..)| *at >= self.r1) else { return };
        let before = at.checked_sub(1).map_or(' ', |before| self.letters[before]);
        if match ending {
            "ogi" => before == 'l',
            "li" => "cdeghkmnrt".contains(before),
            _ => true,
        } {
            self.replace(at, new);
        }
    }

    /// Step 3.
    fn qualities(&mut self) {
        let found = STEP_3.iter().find_map(|(ending, new)| Some((self.before(ending)?, *ending, *new)));
        let Some((at, ending, new)) = found.filter(|(at, ..)| *at >= self.r1) else { return };
        if ending != "ative" || at >= self.r2 {
            self.replace(at, new);
        }
    }

    /// Step 4.
    fn suffix(&mut self) {
        let found = STEP_4.iter().find_map(|ending| Some((self.before(ending)?, *ending)));
        let Some((at, ending)) = found.filter(|(at, _)| *at >= self.r2) else { return };
        if ending != "ion" || at.checked_sub(1).is_some_and(|before| matches!(self.letters[before], 's' | 't')) {
            self.letters.truncate(at);
        }
    }

    /// Step 5.
    fn last_letter(&mut self) {
        let Some(end) = self.letters.len().checked_sub(1) else { return };
        let goes = match self.letters[end] {
            'e' => end >= self.r2 || (end >= self.r1 && !self.is_short_at(end)),
            'l' => end >= self.r2 && end > 0 && self.letters[end - 1] == 'l',
            _ => false,
        };
        if goes {
            self.letters.truncate(end);
        }
    }
}
