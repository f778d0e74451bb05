//! Operator classes, their families, and the operators that an index of each can search by.

use super::{Output, SystemViews, flag, int2, letter, members::home, oid, text, types::function_oid};
use crate::{
    catalog::details::Method,
    encode::{
        classes::{self, OperatorClass},
        inverted::Part,
    },
    expr::{FunctionId, function},
    types::DataType,
};

/// Rows of `pg_amop` are numbered from here.
const FIRST_MEMBER_OID: u32 = 10_000;

impl SystemViews {
    pub(super) fn pg_opclass(&self, output: &mut Output<'_>) {
        for class in classes::all() {
            let (schema, owner) = home(&self.catalog.snapshot, class.extension);
            output.row([
                ("oid", oid(class.oid)),
                ("opcmethod", oid(class.method.oid())),
                ("opcname", text(class.name.as_str())),
                ("opcnamespace", oid(schema)),
                ("opcowner", oid(owner)),
                ("opcfamily", oid(class.oid)),
                ("opcintype", oid(class.input.0)),
                ("opcdefault", flag(class.is_default)),
                ("opckeytype", oid(class.key.map_or(0, |key| key.0))),
            ]);
        }
    }

    pub(super) fn pg_opfamily(&self, output: &mut Output<'_>) {
        for class in classes::all() {
            let (schema, owner) = home(&self.catalog.snapshot, class.extension);
            output.row([
                ("oid", oid(class.oid)),
                ("opfmethod", oid(class.method.oid())),
                ("opfname", text(class.name.as_str())),
                ("opfnamespace", oid(schema)),
                ("opfowner", oid(owner)),
            ]);
        }
    }
}

pub(super) fn pg_amop(output: &mut Output<'_>) {
    let members = classes::all().flat_map(|class| operators(class).into_iter().map(move |found| (class, found)));
    for ((class, (strategy, operator)), id) in members.zip(FIRST_MEMBER_OID..) {
        let [left, right] = function::get(operator).args[..] else { continue };
        output.row([
            ("oid", oid(id)),
            ("amopfamily", oid(class.oid)),
            ("amoplefttype", oid(left.0)),
            ("amoprighttype", oid(right.0)),
            ("amopstrategy", int2(strategy)),
            ("amoppurpose", letter('s')),
            ("amopopr", oid(function_oid(operator))),
            ("amopmethod", oid(class.method.oid())),
            ("amopsortfamily", oid(0)),
        ]);
    }
}

/// Returns the operators of a class, each with the number of its strategy.
fn operators(class: &OperatorClass) -> Vec<(i64, FunctionId)> {
    let names: &[&str] = match class.method {
        Method::BTree | Method::Brin => &["<", "<=", "=", ">=", ">"],
        Method::Hash => &["="],
        Method::Gin | Method::Gist => &["=", "&&", "@>", "?", "?|", "?&", "@@", "~~", "~~*", "%", "%>", "%>>"],
    };
    // Any array stands for all.
    let sample = |ty| if ty == DataType::ANYARRAY { DataType::TEXT_ARRAY } else { ty };
    let part = Part { position: 0, slot: 0, ty: sample(class.input), by_trigrams: class.name.ends_with("_trgm_ops") };
    let is_served = |name: &str, id: &FunctionId| match function::get(*id).args[..] {
        [left, right] if class.method.is_inverted() => left == class.input && part.serves(name, sample(right)),
        [left, right] => left == class.input && right == left,
        _ => false,
    };
    let found = names.iter().zip(1..).filter_map(|(name, strategy)| {
        Some((strategy, *function::candidates(name, true).iter().find(|id| is_served(name, id))?))
    });
    found.collect()
}
