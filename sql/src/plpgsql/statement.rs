//! Statements, but for loops and RAISE.

use super::{
    lexer::Kind,
    parser::Parser,
    syntax::{Action, Argument, Destination, Direction, Query, Returns, Source, Sql, Statement, Type},
};
use crate::{
    error::{Result, SqlError, SqlState},
    parse::Motion,
};

impl Parser<'_> {
    pub fn statement(&mut self) -> Result<Statement> {
        let line = self.peek().line;
        let action = self.action()?;
        self.expect_sign(";")?;
        Ok(Statement { line, action })
    }

    fn action(&mut self) -> Result<Action> {
        if self.is_sign("<<") {
            // What is labelled stands behind the label: `<`, the name, `>`.
            return match &self.ahead(3).kind {
                Kind::Word(word) if word == "declare" || word == "begin" => self.block().map(Action::Block),
                _ => {
                    let label = self.label()?;
                    self.looped(label)
                }
            };
        }
        if self.begins_assignment() {
            let target = self.target()?;
            self.next();
            return Ok(Action::Assign { target, value: self.sql_until(&[";"])? });
        }
        let Kind::Word(word) = self.peek().kind.clone() else { return Err(self.unexpected()) };
        match word.as_str() {
            "declare" | "begin" => return self.block().map(Action::Block),
            "loop" | "while" | "for" | "foreach" => return self.looped(None),
            "execute" | "perform" | "if" | "case" | "exit" | "continue" | "return" | "raise" | "assert" | "get"
            | "open" | "fetch" | "move" | "close" | "null" | "commit" | "rollback" => self.next(),
            _ => return self.sql_statement(),
        };
        match word.as_str() {
            "if" => self.conditional(),
            "case" => self.case(),
            "exit" => self.exit(false),
            "continue" => self.exit(true),
            "return" => self.returned(),
            "raise" => self.raise(),
            "perform" => {
                let mut query = self.sql_until(&[";"])?;
                query.text.insert_str(0, "SELECT ");
                Ok(Action::Perform(query))
            }
            "assert" => {
                let mut parts = self.sql_list(&[";"])?.into_iter();
                match (parts.next(), parts.next(), parts.next()) {
                    (Some(condition), message, None) => Ok(Action::Assert { condition, message }),
                    _ => Err(self.unexpected()),
                }
            }
            "execute" => self.execute(),
            "get" => self.diagnostics(),
            "open" => self.open(),
            "fetch" => self.fetch(false),
            "move" => self.fetch(true),
            "close" => Ok(Action::Close(self.cursor_variable()?)),
            "commit" => Ok(Action::Commit { chain: self.chain()? }),
            "rollback" => Ok(Action::Rollback { chain: self.chain()? }),
            _ => Ok(Action::Null),
        }
    }

    /// `x :=`, `x.y =`, `x[1] :=`
    fn begins_assignment(&self) -> bool {
        let mut at = 0;
        let mut brackets = 0;
        loop {
            match &self.ahead(at).kind {
                Kind::Word(_) | Kind::Name(_) | Kind::Parameter if at == 0 => {}
                Kind::Sign("[") => brackets += 1,
                Kind::Sign("]") => brackets -= 1,
                Kind::End | Kind::Sign(";") => return false,
                _ if brackets > 0 => {}
                Kind::Sign(":=" | "=") => return at > 0,
                Kind::Sign(".") if at > 0 => at += 1,
                _ => return false,
            }
            at += 1;
        }
    }

    fn conditional(&mut self) -> Result<Action> {
        let (mut branches, mut otherwise) = (Vec::new(), Vec::new());
        loop {
            let condition = self.sql_until(&["then"])?;
            self.expect_word("then")?;
            branches.push((condition, self.statements()?));
            if !self.word("elsif") && !self.word("elseif") {
                break;
            }
        }
        if self.word("else") {
            otherwise = self.statements()?;
        }
        self.expect_word("end")?;
        self.expect_word("if")?;
        Ok(Action::If { branches, otherwise })
    }

    fn case(&mut self) -> Result<Action> {
        let outer = self.enter(None);
        let operand = match self.is_word("when") {
            true => None,
            false => {
                let value = self.sql_until(&["when"])?;
                // Its type is that of the value.
                let name = format!("__Case__Variable_{}__", value.place);
                Some((self.declare(&name, Type::Named("any".to_owned())), value, name))
            }
        };
        let (mut branches, mut otherwise) = (Vec::new(), None);
        while self.word("when") {
            let mut condition = self.sql_until(&["then"])?;
            if let Some((_, _, name)) = &operand {
                condition.text = format!("\"{name}\" IN ({})", condition.text);
            }
            self.expect_word("then")?;
            branches.push((condition, self.statements()?));
        }
        if self.word("else") {
            otherwise = Some(self.statements()?);
        }
        self.expect_word("end")?;
        self.expect_word("case")?;
        self.leave(outer);
        Ok(Action::Case { operand: operand.map(|(variable, value, _)| (variable, value)), branches, otherwise })
    }

    fn exit(&mut self, repeats: bool) -> Result<Action> {
        let start = self.ahead(0).start;
        let verb = if repeats { "CONTINUE" } else { "EXIT" };
        let label = if self.is_word("when") || self.is_sign(";") { None } else { Some(self.name()?) };
        let known = match &label {
            Some(label) => self.enclosing.iter().any(|(known, _)| known.as_ref() == Some(label)),
            None => self.enclosing.iter().any(|(_, is_loop)| *is_loop),
        };
        if !known {
            return Err(match &label {
                Some(label) => {
                    let message =
                        format!("there is no label \"{label}\" attached to any block or loop enclosing this statement");
                    self.error_at(start, message)
                }
                None if repeats => self.error_at(start, "CONTINUE cannot be used outside a loop"),
                None => self.error_at(start, format!("{verb} cannot be used outside a loop, unless it has a label")),
            });
        }
        let condition = if self.word("when") { Some(self.sql_until(&[";"])?) } else { None };
        Ok(Action::Exit { repeats, label, condition })
    }

    fn returned(&mut self) -> Result<Action> {
        let form = ["next", "query"].into_iter().find(|word| self.word(word));
        let is_set = matches!(self.returns, Returns::SetOfOutputs | Returns::SetOfValues);
        let mismatch = |message: String| SqlError::new(SqlState::DATATYPE_MISMATCH, message);
        let takes_none = match (form, self.returns) {
            (Some(form), _) if !is_set => {
                return Err(mismatch(format!("cannot use RETURN {} in a non-SETOF function", form.to_uppercase())));
            }
            (Some("query"), _) => return self.query(&[";"]).map(Action::ReturnQuery),
            (Some(_), Returns::SetOfValues) | (None, Returns::Value) => None,
            (Some(_), _) | (None, Returns::Outputs) => Some("function with OUT parameters"),
            (None, Returns::Void) => Some("function returning void"),
            (None, Returns::Procedure) => Some("a procedure"),
            (None, Returns::SetOfOutputs | Returns::SetOfValues) => Some("function returning set"),
        };
        let value = match (takes_none, self.is_sign(";")) {
            (None, false) => Some(self.sql_until(&[";"])?),
            (None, true) => {
                return Err(self.error_at(self.peek().start, "missing expression at or near \";\"".to_owned()));
            }
            (Some(_), true) => None,
            (Some(place), false) => {
                let error =
                    mismatch(format!("RETURN{} cannot have a parameter in {place}", form.map_or("", |_| " NEXT")));
                return Err(if is_set && form.is_none() {
                    error.hint("Use RETURN NEXT or RETURN QUERY.")
                } else {
                    error
                });
            }
        };
        Ok(if form.is_some() { Action::ReturnNext(value) } else { Action::Return(value) })
    }

    /// A query as it stands, or `EXECUTE text [USING …]`.
    pub fn query(&mut self, stops: &[&str]) -> Result<Query> {
        if !self.word("execute") {
            return self.sql_until(stops).map(Query::Static);
        }
        let text = self.sql_until(&[&["using"], stops].concat())?;
        let using = if self.word("using") { self.sql_list(stops)? } else { Vec::new() };
        Ok(Query::Dynamic { text, using })
    }

    /// INTO and USING come in any order.
    fn execute(&mut self) -> Result<Action> {
        let stops = ["into", "using", ";"];
        let text = self.sql_until(&stops)?;
        let (mut into, mut using) = (None, Vec::new());
        loop {
            if into.is_none() && self.word("into") {
                into = Some(self.targets_after_into()?);
            } else if using.is_empty() && self.word("using") {
                using = self.sql_list(&stops)?;
            } else {
                return Ok(Action::Execute { text, using, into });
            }
        }
    }

    fn targets_after_into(&mut self) -> Result<Destination> {
        // A variable may be called so.
        let strict = self.is_word("strict") && self.find(&["strict".to_owned()]).is_none() && self.word("strict");
        Ok(Destination { strict, targets: self.targets()? })
    }

    /// Any other statement is SQL. INTO, wherever it stands, is taken out of it.
    fn sql_statement(&mut self) -> Result<Action> {
        let begin = self.peek().start;
        if self.begins_unknown_word() {
            return Err(self.unexpected());
        }
        let mut into = None;
        let mut text = String::new();
        let mut from = begin;
        let mut before = String::new();
        // BEGIN ATOMIC, and each CASE in it, that waits for its END.
        let mut open = 0usize;
        loop {
            let token = self.peek().clone();
            let word = match &token.kind {
                Kind::Word(word) => word.clone(),
                Kind::End => return Err(self.unexpected()),
                Kind::Sign(";") if open == 0 => {
                    text.push_str(&self.text[from..token.start]);
                    break;
                }
                _ => String::new(),
            };
            self.next();
            match word.as_str() {
                "atomic" if before == "begin" => open += 1,
                "case" if open > 0 => open += 1,
                "end" => open = open.saturating_sub(1),
                _ => {}
            }
            if word == "into" && before != "insert" && before != "merge" {
                if into.is_some() {
                    return Err(self.error_at(token.start, "INTO specified more than once"));
                }
                text.push_str(&self.text[from..token.start]);
                into = Some(self.targets_after_into()?);
                from = self.peek().start;
                // Places in the text stay where they are.
                text.extend(self.text[token.start..from].chars().map(|_| ' '));
            }
            before = word;
        }
        let statement = self.sql(text.trim_end().to_owned());
        Ok(Action::Sql { statement, into })
    }

    /// `foo bar;` is no statement of any language.
    fn begins_unknown_word(&self) -> bool {
        const VERBS: &[&str] = &[
            "select",
            "insert",
            "update",
            "delete",
            "merge",
            "with",
            "values",
            "table",
            "call",
            "create",
            "alter",
            "drop",
            "truncate",
            "grant",
            "revoke",
            "comment",
            "set",
            "reset",
            "show",
            "lock",
            "copy",
            "explain",
            "analyze",
            "vacuum",
            "notify",
            "listen",
            "unlisten",
            "refresh",
            "do",
            "prepare",
            "deallocate",
            "discard",
            "reindex",
            "cluster",
            "checkpoint",
            "reassign",
            "import",
            "security",
            "savepoint",
            "release",
            "declare",
            "start",
            "abort",
            "load",
        ];
        !matches!(&self.peek().kind, Kind::Word(word) if VERBS.contains(&word.as_str()))
    }

    fn diagnostics(&mut self) -> Result<Action> {
        let stacked = self.word("stacked");
        let _ = !stacked && self.word("current");
        self.expect_word("diagnostics")?;
        let mut items = Vec::new();
        loop {
            let target = self.target()?;
            if !self.sign(":=") {
                self.expect_sign("=")?;
            }
            let start = self.peek().start;
            let item = self.name()?;
            let known: &[&str] = match stacked {
                true => &[
                    "returned_sqlstate",
                    "message_text",
                    "pg_exception_detail",
                    "pg_exception_hint",
                    "pg_exception_context",
                    "column_name",
                    "constraint_name",
                    "pg_datatype_name",
                    "table_name",
                    "schema_name",
                ],
                false => &["row_count", "pg_context", "pg_routine_oid"],
            };
            if !known.contains(&item.as_str()) {
                return Err(self.error_at(start, "unrecognized GET DIAGNOSTICS item"));
            }
            items.push((target, item));
            if !self.sign(",") {
                return Ok(Action::Diagnostics { stacked, items });
            }
        }
    }

    pub fn cursor_variable(&mut self) -> Result<usize> {
        let start = self.peek().start;
        let name = self.name()?;
        // Earlier versions have stored a parameter of type refcursor as one of text.
        let names_cursor = |ty: &Type| match ty {
            Type::Cursor(_) => true,
            Type::Named(name) => matches!(name.trim_start_matches("pg_catalog."), "refcursor" | "text"),
            _ => false,
        };
        match self.find(std::slice::from_ref(&name)) {
            Some((variable, _)) if names_cursor(&self.variable(variable).ty) => Ok(variable),
            Some(_) => {
                let message = format!("variable \"{name}\" must be of type cursor or refcursor");
                Err(SqlError::new(SqlState::DATATYPE_MISMATCH, message))
            }
            None => Err(self.error_at(start, format!("\"{name}\" is not a known variable"))),
        }
    }

    fn open(&mut self) -> Result<Action> {
        let cursor = self.cursor_variable()?;
        if let Type::Cursor(Some(bound)) = &self.variable(cursor).ty {
            return Ok(Action::Open { cursor, scrolls: bound.scrolls, source: Source::Bound(self.arguments()?) });
        }
        let scrolls = self.scroll_option();
        self.expect_word("for")?;
        Ok(Action::Open { cursor, scrolls, source: Source::Query(self.query(&[";"])?) })
    }

    fn direction(&mut self) -> Result<Direction> {
        let fixed = [
            ("next", Motion::Over(1)),
            ("prior", Motion::Over(-1)),
            ("first", Motion::Absolute(1)),
            ("last", Motion::Absolute(-1)),
        ];
        let counted: [(&str, fn(i64) -> Motion); 4] = [
            ("absolute", Motion::Absolute),
            ("relative", Motion::Relative),
            ("forward", Motion::Over),
            ("backward", |rows| Motion::Over(-rows)),
        ];
        if let Some((_, motion)) = fixed.into_iter().find(|(word, _)| self.word(word)) {
            return Ok(Direction::Fixed(motion));
        }
        let motion = counted
            .into_iter()
            .find(|(word, _)| self.word(word))
            .map_or(Motion::Over as fn(_) -> _, |(_, motion)| motion);
        let names_cursor = matches!(&self.ahead(1).kind, Kind::Sign(";"))
            || matches!(&self.ahead(1).kind, Kind::Word(word) if word == "into");
        Ok(if self.word("all") {
            Direction::Fixed(motion(i64::MAX))
        } else if names_cursor || self.is_word("from") || self.is_word("in") {
            Direction::Fixed(motion(1))
        } else {
            Direction::Counted(motion, self.sql_until(&["from", "in"])?)
        })
    }

    /// Those of a cursor: by place or by name.
    pub fn arguments(&mut self) -> Result<Vec<Argument>> {
        let mut arguments = Vec::new();
        if !self.sign("(") {
            return Ok(arguments);
        }
        loop {
            let is_named = matches!(self.ahead(1).kind, Kind::Sign(":=" | "=>"));
            let name = if is_named { self.name()? } else { String::new() };
            if is_named {
                self.next();
            }
            arguments.push(Argument { name, value: self.sql_until(&[",", ")"])? });
            if !self.sign(",") {
                break;
            }
        }
        self.expect_sign(")")?;
        Ok(arguments)
    }

    fn fetch(&mut self, moves: bool) -> Result<Action> {
        let direction = self.direction()?;
        let _ = self.word("from") || self.word("in");
        let cursor = self.cursor_variable()?;
        let into = match moves {
            true => None,
            false => {
                self.expect_word("into")?;
                Some(Destination { strict: false, targets: self.targets()? })
            }
        };
        Ok(Action::Fetch { cursor, direction, into })
    }

    fn chain(&mut self) -> Result<bool> {
        if !self.word("and") {
            return Ok(false);
        }
        let no = self.word("no");
        self.expect_word("chain")?;
        Ok(!no)
    }
}

impl Query {
    /// For positions of errors and for places: what it is written with.
    pub fn text(&self) -> &Sql {
        match self {
            Query::Static(text) | Query::Dynamic { text, .. } => text,
        }
    }
}
