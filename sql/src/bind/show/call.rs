//! Calls, and the forms that bring their own brackets or words.

use std::sync::Arc;

use sqlparser::ast::{self, AccessExpr, Expr as Syntax, FunctionArguments};

use super::expr::{Binding, ExprPrinter, bare, operand_types};
use crate::{
    bind::{
        build::settle,
        call::{is_star, plain_arg},
        scope::{column_and_rest, qualified},
    },
    catalog::Routine,
    expr::{Expr, function, resolve},
    names::{fold, quote_identifier},
    parse::VARIADIC,
    types::{DataType, registry},
};

impl ExprPrinter<'_> {
    pub fn call_like(&mut self, syntax: &Syntax) -> Option<()> {
        match syntax {
            Syntax::Function(call) => self.call(call),
            Syntax::Case { operand, conditions, else_result, .. } => {
                let ty = self.type_of(syntax)?;
                self.case(operand.as_deref(), conditions, else_result.as_deref(), ty)
            }
            Syntax::Array(array) => {
                let element = self.type_of(syntax)?.element()?;
                self.list("ARRAY[", &array.elem, element, "]")
            }
            Syntax::Tuple(fields) => self.list("ROW(", fields, DataType::ANY, ")"),
            Syntax::CompoundFieldAccess { root, access_chain } => self.access(root, access_chain),
            Syntax::Extract { field, expr, .. } => {
                self.word(&format!("EXTRACT({} FROM ", field.to_string().to_lowercase()))?;
                self.expr(expr)?;
                self.word(")")
            }
            Syntax::Floor { expr, .. } => self.built_in("floor", &[expr], &["floor("]),
            Syntax::Ceil { expr, .. } => self.built_in("ceil", &[expr], &["ceil("]),
            Syntax::Trim { trim_where, trim_what: None, expr, trim_characters: None } => {
                self.word(&format!(
                    "TRIM({} FROM ",
                    trim_where.as_ref().map_or("BOTH".to_owned(), ToString::to_string)
                ))?;
                self.expr(expr)?;
                self.word(")")
            }
            Syntax::Substring { expr, substring_from: Some(from), substring_for, special, shorthand } => {
                let args: Vec<&Syntax> = [&**expr, from].into_iter().chain(substring_for.as_deref()).collect();
                self.built_in(
                    "substring",
                    &args,
                    match (shorthand, special) {
                        (true, _) => &["substr("],
                        (_, true) => &["\"substring\"("],
                        _ => &["SUBSTRING(", " FROM ", " FOR "],
                    },
                )
            }
            Syntax::AtTimeZone { timestamp, time_zone } => {
                let types =
                    function::resolve("timezone", None, &self.types_of(&[time_zone, timestamp])?).ok()?.arg_types;
                self.word("(")?;
                self.operand(timestamp, types[1], Binding::Atom)?;
                self.word(" AT TIME ZONE ")?;
                self.operand(time_zone, types[0], Binding::Atom)?;
                self.word(")")
            }
            _ => None,
        }
    }

    fn types_of(&mut self, args: &[&Syntax]) -> Option<Vec<DataType>> {
        args.iter().map(|arg| self.type_of(arg)).collect()
    }

    /// Prints a call with one of `words` before each argument, and commas when they have run out.
    fn built_in(&mut self, name: &str, args: &[&Syntax], words: &[&str]) -> Option<()> {
        let types = function::resolve(name, None, &self.types_of(args)?).ok()?.arg_types;
        self.arguments(args, &types, words)?;
        self.word(")")
    }

    fn arguments(&mut self, args: &[&Syntax], types: &[DataType], words: &[&str]) -> Option<()> {
        for (position, (arg, ty)) in args.iter().zip(types).enumerate() {
            self.word(words.get(position).unwrap_or(&", "))?;
            self.operand(arg, *ty, Binding::Loosest)?;
        }
        Some(())
    }

    pub fn call(&mut self, call: &ast::Function) -> Option<()> {
        let list = match &call.args {
            FunctionArguments::None => return self.word(&call.name.to_string().to_uppercase()),
            FunctionArguments::Subquery(query) => return self.subquery("ARRAY(", query, ")"),
            FunctionArguments::List(list) => list,
        };
        let labelled = list.args.iter().filter(|_| !is_star(call)).map(labelled);
        let (labels, args): (Vec<Option<String>>, Vec<&Syntax>) = labelled.collect::<Option<_>>()?;
        if let (Some(ty), [value]) = (self.extension_cast(call, &args), &args[..]) {
            return self.operand(value, ty, Binding::Atom);
        }
        if let ("normalize", [value, Syntax::Identifier(form)]) = (&*qualified(&call.name).ok()?.1, &args[..]) {
            self.arguments(&[value], &[DataType::TEXT], &["NORMALIZE("])?;
            return self.word(&format!(", {})", form.value.to_uppercase()));
        }
        let (name, mut types) = self.signature(call, &args).filter(|_| call.within_group.is_empty())?;
        let is_distinct = list.duplicate_treatment == Some(ast::DuplicateTreatment::Distinct);
        self.word(&format!("{name}({}", if is_star(call) { "*" } else { "" }))?;
        self.word(if is_distinct { "DISTINCT " } else { "" })?;
        // The types were found by position, which tells nothing once there are names.
        let has_names = labels.iter().flatten().any(|label| label != VARIADIC);
        for (position, ((label, arg), ty)) in labels.iter().zip(&args).zip(&mut types).enumerate() {
            self.out.separate(position);
            match label.as_deref() {
                Some(VARIADIC) => self.word("VARIADIC ")?,
                Some(name) => self.word(&format!("{} => ", quote_identifier(name)))?,
                None => {}
            }
            if has_names || label.is_some() {
                *ty = DataType::ANY;
            }
            self.operand(arg, *ty, Binding::Loosest)?;
        }
        for clause in &list.clauses {
            let ast::FunctionArgumentClause::OrderBy(keys) = clause else { return None };
            self.sort_keys(" ORDER BY ", keys, &args, &types)?;
        }
        if let Some(filter) = &call.filter {
            self.word(") FILTER (WHERE ")?;
            self.expr(filter)?;
        }
        match &call.over {
            None => self.word(")"),
            Some(ast::WindowType::NamedWindow(name)) => self.word(&format!(") OVER {}", quote_identifier(&fold(name)))),
            Some(ast::WindowType::WindowSpec(window)) => self.word(") OVER ").and_then(|()| self.window(window)),
        }
    }

    /// Returns the type of an extension that a call such as `hstore('')` casts to. PostgreSQL shows it as a cast.
    fn extension_cast(&mut self, call: &ast::Function, args: &[&Syntax]) -> Option<DataType> {
        let (schema, name) = qualified(&call.name).ok()?;
        let ty = registry::by_name(&name).map(|ty| ty.oid).filter(|ty| registry::extension(*ty).is_some())?;
        let is_function = !self.expressions.binder.catalog.routines(schema.as_deref(), &name).is_empty()
            || function::resolve(&name, None, &self.types_of(args)?).is_ok();
        (!is_function).then_some(ty)
    }

    /// Returns the name that a function is shown by, and the types of its parameters.
    fn signature(&mut self, call: &ast::Function, args: &[&Syntax]) -> Option<(String, Vec<DataType>)> {
        let ((schema, name), actual, catalog) =
            (qualified(&call.name).ok()?, self.types_of(args)?, self.expressions.binder.catalog);
        let (shown, routines) = (quote_identifier(&name), catalog.routines(schema.as_deref(), &name));
        if let Some(schema) = schema.filter(|schema| schema != "pg_catalog" && !routines.is_empty()) {
            let declared: Vec<Vec<DataType>> = routines
                .iter()
                .map(|routine| routine.argument_types(catalog))
                .filter(|types| types.len() == actual.len())
                .collect();
            let chosen = resolve::choose(&declared, &actual)
                .ok()?
                .and_then(|chosen| resolve::concrete(&declared[chosen], &actual, DataType::VOID));
            let visible = catalog.routines(None, &name);
            let is_visible = !function::exists(&name)
                && !visible.is_empty()
                && visible.iter().all(|routine| routine.schema == schema);
            // One with another number of parameters may be meant only by way of defaults or an array.
            let is_rival = |routine: &Arc<Routine>| {
                routine.inputs().count() != actual.len()
                    && (routine.is_variadic() || routine.defaults().next().is_some())
            };
            let types = chosen.filter(|_| !routines.iter().any(is_rival)).map_or(actual, |(types, _)| types);
            return Some((if is_visible { shown } else { format!("{}.{shown}", quote_identifier(&schema)) }, types));
        }
        Some(match (name.as_str(), &actual[..]) {
            ("coalesce" | "greatest" | "least", _) => {
                (name.to_uppercase(), vec![crate::expr::cast::common_type(&actual).ok()?; args.len()])
            }
            ("nullif", [left, right]) => (name.to_uppercase(), operand_types("=", *left, *right)?.to_vec()),
            ("row" | "grouping" | "current_timestamp" | "current_time" | "localtimestamp" | "localtime", _) => {
                (name.to_uppercase(), actual)
            }
            (
                "replace"
                | "strpos"
                | "split_part"
                | "translate"
                | "regexp_match"
                | "regexp_matches"
                | "regexp_replace"
                | "regexp_split_to_array"
                | "regexp_split_to_table",
                [DataType::CITEXT, DataType::CITEXT | DataType::UNKNOWN, ..],
            ) => (self.out.catalog.extension_member("citext", &shown), actual),
            _ => match function::resolve(&name, None, &actual) {
                Ok(resolved) => {
                    let extension = super::extension_of(function::get(resolved.id));
                    (
                        extension
                            .map(|extension| self.out.catalog.extension_member(extension, &shown))
                            .unwrap_or(shown),
                        resolved.arg_types,
                    )
                }
                Err(_) => (shown, actual),
            },
        })
    }

    pub fn window(&mut self, window: &ast::WindowSpec) -> Option<()> {
        // An exclusion travels in the name of the window (`parse::exclusion`).
        let name = window.window_name.as_ref().map(fold).unwrap_or_default();
        let (name, exclusion) = name.split_at(name.find("EXCLUDE ").unwrap_or(name.len()));
        self.word(&if name.is_empty() { "(".to_owned() } else { format!("({} ", quote_identifier(name.trim_end())) })?;
        if !window.partition_by.is_empty() {
            self.list("PARTITION BY ", &window.partition_by, DataType::ANY, " ")?;
        }
        if !window.order_by.is_empty() {
            self.sort_keys("ORDER BY ", &window.order_by, &[], &[])?;
            self.word(" ")?;
        }
        if let Some(ast::WindowFrame { units, start_bound, end_bound }) = &window.window_frame {
            self.word(
                &end_bound
                    .as_ref()
                    .map_or(format!("{units} {start_bound}"), |end| format!("{units} BETWEEN {start_bound} AND {end}")),
            )?;
        }
        self.word(&format!(" {exclusion}"))?;
        self.out.text.truncate(self.out.text.trim_end().len());
        self.word(")")
    }

    /// Prints keys. One that is among the `args` of an aggregate is cast as that is: DISTINCT takes no others.
    fn sort_keys(&mut self, head: &str, keys: &[ast::OrderByExpr], args: &[&Syntax], types: &[DataType]) -> Option<()> {
        self.word(head)?;
        for (position, key) in keys.iter().enumerate() {
            self.out.separate(position);
            let bound = self.bound(&key.expr)?;
            // What is put aside, such as a subquery, is bound to the same marker whatever it is.
            let is_comparable = self.expressions.collected.is_empty();
            let cast = args.iter().zip(types).find(|(arg, ty)| {
                ![bound.ty(), DataType::ANY, DataType::RECORD].contains(ty)
                    && (***arg == key.expr || is_comparable && self.bound(arg).as_ref() == Some(&bound))
            });
            match cast {
                Some((arg, ty)) => {
                    let (open, close) = self.around_cast(bound.ty(), *ty);
                    self.word(open)?;
                    self.operand(arg, *ty, Binding::Loosest)?;
                    self.word(close)?;
                }
                None => self.key(&key.expr)?,
            }
            self.word(direction(&key.options)?)?;
        }
        Some(())
    }

    /// Returns what stands around a key that is a cast. One that calls no function has no parentheses of its own.
    fn around_cast(&self, from: DataType, to: DataType) -> (&'static str, &'static str) {
        let is_free = [DataType::VARCHAR, DataType::CITEXT].contains(&from) && to == DataType::TEXT;
        if is_free && !self.out.is_pretty { ("", "") } else { ("(", ")") }
    }

    /// Prints what is sorted or grouped by.
    pub fn key(&mut self, syntax: &Syntax) -> Option<()> {
        let (open, close) = match bare(syntax) {
            Syntax::Identifier(_) | Syntax::CompoundIdentifier(_) | Syntax::Tuple(_) => ("", ""),
            _ if matches!(self.bound(syntax)?, Expr::Const { .. }) => {
                let (constant, start) = (settle(self.bound(syntax)?).ok()?, self.out.text.len());
                self.constant(&constant, -1)?;
                // Without its type it would be taken for a position.
                return if self.out.text[start..].contains("::") {
                    Some(())
                } else {
                    self.type_suffix(constant.ty(), -1)
                };
            }
            Syntax::Cast { expr, .. } => {
                let (from, to) = (self.type_of(expr)?, self.type_of(syntax)?);
                self.around_cast(from, to)
            }
            Syntax::Function(_) | Syntax::Extract { .. } => ("(", ")"),
            _ if self.out.is_pretty => ("(", ")"),
            _ => ("", ""),
        };
        self.word(open)?;
        self.expr(syntax)?;
        self.word(close)
    }

    fn case(
        &mut self,
        operand: Option<&Syntax>,
        branches: &[ast::CaseWhen],
        otherwise: Option<&Syntax>,
        ty: DataType,
    ) -> Option<()> {
        self.out.line(0, "CASE ");
        self.out.indent += 4;
        operand.map_or(Some(()), |operand| self.expr(operand))?;
        for ast::CaseWhen { condition, result } in branches {
            let tested = match operand {
                Some(operand) if self.type_of(condition)? == DataType::UNKNOWN => {
                    operand_types("=", self.type_of(operand)?, DataType::UNKNOWN)?[1]
                }
                _ => DataType::ANY,
            };
            self.out.line(0, "");
            self.arguments(&[condition, result], &[tested, ty], &["WHEN ", " THEN "])?;
        }
        self.out.line(0, "ELSE ");
        match otherwise {
            Some(otherwise) => self.operand(otherwise, ty, Binding::Loosest)?,
            None => self.constant(&Expr::null(ty), -1)?,
        }
        self.out.indent -= 4;
        self.out.line(0, "END");
        Some(())
    }

    fn access(&mut self, root: &Syntax, chain: &[AccessExpr]) -> Option<()> {
        let (column, chain) = column_and_rest(root, chain);
        let root = bare(column.as_ref().unwrap_or(root));
        let is_plain = matches!(
            (root, chain),
            (Syntax::Identifier(_) | Syntax::CompoundIdentifier(_), [AccessExpr::Subscript(_), ..])
        );
        self.word(if is_plain { "" } else { "(" })?;
        self.expr(root)?;
        self.word(if is_plain { "" } else { ")" })?;
        chain.iter().try_for_each(|access| match access {
            AccessExpr::Dot(Syntax::Identifier(field)) if field.value == "*" => self.word(".*"),
            AccessExpr::Dot(Syntax::Identifier(field)) => self.word(&format!(".{}", quote_identifier(&fold(field)))),
            AccessExpr::Subscript(ast::Subscript::Index { index }) => {
                self.list("[", std::slice::from_ref(index), DataType::ANY, "]")
            }
            AccessExpr::Subscript(ast::Subscript::Slice { lower_bound, upper_bound, .. }) => {
                self.list("[", lower_bound.as_slice(), DataType::ANY, ":")?;
                self.list("", upper_bound.as_slice(), DataType::ANY, "]")
            }
            AccessExpr::Dot(_) => None,
        })
    }
}

/// Returns an argument with its name or `VARIADIC`, if it has one.
fn labelled(arg: &ast::FunctionArg) -> Option<(Option<String>, &Syntax)> {
    match arg {
        ast::FunctionArg::Named { name, arg: ast::FunctionArgExpr::Expr(value), .. } => Some((Some(fold(name)), value)),
        other => Some((None, plain_arg(other).ok()?)),
    }
}

/// Returns the words behind a sort key, as far as they are not the default.
pub(super) fn direction(options: &ast::OrderByOptions) -> Option<&'static str> {
    let key = crate::bind::call::sort_key(Expr::boolean(true), options).ok()?;
    Some(match (key.descending, key.nulls_first) {
        (false, false) => "",
        (false, true) => " NULLS FIRST",
        (true, true) => " DESC",
        (true, false) => " DESC NULLS LAST",
    })
}
