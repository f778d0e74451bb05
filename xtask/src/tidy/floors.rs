//! The floors of the crate `sql` (DESIGN 12.8): a module names only modules of its own floor and of those below.

use std::path::Path;

/// From the bottom up.
const FLOORS: &[&[&str]] = &[
    &["stack"],
    &["error"],
    &["interrupt"],
    &["scratch"],
    &["names"],
    &["posix"],
    &["types", "search"],
    &["parse"],
    &["settings"],
    &["expr"],
    &["vector"],
    &["catalog"],
    &["plpgsql"],
    &["encode"],
    &["access"],
    &["plan"],
    &["pushdown"],
    &["bind"],
    &["optimize"],
    &["exec"],
    &["security", "shared"],
    &["views", "backup", "changes"],
    &["environment"],
    &["ddl"],
    &["copy"],
    &["session"],
    &["lib"],
];

/// Returns the complaints about one file, whose `path` is relative to the checkout. Tests may name anything.
pub fn check(path: &Path, text: &str) -> Vec<String> {
    let inside = path.to_str().and_then(|path| path.strip_prefix("sql/src/")?.strip_suffix(".rs"));
    let Some(inside) = inside.filter(|inside| !inside.ends_with("_test") && !inside.ends_with("/tests")) else {
        return Vec::new();
    };
    let module = inside.split('/').next().unwrap_or(inside);
    let Some(own) = floor(module) else { return vec![format!("{}: `{module}` has no floor yet", path.display())] };
    let lines = text.lines().take_while(|line| *line != "mod tests {");
    let code: String = lines.filter(|line| !line.trim_start().starts_with("//")).collect();
    let named = code.split("crate::").skip(1).flat_map(first_segments);
    let above = named.filter(|other| floor(other).is_none_or(|floor| floor > own));
    above.map(|other| format!("{}: `{module}` may not name `{other}`, which lies above it", path.display())).collect()
}

fn floor(module: &str) -> Option<usize> {
    FLOORS.iter().position(|floor| floor.contains(&module))
}

/// The first segment of the path at the beginning of `text`, or of each path in a group such as `{a::{b, c}, d}`.
fn first_segments(text: &str) -> Vec<&str> {
    let mut starts = vec![0];
    let mut depth = 0;
    for (at, character) in text.char_indices() {
        depth += i32::from(character == '{') - i32::from(character == '}');
        match (depth, character) {
            (0, _) => break,
            (1, '{' | ',') => starts.push(at + 1),
            _ => {}
        }
    }
    let word = |at: usize| text[at..].trim_start().split(|c: char| !c.is_alphanumeric() && c != '_').next();
    starts.into_iter().filter_map(word).filter(|word| !word.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_point_up_are_found() {
        let count = |text| check(Path::new("sql/src/plan/mod.rs"), text).len();
        assert_eq!(count("use crate::{\n    error::{Result, session},\n    plan::Plan,\n};\n// crate::exec"), 0);
        assert_eq!(count("use crate::{error::{A, B}, exec::Run}; fn f() { crate::session::g(a, b) }"), 2);
        assert_eq!(count("use crate::Session;"), 1);
    }
}
