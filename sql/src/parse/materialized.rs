//! CREATE and REFRESH MATERIALIZED VIEW.

use sqlparser::{
    ast,
    keywords::Keyword,
    parser::{Parser, ParserError},
};

use super::{
    depth,
    own::{OwnStatement, Read},
    roles::{expect, skip, word, words},
};

#[derive(Clone, Debug)]
pub struct MaterializedStatement {
    pub action: MaterializedAction,
    /// False for `WITH NO DATA`.
    pub fills: bool,
}

#[derive(Clone, Debug)]
pub enum MaterializedAction {
    Create(Box<ast::CreateView>),
    Refresh { name: ast::ObjectName, concurrently: bool },
}

impl MaterializedStatement {
    pub fn tag(&self) -> &'static str {
        match self.action {
            MaterializedAction::Create(_) => "CREATE MATERIALIZED VIEW",
            MaterializedAction::Refresh { .. } => "REFRESH MATERIALIZED VIEW",
        }
    }
}

pub(super) fn read(parser: &mut Parser<'_>) -> Result<Read, ParserError> {
    let action = if word(parser, "REFRESH") {
        parser.expect_keywords(&[Keyword::MATERIALIZED, Keyword::VIEW])?;
        let concurrently = word(parser, "CONCURRENTLY");
        MaterializedAction::Refresh { name: parser.parse_object_name(false)?, concurrently }
    } else {
        skip(parser, 1);
        MaterializedAction::Create(Box::new(
            parser.parse_create_view(false, false, false, None).and_then(depth::checked)?,
        ))
    };
    let fills = !words(parser, &["WITH", "NO", "DATA"]);
    if fills && word(parser, "WITH") {
        expect(parser, "DATA")?;
    }
    Ok(Read::Own(OwnStatement::Materialized(MaterializedStatement { action, fills })))
}
