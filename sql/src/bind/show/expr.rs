//! Columns, literals, casts and operators.

use std::ops::ControlFlow;

use sqlparser::ast::{self, BinaryOperator, Expr as Syntax, UnaryOperator};

pub(super) use crate::bind::expr::bare;

use super::{
    Text,
    column::{reference, rename_starred},
    query::QueryPrinter,
    row,
};
use crate::{
    bind::{
        Binder,
        expr::{Clause, ExprBinder, interval_type, operator_name, quantified_patterns},
        from::{Ctes, function_syntax},
        scope::Names,
    },
    expr::{Expr, cast, function},
    interrupt,
    parse::walk::{WalkerMut, walk_mut},
    search::UNACCENT,
    types::{DataType, FormatOptions, Value, convert::CastContext, registry, to_text, user::UserTypes},
};

pub(super) struct ExprPrinter<'p> {
    pub expressions: ExprBinder<'p>,
    pub out: &'p mut Text,
}

/// How tightly an expression holds together. Pretty printing puts parentheses around an operand that is looser than its place asks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Binding {
    Loosest,
    Or,
    And,
    Comparison,
    Sum,
    Product,
    Atom,
}

impl Binding {
    fn of(syntax: &Syntax) -> Binding {
        if let Some(tests) = row::by_fields(syntax) {
            return Binding::of(&tests);
        }
        match bare(syntax) {
            Syntax::Between { negated, low, .. } if crate::parse::first_bound(low).1 => {
                if *negated {
                    Binding::And
                } else {
                    Binding::Or
                }
            }
            Syntax::BinaryOp { op: BinaryOperator::Or, .. } | Syntax::Between { negated: true, .. } => Binding::Or,
            Syntax::BinaryOp { op: BinaryOperator::And, .. }
            | Syntax::Between { .. }
            | Syntax::UnaryOp { op: UnaryOperator::Not, .. }
            | Syntax::IsNotDistinctFrom(..)
            | Syntax::Exists { negated: true, .. }
            | Syntax::InSubquery { negated: true, .. } => Binding::And,
            Syntax::BinaryOp { op, .. } => Binding::of_operator(&operator_name(op)),
            Syntax::InList { list, .. } if list.len() > 1 => Binding::Loosest,
            Syntax::AnyOp { .. } | Syntax::AllOp { .. } => Binding::Loosest,
            Syntax::Like { any, pattern, .. } | Syntax::ILike { any, pattern, .. }
                if quantified_patterns(*any, pattern).is_some() =>
            {
                Binding::Loosest
            }
            literal if is_literal(literal) => Binding::Atom,
            Syntax::Value(_)
            | Syntax::Identifier(_)
            | Syntax::CompoundIdentifier(_)
            | Syntax::Function(_)
            | Syntax::Cast { .. }
            | Syntax::Case { .. }
            | Syntax::Array(_)
            | Syntax::Tuple(_)
            | Syntax::CompoundFieldAccess { .. }
            | Syntax::Interval(_)
            | Syntax::TypedString(_)
            | Syntax::Extract { .. }
            | Syntax::Trim { .. }
            | Syntax::Substring { .. }
            | Syntax::AtTimeZone { .. }
            | Syntax::Floor { .. }
            | Syntax::Ceil { .. } => Binding::Atom,
            _ => Binding::Comparison,
        }
    }

    fn of_operator(name: &str) -> Binding {
        match name {
            "+" | "-" => Binding::Sum,
            "*" | "/" | "%" => Binding::Product,
            _ => Binding::Comparison,
        }
    }
}

impl<'p> ExprPrinter<'p> {
    pub fn new(binder: &'p Binder<'p>, names: Names<'p>, ctes: &Ctes, out: &'p mut Text) -> ExprPrinter<'p> {
        ExprPrinter { expressions: ExprBinder::new(binder, names, ctes.clone(), Clause::Select), out }
    }

    pub fn bound(&mut self, syntax: &Syntax) -> Option<Expr> {
        interrupt::check().ok()?;
        self.expressions.collected = Default::default();
        self.expressions.expr(syntax).ok()
    }

    pub fn type_of(&mut self, syntax: &Syntax) -> Option<DataType> {
        Some(self.bound(syntax)?.ty())
    }

    pub fn word(&mut self, text: &str) -> Option<()> {
        self.out.push(text);
        Some(())
    }

    /// Prints within parentheses, unless they are left out.
    fn enclosed(&mut self, print: &mut dyn FnMut(&mut Self) -> Option<()>) -> Option<()> {
        self.out.parenthesis("(");
        print(self)?;
        self.out.parenthesis(")");
        Some(())
    }

    pub fn expr(&mut self, syntax: &Syntax) -> Option<()> {
        if let Some(tests) = row::by_fields(syntax) {
            return self.expr(&tests);
        }
        let (length, indent, declared) = (self.out.text.len(), self.out.indent, self.out.aliases.0.len());
        self.known_form(syntax).or_else(|| {
            self.out.text.truncate(length);
            self.out.indent = indent;
            self.out.aliases.0.truncate(declared);
            let printed = if self.out.has_failed { None } else { self.as_written(bare(syntax)) };
            self.out.has_failed = printed.is_none();
            printed
        })
    }

    /// Prints an expression in the parser's words, and its parts in ours.
    fn as_written(&mut self, syntax: &Syntax) -> Option<()> {
        let (open, close) = match syntax {
            Syntax::Identifier(_) | Syntax::CompoundIdentifier(_) | Syntax::CompoundFieldAccess { .. } => return None,
            Syntax::Function(_) | Syntax::QualifiedWildcard(..) => ("", ""),
            _ => ("(", ")"),
        };
        let mut syntax = syntax.clone();
        walk_mut(&mut syntax, &mut Parts { printer: self, is_within: false }).continue_value()?;
        match &mut syntax {
            Syntax::QualifiedWildcard(name, _) => rename_starred(self, name),
            Syntax::Function(ast::Function { args: ast::FunctionArguments::List(list), .. }) => {
                for arg in &mut list.args {
                    if let ast::FunctionArg::Unnamed(ast::FunctionArgExpr::QualifiedWildcard(name)) = arg {
                        rename_starred(self, name);
                    }
                }
            }
            _ => {}
        }
        self.word(&format!("{open}{syntax}{close}"))
    }

    fn known_form(&mut self, syntax: &Syntax) -> Option<()> {
        match bare(syntax) {
            literal if is_literal(literal) => {
                let constant = self.bound(literal)?;
                self.constant(&constant, -1)
            }
            literal @ Syntax::Interval(interval) => {
                let constant = self.bound(literal)?;
                self.constant(&constant, interval_type(interval).ok()?.1)
            }
            Syntax::TypedString(typed) => {
                self.cast(&Syntax::Value(typed.value.clone()), &typed.data_type).filter(|()| {
                    !matches!(
                        typed.data_type,
                        ast::DataType::Char(_) | ast::DataType::Character(_) | ast::DataType::Bit(_)
                    )
                })
            }
            name @ (Syntax::Value(_) | Syntax::Identifier(_) | Syntax::CompoundIdentifier(_)) => reference(self, name),
            Syntax::Cast { expr, data_type, .. } => self.cast(expr, data_type),
            Syntax::BinaryOp { op: op @ (BinaryOperator::And | BinaryOperator::Or), .. } => {
                self.enclosed(&mut |this| this.junction(syntax, op))
            }
            Syntax::BinaryOp { left, op, right } if row::fields(left).is_some() => match bare(right) {
                Syntax::Subquery(query) => self.against_subquery(left, &operator_name(op), Some(""), query),
                _ => self.row_order(left, op, right),
            },
            Syntax::BinaryOp { left, op, right } => self.operator(left, &operator_name(op), right),
            Syntax::UnaryOp { op: UnaryOperator::Not, expr } => {
                self.negated(true, &mut |this| this.operand(expr, DataType::BOOL, Binding::Comparison))
            }
            Syntax::UnaryOp { op, expr } => self.affixed(&format!("{op} "), expr, ""),
            Syntax::IsNull(inner) => self.affixed("", inner, " IS NULL"),
            Syntax::IsNotNull(inner) => self.affixed("", inner, " IS NOT NULL"),
            Syntax::IsTrue(inner) => self.affixed("", inner, " IS TRUE"),
            Syntax::IsNotTrue(inner) => self.affixed("", inner, " IS NOT TRUE"),
            Syntax::IsFalse(inner) => self.affixed("", inner, " IS FALSE"),
            Syntax::IsNotFalse(inner) => self.affixed("", inner, " IS NOT FALSE"),
            Syntax::IsDistinctFrom(left, right) => self.operator(left, DISTINCT, right),
            Syntax::IsNotDistinctFrom(left, right) => {
                self.negated(true, &mut |this| this.operator(left, DISTINCT, right))
            }
            Syntax::Like { negated, any, expr, pattern, escape_char: None } => {
                self.like(expr, if *negated { "!~~" } else { "~~" }, *any, pattern)
            }
            Syntax::ILike { negated, any, expr, pattern, escape_char: None } => {
                self.like(expr, if *negated { "!~~*" } else { "~~*" }, *any, pattern)
            }
            Syntax::Like { .. } | Syntax::ILike { .. } | Syntax::SimilarTo { .. } => {
                let (left, name, pattern) = with_escaped_pattern(bare(syntax))?;
                self.operator(left, &name, &pattern)
            }
            Syntax::Between { expr, negated, low, high } => {
                if let Some(both) = crate::parse::both_orders(syntax) {
                    return self.expr(&both);
                }
                let [first, joint, second] = if *negated { ["<", " OR ", ">"] } else { [">=", " AND ", "<="] };
                self.enclosed(&mut |this| {
                    this.operator(expr, first, low)?;
                    this.word(joint)?;
                    this.operator(expr, second, high)
                })
            }
            Syntax::InList { expr, list, negated } => self.in_list(expr, list, *negated),
            Syntax::AnyOp { left, compare_op, right, .. } => {
                self.quantified(left, &operator_name(compare_op), "ANY", right)
            }
            Syntax::AllOp { left, compare_op, right } => {
                self.quantified(left, &operator_name(compare_op), "ALL", right)
            }
            Syntax::Subquery(query) => self.subquery("(", query, ")"),
            Syntax::Exists { subquery, negated } => {
                self.negated(*negated, &mut |this| this.subquery("(EXISTS (", subquery, "))"))
            }
            Syntax::InSubquery { expr, subquery, negated } => {
                self.negated(*negated, &mut |this| this.against_subquery(expr, "=", None, subquery))
            }
            other => self.call_like(other),
        }
    }

    /// Prints a literal with its type, unless it would be read as one of that type anyway.
    pub fn constant(&mut self, constant: &Expr, typmod: i32) -> Option<()> {
        let (ty, text) = match constant {
            Expr::Const { value: Value::Null, ty } => (*ty, None),
            Expr::Const { value, ty } => (*ty, Some(to_text(value, *ty, &FormatOptions::default()))),
            unread => unread
                .unread_literal()
                .map(|(ty, text)| (ty, Some(self.object_name(ty, text).unwrap_or(text.to_owned()))))?,
        };
        let is_number = text.as_ref().is_some_and(|text| {
            text.starts_with(|c: char| c.is_ascii_digit())
                && (ty == DataType::INT4 || ty == DataType::NUMERIC && text.contains('.'))
        });
        self.out.push(&match text {
            None => "NULL".to_owned(),
            Some(text) if ty == DataType::BOOL => return self.word(if text == "t" { "true" } else { "false" }),
            Some(text) if is_number => text,
            Some(text) => format!("'{}'", text.replace('\'', "''")),
        });
        if ty == DataType::UNKNOWN || is_number && typmod < 0 { Some(()) } else { self.type_suffix(ty, typmod) }
    }

    /// Returns the name that the relation, type or dictionary which a view means by a literal has now.
    fn object_name(&self, ty: DataType, literal: &str) -> Option<String> {
        if ty == DataType::REGDICTIONARY && literal.rsplit('.').next() == Some(UNACCENT.0) {
            return Some(self.out.catalog.extension_member(UNACCENT.0, UNACCENT.0));
        }
        let (view, catalog) = (self.expressions.binder.view.borrow().clone()?, &self.out.catalog);
        let oid = view.query()?.1.objects.iter().find(|object| object.ty == ty && object.name == literal)?.oid;
        match ty {
            DataType::REGCLASS => Some(catalog.shown_name(catalog.snapshot.get(base::TableId(oid))?)),
            DataType::REGTYPE => catalog.type_name(DataType(oid)),
            _ => None,
        }
    }

    /// Returns an operator as it is shown between operands of these types.
    pub fn symbol(&self, name: &str, left: DataType, right: DataType) -> String {
        let extension = registry::extension(left).or_else(|| {
            super::extension_of(function::get(function::resolve_operator(name, Some(left), right).ok()?.id))
        });
        let qualified = extension
            .map(|extension| self.out.catalog.extension_member(extension, name))
            .filter(|shown| shown != name && name != DISTINCT);
        qualified.map_or(name.to_owned(), |qualified| format!("OPERATOR({qualified})"))
    }

    pub fn type_suffix(&mut self, ty: DataType, typmod: i32) -> Option<()> {
        self.word(&format!("::{}", self.out.type_name(ty, typmod)))
    }

    fn cast(&mut self, inner: &Syntax, written: &ast::DataType) -> Option<()> {
        let (to, typmod) = self.expressions.binder.data_type(written).ok()?;
        if let (Syntax::Array(array), Some(element), -1) = (bare(inner), to.element(), typmod) {
            return self.array_of(&array.elem, element);
        }
        // An interval has done with its fields once it is read.
        if (to, typmod) == (DataType::INTERVAL, -1)
            && let Some(constant @ Expr::Const { ty: DataType::INTERVAL, .. }) = self.bound(inner)
        {
            return self.constant(&constant, -1);
        }
        // Without its cast a subquery would mean something else after ANY.
        if typmod < 0 && !(to.is_array() && matches!(bare(inner), Syntax::Subquery(_))) {
            return self.operand(inner, to, Binding::Atom);
        }
        self.converted(inner, to, typmod)
    }

    /// Prints `ARRAY[…]` under a cast, which reaches the elements of all its dimensions.
    fn array_of(&mut self, items: &[Syntax], element: DataType) -> Option<()> {
        if items.is_empty() {
            return self.word("ARRAY[]").and_then(|()| self.type_suffix(element.array()?, -1));
        }
        self.word("ARRAY[")?;
        for (position, item) in items.iter().enumerate() {
            self.out.separate(position);
            match bare(item) {
                Syntax::Array(inner) => self.array_of(&inner.elem, element)?,
                _ => self.list("", std::slice::from_ref(item), element, "")?,
            }
        }
        self.word("]")
    }

    fn converted(&mut self, inner: &Syntax, to: DataType, typmod: i32) -> Option<()> {
        let bound = self.bound(inner)?;
        if bound.ty() == DataType::UNKNOWN {
            // The fields of an interval tell how its text is read.
            let read_with = if to == DataType::INTERVAL { typmod } else { -1 };
            return self.constant(&cast::coerce(bound, to, read_with, CastContext::Explicit).ok()?, typmod);
        }
        self.enclosed(&mut |this| this.operand(inner, DataType::ANY, Binding::Atom))?;
        self.type_suffix(to, typmod)
    }

    /// Prints an expression as a value of type `to`, in a place that asks for this binding.
    pub fn operand(&mut self, syntax: &Syntax, to: DataType, place: Binding) -> Option<()> {
        if ![DataType::ANY, DataType::RECORD].contains(&to) && self.type_of(syntax)? != to {
            return self.converted(syntax, to, -1);
        }
        let (open, close) = if self.out.is_pretty && Binding::of(syntax) < place { ("(", ")") } else { ("", "") };
        self.word(open)?;
        self.expr(syntax)?;
        self.word(close)
    }

    pub fn list(&mut self, open: &str, items: &[Syntax], ty: DataType, close: &str) -> Option<()> {
        self.word(open)?;
        for (position, item) in items.iter().enumerate() {
            self.out.separate(position);
            let is_nested = self.type_of(item)?.is_array() && !ty.is_array();
            self.operand(item, ty.array().filter(|_| is_nested).unwrap_or(ty), Binding::Loosest)?;
        }
        self.word(close)
    }

    fn affixed(&mut self, before: &str, inner: &Syntax, after: &str) -> Option<()> {
        self.enclosed(&mut |this| {
            this.word(before)?;
            this.operand(inner, DataType::ANY, Binding::Atom)?;
            this.word(after)
        })
    }

    fn negated(&mut self, is_negated: bool, print: &mut dyn FnMut(&mut Self) -> Option<()>) -> Option<()> {
        if is_negated { self.enclosed(&mut |this| this.word("NOT ").and_then(|()| print(this))) } else { print(self) }
    }

    /// Prints a chain of AND or of OR.
    fn junction(&mut self, syntax: &Syntax, joint: &BinaryOperator) -> Option<()> {
        let place = if *joint == BinaryOperator::And { Binding::And } else { Binding::Or };
        match bare(syntax) {
            Syntax::BinaryOp { left, op, right } if op == joint => {
                self.junction(left, joint)?;
                self.word(&format!(" {joint} "))?;
                self.operand(right, DataType::BOOL, place)
            }
            _ => self.operand(syntax, DataType::BOOL, place),
        }
    }

    fn operator(&mut self, left: &Syntax, name: &str, right: &Syntax) -> Option<()> {
        let [left_type, right_type] =
            operand_types(if name == DISTINCT { "=" } else { name }, self.type_of(left)?, self.type_of(right)?)?;
        let (left_place, right_place) = match Binding::of_operator(name) {
            Binding::Sum => (Binding::Sum, Binding::Product),
            Binding::Product => (Binding::Product, Binding::Atom),
            _ => (Binding::Atom, Binding::Atom),
        };
        self.enclosed(&mut |this| {
            this.operand(left, left_type, left_place)?;
            this.word(&format!(" {} ", this.symbol(name, left_type, right_type)))?;
            this.operand(right, right_type, right_place)
        })
    }

    fn in_list(&mut self, left: &Syntax, list: &[Syntax], is_negated: bool) -> Option<()> {
        let (name, quantifier) = if is_negated { ("<>", "ALL") } else { ("=", "ANY") };
        if let [only] = list {
            return self.operator(left, name, only);
        }
        if let Some(tests) = self.by_items(left, list, is_negated) {
            return self.expr(&tests);
        }
        let types = std::iter::once(left).chain(list).map(|item| self.type_of(item)).collect::<Option<Vec<_>>>()?;
        let common = cast::common_type(&types).ok().filter(|ty| !ty.is_array())?;
        let [left_type, element] = operand_types(name, types[0], common)?;
        self.enclosed(&mut |this| {
            this.operand(left, left_type, Binding::Atom)?;
            this.word(&format!(" {} {quantifier} (", this.symbol(name, left_type, element)))?;
            if element == common {
                return this.list("ARRAY[", list, common, "])");
            }
            this.enclosed(&mut |this| this.list("ARRAY[", list, common, "]"))?;
            this.type_suffix(element.array()?, -1)?;
            this.word(")")
        })
    }

    fn like(&mut self, left: &Syntax, name: &str, is_any: bool, pattern: &Syntax) -> Option<()> {
        match quantified_patterns(is_any, pattern) {
            Some((patterns, all)) => self.quantified(left, name, if all { "ALL" } else { "ANY" }, patterns),
            None => self.operator(left, name, pattern),
        }
    }

    /// Prints `left name quantifier (query)`; without a quantifier it is IN, unless the operator needs its schema. An
    /// empty one compares with the only row.
    fn against_subquery(
        &mut self,
        left: &Syntax,
        name: &str,
        quantifier: Option<&str>,
        query: &ast::Query,
    ) -> Option<()> {
        let (_, columns) = self.expressions.subquery(query).ok()?;
        let qualified = row::fields(left).unwrap_or(vec![left]).into_iter().zip(columns).find_map(|(field, column)| {
            let [left, right] = operand_types(name, self.type_of(field)?, column.ty)?;
            Some(self.symbol(name, left, right)).filter(|symbol| symbol != name)
        });
        let words = match (qualified.as_deref(), quantifier) {
            (None, None) => " IN (".to_owned(),
            (symbol, Some("")) => format!(" {} (", symbol.unwrap_or(name)),
            (symbol, _) => format!(" {} {} (", symbol.unwrap_or(name), quantifier.unwrap_or("ANY")),
        };
        self.word("(")?;
        match row::fields(left).filter(|fields| fields.len() > 1) {
            Some(fields) => self.list("(", &Vec::from_iter(fields.into_iter().cloned()), DataType::ANY, ")")?,
            None => self.operand(left, DataType::ANY, Binding::Atom)?,
        }
        self.subquery(&words, query, "))")
    }

    fn quantified(&mut self, left: &Syntax, name: &str, quantifier: &str, array: &Syntax) -> Option<()> {
        if let Syntax::Subquery(query) = bare(array) {
            return self.against_subquery(left, name, Some(quantifier), query);
        }
        let [left_type, element] =
            operand_types(name, self.type_of(left)?, self.type_of(array)?.element().unwrap_or(DataType::UNKNOWN))?;
        self.enclosed(&mut |this| {
            this.operand(left, left_type, Binding::Atom)?;
            this.word(&format!(" {} {quantifier} (", this.symbol(name, left_type, element)))?;
            this.operand(array, element.array()?, Binding::Atom)?;
            this.word(")")
        })
    }

    pub fn subquery(&mut self, open: &str, query: &ast::Query, close: &str) -> Option<()> {
        self.word(open)?;
        let ExprBinder { binder, names, ctes, .. } = &self.expressions;
        QueryPrinter { binder, up: Some(names), ctes: ctes.clone(), out: self.out, shows_names: false }
            .query(query, None)?;
        self.word(close)
    }
}

/// Replaces the parts of an expression by their texts.
struct Parts<'w, 'p> {
    printer: &'w mut ExprPrinter<'p>,
    is_within: bool,
}

impl WalkerMut for Parts<'_, '_> {
    fn pre_visit_expr(&mut self, part: &mut Syntax) -> ControlFlow<()> {
        if !std::mem::replace(&mut self.is_within, true) {
            return ControlFlow::Continue(());
        }
        let before = std::mem::take(&mut self.printer.out.text);
        let printed = self.printer.operand(part, DataType::ANY, Binding::Atom);
        *part = Syntax::Identifier(ast::Ident::new(std::mem::replace(&mut self.printer.out.text, before)));
        printed.map_or(ControlFlow::Break(()), ControlFlow::Continue)
    }

    fn pre_visit_query(&mut self, _: &mut ast::Query) -> ControlFlow<()> {
        ControlFlow::Break(())
    }
}

/// Returns `SIMILAR TO`, or `LIKE` with `ESCAPE`, as an operator whose pattern a function makes.
fn with_escaped_pattern(test: &Syntax) -> Option<(&Syntax, String, Syntax)> {
    let (name, function, negated, left, pattern, escape) = match test {
        Syntax::Like { negated, expr, pattern, escape_char, .. } => {
            ("~~", "like_escape", negated, expr, pattern, escape_char)
        }
        Syntax::ILike { negated, expr, pattern, escape_char, .. } => {
            ("~~*", "like_escape", negated, expr, pattern, escape_char)
        }
        Syntax::SimilarTo { negated, expr, pattern, escape_char } => {
            ("~", "similar_to_escape", negated, expr, pattern, escape_char)
        }
        _ => return None,
    };
    let args = std::iter::once(pattern).chain(escape);
    let args =
        Vec::from_iter(args.map(|arg| ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(Syntax::clone(arg)))));
    let call = function_syntax(&ast::Ident::new(function).into(), &args);
    Some((left, format!("{}{name}", if *negated { "!" } else { "" }), Syntax::Function(call)))
}

const DISTINCT: &str = "IS DISTINCT FROM";

/// Returns the types that PostgreSQL's operator takes. It has more of them between related types than we do.
pub(super) fn operand_types(name: &str, left: DataType, right: DataType) -> Option<[DataType; 2]> {
    type T = DataType;
    let both = |family: &[T]| family.contains(&left) && family.contains(&right);
    let compares = ["=", "<>", "<", "<=", ">", ">="].contains(&name);
    let are_numbers = both(&[T::INT2, T::INT4, T::INT8]) || both(&[T::FLOAT4, T::FLOAT8]);
    if are_numbers && (compares || "+-*/".contains(name)) || compares && both(&[T::DATE, T::TIMESTAMP, T::TIMESTAMPTZ])
    {
        return Some([left, right]);
    }
    if left == T::CITEXT && name.contains('~') {
        return Some([left, if right == T::UNKNOWN { left } else { right }]);
    }
    // Rows are compared field by field.
    if [left, right].contains(&T::RECORD) {
        return None;
    }
    function::resolve_operator(name, Some(left), right).ok()?.arg_types.try_into().ok()
}

pub(super) fn is_literal(syntax: &Syntax) -> bool {
    match syntax {
        Syntax::UnaryOp { op: UnaryOperator::Minus, expr } => matches!(**expr, Syntax::Value(_)),
        other => matches!(other, Syntax::Value(value) if !matches!(value.value, ast::Value::Placeholder(_))),
    }
}
