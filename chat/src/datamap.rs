//! The data map: the personal data in every type of the replicated state. `campanile privacy datamap` prints the
//! register.

use crate::lifecycle::AtRestore;
use crate::state::record;

pub use crate::stored::{Grade, Impact, Mapped, StoredField, StoredType, Use, uses};

/// Every type of the replicated state.
pub fn state() -> impl Iterator<Item = &'static StoredType> {
    record::maps().iter().copied().flatten()
}

/// The type of the record that has this key in the state.
pub fn type_of(key: &[u8]) -> Option<&'static StoredType> {
    state().find(|stored| stored.has_key(key))
}

/// The protective acts that a restore undoes, as instructions for the operator.
pub fn to_repeat_after_restore() -> Vec<&'static str> {
    let mut all = Vec::new();
    for lifecycle in state().map(|stored| stored.lifecycle).chain([crate::lifecycle::kinds::MESSAGES]) {
        if let AtRestore::Repeat(instruction) = lifecycle.restore
            && !all.contains(&instruction)
        {
            all.push(instruction);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::{Path, PathBuf};

    use super::*;

    /// The types that a file adds to the map.
    fn written(text: &str) -> Vec<String> {
        let Some((_, rest)) = text.split_once("\nstored! {\n") else { return Vec::new() };
        let body = rest.split("\n}\n").next().unwrap_or_default();
        let names = body.lines().filter(|line| line.starts_with("    ") && line[4..].starts_with(char::is_uppercase));
        names.filter_map(|line| Some(line.trim().split_once(": ")?.0.split(' ').next()?.to_owned())).collect()
    }

    /// All files in a folder and its subfolders.
    fn files(folder: &Path) -> Vec<PathBuf> {
        let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
        paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
    }

    /// Reads the source text, so that a file whose types are stored but not listed is found.
    #[test]
    fn every_type_that_is_stored_is_in_the_register() {
        let mut stored = BTreeSet::new();
        for file in files(&PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("src")) {
            let text = fs::read_to_string(&file).unwrap();
            assert!(!text.contains("\nimpl Record for"), "{}: write stored! {{ … }}", file.display());
            stored.extend(written(&text));
        }
        let listed: BTreeSet<String> = state().map(|stored| stored.name.to_owned()).collect();
        assert!(stored.len() > 40, "types are stored in another way than this test reads");
        assert_eq!(stored, listed);
    }

    #[test]
    fn whatever_tells_of_a_person_says_whom_and_how_long() {
        for stored in state() {
            let Use { purpose, retention, subject, .. } = stored.used;
            assert!(!purpose.is_empty() && !retention.is_empty(), "{}", stored.name);
            let has_subject = !subject.is_empty() || stored.used == uses::APP;
            assert!(stored.grade() == Grade::G1 || has_subject, "{} has personal data without a subject", stored.name);
            let weighed = !stored.used.impact.harm.is_empty() || subject.is_empty() || stored.used == uses::LEDGER;
            assert!(weighed, "{} has no impact assessment", stored.name);
        }
    }
}
