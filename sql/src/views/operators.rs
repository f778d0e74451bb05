//! `pg_operator` and `pg_cast`. All of them are built in.

use std::sync::LazyLock;

use super::{Output, flag, letter, members, oid, text, types::function_oid};
use crate::{
    bind::extension_of,
    catalog::{SessionCatalog, Snapshot, types::data_type},
    expr::{
        FunctionId, cast,
        function::{self, Function},
    },
    types::{DataType, convert::CastContext, registry},
};

/// Below those of users, so that dumps leave them out.
const FIRST_CAST_OID: u32 = 10_000;

/// Returns the operators with the types of their operands; a prefix operator has none on the left.
fn operators() -> impl Iterator<Item = (FunctionId, &'static Function, Option<DataType>, DataType)> {
    // The binder's own calls are registered as operators, under names with letters.
    let is_spelled = |function: &Function| function.operator && !function.name.contains(char::is_alphabetic);
    function::all().filter(move |(_, function)| is_spelled(function)).filter_map(|(id, operator)| {
        match operator.args[..] {
            [left, right] => Some((id, operator, Some(left), right)),
            [right] => Some((id, operator, None, right)),
            _ => None,
        }
    })
}

pub(super) fn pg_operator(snapshot: &Snapshot, output: &mut Output<'_>) {
    for (id, operator, left, right) in operators() {
        let (schema, owner) = members::home(snapshot, extension_of(operator));
        let own = [
            ("oid", oid(function_oid(id))),
            ("oprname", text(operator.name)),
            ("oprnamespace", oid(schema)),
            ("oprowner", oid(owner)),
            ("oprkind", letter(if left.is_some() { 'b' } else { 'l' })),
            ("oprcanmerge", flag(false)),
            ("oprcanhash", flag(operator.name == "=")),
            ("oprleft", oid(left.map_or(0, |left| left.0))),
            ("oprright", oid(right.0)),
            ("oprresult", oid(operator.returns.0)),
        ];
        let unnamed = ["oprcom", "oprnegate", "oprcode", "oprrest", "oprjoin"];
        output.row(own.into_iter().chain(unnamed.map(|column| (column, oid(0)))));
    }
}

/// Returns an operator as `regoperator` writes it: `+(integer,integer)`.
pub(super) fn signature(catalog: &SessionCatalog, wanted: u32) -> Option<String> {
    let (_, operator, left, right) = operators().find(|(id, ..)| function_oid(*id) == wanted)?;
    let name = |ty| super::routine_text::type_name(catalog, ty);
    let symbol = members::shown_name(catalog, extension_of(operator), operator.name);
    Some(format!("{symbol}({},{})", left.map_or("NONE".to_owned(), name), name(right)))
}

/// Returns the OID of the operator that is written so.
pub(super) fn by_signature(catalog: &SessionCatalog, signature: &str) -> Option<u32> {
    let (name, operands) = signature.trim().strip_suffix(')')?.split_once('(')?;
    let operands = operands.split(',').map(str::trim).filter(|ty| !ty.eq_ignore_ascii_case("none"));
    let types: Vec<DataType> = operands.map(|ty| Some(data_type(ty, catalog).ok()?.0)).collect::<Option<_>>()?;
    let symbol = name.rsplit('.').next()?.trim();
    let found = operators().find(|(_, operator, ..)| operator.name == symbol && operator.args == types);
    found.map(|(id, ..)| function_oid(id))
}

pub(super) struct Cast {
    pub oid: u32,
    pub from: DataType,
    pub to: DataType,
    context: CastContext,
}

pub(super) fn casts() -> &'static [Cast] {
    static CASTS: LazyLock<Vec<Cast>> = LazyLock::new(|| {
        let types = || registry::all().map(|info| info.oid).filter(|ty| !ty.is_array());
        let pairs = types().flat_map(|from| types().filter(move |to| *to != from).map(move |to| (from, to)));
        let casts = pairs.filter_map(|(from, to)| Some((from, to, cast::listed(from, to)?)));
        casts.zip(FIRST_CAST_OID..).map(|((from, to, context), oid)| Cast { oid, from, to, context }).collect()
    });
    &CASTS
}

pub(super) fn pg_cast(output: &mut Output<'_>) {
    for cast in casts() {
        let context = match cast.context {
            CastContext::Implicit => 'i',
            CastContext::Assignment => 'a',
            CastContext::Explicit => 'e',
        };
        let both = |is: fn(DataType) -> bool| is(cast.from) && is(cast.to);
        let keeps_value = both(registry::is_oid_like) || both(|ty| matches!(ty, DataType::TEXT | DataType::VARCHAR));
        output.row([
            ("oid", oid(cast.oid)),
            ("castsource", oid(cast.from.0)),
            ("casttarget", oid(cast.to.0)),
            ("castfunc", oid(0)),
            ("castcontext", letter(context)),
            ("castmethod", letter(if keeps_value { 'b' } else { 'f' })),
        ]);
    }
}
