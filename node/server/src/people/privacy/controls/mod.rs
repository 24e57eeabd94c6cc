//! Controls of standards, with this service's measures and the operator's duties: `campanile policy evidence`.

use std::collections::BTreeMap;

use node_control::claims::ClaimVerdict;
use security::data;
use serde::Deserialize;

use crate::people::html::{escaped, head};

/// Stands for all promises.
const ALL: &str = "claims";

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Standard {
    #[expect(dead_code, reason = "documents the file's version")]
    version: u32,
    pub name: String,
    /// The number and the subject of each control, this service's measures, the proofs, and the operator's duties.
    control: Vec<[String; 5]>,
}

/// Returns the standards that ship with the service, with their file names in the evidence pack.
pub fn shipped() -> [(&'static str, Standard); 2] {
    let read = |file: &str, text| data::read(file, text).expect("the shipped tables are tested");
    [
        ("iso27001", read("iso27001.toml", include_str!("iso27001.toml"))),
        ("mlps3", read("mlps3.toml", include_str!("mlps3.toml"))),
    ]
}

/// Contents of an evidence pack: each promise, with the verdict of all nodes together, and the names of the files.
pub struct EvidencePack {
    /// `None` if no node has seen yet whether it is kept.
    pub promises: BTreeMap<String, Option<bool>>,
    /// Names without their extensions.
    pub(crate) files: Vec<String>,
}

impl EvidencePack {
    pub fn new<'v>(verdicts: impl IntoIterator<Item = &'v ClaimVerdict>, files: Vec<String>) -> Self {
        let mut promises = BTreeMap::new();
        for verdict in verdicts {
            let together = promises.entry(verdict.claim.clone()).or_insert(None);
            *together = match (*together, verdict.holds) {
                (Some(false), _) | (_, Some(false)) => Some(false),
                (seen, holds) => seen.or(holds),
            };
        }
        Self { promises, files }
    }

    /// Returns the state of a promise, or a link to a file.
    fn proof(&self, word: &str) -> String {
        let state = |holds: Option<bool>| match holds {
            Some(true) => "holds",
            Some(false) => "<b class=\"false\">FALSE</b>",
            None => "nothing to see yet",
        };
        match (word, self.promises.get(word)) {
            (ALL, _) => {
                let broken = self.promises.values().any(|holds| *holds == Some(false));
                format!("<a href=\"proof/claims.json\">every promise</a>: {}", state(Some(!broken)))
            }
            (_, Some(holds)) => format!("<a href=\"proof/claims.json\">{word}</a>: {}", state(*holds)),
            _ if self.files.iter().any(|file| file == word) => format!("<a href=\"proof/{word}.json\">{word}</a>"),
            _ => format!("{word}: not available with your role"),
        }
    }
}

impl Standard {
    pub fn page(&self, pack: &EvidencePack) -> String {
        let mut page = head(&self.name);
        page +=
            &format!("<body class=\"wide\"><p><a href=\"index.html\">The pack</a>\n<h1>{}</h1>\n", escaped(&self.name));
        page += "<table><tr><th>Control<th>What this service does<th>Shown by<th>The operator adds\n";
        for [id, about, does, proofs, adds] in &self.control {
            let does = if does.is_empty() { "Nothing: software cannot do this" } else { does };
            let proofs: Vec<String> = proofs.split_whitespace().map(|word| pack.proof(word)).collect();
            let about = escaped(about);
            let does = escaped(does);
            let adds = escaped(adds);
            page += &format!("<tr><td><b>{id}</b> {about}<td>{does}<td>{}<td>{adds}\n", proofs.join("<br>"));
        }
        page + "</table>\n"
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// The names that `campanile policy evidence` uses.
    const FILES: [&str; 9] =
        ["apps", "checkpoints", "datamap", "incidents", "keys", "playbooks", "rules", "staff", "status"];

    #[test]
    fn every_control_says_who_does_what_and_is_shown_by_something_that_there_is() {
        for (file, standard) in shipped() {
            let ids: BTreeSet<&String> = standard.control.iter().map(|[id, ..]| id).collect();
            assert_eq!(ids.len(), standard.control.len(), "{file}");
            for [id, about, does, proofs, adds] in &standard.control {
                assert!(!about.is_empty() && !adds.is_empty(), "{file} {id}");
                assert!(!does.is_empty() || proofs.is_empty(), "{file} {id}: a control without a measure has no proof");
                for word in proofs.split_whitespace() {
                    let known = word == ALL
                        || FILES.contains(&word)
                        || node_control::claims::shipped().iter().any(|it| it.id == word);
                    assert!(known, "{file} {id}: {word}");
                }
            }
        }
        // The numbers of controls in the texts of the standards.
        assert_eq!(shipped().map(|(_, standard)| standard.control.len()), [93, 71]);
    }

    #[test]
    fn a_promise_that_one_node_breaks_is_seen_at_its_controls() {
        let verdict = |claim: &str, holds| ClaimVerdict {
            claim: claim.to_owned(),
            promise: String::new(),
            holds: Some(holds),
            evidence: String::new(),
            at_ms: 0,
        };
        let verdicts = [verdict("tls", true), verdict("tls", false), verdict("rights", true)];
        let shown = EvidencePack::new(&verdicts, vec!["staff".to_owned()]);
        assert!(shown.proof("tls").contains("FALSE") && shown.proof(ALL).contains("FALSE"));
        assert!(shown.proof("rights").ends_with("holds") && shown.proof("staff").contains("proof/staff.json"));
        assert!(shown.proof("rules").contains("not available"));
        let unseen = ClaimVerdict { holds: None, ..verdict("consent", true) };
        assert!(EvidencePack::new([&unseen], Vec::new()).proof("consent").ends_with("nothing to see yet"));
        let seen = [unseen, verdict("consent", true)];
        assert!(EvidencePack::new(&seen, Vec::new()).proof("consent").ends_with("holds"), "one node has seen it");
    }
}
