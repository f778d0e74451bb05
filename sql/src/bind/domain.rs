//! Domains: values of their base types that were checked. Arrays and composite values are checked for the domains within them.

use sqlparser::ast::{self, Expr as Syntax};

use super::{
    Binder,
    call::plain_args,
    expr::{Clause, ExprBinder},
    scope::{Names, Scope},
};
use crate::{
    catalog::{CatalogView, Column, Routine, types::base_type},
    error::{Result, SqlError},
    expr::{DomainChecks, Expr, cast},
    names::fold,
    plan::OutputColumn,
    types::{
        DataType,
        convert::CastContext,
        user::{Kind, UserType, UserTypes},
    },
};

/// Returns what domains ask of a value of a type; `None` if it has none in it.
pub fn domain_checks(ty: DataType, catalog: &dyn CatalogView) -> Result<Option<DomainChecks>> {
    if ty.user_kind().is_none() {
        return Ok(None);
    }
    Binder::new(catalog, "", Vec::new()).domain_checks(ty)
}

/// Returns the same for the result of a routine.
pub fn result_checks(routine: &Routine, catalog: &dyn CatalogView) -> Result<Option<DomainChecks>> {
    match routine.returns {
        DataType::RECORD => Binder::new(catalog, "", Vec::new())
            .checks_of_parts(DataType::RECORD, routine.outputs().map(|output| output.ty).collect()),
        ty => domain_checks(ty, catalog),
    }
}

impl Binder<'_> {
    pub(super) fn domain_checks(&self, ty: DataType) -> Result<Option<DomainChecks>> {
        if matches!(ty.user_kind(), None | Some(Kind::Enum | Kind::Range | Kind::Multirange)) {
            return Ok(None);
        }
        if let Some(element) = ty.element() {
            return self.checks_of_parts(ty, vec![element]);
        }
        if let Some(relation) = ty.relation().and_then(|id| self.catalog.relation_by_id(id)) {
            self.note(&relation);
            let declared = |column: &Column| relation.domain_of(column.id).unwrap_or(column.ty);
            return self.checks_of_parts(ty, relation.columns().iter().map(declared).collect());
        }
        self.note_type(ty);
        let types = self.catalog.user_types().ok_or_else(|| lost(ty))?;
        let made = types.user_type(ty).ok_or_else(|| lost(ty))?;
        match made.attributes() {
            Some(fields) => self.checks_of_parts(ty, fields.iter().map(|field| field.ty).collect()),
            None => self.checks_of_domain(made, &*types).map(Some),
        }
    }

    fn checks_of_parts(&self, ty: DataType, types: Vec<DataType>) -> Result<Option<DomainChecks>> {
        let mut checks = DomainChecks::none(ty);
        for (position, part) in types.into_iter().enumerate().filter(|(_, part)| part.user_kind().is_some()) {
            checks.parts.extend(self.expansions.expand(|| self.domain_checks(part))?.map(|checks| (position, checks)));
        }
        Ok(Some(checks).filter(|checks| !checks.parts.is_empty()))
    }

    fn checks_of_domain(&self, made: &UserType, types: &dyn UserTypes) -> Result<DomainChecks> {
        let mut checks =
            DomainChecks { schema: made.schema.clone(), name: made.name.clone(), ..DomainChecks::none(made.oid) };
        let mut ty = made.oid;
        while ty.is_domain() {
            self.note_type(ty);
            let domain = types.user_type(ty).and_then(UserType::domain).ok_or_else(|| lost(ty))?;
            let scope = Scope::of_columns(
                "",
                &[OutputColumn {
                    name: "value".to_owned(),
                    ty: domain.base,
                    typmod: domain.typmod,
                    origin: None,
                    domain: None,
                }],
            );
            checks.not_null |= domain.not_null;
            let bound = domain.checks.iter().map(|check| {
                let condition = self.expansions.expand(|| self.check(&check.expression, &scope))?;
                Ok((check.name.clone(), condition.fold()))
            });
            // Those of the domain beneath come first.
            checks.checks.splice(0..0, bound.collect::<Result<Vec<_>>>()?);
            ty = domain.over.unwrap_or(domain.base);
        }
        checks.parts = self.domain_checks(ty)?.map_or(Vec::new(), |within| within.parts);
        Ok(checks)
    }

    /// Makes `expr`, which has the base type of `ty`, fail unless its value is one of `ty`.
    pub(super) fn checked(&self, ty: DataType, expr: Expr) -> Result<Expr> {
        Ok(match self.domain_checks(ty)? {
            Some(checks) => Expr::Domain { expr: Box::new(expr), checks: Box::new(checks) },
            None => expr,
        })
    }
}

impl ExprBinder<'_> {
    /// The domain of a column, a cast or a function's result, or of a choice among or an array of values of one domain;
    /// `expr` is what `syntax` was bound as.
    pub(super) fn domain_of(&mut self, syntax: &Syntax, expr: &Expr) -> Option<DataType> {
        let declared = match (syntax, expr) {
            (Syntax::Nested(inner), _) => return self.domain_of(inner, expr),
            (_, Expr::Let { body, .. }) => return self.domain_of(syntax, body),
            (Syntax::Identifier(name), _) => self.names.column(&fold(name)).ok()??.domain?,
            (Syntax::CompoundIdentifier(parts), _) => self.compound(parts).ok()?.domain?,
            (Syntax::Cast { data_type, .. }, _) => self.binder.data_type(data_type).ok()?.0,
            (Syntax::Function(_), Expr::Routine { call, .. }) => self.binder.catalog.routine_by_oid(call.oid)?.returns,
            (Syntax::Function(call), Expr::Coalesce { args, .. }) => {
                self.common_domain(plain_args(call).ok()?, args)?
            }
            (Syntax::Case { conditions, else_result: Some(last), .. }, Expr::Case { branches, otherwise, .. }) => {
                let written = conditions.iter().map(|branch| &branch.result).chain([&**last]);
                self.common_domain(written, branches.iter().map(|(_, result)| result).chain(otherwise.as_deref()))?
            }
            (Syntax::Array(array), Expr::Array { elements, .. }) => {
                self.common_domain(&array.elem, elements)?.array()?
            }
            _ => return None,
        };
        let is_domain = declared.user_kind() == Some(Kind::Domain);
        (is_domain && base_type((declared, -1), self.binder.catalog).0 == expr.ty()).then_some(declared)
    }

    fn common_domain<'e>(
        &mut self,
        written: impl IntoIterator<Item = &'e Syntax>,
        bound: impl IntoIterator<Item = &'e Expr>,
    ) -> Option<DataType> {
        written
            .into_iter()
            .zip(bound)
            .map(|(syntax, expr)| self.domain_of(syntax, expr))
            .reduce(|a, b| a.filter(|_| a == b))?
    }

    /// The domain that a polymorphic result stands for: that of all arguments which are `declared` as it is.
    pub(super) fn result_domain(
        &mut self,
        call: &ast::Function,
        args: &[Expr],
        declared: &[DataType],
        result: DataType,
    ) -> Option<DataType> {
        if !matches!(result, DataType::ANYELEMENT | DataType::ANYNONARRAY | DataType::ANYCOMPATIBLE) {
            return None;
        }
        let given = plain_args(call).ok()?.into_iter().zip(args).zip(declared);
        let alike = given.filter(|((_, arg), declared)| **declared == result && arg.ty() != DataType::UNKNOWN);
        let (written, bound): (Vec<_>, Vec<_>) = alike.map(|(pair, _)| pair).unzip();
        self.common_domain(written, bound)
    }

    /// An explicit cast.
    pub(super) fn cast_to(&self, expr: Expr, written: (DataType, i32)) -> Result<Expr> {
        let (ty, typmod) = base_type(written, self.binder.catalog);
        self.binder.checked(written.0, cast::coerce(expr, ty, typmod, CastContext::Explicit)?)
    }
}

fn lost(ty: DataType) -> SqlError {
    SqlError::internal(format!("type {ty} has lost its definition"))
}

/// Binds the default of a domain with this base type and modifier, so that a bad one is refused. It may draw from sequences.
pub fn check_default(text: &str, (ty, typmod): (DataType, i32), catalog: &dyn CatalogView) -> Result<()> {
    let (binder, scope) = (Binder::new(catalog, text, Vec::new()), Scope::default());
    let mut expressions = ExprBinder::new(&binder, Names { scope: &scope, up: None }, None, Clause::Default);
    let expr = expressions.expr(&crate::parse::parse_expression(text)?)?;
    expressions.collected.sequences.clear();
    if !expressions.collected.is_empty() {
        return Err(SqlError::unsupported("this kind of expression in DEFAULT"));
    }
    binder.read_all(&mut cast::coerce(expr, ty, typmod, CastContext::Assignment)?)
}
