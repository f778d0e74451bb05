//! RAISE.

use super::{
    conditions,
    lexer::Kind,
    parser::Parser,
    syntax::{Action, Raise},
};
use crate::error::{Result, SqlError, SqlState};

const LEVELS: [(&str, &str); 6] = [
    ("debug", "DEBUG"),
    ("log", "LOG"),
    ("info", "INFO"),
    ("notice", "NOTICE"),
    ("warning", "WARNING"),
    ("exception", "EXCEPTION"),
];

const OPTIONS: [&str; 9] =
    ["message", "detail", "hint", "errcode", "column", "constraint", "datatype", "table", "schema"];

impl Parser<'_> {
    pub fn raise(&mut self) -> Result<Action> {
        let mut raise = Raise {
            level: "EXCEPTION",
            format: None,
            arguments: Vec::new(),
            condition: None,
            options: Vec::new(),
            again: false,
        };
        if self.is_sign(";") {
            raise.again = true;
            return Ok(Action::Raise(raise));
        }
        if let Some((_, level)) = LEVELS.iter().find(|(word, _)| self.is_word(word)) {
            self.next();
            raise.level = level;
        }
        match self.peek().kind.clone() {
            Kind::Text(format) => {
                self.next();
                if self.sign(",") {
                    raise.arguments = self.sql_list(&["using", ";"])?;
                }
                let wanted = format.replace("%%", "").matches('%').count();
                if wanted != raise.arguments.len() {
                    let many = if wanted < raise.arguments.len() { "many" } else { "few" };
                    let message = format!("too {many} parameters specified for RAISE");
                    return Err(SqlError::new(SqlState::SYNTAX_ERROR, message));
                }
                raise.format = Some(format);
            }
            Kind::Word(word) if word == "using" => {}
            Kind::Word(word) if word == "sqlstate" => {
                self.next();
                let Kind::Text(code) = self.next().kind else { return Err(self.unexpected()) };
                conditions::state(&code)?;
                raise.condition = Some((code.clone(), code));
            }
            Kind::Word(name) => {
                let Some(code) = conditions::code(&name) else {
                    let message = format!("unrecognized exception condition \"{name}\"");
                    return Err(SqlError::new(SqlState::UNDEFINED_OBJECT, message));
                };
                self.next();
                raise.condition = Some((name, code.to_owned()));
            }
            _ => return Err(self.unexpected()),
        }
        if self.word("using") {
            loop {
                let start = self.peek().start;
                let option = self.name()?;
                if !OPTIONS.contains(&option.as_str()) {
                    return Err(self.error_at(start, "unrecognized RAISE statement option"));
                }
                if !self.sign("=") {
                    self.expect_sign(":=")?;
                }
                let value = self.sql_until(&[",", ";"])?;
                raise.options.push((option, value));
                if !self.sign(",") {
                    break;
                }
            }
        }
        Ok(Action::Raise(raise))
    }
}
