//! `pg_operator` and `pg_cast`. All of them are built in.

use super::{Output, letter, oid, text, types::function_oid};
use crate::{
    catalog::{role::BOOTSTRAP_OID, system::PG_CATALOG_OID},
    expr::{cast, function},
    types::{convert::CastContext, registry},
};

/// Below those of users, so that dumps leave them out.
const FIRST_CAST_OID: u32 = 10_000;

pub(super) fn pg_operator(output: &mut Output<'_>) {
    for (id, operator) in function::all().filter(|(_, function)| function.operator) {
        let (kind, left, right) = match operator.args[..] {
            [left, right] => ('b', left.0, right.0),
            [right] => ('l', 0, right.0),
            _ => continue,
        };
        output.row([
            ("oid", oid(function_oid(id))),
            ("oprname", text(operator.name)),
            ("oprnamespace", oid(PG_CATALOG_OID)),
            ("oprowner", oid(BOOTSTRAP_OID)),
            ("oprkind", letter(kind)),
            ("oprleft", oid(left)),
            ("oprright", oid(right)),
            ("oprresult", oid(operator.returns.0)),
            ("oprcode", oid(0)),
        ]);
    }
}

pub(super) fn pg_cast(output: &mut Output<'_>) {
    let types = || registry::all().map(|info| info.oid).filter(|ty| !ty.is_array());
    let pairs = types().flat_map(|from| types().filter(move |to| *to != from).map(move |to| (from, to)));
    let casts = pairs.filter_map(|(from, to)| Some((from, to, cast::listed(from, to)?)));
    for ((from, to, context), id) in casts.zip(FIRST_CAST_OID..) {
        let context = match context {
            CastContext::Implicit => 'i',
            CastContext::Assignment => 'a',
            CastContext::Explicit => 'e',
        };
        output.row([
            ("oid", oid(id)),
            ("castsource", oid(from.0)),
            ("casttarget", oid(to.0)),
            ("castfunc", oid(0)),
            ("castcontext", letter(context)),
        ]);
    }
}
