//! Sets of places in a text, and where a part of an expression leads from them: to all ends at once, so that the time is
//! bounded by places times parts, whatever the expression.

use super::{
    class::{Class, is_word},
    syntax::{Assertion, Node, invalid},
};
use crate::{error::Result, interrupt};

/// Places between characters (byte offsets), ascending, as runs: both ends and every place between them belong to a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Places(Vec<(usize, usize)>);

impl Places {
    pub fn one(at: usize) -> Places {
        Places(vec![(at, at)])
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn first(&self) -> Option<usize> {
        self.0.first().map(|run| run.0)
    }

    pub fn last(&self) -> Option<usize> {
        self.0.last().map(|run| run.1)
    }

    fn contains(&self, at: usize) -> bool {
        let index = self.0.partition_point(|run| run.1 < at);
        self.0.get(index).is_some_and(|run| run.0 <= at)
    }

    /// Adds a place behind all others.
    fn push(&mut self, at: usize, text: &str) {
        match self.0.last_mut() {
            Some(last) if last.1 == at => {}
            Some(last) if next(text, last.1) == Some(at) => last.1 = at,
            _ => self.0.push((at, at)),
        }
    }

    pub fn iter<'a>(&'a self, text: &'a str) -> impl Iterator<Item = usize> + 'a {
        self.0.iter().flat_map(move |(from, to)| {
            let mut at = Some(*from);
            std::iter::from_fn(move || {
                let current = at.filter(|at| at <= to)?;
                at = next(text, current);
                Some(current)
            })
        })
    }

    fn filter(&self, text: &str, keep: impl Fn(usize) -> bool) -> Places {
        let mut kept = Places::default();
        self.iter(text).filter(|at| keep(*at)).for_each(|at| kept.push(at, text));
        kept
    }

    /// Those behind a place: rounds of a repetition must get on.
    pub fn after(&self, at: usize, text: &str) -> Places {
        let behind = next(text, at).map(|from| Places(vec![(from, text.len())]));
        behind.map_or_else(Places::default, |behind| self.and(&behind, text))
    }

    pub fn and(&self, other: &Places, text: &str) -> Places {
        // The one of fewer runs is gone through.
        let (few, many) = if self.0.len() <= other.0.len() { (self, other) } else { (other, self) };
        let mut kept = Places::default();
        for (from, to) in &few.0 {
            let begin = many.0.partition_point(|run| run.1 < *from);
            for run in many.0[begin..].iter().take_while(|run| run.0 <= *to) {
                let (low, high) = (run.0.max(*from), run.1.min(*to));
                kept.push(low, text);
                if let Some(last) = kept.0.last_mut() {
                    last.1 = high;
                }
            }
        }
        kept
    }

    fn without(&self, other: &Places, text: &str) -> Places {
        self.filter(text, |at| !other.contains(at))
    }

    fn or(self, other: &Places, text: &str) -> Places {
        let mut runs = self.0;
        runs.extend(&other.0);
        runs.sort_unstable();
        let mut merged: Vec<(usize, usize)> = Vec::with_capacity(runs.len());
        for run in runs {
            match merged.last_mut() {
                Some(last) if run.0 <= last.1 || next(text, last.1) == Some(run.0) => last.1 = last.1.max(run.1),
                _ => merged.push(run),
            }
        }
        Places(merged)
    }
}

fn next(text: &str, at: usize) -> Option<usize> {
    text[at..].chars().next().map(|c| at + c.len_utf8())
}

fn before(text: &str, at: usize) -> Option<(usize, char)> {
    text[..at].chars().next_back().map(|c| (at - c.len_utf8(), c))
}

/// Which way a part is gone through.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Direction {
    /// From where a match begins to where it may end.
    Forward,
    /// From where it ends to where it may begin.
    Backward,
}

/// Walks in a text, between two places; what is outside is still seen by assertions.
pub(super) struct Walker<'t> {
    pub text: &'t str,
    pub low: usize,
    pub high: usize,
    /// Steps left, so that a hostile expression ends.
    pub fuel: u64,
}

impl Walker<'_> {
    pub fn spend(&mut self, steps: u64) -> Result<()> {
        self.fuel = self.fuel.checked_sub(steps).ok_or_else(|| invalid("regular expression is too complex"))?;
        interrupt::check()
    }

    /// Every place that a part leads to from any of the given ones.
    pub fn reach(&mut self, node: &Node, from: &Places, direction: Direction) -> Result<Places> {
        self.spend(1)?;
        if from.is_empty() {
            return Ok(Places::default());
        }
        match node {
            Node::Class(class) => self.step(class, from, direction),
            Node::Assert(assertion) => {
                let text = self.text;
                Ok(from.filter(text, |at| holds(*assertion, text, at)))
            }
            Node::Look { node, behind, negated } => {
                let way = if *behind { Direction::Backward } else { Direction::Forward };
                let (mut whole, mut kept) = (Walker { low: 0, high: self.text.len(), ..*self }, Places::default());
                for at in from.iter(self.text) {
                    if whole.reach(node, &Places::one(at), way)?.is_empty() == *negated {
                        kept.push(at, self.text);
                    }
                }
                self.fuel = whole.fuel;
                Ok(kept)
            }
            // Any text, as far as is known here: `references` looks closer.
            Node::Reference { .. } => Ok(Places(Vec::from_iter(match direction {
                Direction::Forward => from.first().map(|first| (first, self.high)),
                Direction::Backward => from.last().map(|last| (self.low, last)),
            }))),
            Node::Group(_, node) => self.reach(node, from, direction),
            Node::Concat(parts) => {
                let mut places = from.clone();
                for index in 0..parts.len() {
                    let index = if direction == Direction::Forward { index } else { parts.len() - 1 - index };
                    places = self.reach(&parts[index], &places, direction)?;
                }
                Ok(places)
            }
            Node::Alternate(branches) => {
                let mut places = Places::default();
                for branch in branches {
                    places = places.or(&self.reach(branch, from, direction)?, self.text);
                }
                Ok(places)
            }
            Node::Repeat { node, min, max, .. } => self.repeat(node, *min, *max, from, direction),
        }
    }

    pub fn repeat(
        &mut self,
        node: &Node,
        min: u32,
        max: Option<u32>,
        from: &Places,
        direction: Direction,
    ) -> Result<Places> {
        let mut fresh = from.clone();
        for _ in 0..min {
            fresh = self.reach(node, &fresh, direction)?;
        }
        if let (Node::Class(class), None) = (node, max) {
            return self.run(class, &fresh, direction);
        }
        let mut all = fresh.clone();
        let mut count = min;
        // Only what was not reached before can lead further.
        while !fresh.is_empty() && max.is_none_or(|max| count < max) {
            let reached = self.reach(node, &fresh, direction)?;
            fresh = reached.without(&all, self.text);
            all = all.or(&fresh, self.text);
            self.spend(all.0.len() as u64)?;
            count += 1;
        }
        Ok(all)
    }

    /// One character.
    fn step(&mut self, class: &Class, from: &Places, direction: Direction) -> Result<Places> {
        let (text, low, high) = (self.text, self.low, self.high);
        let mut places = Places::default();
        let mut steps = 0;
        for at in from.iter(text) {
            steps += 1;
            let (to, c) = match direction {
                Direction::Forward if at < high => match text[at..].chars().next() {
                    Some(c) => (at + c.len_utf8(), c),
                    None => continue,
                },
                Direction::Backward if at > low => match before(text, at) {
                    Some(found) => found,
                    None => continue,
                },
                _ => continue,
            };
            if class.contains(c) {
                places.push(to, text);
            }
        }
        self.spend(steps)?;
        Ok(places)
    }

    /// As many characters of a class as there are, or fewer.
    fn run(&mut self, class: &Class, from: &Places, direction: Direction) -> Result<Places> {
        let text = self.text;
        let mut runs: Vec<(usize, usize)> = Vec::new();
        let mut steps = 0;
        let mut extend = |start: usize| {
            let mut at = start;
            loop {
                let found = match direction {
                    Direction::Forward if at < self.high => text[at..].chars().next().map(|c| (at + c.len_utf8(), c)),
                    Direction::Backward if at > self.low => before(text, at),
                    _ => None,
                };
                steps += 1;
                match found {
                    Some((to, c)) if class.contains(c) => at = to,
                    _ => return at,
                }
            }
        };
        if direction == Direction::Forward {
            for (first, last) in &from.0 {
                // A place within an earlier run leads nowhere new.
                let end = match runs.last() {
                    Some((_, reached)) if reached >= last => *reached,
                    _ => extend(*last),
                };
                runs.push((*first, end));
            }
        } else {
            for (first, last) in from.0.iter().rev() {
                let begin = match runs.last() {
                    Some((reached, _)) if reached <= first => *reached,
                    _ => extend(*first),
                };
                runs.push((begin, *last));
            }
        }
        self.spend(steps)?;
        Ok(Places(runs).or(&Places::default(), text))
    }
}

fn holds(assertion: Assertion, text: &str, at: usize) -> bool {
    let left = before(text, at).map(|(_, c)| c);
    let right = text[at..].chars().next();
    let (word_left, word_right) = (left.is_some_and(is_word), right.is_some_and(is_word));
    match assertion {
        Assertion::TextStart => left.is_none(),
        Assertion::TextEnd => right.is_none(),
        Assertion::LineStart => left.is_none_or(|c| c == '\n'),
        Assertion::LineEnd => right.is_none_or(|c| c == '\n'),
        Assertion::WordStart => !word_left && word_right,
        Assertion::WordEnd => word_left && !word_right,
        Assertion::WordBoundary => word_left != word_right,
        Assertion::NotWordBoundary => word_left == word_right,
    }
}
