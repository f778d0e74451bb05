//! Domains: values of their base types that were checked.

use super::{Binder, expr::ExprBinder, scope::Scope};
use crate::{
    error::{Result, SqlError},
    expr::{DomainChecks, Expr, cast},
    plan::OutputColumn,
    types::{DataType, convert::CastContext, user::Domain},
};

impl Binder<'_> {
    /// What a domain is made of and what it asks of its values; `None`: the type is no domain.
    pub(super) fn domain(&self, ty: DataType) -> Result<Option<(Domain, DomainChecks)>> {
        if !ty.is_domain() {
            return Ok(None);
        }
        let types = self.catalog.user_types();
        let lost = || SqlError::internal(format!("domain {ty} has lost its definition"));
        let types = types.ok_or_else(lost)?;
        let made = types.user_type(ty).ok_or_else(lost)?;
        let definition = made.domain().ok_or_else(lost)?;
        let value =
            OutputColumn { name: "value".to_owned(), ty: definition.base, typmod: definition.typmod, origin: None };
        let scope = Scope::of_columns("", &[value]);
        let mut checks = DomainChecks {
            domain: ty,
            schema: made.schema.clone(),
            name: made.name.clone(),
            not_null: false,
            checks: Vec::new(),
        };
        let mut next = Some(ty);
        while let Some(domain) = next {
            self.note_type(domain);
            let definition = types.user_type(domain).and_then(|found| found.domain()).ok_or_else(lost)?;
            checks.not_null |= definition.not_null;
            let bound = definition.checks.iter().map(|check| {
                let condition = self.expansions.expand(|| self.check(&check.expression, &scope))?;
                Ok((check.name.clone(), condition.fold()))
            });
            // Those of the domain beneath come first.
            checks.checks.splice(0..0, bound.collect::<Result<Vec<_>>>()?);
            next = definition.over;
        }
        Ok(Some((definition.clone(), checks)))
    }
}

impl ExprBinder<'_> {
    /// An explicit cast.
    pub(super) fn cast_to(&self, expr: Expr, (ty, typmod): (DataType, i32)) -> Result<Expr> {
        match self.binder.domain(ty)? {
            None => cast::coerce(expr, ty, typmod, CastContext::Explicit),
            Some((domain, checks)) => {
                let expr = cast::coerce(expr, domain.base, domain.typmod, CastContext::Explicit)?;
                Ok(Expr::Domain { expr: Box::new(expr), checks: Box::new(checks) })
            }
        }
    }
}
