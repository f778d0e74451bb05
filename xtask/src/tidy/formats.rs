//! The rule that no format on the wire or on disk changes unnoticed.
//!
//! `postcard` writes no names, so the order of fields and variants is the format. The golden file has the text of every type that
//! serde can read, of every reader and writer that is written by hand, and of the constants that tag hand-made encodings; without
//! comments, visibility and layout. It does not see a change of meaning, nor the code of an encoding beside its tags.

use std::{collections::BTreeSet, env, fs, path::Path};

use anyhow::{Context, Result};

const GOLDEN: &str = "xtask/formats.txt";

/// Where formats are defined.
const SOURCES: &[&str] = &["auth/src", "base/src", "sql/src", "storage/src", "txn/src"];
/// What is encoded there lives no longer than its statement.
const PRIVATE: &[&str] = &["sql/src/exec", "sql/src/session"];
/// Encodings by hand. Their constants of bytes count.
const BY_HAND: &[&str] = &[
    "base/src/keycode.rs",
    "sql/src/backup/format.rs",
    "sql/src/catalog/records.rs",
    "sql/src/encode",
    "sql/src/types/json/node.rs",
    "storage/src/keys.rs",
    "storage/src/shell/frame.rs",
    "storage/src/wal",
    "txn/src/mvcc",
];

/// One line for each definition: its crate, then its text.
#[derive(Default)]
pub struct Formats(BTreeSet<String>);

impl Formats {
    /// Takes the definitions of the file at `path`, which is relative to the workspace. `text` is laid out by rustfmt.
    pub fn add(&mut self, path: &Path, text: &str) {
        let lies_in = |places: &[&str]| places.iter().any(|place| path.starts_with(place));
        if !lies_in(SOURCES) || lies_in(PRIVATE) || path.to_string_lossy().ends_with("_test.rs") {
            return;
        }
        let package = path.iter().next().unwrap_or_default().to_string_lossy();
        let code = text.split("\n#[cfg(test)]\nmod tests {").next().unwrap_or(text);
        let mut lines = code.lines().filter(|line| !line.trim_start().starts_with("//"));
        while let Some(line) = lines.next() {
            let first = line.trim_start();
            let is_derived = first.starts_with("#[derive(") && first.contains("Deserialize");
            let is_written = first.starts_with("impl")
                && (first.contains("Serialize for") || first.contains("Deserialize<"))
                && first.contains(" for ");
            let is_tag = lies_in(BY_HAND) && [": u8 = ", ": &[u8", ": [u8"].iter().any(|ty| first.contains(ty));
            let is_counted = is_tag || first.contains("= Records::new(") || first.contains("BINARY: Versions");
            if is_written || first.contains("const ") && is_counted {
                self.0.insert(format!("{package}: {}", item(line, std::iter::once(line).chain(&mut lines))));
            } else if is_derived {
                self.0.insert(format!("{package}: {}", item(line, &mut lines)));
            }
        }
    }

    /// Returns the complaint if the golden file differs; with `UPDATE_GOLDENFILES=1` rewrites it instead.
    pub fn compare(&self, root: &Path) -> Result<Option<String>> {
        let path = root.join(GOLDEN);
        if env::var("UPDATE_GOLDENFILES").is_ok_and(|value| value == "1") {
            fs::write(&path, self.0.iter().map(|line| format!("{line}\n")).collect::<String>())?;
        }
        let golden: BTreeSet<String> = fs::read_to_string(&path).context(GOLDEN)?.lines().map(str::to_owned).collect();
        let gone = golden.difference(&self.0).map(|line| format!("\n- {line}"));
        let changes: String = gone.chain(self.0.difference(&golden).map(|line| format!("\n+ {line}"))).collect();
        Ok((!changes.is_empty()).then(|| {
            format!(
                "{GOLDEN}: formats have changed. Old data must still be read, and the new form must wait for the cluster's version \
                 (storage/src/version.rs). Then: UPDATE_GOLDENFILES=1 cargo xtask tidy{changes}"
            )
        }))
    }
}

/// The words of the item that `lines` begin with, which is indented as `first` is.
fn item<'a>(first: &str, lines: impl Iterator<Item = &'a str>) -> String {
    let indentation = |line: &str| line.len() - line.trim_start().len();
    let mut words = Vec::new();
    for line in lines {
        words.extend(line.split_whitespace());
        if indentation(line) == indentation(first) && line.ends_with(['}', ';']) {
            break;
        }
    }
    let mut text = words.join(" ");
    for (from, to) in [("pub(crate) ", ""), ("pub(super) ", ""), ("pub ", ""), (", }", " }")] {
        text = text.replace(from, to);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn formats(text: &str) -> Vec<String> {
        let mut formats = Formats::default();
        formats.add(Path::new("storage/src/keys.rs"), text);
        formats.0.into_iter().collect()
    }

    #[test]
    fn order_and_tags_count_but_comments_and_layout_do_not() {
        let text = "#[derive(Deserialize)]\npub enum E {\n    /// Why.\n    A {\n        x: u8,\n    },\n    B,\n}\n\
                    #[derive(Debug)]\nstruct Other;\nconst TAG: u8 = 1;\n";
        assert_eq!(formats(text), ["storage: const TAG: u8 = 1;", "storage: enum E { A { x: u8 }, B }"]);
    }
}
