//! The rule that a type has its methods in a few files: one that needs more is two types.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

const FILES_MAX: usize = 4;

/// Types that are older than the rule and still to be split: crate, name, number of files. The numbers may only fall.
const OVERSIZED: &[(&str, &str, usize)] = &[
    ("gateway", "Connection", 5),
    ("sql", "Binder", 15),
    ("sql", "Database", 5),
    ("sql", "ExprBinder", 14),
    ("sql", "Frame", 6),
    ("sql", "Run", 6),
    ("sql", "Snapshot", 6),
    ("sql", "SystemViews", 14),
    ("txn", "Evaluator", 9),
    ("txn", "Txn", 12),
    ("txn", "TxnClient", 10),
];

/// The number of files that define a type or its inherent methods, by crate and name.
#[derive(Default)]
pub struct Spread(BTreeMap<(String, String), usize>);

impl Spread {
    /// Counts the file at `path`, which is relative to the workspace.
    pub fn add(&mut self, path: &Path, text: &str) {
        let package = path.iter().next().unwrap_or_default().to_string_lossy();
        let defined: BTreeSet<&str> = text.lines().filter_map(defined_type).collect();
        let implemented: BTreeSet<&str> = text.lines().filter_map(implemented_type).collect();
        // Types of one name that each keep to their own file do not add up.
        for name in implemented.difference(&defined) {
            *self.0.entry((package.to_string(), (*name).to_owned())).or_insert(1) += 1;
        }
    }

    pub fn complaints(&self) -> impl Iterator<Item = String> {
        self.0.iter().filter_map(|((package, name), files)| {
            let listed = OVERSIZED.iter().find(|listed| (listed.0, listed.1) == (package, name));
            let allowed = listed.map_or(FILES_MAX, |listed| listed.2);
            (*files > allowed)
                .then(|| format!("{package}: `{name}` has methods in {files} files; {allowed} are allowed"))
        })
    }
}

fn defined_type(line: &str) -> Option<&str> {
    let mut words = line.split([' ', '<', '(', ';']);
    words.find(|word| ["struct", "enum"].contains(word))?;
    words.next()
}

/// The `T` of `impl T {` or `impl<…> T<…> {`.
fn implemented_type(line: &str) -> Option<&str> {
    let header = line.strip_prefix("impl")?.strip_suffix(" {").filter(|header| !header.contains(" for "))?;
    let ty = header.strip_prefix(' ').or_else(|| Some(header.rsplit_once("> ")?.1))?;
    ty.split('<').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fifth_file_with_methods_is_one_too_many() {
        let mut spread = Spread::default();
        let allowed = [
            "pub struct T<'a> {\nimpl T<'_> {",
            "impl T<'_> {",
            "impl<'a> T<'a> {",
            "impl T {\nimpl T {",
            "impl Drop for T {",
        ];
        allowed.iter().for_each(|text| spread.add(Path::new("sql/src/a.rs"), text));
        spread.add(Path::new("txn/src/a.rs"), "impl T {");
        assert_eq!(spread.complaints().count(), 0);
        spread.add(Path::new("sql/src/a.rs"), "impl T {");
        assert_eq!(Vec::from_iter(spread.complaints()), ["sql: `T` has methods in 5 files; 4 are allowed"]);
    }
}
