//! The commands of a replication connection. They are no SQL, and have tokens of their own.

use crate::{
    error::{Result, SqlError, SqlState},
    names::truncate_name,
    types::described::Lsn,
};

/// Tokens of one command.
const TOKENS_MAX: usize = 256;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    IdentifySystem,
    /// The options are those of the newer syntax, also where the older one was used.
    CreateSlot {
        name: String,
        is_temporary: bool,
        plugin: String,
        options: Options,
    },
    DropSlot {
        name: String,
        waits: bool,
    },
    Start {
        slot: String,
        from: Lsn,
        options: Options,
    },
}

/// Names and values.
pub type Options = Vec<(String, Option<String>)>;

#[derive(Clone, Debug, PartialEq, Eq)]
enum Token {
    /// In small letters.
    Word(String),
    Quoted(String),
    Text(String),
    Sign(char),
}

/// What is left of a command, the last token first.
struct Tokens(Vec<Token>);

impl Command {
    /// Returns `None` for a text that is no such command, and may be SQL. Fails with 0A000 for those of physical replication.
    pub fn parse(text: &str) -> Result<Option<Command>> {
        let text = text.trim().trim_end_matches(';');
        let (verb, rest) = text.split_at(text.find(|letter| !is_of_word(letter)).unwrap_or(text.len()));
        let read = match verb.to_ascii_uppercase().as_str() {
            "IDENTIFY_SYSTEM" => |_: &mut Tokens| Ok(Command::IdentifySystem),
            "CREATE_REPLICATION_SLOT" => create_slot,
            "DROP_REPLICATION_SLOT" => drop_slot,
            "START_REPLICATION" => start,
            "BASE_BACKUP" | "TIMELINE_HISTORY" | "READ_REPLICATION_SLOT" => return Err(physical()),
            _ => return Ok(None),
        };
        let mut tokens = Tokens::new(rest)?;
        let command = read(&mut tokens)?;
        if tokens.0.is_empty() { Ok(Some(command)) } else { Err(syntax_error()) }
    }
}

fn create_slot(tokens: &mut Tokens) -> Result<Command> {
    let (name, is_temporary) = (tokens.name()?, tokens.word("temporary"));
    if tokens.word("physical") {
        return Err(physical());
    }
    if !tokens.word("logical") {
        return Err(syntax_error());
    }
    let (plugin, mut options) = (tokens.name()?, tokens.options()?);
    while let Some(Token::Word(_)) = tokens.0.last() {
        let (name, value) = match tokens.name()?.as_str() {
            "export_snapshot" => ("snapshot", "export"),
            "noexport_snapshot" => ("snapshot", "nothing"),
            "use_snapshot" => ("snapshot", "use"),
            "two_phase" => ("two_phase", "true"),
            _ => return Err(syntax_error()),
        };
        options.push((name.to_owned(), Some(value.to_owned())));
    }
    Ok(Command::CreateSlot { name, is_temporary, plugin, options })
}

fn drop_slot(tokens: &mut Tokens) -> Result<Command> {
    Ok(Command::DropSlot { name: tokens.name()?, waits: tokens.word("wait") })
}

fn start(tokens: &mut Tokens) -> Result<Command> {
    let slot = tokens.word("slot").then(|| tokens.name()).transpose()?;
    let Some(slot) = slot.filter(|_| tokens.word("logical")) else { return Err(physical()) };
    let from = Lsn::read(&tokens.name()?).ok_or_else(syntax_error)?;
    Ok(Command::Start { slot, from, options: tokens.options()? })
}

impl Tokens {
    fn new(text: &str) -> Result<Tokens> {
        let (mut tokens, mut letters) = (Vec::new(), text.chars().peekable());
        while let Some(first) = letters.find(|letter| !letter.is_whitespace()) {
            let mut value = String::new();
            tokens.push(if matches!(first, '"' | '\'') {
                loop {
                    let letter = letters.next().ok_or_else(syntax_error)?;
                    if letter == first && letters.next_if_eq(&first).is_none() {
                        break;
                    }
                    value.push(letter);
                }
                if first == '"' { Token::Quoted(value) } else { Token::Text(value) }
            } else if is_of_word(first) {
                value.push(first);
                value.extend(std::iter::from_fn(|| letters.next_if(|letter| is_of_word(*letter))));
                Token::Word(value.to_ascii_lowercase())
            } else {
                Token::Sign(first)
            });
            if tokens.len() > TOKENS_MAX {
                return Err(syntax_error());
            }
        }
        tokens.reverse();
        Ok(Tokens(tokens))
    }

    fn word(&mut self, expected: &str) -> bool {
        self.0.pop_if(|token| matches!(token, Token::Word(word) if word == expected)).is_some()
    }

    fn sign(&mut self, expected: char) -> bool {
        self.0.pop_if(|token| *token == Token::Sign(expected)).is_some()
    }

    fn name(&mut self) -> Result<String> {
        match self.0.pop() {
            Some(Token::Word(name) | Token::Quoted(name)) => Ok(truncate_name(&name).to_owned()),
            _ => Err(syntax_error()),
        }
    }

    /// Reads `(name [value], …)`, if that follows.
    fn options(&mut self) -> Result<Options> {
        let mut options = Vec::new();
        while self.sign(if options.is_empty() { '(' } else { ',' }) {
            let name = self.name()?;
            let value = match self.0.pop_if(|token| !matches!(token, Token::Sign(_))) {
                Some(Token::Word(value) | Token::Quoted(value) | Token::Text(value)) => Some(value),
                Some(Token::Sign(_)) | None => None,
            };
            options.push((name, value));
        }
        if options.is_empty() || self.sign(')') { Ok(options) } else { Err(syntax_error()) }
    }
}

/// Reads the value of `publication_names`: identifiers with commas between them.
pub fn names(text: &str) -> Option<Vec<String>> {
    let mut tokens = Tokens::new(text).ok()?;
    let mut names = vec![tokens.name().ok()?];
    while tokens.sign(',') {
        names.push(tokens.name().ok()?);
    }
    tokens.0.is_empty().then_some(names)
}

/// Also the slash of an LSN, and what names in a list may have without quotes.
fn is_of_word(letter: char) -> bool {
    !letter.is_whitespace() && !matches!(letter, '"' | '\'' | '(' | ')' | ',' | ';')
}

fn physical() -> SqlError {
    SqlError::unsupported("physical replication")
}

fn syntax_error() -> SqlError {
    SqlError::new(SqlState::SYNTAX_ERROR, "syntax error in a replication command")
}
