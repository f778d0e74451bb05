//! Comparisons of rows that are written out. Each pair of fields has an operator of its own, which may need its schema.

use sqlparser::ast::{BinaryOperator, Expr as Syntax, UnaryOperator};

use super::expr::{Binding, ExprPrinter, bare, operand_types};
use crate::{
    bind::{expr::operator_name, special::row_fields},
    expr::Expr,
    parse::depth::{CHAIN_KEPT, by_halves},
    types::DataType,
};

type Pair<'s> = (&'s Syntax, &'s Syntax);

/// Returns the fields of `(a, b)` or `ROW(a, b)`, where it names each.
pub(super) fn fields(row: &Syntax) -> Option<Vec<&Syntax>> {
    let fields = match bare(row) {
        Syntax::Tuple(fields) => fields.iter().collect(),
        Syntax::Function(call) => row_fields(call)?,
        _ => return None,
    };
    (!fields.is_empty() && !fields.iter().any(|field| matches!(field, Syntax::QualifiedWildcard(..)))).then_some(fields)
}

fn pairs<'s>(left: &'s Syntax, right: &'s Syntax) -> Option<Vec<Pair<'s>>> {
    let (left, right) = (fields(left)?, fields(right)?);
    (left.len() == right.len()).then(|| left.into_iter().zip(right).collect())
}

/// Returns a test of rows for equality as the tests of their fields; `None` for anything else.
pub(super) fn by_fields(test: &Syntax) -> Option<Syntax> {
    use BinaryOperator::{And, Eq, NotEq, Or};
    let distinct = |left, right| {
        let test = |(left, right): Pair<'_>| Syntax::IsDistinctFrom(Box::new(left.clone()), Box::new(right.clone()));
        joined(pairs(left, right)?.into_iter().map(test).collect(), &Or)
    };
    match bare(test) {
        Syntax::BinaryOp { left, op: op @ (Eq | NotEq), right } => {
            let tests = pairs(left, right)?.into_iter().map(|pair| compared(pair, op));
            joined(tests.collect(), if *op == Eq { &And } else { &Or })
        }
        Syntax::IsDistinctFrom(left, right) => distinct(left, right),
        Syntax::IsNotDistinctFrom(left, right) => {
            Some(Syntax::UnaryOp { op: UnaryOperator::Not, expr: Box::new(distinct(left, right)?) })
        }
        Syntax::InList { expr, list, negated } if fields(expr).is_some() => {
            let (op, joint) = if *negated { (NotEq, And) } else { (Eq, Or) };
            joined(list.iter().map(|item| compared((expr, item), &op)).collect(), &joint)
        }
        _ => None,
    }
}

fn compared((left, right): Pair<'_>, op: &BinaryOperator) -> Syntax {
    binary(left.clone(), op, right.clone())
}

fn binary(left: Syntax, op: &BinaryOperator, right: Syntax) -> Syntax {
    Syntax::BinaryOp { left: Box::new(left), op: op.clone(), right: Box::new(right) }
}

fn joined(tests: Vec<Syntax>, joint: &BinaryOperator) -> Option<Syntax> {
    let mut join = |left, right| binary(left, joint, right);
    if tests.len() <= CHAIN_KEPT { tests.into_iter().reduce(join) } else { Some(by_halves(tests, &mut join)) }
}

impl ExprPrinter<'_> {
    /// Spells out an `IN` whose list reads columns: each such item is compared by the operator of its own type. `None`: there is none.
    pub fn by_items(&mut self, left: &Syntax, list: &[Syntax], negated: bool) -> Option<Syntax> {
        let (read, fixed): (Vec<Syntax>, Vec<Syntax>) = list.iter().cloned().partition(|item| {
            self.bound(item).is_some_and(|item| item.any(&mut |part| matches!(part, Expr::Column { .. })))
        });
        let (op, joint) = if negated {
            (BinaryOperator::NotEq, BinaryOperator::And)
        } else {
            (BinaryOperator::Eq, BinaryOperator::Or)
        };
        let (mut tests, singles) = match fixed.len() {
            _ if read.is_empty() => return None,
            0 | 1 => (Vec::new(), list),
            _ => (vec![Syntax::InList { expr: Box::new(left.clone()), list: fixed, negated }], &read[..]),
        };
        tests.extend(singles.iter().map(|item| compared((left, item), &op)));
        joined(tests, &joint)
    }

    /// Prints `<` or one of its kin between rows. Where no one name fits the operators of all fields, it is spelled out.
    pub fn row_order(&mut self, left: &Syntax, op: &BinaryOperator, right: &Syntax) -> Option<()> {
        let strict = match op {
            BinaryOperator::Lt | BinaryOperator::LtEq => BinaryOperator::Lt,
            BinaryOperator::Gt | BinaryOperator::GtEq => BinaryOperator::Gt,
            _ => return None,
        };
        let (name, pairs) = (operator_name(op), pairs(left, right).filter(|pairs| pairs.len() <= CHAIN_KEPT)?);
        let types = pairs.iter().map(|(left, right)| operand_types(&name, self.type_of(left)?, self.type_of(right)?));
        let types: Vec<[DataType; 2]> = types.collect::<Option<_>>()?;
        if types.iter().any(|[left, right]| self.symbol(&name, *left, *right) != name) {
            let (last, before) = pairs.split_last()?;
            let test = before.iter().rfold(compared(*last, op), |rest, pair| {
                let tied = binary(compared(*pair, &BinaryOperator::Eq), &BinaryOperator::And, rest);
                binary(compared(*pair, &strict), &BinaryOperator::Or, tied)
            });
            return self.operand(&test, DataType::ANY, Binding::Atom);
        }
        for (side, open) in ["(ROW(".to_owned(), format!(") {name} ROW(")].iter().enumerate() {
            self.word(open)?;
            for (position, ((left, right), types)) in pairs.iter().zip(&types).enumerate() {
                self.out.separate(position);
                self.operand([left, right][side], types[side], Binding::Loosest)?;
            }
        }
        self.word("))")
    }
}
