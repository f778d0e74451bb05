//! References to columns and to whole rows.

use sqlparser::ast::{self, Expr as Syntax};

use super::{aliases::columns_of, expr::ExprPrinter};
use crate::{
    bind::{
        call::is_bare_function,
        from::function_syntax,
        scope::{Names, has_system_column},
    },
    expr::Expr,
    names::{fold, quote_identifier},
};

/// Prints what a name stands for.
pub(super) fn reference(printer: &mut ExprPrinter<'_>, syntax: &Syntax) -> Option<()> {
    if let (Syntax::Identifier(table), true) = (syntax, printer.expressions.is_table(syntax)) {
        let name = table_name(printer, &fold(table))?;
        let has_namesake = |names: Names<'_>| {
            let mut tables = names.scope.tables.iter().filter_map(|table| printer.out.aliases.of(table, names));
            tables.any(|alias| alias.columns.contains(&name))
        };
        let is_hidden = levels(printer.expressions.names).any(has_namesake);
        let name = quote_identifier(&name);
        // A column of the same name would be taken for it, and `name.*` alone for a list of columns.
        return printer.word(&if is_hidden { format!("COALESCE({name}.*)") } else { name });
    }
    let bound = printer.bound(syntax)?;
    if is_column(&bound) {
        return column(printer, &bound).map(drop);
    }
    let (table, name) = match syntax {
        Syntax::Identifier(name) if is_bare_function(&fold(name)) => return printer.word(&name.value.to_uppercase()),
        Syntax::Identifier(name) => (printer.expressions.names.scope.tables.first()?.alias.clone(), name),
        Syntax::CompoundIdentifier(parts) => (fold(parts.iter().nth_back(1)?), parts.last()?),
        _ => return None,
    };
    let (names, at) = find_table(printer, &table)?;
    if names.scope.tables[at].relation.as_ref().is_some_and(|relation| has_system_column(relation, &fold(name))) {
        let table = if printer.out.is_qualified {
            quote_identifier(&table_name(printer, &table)?) + "."
        } else {
            String::new()
        };
        return printer.word(&(table + &fold(name)));
    }
    // `table.function` is a call.
    let row = ast::FunctionArgExpr::Expr(Syntax::Identifier(ast::Ident::with_quote('"', table)));
    printer.call(&function_syntax(&name.clone().into(), &[ast::FunctionArg::Unnamed(row)]))
}

/// Whether [`column`] prints what a name was bound to.
pub(super) fn is_column(bound: &Expr) -> bool {
    matches!(
        bound,
        Expr::Column { .. } | Expr::Outer { .. } | Expr::Parameter { .. } | Expr::Coalesce { .. } | Expr::Cast { .. }
    )
}

/// Prints a reference to a column, and returns the name that it is shown by.
pub(super) fn column(printer: &mut ExprPrinter<'_>, bound: &Expr) -> Option<String> {
    let (depth, slot) = match bound {
        Expr::Column { slot, .. } => (0, *slot),
        Expr::Outer { depth, slot, .. } => (*depth, *slot),
        Expr::Parameter { index, .. } => {
            printer.word(&printer.out.parameters.get(*index)?.clone())?;
            return Some(String::new());
        }
        Expr::Coalesce { args, .. } => return merged(printer, bound, args),
        Expr::Cast { expr, .. } => return merged(printer, bound, std::slice::from_ref(expr)),
        _ => return None,
    };
    let names = levels(printer.expressions.names).nth(depth)?;
    let own = Expr::Column { slot, ty: bound.ty() };
    let at = names.scope.columns.iter().find(|found| found.table.is_some() && found.expr == own)?.table?;
    let (position, found) = columns_of(names.scope, at).enumerate().find(|(_, found)| found.expr == own)?;
    let table = &names.scope.tables[at];
    let (alias, name) = match printer.out.aliases.of(table, names) {
        Some(alias) => (alias.name.clone(), alias.columns.get(position)?.clone()),
        None => (table.alias.clone(), found.name.clone()),
    };
    printer.word(&match (printer.out.is_qualified, alias.as_str()) {
        (false, "") => "VALUE".to_owned(),
        (false, _) => quote_identifier(&name),
        (true, alias) => format!("{}.{}", quote_identifier(alias), quote_identifier(&name)),
    })?;
    Some(name)
}

/// Prints a column that a join has made of two, or has converted: by its name, where that means nothing else.
fn merged(printer: &mut ExprPrinter<'_>, bound: &Expr, sides: &[Expr]) -> Option<String> {
    let here = printer.expressions.names;
    let name = levels(here).find_map(|names| {
        let mut merged = names.scope.columns.iter().filter(|column| column.table.is_none()).map(|column| &column.name);
        merged.find(|name| {
            matches!(here.column(name), Ok(Some(found)) if found.expr == *bound)
                && !printer.out.aliases.is_hidden(name, names)
        })
    });
    if let Some(name) = name {
        return printer.word(&quote_identifier(name)).map(|()| name.clone());
    }
    printer.word("COALESCE(")?;
    for (position, side) in sides.iter().enumerate() {
        printer.out.separate(position);
        // The cast of a side is an implicit one.
        column(printer, if let Expr::Cast { expr, .. } = side { expr } else { side })?;
    }
    if let [_] = sides {
        printer.word(&format!(", NULL::{}", printer.out.type_name(bound.ty(), -1)))?;
    }
    printer.word(")").map(|()| String::new())
}

/// Replaces the name in `table.*` by the one that is shown. That of a variable stays.
pub(super) fn rename_starred(printer: &ExprPrinter<'_>, name: &mut ast::ObjectName) {
    let shown = name.0.last().and_then(|last| table_name(printer, &fold(last.as_ident()?)));
    if let Some(shown) = shown {
        *name = ast::Ident::new(quote_identifier(&shown)).into();
    }
}

fn table_name(printer: &ExprPrinter<'_>, known_as: &str) -> Option<String> {
    let (names, at) = find_table(printer, known_as)?;
    Some(printer.out.aliases.of(&names.scope.tables[at], names).map_or(known_as, |alias| &alias.name).to_owned())
}

fn find_table<'p>(printer: &ExprPrinter<'p>, name: &str) -> Option<(Names<'p>, usize)> {
    levels(printer.expressions.names).find_map(|names| Some((names, names.scope.find_table(None, name)?)))
}

/// Returns the scopes in sight, innermost first.
fn levels(names: Names<'_>) -> impl Iterator<Item = Names<'_>> {
    std::iter::successors(Some(names), |names| names.up.copied())
}
