//! Blocks and declarations, and how names become variables.

use super::{
    lexer::{self, Kind, Token, tokens},
    syntax::{
        Block, Bound, Condition, Function, Handler, Precedence, Returns, Scope, Sql, Statement, Target, Type, Variable,
    },
};
use crate::error::{Result, SqlError, SqlState};

/// What is there before the text begins: parameters, and what a trigger is told.
#[derive(Debug, Default)]
pub struct Prelude {
    /// The function's name, by which its parameters can be named, too.
    pub label: String,
    /// With all their names (`a` and `$1`).
    pub variables: Vec<(Vec<String>, Type)>,
    pub returns: Returns,
}

/// Blocks and loops within each other.
const DEPTH_MAX: usize = 200;

pub fn parse(text: &str, prelude: Prelude) -> Result<Function> {
    let mut parser = Parser {
        text,
        tokens: tokens(text)?,
        at: 0,
        variables: Vec::new(),
        scopes: vec![Scope { parent: None, label: prelude.label, names: Vec::new() }],
        scope: 0,
        places: 0,
        enclosing: Vec::new(),
        depth: 0,
        returns: prelude.returns,
    };
    for (names, ty) in prelude.variables {
        let variable = parser.declare(names.first().map_or("", String::as_str), ty);
        let more = names.into_iter().skip(1).map(|name| (name, variable));
        parser.scopes[0].names.extend(more);
    }
    let found = parser.declare("found", Type::Named("boolean".to_owned()));
    let precedence = parser.options()?;
    let body = parser.block()?;
    parser.sign(";");
    if parser.peek().kind != Kind::End {
        return Err(parser.unexpected());
    }
    let Parser { variables, scopes, places, .. } = parser;
    Ok(Function { variables, scopes, body, places, precedence, found })
}

pub(super) struct Parser<'t> {
    pub text: &'t str,
    tokens: Vec<Token>,
    at: usize,
    variables: Vec<Variable>,
    scopes: Vec<Scope>,
    pub scope: usize,
    places: usize,
    /// Labels of the blocks and loops around, and which are loops.
    pub enclosing: Vec<(Option<String>, bool)>,
    depth: usize,
    pub returns: Returns,
}

impl Parser<'_> {
    pub fn peek(&self) -> &Token {
        self.ahead(0)
    }

    pub fn ahead(&self, count: usize) -> &Token {
        // The last one is the end.
        &self.tokens[(self.at + count).min(self.tokens.len() - 1)]
    }

    pub fn next(&mut self) -> Token {
        let token = self.peek().clone();
        self.at += 1;
        token
    }

    pub fn is_word(&self, word: &str) -> bool {
        matches!(&self.peek().kind, Kind::Word(found) if found == word)
    }

    pub fn word(&mut self, word: &str) -> bool {
        let found = self.is_word(word);
        self.at += usize::from(found);
        found
    }

    pub fn is_sign(&self, sign: &str) -> bool {
        matches!(self.peek().kind, Kind::Sign(found) if found == sign)
    }

    pub fn sign(&mut self, sign: &str) -> bool {
        let found = self.is_sign(sign);
        self.at += usize::from(found);
        found
    }

    pub fn expect_word(&mut self, word: &str) -> Result<()> {
        if self.word(word) { Ok(()) } else { Err(self.unexpected()) }
    }

    pub fn expect_sign(&mut self, sign: &str) -> Result<()> {
        if self.sign(sign) { Ok(()) } else { Err(self.unexpected()) }
    }

    /// An identifier, as it counts.
    pub fn name(&mut self) -> Result<String> {
        let Token { kind, start, end, .. } = self.next();
        match kind {
            Kind::Word(name) | Kind::Name(name) => Ok(name),
            Kind::Parameter => Ok(self.text[start..end].to_owned()),
            _ => {
                self.at -= 1;
                Err(self.unexpected())
            }
        }
    }

    pub fn unexpected(&self) -> SqlError {
        let token = self.peek();
        let message = match self.text.get(token.start..token.end) {
            Some(word) if !word.is_empty() => format!("syntax error at or near \"{word}\""),
            _ => "syntax error at end of input".to_owned(),
        };
        self.error_at(token.start, message)
    }

    pub fn error_at(&self, byte: usize, message: impl Into<String>) -> SqlError {
        SqlError::new(SqlState::SYNTAX_ERROR, message).at(lexer::position(self.text, byte))
    }

    /// SQL from here to one of these words or signs, which stands in no bracket and in no CASE.
    pub fn sql_until(&mut self, stops: &[&str]) -> Result<Sql> {
        let start = self.peek().start;
        let end = self.skip_until(stops)?;
        if end == start {
            return Err(self.unexpected());
        }
        Ok(self.sql(self.text[start..end].trim_end().to_owned()))
    }

    /// Goes on to the stop; where the text before it ends.
    pub fn skip_until(&mut self, stops: &[&str]) -> Result<usize> {
        let (mut brackets, mut cases) = (0usize, 0usize);
        loop {
            let token = self.peek();
            let shown = match &token.kind {
                Kind::Word(word) => word.as_str(),
                Kind::Sign(sign) => sign,
                Kind::End => return Err(self.unexpected()),
                _ => "",
            };
            if brackets == 0 && stops.contains(&shown) && (cases == 0 || shown == ";") {
                return Ok(token.start);
            }
            match shown {
                "(" | "[" => brackets += 1,
                ")" | "]" if brackets == 0 => return Err(self.unexpected()),
                ")" | "]" => brackets -= 1,
                "case" => cases += 1,
                "end" => cases = cases.saturating_sub(1),
                ";" => return Err(self.unexpected()),
                _ => {}
            }
            self.at += 1;
        }
    }

    pub fn sql(&mut self, text: String) -> Sql {
        self.places += 1;
        Sql { text, scope: self.scope, place: self.places - 1 }
    }

    /// Expressions between commas, up to a stop.
    pub fn sql_list(&mut self, stops: &[&str]) -> Result<Vec<Sql>> {
        let stops = [&[","], stops].concat();
        let mut list = vec![self.sql_until(&stops)?];
        while self.sign(",") {
            list.push(self.sql_until(&stops)?);
        }
        Ok(list)
    }

    pub fn declare(&mut self, name: &str, ty: Type) -> usize {
        self.variables.push(Variable { name: name.to_owned(), ty, constant: false, not_null: false, default: None });
        let variable = self.variables.len() - 1;
        let scope = self.scope;
        self.scopes[scope].names.push((name.to_owned(), variable));
        variable
    }

    /// A scope within this one, until [`Parser::leave`].
    pub fn enter(&mut self, label: Option<&String>) -> usize {
        let parent = self.scope;
        self.scopes.push(Scope { parent: Some(parent), label: label.cloned().unwrap_or_default(), names: Vec::new() });
        self.scope = self.scopes.len() - 1;
        parent
    }

    pub fn leave(&mut self, outer: usize) {
        self.scope = outer;
    }

    /// The variable that the first of these names mean, and how many of them do.
    pub fn find(&self, names: &[String]) -> Option<(usize, usize)> {
        find(&self.scopes, self.scope, names)
    }

    pub fn variable(&self, variable: usize) -> &Variable {
        &self.variables[variable]
    }

    /// What follows is something that can be assigned to.
    pub fn target(&mut self) -> Result<Target> {
        let start = self.peek().start;
        let mut names = vec![self.name()?];
        while self.is_sign(".") {
            self.next();
            names.push(self.name()?);
        }
        let Some((variable, count)) = self.find(&names) else {
            return Err(self.error_at(start, format!("\"{}\" is not a known variable", names.join("."))));
        };
        if self.variables[variable].constant {
            let message = format!("variable \"{}\" is declared CONSTANT", self.variables[variable].name);
            return Err(SqlError::new(SqlState("22005"), message).at(lexer::position(self.text, start)));
        }
        let mut rest = names.split_off(count).into_iter();
        let field = rest.next();
        let mut subfields = Vec::from_iter(rest);
        let (subscripts, is_slice) = if subfields.is_empty() { self.subscripts()? } else { Default::default() };
        while self.sign(".") {
            subfields.push(self.name()?);
        }
        Ok(Target { variable, field, subscripts, is_slice, subfields })
    }

    /// Reads `[1][2:3]`, and tells whether it is a slice. One slice makes slices of all, a plain `[n]` then being `[1:n]`.
    fn subscripts(&mut self) -> Result<(Vec<Sql>, bool)> {
        let mut bounds = Vec::new();
        while self.sign("[") {
            let first = if self.is_sign(":") { self.sql(i32::MIN.to_string()) } else { self.sql_until(&["]", ":"])? };
            bounds.push(match self.sign(":") {
                false => (None, first),
                true if self.is_sign("]") => (Some(first), self.sql(i32::MAX.to_string())),
                true => (Some(first), self.sql_until(&["]"])?),
            });
            self.expect_sign("]")?;
        }
        let (is_slice, mut subscripts) = (bounds.iter().any(|(lower, _)| lower.is_some()), Vec::new());
        for (lower, upper) in bounds {
            subscripts.extend(lower.or_else(|| is_slice.then(|| self.sql("1".to_owned()))));
            subscripts.push(upper);
        }
        Ok((subscripts, is_slice))
    }

    pub fn targets(&mut self) -> Result<Vec<Target>> {
        let mut targets = vec![self.target()?];
        while self.sign(",") {
            targets.push(self.target()?);
        }
        Ok(targets)
    }

    pub fn label(&mut self) -> Result<Option<String>> {
        if !self.sign("<<") {
            return Ok(None);
        }
        let label = self.name()?;
        self.expect_sign(">>")?;
        Ok(Some(label))
    }

    /// The label may be said again at the end.
    pub fn end_label(&mut self, label: Option<&String>) -> Result<()> {
        if self.is_sign(";") || self.peek().kind == Kind::End {
            return Ok(());
        }
        let start = self.peek().start;
        let given = self.name()?;
        if Some(&given) == label {
            return Ok(());
        }
        let message = match label {
            Some(label) => format!("end label \"{given}\" differs from block's label \"{label}\""),
            None => format!("end label \"{given}\" specified for unlabeled block"),
        };
        Err(self.error_at(start, message))
    }

    fn options(&mut self) -> Result<Option<Precedence>> {
        let mut precedence = None;
        while self.sign("#") {
            let (option, value) = (self.name()?, self.name()?);
            match (option.as_str(), value.as_str()) {
                ("variable_conflict", name) if Precedence::named(name).is_some() => {
                    precedence = Precedence::named(name)
                }
                ("print_strict_params", "on" | "off") | ("option", "dump") => {}
                _ => return Err(self.unexpected()),
            }
        }
        Ok(precedence)
    }

    /// `[<<label>>] [DECLARE …] BEGIN … [EXCEPTION …] END [label]`
    pub fn block(&mut self) -> Result<Block> {
        let label = self.label()?;
        let outer = self.enter(label.as_ref());
        let first = self.variables.len();
        while self.word("declare") {
            while !self.is_word("begin") && !self.is_word("declare") {
                self.declaration()?;
            }
        }
        let variables = (first..self.variables.len()).collect();
        self.expect_word("begin")?;
        self.enclosing.push((label.clone(), false));
        let body = self.statements()?;
        let (mut handlers, mut error) = (Vec::new(), None);
        if self.word("exception") {
            let text = || Type::Named("text".to_owned());
            let inner = self.enter(None);
            error = Some((self.declare("sqlstate", text()), self.declare("sqlerrm", text())));
            while self.word("when") {
                handlers.push(self.handler()?);
            }
            self.leave(inner);
            if handlers.is_empty() {
                return Err(self.unexpected());
            }
        }
        self.enclosing.pop();
        self.expect_word("end")?;
        self.end_label(label.as_ref())?;
        self.leave(outer);
        Ok(Block { label, variables, body, handlers, error })
    }

    fn handler(&mut self) -> Result<Handler> {
        let mut conditions = Vec::new();
        loop {
            let start = self.peek().start;
            let name = self.name()?;
            conditions.push(match (name.as_str(), &self.peek().kind) {
                ("others", _) => Condition::Others,
                ("sqlstate", Kind::Text(code)) => {
                    let code = code.clone();
                    self.next();
                    Condition::State(code)
                }
                _ => match super::conditions::code(&name) {
                    Some(code) => Condition::State(code.to_owned()),
                    None => {
                        let message = format!("unrecognized exception condition \"{name}\"");
                        let error = SqlError::new(SqlState::UNDEFINED_OBJECT, message);
                        return Err(error.at(lexer::position(self.text, start)));
                    }
                },
            });
            if !self.word("or") {
                break;
            }
        }
        self.expect_word("then")?;
        Ok(Handler { conditions, body: self.statements()? })
    }

    /// Statements up to what ends them.
    pub fn statements(&mut self) -> Result<Vec<Statement>> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(SqlError::too_deep());
        }
        let mut statements = Vec::new();
        while !["end", "exception", "else", "elsif", "elseif", "when"].iter().any(|word| self.is_word(word)) {
            statements.push(self.statement()?);
        }
        self.depth -= 1;
        Ok(statements)
    }

    fn declaration(&mut self) -> Result<()> {
        let start = self.peek().start;
        let name = self.name()?;
        if self.scopes[self.scope].names.iter().any(|(known, _)| *known == name) {
            return Err(self.error_at(start, format!("duplicate declaration of \"{name}\"")));
        }
        if self.word("alias") {
            self.expect_word("for")?;
            let names = [self.name()?];
            let found = self.find(&names).ok_or_else(|| self.error_at(start, "the variable does not exist"))?;
            let scope = self.scope;
            self.scopes[scope].names.push((name, found.0));
            return self.expect_sign(";");
        }
        let scrolls = self.scroll_option();
        if scrolls.is_some() || self.is_word("cursor") {
            self.expect_word("cursor")?;
            return self.cursor(&name, scrolls);
        }
        let constant = self.word("constant");
        let type_start = self.peek().start;
        let type_end = self.skip_until(&[";", "not", "default", "collate", ":=", "="])?;
        let ty = self.text[type_start..type_end].trim().to_owned();
        if ty.is_empty() {
            return Err(self.unexpected());
        }
        if self.word("collate") {
            self.name()?;
        }
        let not_null = self.word("not");
        if not_null {
            self.expect_word("null")?;
        }
        let has_default = self.word("default") || self.sign(":=") || self.sign("=");
        let default = match has_default {
            true => Some(Sql { scope: self.scope_until_here(), ..self.sql_until(&[";"])? }),
            false => None,
        };
        if not_null && default.is_none() {
            let message = format!("variable \"{name}\" must have a default value, since it's declared NOT NULL");
            return Err(SqlError::new(SqlState("22004"), message).at(lexer::position(self.text, start)));
        }
        self.expect_sign(";")?;
        let ty = match ty.to_lowercase().as_str() {
            "record" => Type::Record,
            "refcursor" => Type::Cursor(None),
            _ => self.like(ty),
        };
        let variable = self.declare(&name, ty);
        let declared = &mut self.variables[variable];
        (declared.constant, declared.not_null, declared.default) = (constant, not_null, default);
        Ok(())
    }

    /// The names as they are before the next declaration: `i int := i * 2` means an outer `i`.
    fn scope_until_here(&mut self) -> usize {
        let scope = self.scopes[self.scope].clone();
        self.scopes.push(scope);
        self.scopes.len() - 1
    }

    /// `x%TYPE` of a variable is that variable's; of a column, it is looked up later.
    fn like(&self, ty: String) -> Type {
        let lower = ty.to_lowercase();
        let named = lower.split_once('%').filter(|(_, what)| what.trim() == "type").map(|(name, _)| name.trim());
        match named.and_then(|name| self.find(&[name.to_owned()])) {
            Some((variable, 1)) => self.variables[variable].ty.clone(),
            _ => Type::Named(ty),
        }
    }

    /// Reads `SCROLL` or `NO SCROLL`, if that comes next.
    pub(super) fn scroll_option(&mut self) -> Option<bool> {
        let is_denied = self.word("no");
        self.word("scroll").then_some(!is_denied)
    }

    /// `CURSOR [(a int, …)] FOR query`
    fn cursor(&mut self, name: &str, scrolls: Option<bool>) -> Result<()> {
        let cursor = self.declare(name, Type::Cursor(None));
        let outer = self.enter(None);
        let mut parameters = Vec::new();
        if self.sign("(") {
            loop {
                let parameter = self.name()?;
                let start = self.peek().start;
                let end = self.skip_until(&[",", ")"])?;
                let ty = Type::Named(self.text[start..end].trim().to_owned());
                parameters.push(self.declare(&parameter, ty));
                if !self.sign(",") {
                    break;
                }
            }
            self.expect_sign(")")?;
        }
        if !self.word("for") {
            self.expect_word("is")?;
        }
        let query = self.sql_until(&[";"])?;
        self.leave(outer);
        self.variables[cursor].ty = Type::Cursor(Some(Box::new(Bound { scrolls, parameters, query })));
        self.expect_sign(";")
    }
}

/// Looks a name up from a scope outwards: `x`, or `label.x`; the variable, and how many of the names that took.
pub fn find(scopes: &[Scope], from: usize, names: &[String]) -> Option<(usize, usize)> {
    let mut level = Some(from);
    while let Some(scope) = level.map(|level| &scopes[level]) {
        // The last declaration of a name counts.
        let named = |name: &String| scope.names.iter().rev().find(|(known, _)| known == name).map(|(_, at)| *at);
        if let Some(variable) = names.first().and_then(named) {
            return Some((variable, 1));
        }
        if let [label, name, ..] = names
            && !label.is_empty()
            && *label == scope.label
            && let Some(variable) = named(name)
        {
            return Some((variable, 2));
        }
        level = scope.parent;
    }
    None
}

#[cfg(test)]
#[path = "parser_test.rs"]
mod tests;
