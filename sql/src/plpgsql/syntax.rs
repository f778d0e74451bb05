//! The tree of a function.

use crate::parse::Motion;

/// A function, a procedure or a block of DO.
#[derive(Debug)]
pub struct Function {
    /// Its parameters come first.
    pub variables: Vec<Variable>,
    pub scopes: Vec<Scope>,
    pub body: Block,
    /// How many [`Sql`] there are: each has a place for its plan.
    pub places: usize,
    /// `#variable_conflict`
    pub precedence: Option<Precedence>,
    /// The variable FOUND.
    pub found: usize,
}

#[derive(Clone, Debug)]
pub struct Variable {
    pub name: String,
    pub ty: Type,
    pub constant: bool,
    pub not_null: bool,
    pub default: Option<Sql>,
}

#[derive(Clone, Debug)]
pub enum Type {
    /// As written; `x%TYPE` and `t%ROWTYPE` too.
    Named(String),
    Record,
    /// The name of a portal; of a bound cursor also its query, and the variables that are its parameters.
    Cursor(Option<Box<Bound>>),
}

#[derive(Clone, Debug)]
pub struct Bound {
    pub parameters: Vec<usize>,
    pub scrolls: Option<bool>,
    pub query: Sql,
}

/// Names, and where to look for others.
#[derive(Clone, Debug)]
pub struct Scope {
    pub parent: Option<usize>,
    pub label: String,
    pub names: Vec<(String, usize)>,
}

/// An expression or statement of SQL.
#[derive(Clone, Debug)]
pub struct Sql {
    pub text: String,
    pub scope: usize,
    /// Its plan's place.
    pub place: usize,
}

#[derive(Debug)]
pub struct Block {
    pub label: Option<String>,
    /// What is set anew each time it begins.
    pub variables: Vec<usize>,
    pub body: Vec<Statement>,
    pub handlers: Vec<Handler>,
    /// SQLSTATE and SQLERRM within the handlers.
    pub error: Option<(usize, usize)>,
}

#[derive(Debug)]
pub struct Handler {
    pub conditions: Vec<Condition>,
    pub body: Vec<Statement>,
}

#[derive(Debug)]
pub enum Condition {
    Others,
    /// An SQLSTATE; one that ends in `000` stands for its class.
    State(String),
}

#[derive(Debug)]
pub struct Statement {
    pub line: u32,
    pub action: Action,
}

#[derive(Debug)]
pub enum Action {
    Block(Block),
    Assign {
        target: Target,
        value: Sql,
    },
    If {
        branches: Vec<(Sql, Vec<Statement>)>,
        otherwise: Vec<Statement>,
    },
    /// With an operand: it is kept in a variable, which the conditions look at.
    Case {
        operand: Option<(usize, Sql)>,
        branches: Vec<(Sql, Vec<Statement>)>,
        otherwise: Option<Vec<Statement>>,
    },
    Loop(Loop),
    Exit {
        repeats: bool,
        label: Option<String>,
        condition: Option<Sql>,
    },
    Return(Option<Sql>),
    ReturnNext(Option<Sql>),
    ReturnQuery(Query),
    Raise(Raise),
    Assert {
        condition: Sql,
        message: Option<Sql>,
    },
    Perform(Sql),
    Sql {
        statement: Sql,
        into: Option<Destination>,
    },
    Execute {
        text: Sql,
        using: Vec<Sql>,
        into: Option<Destination>,
    },
    Diagnostics {
        stacked: bool,
        items: Vec<(Target, String)>,
    },
    Open {
        cursor: usize,
        source: Source,
        scrolls: Option<bool>,
    },
    Fetch {
        cursor: usize,
        direction: Direction,
        into: Option<Destination>,
    },
    Close(usize),
    Commit {
        chain: bool,
    },
    Rollback {
        chain: bool,
    },
    Null,
}

#[derive(Debug)]
pub struct Loop {
    pub label: Option<String>,
    pub kind: LoopKind,
    pub body: Vec<Statement>,
}

#[derive(Debug)]
pub enum LoopKind {
    Endless,
    While(Sql),
    Integers { variable: usize, from: Sql, to: Sql, by: Option<Sql>, reverse: bool },
    Rows { targets: Vec<Target>, query: Query },
    Cursor { variable: usize, cursor: usize, arguments: Vec<Argument> },
    Items { targets: Vec<Target>, slice: u32, array: Sql },
}

#[derive(Debug)]
pub enum Query {
    Static(Sql),
    Dynamic { text: Sql, using: Vec<Sql> },
}

#[derive(Debug)]
pub enum Source {
    /// The query that the cursor was declared with.
    Bound(Vec<Argument>),
    Query(Query),
}

/// Of a cursor; the name is empty where it goes by its place.
#[derive(Debug)]
pub struct Argument {
    pub name: String,
    pub value: Sql,
}

#[derive(Debug)]
pub struct Destination {
    pub strict: bool,
    pub targets: Vec<Target>,
}

/// What is assigned to: a variable, a field of a record, an item of an array.
#[derive(Clone, Debug)]
pub struct Target {
    pub variable: usize,
    pub field: Option<String>,
    pub subscripts: Vec<Sql>,
    /// There are two subscripts for each dimension then, as in [`Subscripts::Slice`](crate::bind::Subscripts).
    pub is_slice: bool,
    /// Fields within the part that `field` and `subscripts` lead to: `x` in `a[1].x` and in `r.point.x`.
    pub subfields: Vec<String>,
}

#[derive(Debug)]
pub struct Raise {
    /// `NOTICE` …; `EXCEPTION` ends the function.
    pub level: &'static str,
    pub format: Option<String>,
    pub arguments: Vec<Sql>,
    /// The name of a condition, or its SQLSTATE, and that.
    pub condition: Option<(String, String)>,
    pub options: Vec<(String, Sql)>,
    /// RAISE alone: once more the error that is being handled.
    pub again: bool,
}

impl Action {
    /// As the context of errors calls it.
    pub fn name(&self) -> &'static str {
        match self {
            Action::Block(_) => "statement block",
            Action::Assign { .. } => "assignment",
            Action::If { .. } => "IF",
            Action::Case { .. } => "CASE",
            Action::Loop(Loop { kind, .. }) => match kind {
                LoopKind::Endless => "LOOP",
                LoopKind::While(_) => "WHILE",
                LoopKind::Integers { .. } => "FOR with integer loop variable",
                LoopKind::Rows { query: Query::Static(_), .. } => "FOR over SELECT rows",
                LoopKind::Rows { .. } => "FOR over EXECUTE statement",
                LoopKind::Cursor { .. } => "FOR over cursor",
                LoopKind::Items { .. } => "FOREACH over array",
            },
            Action::Exit { repeats: false, .. } => "EXIT",
            Action::Exit { .. } => "CONTINUE",
            Action::Return(_) => "RETURN",
            Action::ReturnNext(_) => "RETURN NEXT",
            Action::ReturnQuery(_) => "RETURN QUERY",
            Action::Raise(_) => "RAISE",
            Action::Assert { .. } => "ASSERT",
            Action::Perform(_) => "PERFORM",
            Action::Sql { .. } => "SQL statement",
            Action::Execute { .. } => "EXECUTE",
            Action::Diagnostics { stacked: false, .. } => "GET DIAGNOSTICS",
            Action::Diagnostics { .. } => "GET STACKED DIAGNOSTICS",
            Action::Open { .. } => "OPEN",
            Action::Fetch { into: Some(_), .. } => "FETCH",
            Action::Fetch { .. } => "MOVE",
            Action::Close(_) => "CLOSE",
            Action::Commit { .. } => "COMMIT",
            Action::Rollback { .. } => "ROLLBACK",
            Action::Null => "NULL",
        }
    }
}

/// What counts where a name is both a variable and a column.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Precedence {
    Column,
    Variable,
    #[default]
    Neither,
}

/// Where FETCH or MOVE takes a cursor.
#[derive(Debug)]
pub enum Direction {
    Fixed(Motion),
    /// The motion for the value of an expression.
    Counted(fn(i64) -> Motion, Sql),
}

impl Precedence {
    /// Returns the one that a value of `variable_conflict` stands for.
    pub fn named(name: &str) -> Option<Precedence> {
        match name {
            "error" => Some(Precedence::Neither),
            "use_variable" => Some(Precedence::Variable),
            "use_column" => Some(Precedence::Column),
            _ => None,
        }
    }
}

/// What RETURN takes in a body.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Returns {
    #[default]
    Void,
    Procedure,
    Outputs,
    Value,
    SetOfOutputs,
    SetOfValues,
}
