//! Builds a `jsonb`.

use serde::{Deserialize, Serialize};

use super::{
    Container, DEPTH_MAX, Jsonb, Node, Sink,
    node::{ARRAY, FALSE, NULL, NUMBER, OBJECT, STRING, TRUE, key_order},
    parse,
};
use crate::{
    error::{Result, SqlError},
    types::{Numeric, limit::check_bytes},
};

/// Takes a document piece by piece and writes it as `node` has it. The containers that are not complete are `open`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Writer {
    bytes: Vec<u8>,
    /// Where the parts of the open containers end, those of inner ones behind those of outer ones.
    ends: Vec<u32>,
    open: Vec<Open>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Open {
    container: Container,
    /// Where its first part begins in `bytes`.
    start: usize,
    /// Where its ends begin in `ends`.
    first_end: usize,
    /// Levels of what it holds.
    height: usize,
}

impl Writer {
    pub fn finish(self) -> Result<Jsonb> {
        if !self.open.is_empty() {
            return Err(SqlError::internal("a jsonb was not written to its end"));
        }
        Ok(Jsonb::new(self.bytes))
    }

    /// Memory that it holds.
    pub fn size_bytes(&self) -> usize {
        self.bytes.capacity() + 4 * self.ends.capacity()
    }

    fn scalar(&mut self, kind: u8, content: &[u8]) -> Result<()> {
        self.bytes.push(kind);
        self.part(content, 0)
    }

    /// Appends the last bytes of a part with so many levels.
    fn part(&mut self, content: &[u8], height: usize) -> Result<()> {
        check_bytes(self.bytes.len() + content.len())?;
        self.bytes.extend_from_slice(content);
        if let Some(open) = self.open.last_mut() {
            open.height = open.height.max(height);
            // No more than `check_bytes` allows.
            self.ends.push((self.bytes.len() - open.start) as u32);
        }
        Ok(())
    }

    /// Puts the members of an object in order, where they are not, and keeps the last of each key.
    fn order_members(&mut self, open: &Open) {
        let content = &self.bytes[open.start..];
        let ends = &self.ends[open.first_end..];
        let start = |index: usize| if index == 0 { 0 } else { ends[index - 1] as usize };
        let key = |member: usize| &content[start(2 * member)..ends[2 * member] as usize];
        let count = ends.len() / 2;
        if (1..count).all(|member| key_order(key(member - 1), key(member)).is_lt()) {
            return;
        }
        let mut members: Vec<usize> = (0..count).collect();
        members.sort_by(|a, b| key_order(key(*a), key(*b)).then(b.cmp(a)));
        members.dedup_by(|later, kept| key(*later) == key(*kept));
        let (mut ordered, mut ordered_ends) = (Vec::with_capacity(content.len()), Vec::with_capacity(ends.len()));
        for part in members.into_iter().flat_map(|member| [2 * member, 2 * member + 1]) {
            ordered.extend_from_slice(&content[start(part)..ends[part] as usize]);
            ordered_ends.push(ordered.len() as u32);
        }
        self.bytes.truncate(open.start);
        self.bytes.append(&mut ordered);
        self.ends.truncate(open.first_end);
        self.ends.append(&mut ordered_ends);
    }
}

impl Sink for Writer {
    fn null(&mut self) -> Result<()> {
        self.scalar(NULL, &[])
    }

    fn bool(&mut self, value: bool) -> Result<()> {
        self.scalar(if value { TRUE } else { FALSE }, &[])
    }

    fn number(&mut self, number: &Numeric) -> Result<()> {
        self.scalar(NUMBER, &number.to_bytes())
    }

    fn digits(&mut self, digits: &str) -> Result<()> {
        self.number(&Numeric::parse(digits)?)
    }

    fn string(&mut self, text: &str) -> Result<()> {
        self.scalar(STRING, text.as_bytes())
    }

    fn begin(&mut self, container: Container) -> Result<()> {
        if self.open.len() >= DEPTH_MAX {
            return Err(SqlError::too_deep());
        }
        self.bytes.push(if container == Container::Array { ARRAY } else { OBJECT });
        self.open.push(Open { container, start: self.bytes.len(), first_end: self.ends.len(), height: 0 });
        Ok(())
    }

    fn key(&mut self, key: &str) -> Result<()> {
        self.part(key.as_bytes(), 0)
    }

    fn end(&mut self) -> Result<()> {
        let open = self.open.pop().ok_or_else(|| SqlError::internal("the end of a container that was not begun"))?;
        if open.container == Container::Object {
            self.order_members(&open);
        }
        let height = open.height + 1;
        if height > DEPTH_MAX {
            return Err(SqlError::too_deep());
        }
        let count = self.ends.len() - open.first_end;
        let mut table = Vec::with_capacity(4 * count + 6);
        self.ends.drain(open.first_end..).for_each(|end| table.extend_from_slice(&end.to_le_bytes()));
        table.extend_from_slice(&(count as u32).to_le_bytes());
        table.extend_from_slice(&(height as u16).to_le_bytes());
        self.part(&table, height)
    }

    fn json(&mut self, text: &str) -> Result<()> {
        parse(text, true, self)
    }

    fn jsonb(&mut self, node: Node<'_>) -> Result<()> {
        self.part(node.as_bytes(), node.height())
    }
}
