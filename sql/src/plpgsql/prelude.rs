//! The variables that a body has before it declares any.

use super::{
    Prelude,
    syntax::{Returns, Type},
};
use crate::{
    catalog::{Routine, routine::Mode},
    types::{DataType, name::exact_type_name},
};

/// The parameters as the body sees them.
pub(crate) fn routine_prelude(routine: &Routine, types: &[DataType]) -> Prelude {
    let mut given = types.iter();
    let variables = routine.parameters.iter().enumerate().map(|(at, parameter)| {
        let counts = parameter.mode.is_input() || routine.is_procedure && parameter.mode == Mode::Out;
        let actual = if counts { given.next() } else { None };
        let ty = match parameter.ty {
            DataType::RECORD => Type::Record,
            ty => Type::Named(exact_type_name(actual.copied().filter(|_| ty.is_polymorphic()).unwrap_or(ty))),
        };
        let number = format!("${}", at + 1);
        let names = if parameter.name.is_empty() { vec![number] } else { vec![parameter.name.clone(), number] };
        (names, ty)
    });
    // A variable of the result's type, which a polymorphic function cannot name otherwise.
    let result = routine.body.contains("$0") && routine.returns != DataType::VOID;
    let result = result.then(|| (vec!["$0".to_owned()], Type::Named(exact_type_name(routine.returns))));
    let returns = match (routine.returns_set, routine.outputs().next().is_some()) {
        _ if routine.is_procedure => Returns::Procedure,
        (true, true) => Returns::SetOfOutputs,
        (true, false) => Returns::SetOfValues,
        (false, true) => Returns::Outputs,
        (false, false) if routine.returns == DataType::VOID => Returns::Void,
        (false, false) => Returns::Value,
    };
    Prelude { label: routine.name.clone(), variables: variables.chain(result).collect(), returns }
}

/// What a trigger function is told, in this order: the rows, then text and numbers.
const VARIABLES: [(&str, &str); 12] = [
    ("new", "record"),
    ("old", "record"),
    ("tg_name", "name"),
    ("tg_when", "text"),
    ("tg_level", "text"),
    ("tg_op", "text"),
    ("tg_relid", "oid"),
    ("tg_relname", "name"),
    ("tg_table_name", "name"),
    ("tg_table_schema", "name"),
    ("tg_nargs", "integer"),
    ("tg_argv", "text[]"),
];

/// The variables of a trigger function, before those that it declares.
pub(crate) fn trigger_prelude(routine: &Routine) -> Prelude {
    let variables = VARIABLES.iter().map(|(name, ty)| {
        let ty = if *ty == "record" { Type::Record } else { Type::Named((*ty).to_owned()) };
        (vec![(*name).to_owned()], ty)
    });
    Prelude { label: routine.name.clone(), variables: variables.collect(), returns: Returns::Value }
}
