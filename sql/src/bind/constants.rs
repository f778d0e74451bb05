//! The variables of a function as constants, for the query of a statement that has no plan: `CREATE TABLE AS`.

use std::{cell::RefCell, collections::BTreeMap, sync::Arc};

use sqlparser::ast;

use super::{BindOptions, Variables, bind_with};
use crate::{
    catalog::{CatalogView, Relation},
    error::Result,
    expr::Expr,
    plpgsql::syntax::Precedence,
    types::{DataType, Value},
};

/// What the names of one query stand for.
#[derive(Default)]
pub struct Constants {
    found: BTreeMap<Vec<String>, Expr>,
    relations: BTreeMap<String, Arc<Relation>>,
    precedence: Precedence,
}

impl Constants {
    /// Binds a query to learn what it takes from `variables`. They are parameters until [`Constants::with_values`].
    pub fn of(
        query: &ast::Query,
        catalog: &dyn CatalogView,
        options: &BindOptions<'_>,
        variables: &dyn Variables,
    ) -> Result<Constants> {
        let noting =
            Noting(variables, RefCell::new(Constants { precedence: variables.precedence(), ..Constants::default() }));
        bind_with(catalog, options, Some(&noting), &|binder| binder.top_query(query))?;
        Ok(noting.1.into_inner())
    }

    /// The values of `$1`, `$2` and so on.
    pub fn numbered(values: Vec<Value>, types: &[DataType]) -> Constants {
        let constants = values.into_iter().zip(types).map(|(value, ty)| Expr::constant(value, *ty));
        let found = (1..).map(|number| vec![format!("${number}")]).zip(constants).collect();
        Constants { found, ..Constants::default() }
    }

    /// Puts values in the place of the parameters.
    pub fn with_values(mut self, values: &[Value]) -> Constants {
        for expr in self.found.values_mut() {
            if let Expr::Parameter { index, ty } = *expr {
                *expr = Expr::constant(values.get(index).cloned().unwrap_or_default(), ty);
            }
        }
        self
    }

    pub fn is_empty(&self) -> bool {
        self.found.is_empty() && self.relations.is_empty()
    }
}

impl Variables for Constants {
    fn find(&self, names: &[String]) -> Result<Option<Expr>> {
        Ok(self.found.get(names).cloned())
    }

    fn precedence(&self) -> Precedence {
        self.precedence
    }

    fn relation(&self, name: &str) -> Option<Arc<Relation>> {
        self.relations.get(name).cloned()
    }
}

struct Noting<'v>(&'v dyn Variables, RefCell<Constants>);

impl Variables for Noting<'_> {
    fn find(&self, names: &[String]) -> Result<Option<Expr>> {
        let found = self.0.find(names)?;
        self.1.borrow_mut().found.extend(found.clone().map(|expr| (names.to_vec(), expr)));
        Ok(found)
    }

    fn precedence(&self) -> Precedence {
        self.0.precedence()
    }

    fn relation(&self, name: &str) -> Option<Arc<Relation>> {
        let found = self.0.relation(name);
        self.1.borrow_mut().relations.extend(found.clone().map(|relation| (name.to_owned(), relation)));
        found
    }
}
