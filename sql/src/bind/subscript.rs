//! Subscripts: what is read by `value[1]`, and what `SET column[1] = value` changes.

use sqlparser::ast::{AccessExpr, Expr as Syntax, Subscript};

use super::{build::unknown_text, expr::ExprBinder};
use crate::{
    error::{Result, SqlError, SqlState},
    expr::{Expr, cast, function},
    types::{DataType, Value, convert::CastContext},
};

/// The subscripts that follow each other behind one value.
#[derive(Clone)]
pub enum Subscripts {
    /// One integer for each dimension of an array.
    Element(Vec<Expr>),
    /// Two for each dimension. The least and the greatest integer stand for bounds that were left out.
    Slice(Vec<Expr>),
    /// Keys and numbers of items in a document.
    Path(Vec<Expr>),
    /// The one key of an `hstore`.
    Key(Vec<Expr>),
}

/// Divides what follows a value into single fields and runs of subscripts.
pub(super) fn steps(chain: &[AccessExpr]) -> impl Iterator<Item = &[AccessExpr]> {
    chain.chunk_by(|a, b| matches!((a, b), (AccessExpr::Subscript(_), AccessExpr::Subscript(_))))
}

impl ExprBinder<'_> {
    /// Binds the subscripts of a value of type `ty`. One slice makes slices of all, a plain `[n]` then being `[1:n]`.
    pub(super) fn subscripts(&mut self, ty: DataType, chain: &[AccessExpr]) -> Result<Subscripts> {
        let is_slice = chain.iter().any(|access| matches!(access, AccessExpr::Subscript(Subscript::Slice { .. })));
        let mut bound = |bound: Option<&Syntax>, otherwise: i32| {
            bound.map_or(Ok(Expr::constant(Value::Int4(otherwise), DataType::INT4)), |bound| self.expr(bound))
        };
        let mut exprs = Vec::new();
        for access in chain {
            match access {
                AccessExpr::Subscript(Subscript::Index { index }) if is_slice => {
                    exprs.extend([bound(None, 1)?, bound(Some(index), 1)?])
                }
                AccessExpr::Subscript(Subscript::Index { index }) => exprs.push(bound(Some(index), 1)?),
                AccessExpr::Subscript(Subscript::Slice { lower_bound, upper_bound, stride: None }) => {
                    exprs.extend([bound(lower_bound.as_ref(), i32::MIN)?, bound(upper_bound.as_ref(), i32::MAX)?])
                }
                _ => return Err(SqlError::unsupported("access to a field of a value")),
            }
        }
        if ty.is_array() {
            crate::types::array::check_dimensions(chain.len())?;
        }
        Subscripts::new(ty, exprs)?.sliced_if(is_slice)
    }
}

impl Subscripts {
    /// Checks plain subscripts of a value of type `ty`. Fails with 42804 if it takes none, or none of their types.
    pub fn new(ty: DataType, subscripts: Vec<Expr>) -> Result<Subscripts> {
        if ty == DataType::JSONB {
            let fits = |ty: &DataType| {
                [DataType::INT4, DataType::TEXT].iter().any(|to| cast::can_cast(*ty, *to, CastContext::Implicit))
            };
            return match subscripts.iter().map(Expr::ty).find(|ty| !fits(ty)) {
                Some(ty) => Err(mismatch(format!("subscript type {ty} is not supported"))
                    .hint("jsonb subscript must be coercible to either integer or text.")),
                None => Ok(Subscripts::Path(subscripts)),
            };
        }
        if ty == DataType::HSTORE {
            let error = || SqlError::new(SqlState::FEATURE_NOT_SUPPORTED, "hstore allows only one subscript");
            return (subscripts.len() == 1).then_some(Subscripts::Key(subscripts)).ok_or_else(error);
        }
        // Names can be read letter by letter.
        if ![DataType::UNKNOWN, DataType::NAME].contains(&ty) && !ty.is_array() {
            return Err(mismatch(format!("cannot subscript type {ty} because it does not support subscripting")));
        }
        if subscripts.iter().any(|subscript| !cast::can_cast(subscript.ty(), DataType::INT4, CastContext::Assignment)) {
            return Err(mismatch("array subscript must have type integer"));
        }
        Ok(Subscripts::Element(subscripts))
    }

    /// Takes them for the bounds of a slice, if they are. Fails with 42804 unless they are those of an array.
    pub fn sliced_if(self, is_slice: bool) -> Result<Subscripts> {
        match self {
            Subscripts::Element(bounds) if is_slice => Ok(Subscripts::Slice(bounds)),
            _ if is_slice => Err(mismatch("jsonb subscript does not support slices")),
            subscripts => Ok(subscripts),
        }
    }

    /// Returns the type of what they select of a value of type `ty`.
    pub fn result_type(&self, ty: DataType) -> DataType {
        match self {
            Subscripts::Element(_) => ty.element().unwrap_or(ty),
            Subscripts::Key(_) => DataType::TEXT,
            Subscripts::Slice(_) | Subscripts::Path(_) => ty,
        }
    }

    pub fn read(&self, whole: Expr) -> Result<Expr> {
        self.call("", vec![whole])
    }

    /// Returns `whole` with `value` in the place that they select.
    pub fn write(&self, mut whole: Expr, value: Expr) -> Result<Expr> {
        if let Subscripts::Path(path) = self {
            // Where there was nothing, the first subscript decides what there will be.
            let counts = path.first().is_some_and(|first| first.ty() == DataType::INT4);
            let empty = cast::coerce(
                unknown_text(if counts { "[]" } else { "{}" })?,
                DataType::JSONB,
                -1,
                CastContext::Implicit,
            )?;
            whole = Expr::Coalesce { args: vec![whole, empty], ty: DataType::JSONB };
        }
        self.call("_assign", vec![whole, value])
    }

    fn call(&self, suffix: &str, mut args: Vec<Expr>) -> Result<Expr> {
        let (name, subscripts, ty) = match self {
            Subscripts::Element(subscripts) => ("array_subscript", subscripts, DataType::INT4),
            Subscripts::Slice(bounds) => ("array_slice", bounds, DataType::INT4),
            Subscripts::Path(path) => ("jsonb_subscript", path, DataType::TEXT),
            Subscripts::Key(key) => ("hstore_subscript", key, DataType::TEXT),
        };
        // A part of a vector is a plain array, which begins at 1.
        if let Some(whole) = args.first_mut().filter(|whole| whole.ty().is_vector()) {
            let plain = whole.ty().element().and_then(DataType::array).unwrap_or(whole.ty());
            *whole = cast::coerce(whole.clone(), plain, -1, CastContext::Implicit)?;
        }
        for subscript in subscripts {
            args.push(cast::coerce(subscript.clone(), ty, -1, CastContext::Explicit)?);
        }
        function::call(&format!("{name}{suffix}"), None, args)
    }
}

fn mismatch(message: impl Into<String>) -> SqlError {
    SqlError::new(SqlState::DATATYPE_MISMATCH, message)
}
