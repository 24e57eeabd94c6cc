//! The security tables of a node: the shipped ones, or files that the operator names in `[security]`.

use std::borrow::Cow;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::data::DataError;
use crate::detect::Ruleset;
use crate::detect::unmatched::unknown_rule;
use crate::incident::duty::Situation;
use crate::incident::{Deadlines, Levels};
use crate::playbook::{Playbook, PlaybookError, Signers, shipped};

/// Files that replace the shipped tables.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TableFiles {
    pub rules: Option<PathBuf>,
    pub levels: Option<PathBuf>,
    pub deadlines: Option<PathBuf>,
    /// A directory of playbooks (`*.toml`), each signed by one of `signers`. A playbook replaces the shipped one with
    /// the same id.
    pub playbooks: Option<PathBuf>,
    /// Names, each with an Ed25519 public key: base64 of its 32 bytes.
    pub signers: Vec<(String, String)>,
}

/// Reasons why the operator's tables are rejected. The node does not start with them.
#[derive(Debug, thiserror::Error)]
pub enum TablesError {
    #[error("cannot read {}", path.display())]
    Read { path: PathBuf, source: std::io::Error },
    #[error(transparent)]
    Data(#[from] DataError),
    #[error(transparent)]
    Playbook(#[from] PlaybookError),
    #[error("the key of signer {signer:?} is not the base64 of 32 bytes")]
    Signer { signer: String },
    #[error("duplicate playbook {id:?} in {}", dir.display())]
    Twice { id: String, dir: PathBuf },
}

#[derive(Debug, Clone)]
pub struct Tables {
    pub rules: Arc<Ruleset>,
    pub levels: Levels,
    pub deadlines: Deadlines,
    pub playbooks: Vec<Playbook>,
    /// Facts about the deployment, on which duties depend.
    pub situation: Situation,
}

/// Separates the playbook's id from the number of a later run for the same incident.
const RUN_SEPARATOR: char = '#';

static PLAYBOOKS: LazyLock<Vec<Playbook>> = LazyLock::new(shipped);

impl Tables {
    pub fn shipped() -> Self {
        static RULES: LazyLock<Arc<Ruleset>> = LazyLock::new(|| Arc::new(Ruleset::shipped()));
        Self {
            rules: RULES.clone(),
            levels: Levels::shipped(),
            deadlines: Deadlines::shipped(),
            playbooks: PLAYBOOKS.clone(),
            situation: Situation::default(),
        }
    }

    pub fn open(files: &TableFiles, situation: Situation) -> Result<Self, TablesError> {
        let mut tables = Self { situation, ..Self::shipped() };
        if let Some(path) = &files.rules {
            tables.rules = Arc::new(Ruleset::parse(&path.display().to_string(), &read(path)?)?);
            for rule in &tables.rules.retired {
                tracing::warn!(event = "rule_retired", rule, file = %path.display(), "retired rule ignored: no node reports its events");
            }
        }
        if let Some(path) = &files.levels {
            tables.levels = Levels::parse(&path.display().to_string(), &read(path)?)?;
        }
        if let Some(path) = &files.deadlines {
            tables.deadlines = Deadlines::parse(&path.display().to_string(), &read(path)?)?;
        }
        if let Some(dir) = &files.playbooks {
            let own = read_playbooks(dir, &signers(&files.signers)?)?;
            tables.playbooks.retain(|shipped| own.iter().all(|playbook| playbook.id != shipped.id));
            tables.playbooks.extend(own);
        }
        for warning in tables.unmatched() {
            tracing::warn!(event = "name_unmatched", warning, "a name in the rules or playbooks matches nothing");
        }
        Ok(tables)
    }

    /// A warning for each name in the rules and playbooks that matches nothing.
    pub fn unmatched(&self) -> Vec<String> {
        let mut known = self.rules.names();
        // Some of these are raised by people, and a table of the operator may lack others.
        known.extend(PLAYBOOKS.iter().flat_map(|playbook| &playbook.triggers).map(String::as_str));
        known.extend(self.playbooks.iter().map(|playbook| playbook.id.as_str()));
        let mut warnings = self.rules.unmatched();
        for playbook in &self.playbooks {
            let place = format!("triggers of {}", playbook.id);
            warnings.extend(playbook.triggers.iter().filter_map(|name| unknown_rule(&place, name, &known)));
        }
        warnings
    }

    /// The playbook of a run. The first run for an incident has the playbook's id as its name. Later ones have a number
    /// behind it.
    pub fn playbook(&self, run: &str) -> Option<Cow<'_, Playbook>> {
        let playbook = self.playbooks.iter().find(|playbook| playbook.id == playbook_id(run))?;
        if playbook.id == run {
            return Some(Cow::Borrowed(playbook));
        }
        Some(Cow::Owned(Playbook { id: run.to_owned(), ..playbook.clone() }))
    }
}

/// The playbook's id in the name of a run.
pub(super) fn playbook_id(run: &str) -> &str {
    run.split(RUN_SEPARATOR).next().unwrap_or_default()
}

/// The name of a playbook's run for an incident. `round` is counted from 1.
pub(super) fn run_name(playbook: &str, round: usize) -> String {
    if round <= 1 { playbook.to_owned() } else { format!("{playbook}{RUN_SEPARATOR}{round}") }
}

fn read(path: &Path) -> Result<String, TablesError> {
    crate::text_files::read_text(path).map_err(|source| TablesError::Read { path: path.to_owned(), source })
}

fn signers(named: &[(String, String)]) -> Result<Signers, TablesError> {
    let key = |(signer, key): &(String, String)| {
        let bytes = STANDARD.decode(key).ok().and_then(|bytes| bytes.try_into().ok());
        Ok((signer.clone(), bytes.ok_or_else(|| TablesError::Signer { signer: signer.clone() })?))
    };
    Ok(Signers::new(named.iter().map(key).collect::<Result<Vec<_>, TablesError>>()?))
}

/// Reads all playbooks of the directory, sorted by file name.
fn read_playbooks(dir: &Path, signers: &Signers) -> Result<Vec<Playbook>, TablesError> {
    let failed = |source| TablesError::Read { path: dir.to_owned(), source };
    let entries = std::fs::read_dir(dir).map_err(failed)?.collect::<Result<Vec<_>, _>>().map_err(failed)?;
    let mut files: Vec<PathBuf> = entries.into_iter().map(|entry| entry.path()).collect();
    files.retain(|path| path.extension().is_some_and(|extension| extension == "toml"));
    files.sort();
    let mut playbooks: Vec<Playbook> = Vec::new();
    for path in files {
        let playbook = Playbook::signed(&path.display().to_string(), &read(&path)?, signers)?;
        if playbooks.iter().any(|other| other.id == playbook.id) {
            return Err(TablesError::Twice { id: playbook.id, dir: dir.to_owned() });
        }
        playbooks.push(playbook);
    }
    Ok(playbooks)
}

#[cfg(test)]
mod tests {
    use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};

    use super::*;
    use crate::detect::signal::AsnKind;
    use crate::playbook::sign::signing_input;

    const PLAYBOOK: &str = include_str!("../data/playbooks/stuffing.toml");

    /// Adds a signature in the way of a signer: as a line at the beginning of `[playbook]`.
    fn signed(text: &str, key: &Ed25519KeyPair) -> String {
        let signature = STANDARD.encode(key.sign(&signing_input(text)));
        text.replacen("[playbook]\n", &format!("[playbook]\nsignature = \"ed25519:ann:{signature}\"\n"), 1)
    }

    #[test]
    fn an_operators_playbook_takes_the_place_of_ours_if_it_is_signed() {
        let dir = tempfile::tempdir().unwrap();
        let key = Ed25519KeyPair::generate().unwrap();
        let signer = ("ann".to_owned(), STANDARD.encode(key.public_key().as_ref()));
        let files = |signers| TableFiles { playbooks: Some(dir.path().to_owned()), signers, ..TableFiles::default() };
        let open = |signers| Tables::open(&files(signers), Situation::default());
        let text = PLAYBOOK.replace("version = 5", "version = 7");
        std::fs::write(dir.path().join("ours.toml"), signed(&text, &key)).unwrap();
        std::fs::write(dir.path().join("notes.txt"), "no playbook").unwrap();
        let tables = open(vec![signer.clone()]).unwrap();
        assert_eq!((tables.playbooks.len(), tables.playbook("pb.stuffing").unwrap().version), (shipped().len(), 7));
        let again = tables.playbook(&run_name("pb.stuffing", 2)).unwrap();
        assert_eq!((again.id.as_str(), again.version), ("pb.stuffing#2", 7));
        assert!(matches!(open(Vec::new()), Err(TablesError::Playbook(_))), "unknown signer");
        assert!(matches!(open(vec![("ann".to_owned(), "c2hvcnQ=".to_owned())]), Err(TablesError::Signer { .. })));
        std::fs::write(dir.path().join("twice.toml"), signed(&text, &key)).unwrap();
        assert!(matches!(open(vec![signer]), Err(TablesError::Twice { .. })));
    }

    #[test]
    fn a_file_without_rules_adds_to_those_that_ship_and_an_empty_one_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("rules.toml");
        let open = |text: &str| {
            std::fs::write(&path, text).unwrap();
            let files = TableFiles { rules: Some(path.clone()), ..TableFiles::default() };
            Tables::open(&files, Situation::default()).map(|tables| tables.rules)
        };
        let allow = "[[allow]]\nrules=['*']\nnetworks=['198.51.100.0/24']\nowner='ops'\nreason='our office'\n";
        let network = "[[network]]\nkind='office'\nasns=[64500, 6167]\n";
        let shipped = Ruleset::shipped();
        let own = open(&format!("version = 1\n{allow}{network}")).unwrap();
        assert_eq!((own.rules.len(), own.allow.len()), (shipped.rules.len(), shipped.allow.len() + 1));
        assert_eq!((own.kind_of(64_500), own.kind_of(6_167)), (Some(AsnKind::Office), Some(AsnKind::Office)));
        assert_ne!(own.digest, shipped.digest);
        let error = open("version = 1\n").unwrap_err().to_string();
        assert!(error.contains("the table has no rules"), "{error}");
    }

    #[test]
    fn a_table_that_names_retired_rules_loads_without_them() {
        let retired = "[[rule]]\nid='D03.ticket'\ntitle='t'\ncategory='VO'\nlevel='III'\nconfidence=0.9\non=['staff_read']\n\
                       where=['not ticketed']\ngroup_by=['staff']\nwindow='1h'\n[[rule.test]]\ntype='event_count'\nat_least=1\n";
        let allow = "[[allow]]\nrules=['K01', 'A03']\nowner='ops'\nreason='ours'\n";
        let own = Ruleset::parse("own", &format!("{}{retired}{allow}", crate::detect::file::SHIPPED)).unwrap();
        assert_eq!(own.rules, Ruleset::shipped().rules);
        assert_eq!(Vec::from_iter(own.retired), ["D03.ticket", "K01"]);
    }

    #[test]
    fn a_slip_is_told_with_its_line_and_the_key_that_was_meant() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("rules.toml");
        let text = crate::detect::file::SHIPPED.replacen("\ngroup_by", "\ngrup_by", 1);
        std::fs::write(&path, text).unwrap();
        let files = TableFiles { rules: Some(path), ..TableFiles::default() };
        let error = Tables::open(&files, Situation::default()).unwrap_err().to_string();
        assert!(error.contains("rules.toml:") && error.contains("did you mean `group_by`?"), "{error}");
        let files = TableFiles { levels: Some(dir.path().join("none.toml")), ..TableFiles::default() };
        assert!(matches!(Tables::open(&files, Situation::default()), Err(TablesError::Read { .. })));
    }

    #[test]
    fn a_trigger_that_is_no_rule_is_named() {
        let mut tables = Tables::shipped();
        assert_eq!(tables.unmatched(), [""; 0]);
        tables.playbooks[0].triggers.push("A01.brust".to_owned());
        let id = &tables.playbooks[0].id;
        let expected = format!("triggers of {id}: there is no rule \"A01.brust\"; did you mean `A01.burst`?");
        assert_eq!(tables.unmatched(), [expected]);
    }
}
