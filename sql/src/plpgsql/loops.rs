//! LOOP, WHILE, FOR and FOREACH.

use super::{
    lexer::Kind,
    parser::Parser,
    syntax::{Action, Loop, LoopKind, Query, Target, Type},
};
use crate::error::Result;

impl Parser<'_> {
    pub fn looped(&mut self, label: Option<String>) -> Result<Action> {
        let outer = self.enter(label.as_ref());
        let kind = if self.word("while") {
            LoopKind::While(self.sql_until(&["loop"])?)
        } else if self.word("for") {
            self.counted()?
        } else if self.word("foreach") {
            let targets = self.targets()?;
            let slice = match self.word("slice") {
                true => {
                    let number = self.next();
                    self.text[number.start..number.end].parse().map_err(|_| self.unexpected())?
                }
                false => 0,
            };
            self.expect_word("in")?;
            self.expect_word("array")?;
            LoopKind::Items { targets, slice, array: self.sql_until(&["loop"])? }
        } else {
            LoopKind::Endless
        };
        self.expect_word("loop")?;
        self.enclosing.push((label.clone(), true));
        let body = self.statements()?;
        self.enclosing.pop();
        self.expect_word("end")?;
        self.expect_word("loop")?;
        self.end_label(label.as_ref())?;
        self.leave(outer);
        Ok(Action::Loop(Loop { label, kind, body }))
    }

    /// `FOR … IN`, of which there are three kinds: what follows tells.
    fn counted(&mut self) -> Result<LoopKind> {
        if self.counts_integers() {
            let name = self.name()?;
            self.expect_word("in")?;
            let reverse = self.word("reverse");
            let from = self.sql_until(&[".."])?;
            self.expect_sign("..")?;
            let to = self.sql_until(&["by", "loop"])?;
            let by = if self.word("by") { Some(self.sql_until(&["loop"])?) } else { None };
            // It begins to exist with the loop: the bounds mean what was there before.
            let variable = self.declare(&name, Type::Named("integer".to_owned()));
            return Ok(LoopKind::Integers { variable, from, to, by, reverse });
        }
        if let (Kind::Word(name) | Kind::Name(name), Kind::Word(cursor) | Kind::Name(cursor)) =
            (self.peek().kind.clone(), self.ahead(2).kind.clone())
            && let Some((found, _)) = self.find(std::slice::from_ref(&cursor))
            && matches!(self.variable(found).ty, Type::Cursor(Some(_)))
        {
            self.next();
            self.expect_word("in")?;
            let cursor = self.cursor_variable()?;
            let arguments = self.arguments()?;
            let variable = self.declare(&name, Type::Record);
            return Ok(LoopKind::Cursor { variable, cursor, arguments });
        }
        let start = self.peek().start;
        let names_variable = match &self.peek().kind {
            Kind::Word(name) | Kind::Name(name) => self.find(std::slice::from_ref(name)).is_some(),
            _ => return Err(self.unexpected()),
        };
        if !names_variable {
            let message = "loop variable of loop over rows must be a record variable or list of scalar variables";
            return Err(self.error_at(start, message));
        }
        let targets: Vec<Target> = self.targets()?;
        self.expect_word("in")?;
        let query: Query = self.query(&["loop"])?;
        Ok(LoopKind::Rows { targets, query })
    }

    /// Whether `..` comes before the body.
    fn counts_integers(&self) -> bool {
        let mut brackets = 0i32;
        for at in 0.. {
            match &self.ahead(at).kind {
                Kind::Sign("(" | "[") => brackets += 1,
                Kind::Sign(")" | "]") => brackets -= 1,
                Kind::Sign("..") if brackets == 0 => return true,
                Kind::Word(word) if word == "loop" && brackets == 0 => return false,
                Kind::End => return false,
                _ => {}
            }
        }
        false
    }
}
