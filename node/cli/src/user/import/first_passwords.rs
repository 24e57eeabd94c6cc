//! First passwords of imported users, in a file to hand out. They are in the file before the accounts have them, so that
//! none is lost if the import is interrupted.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use chat::ids::UserId;
use csv::{ReaderBuilder, WriterBuilder};
use node_auth::generate_password;
use zeroize::Zeroizing;

use super::core::Person;
use crate::shared::files::read_secret;
use crate::{Code, CommandFailure, Exit};

const TITLES: [&str; 4] = ["user", "name", "mail address", "password"];
/// Spreadsheets recognise Unicode by it.
const MARK: char = '\u{feff}';
#[derive(Debug)]
pub(super) struct PasswordFile {
    path: PathBuf,
    separator: char,
    /// Name, mail address and password of each user.
    users: BTreeMap<String, [Zeroizing<String>; 3]>,
}

impl PasswordFile {
    /// Opens a file that an earlier import has written, or begins a new one. Its cells are separated as in the list, so that
    /// the same spreadsheet program opens it.
    pub(super) fn open(path: &Path, separator: char) -> Result<Self, CommandFailure> {
        if !path.exists() {
            return Ok(Self { path: path.to_owned(), separator, users: BTreeMap::new() });
        }
        let text = read_secret(path)?;
        Self::parse(path, &text).ok_or_else(|| {
            let message = format!("{} exists, and is not a file of first passwords", path.display());
            CommandFailure::new(Code::Argument, Exit::Usage, message).next("name another file with --passwords")
        })
    }

    fn parse(path: &Path, text: &str) -> Option<Self> {
        let text = text.trim_start_matches(MARK);
        let separator = text.strip_prefix(TITLES[0])?.chars().next()?;
        let mut reader = ReaderBuilder::new().delimiter(u8::try_from(separator).ok()?).from_reader(text.as_bytes());
        if reader.headers().ok()?.iter().ne(TITLES) {
            return None;
        }
        let mut users = BTreeMap::new();
        for record in reader.records() {
            let record = record.ok()?;
            let cell = |column: usize| Zeroizing::new(unguarded(record.get(column).unwrap_or_default()).to_owned());
            users.insert(cell(0).to_string(), [cell(1), cell(2), cell(3)]);
        }
        Some(Self { path: path.to_owned(), separator, users })
    }

    /// The person's password in the file. If there is none, a new one is added.
    pub(super) fn password(&mut self, person: &Person) -> Result<Zeroizing<String>, getrandom::Error> {
        if let Some([.., password]) = self.users.get(person.user.as_str()) {
            return Ok(password.clone());
        }
        let password = generate_password()?;
        let text = |text: Option<&String>| Zeroizing::new(text.cloned().unwrap_or_default());
        let row = [text(person.name.as_ref()), text(person.mail_address.as_ref()), password.clone()];
        self.users.insert(person.user.to_string(), row);
        Ok(password)
    }

    /// Removes the password of a user who did not get it.
    pub(super) fn remove(&mut self, user: &UserId) {
        self.users.remove(user.as_str());
    }

    /// Replaces the file atomically. Only its owner can read it.
    pub(super) fn save(&self) -> Result<(), CommandFailure> {
        self.write().map_err(|error| {
            let message = format!("cannot write {}", self.path.display());
            CommandFailure::new(Code::File, Exit::Failed, message).because(&error)
        })
    }

    fn write(&self) -> io::Result<()> {
        let directory = self.path.parent().filter(|parent| !parent.as_os_str().is_empty());
        let mut file = tempfile::NamedTempFile::new_in(directory.unwrap_or(Path::new(".")))?;
        self.write_to(&mut file)?;
        file.as_file().sync_all()?;
        file.persist(&self.path).map(drop).map_err(|error| error.error)
    }

    fn write_to(&self, file: &mut dyn Write) -> io::Result<()> {
        write!(file, "{MARK}")?;
        let delimiter = u8::try_from(self.separator).unwrap_or(b',');
        let mut writer = WriterBuilder::new().delimiter(delimiter).from_writer(file);
        writer.write_record(TITLES)?;
        for (user, [name, mail_address, password]) in &self.users {
            let cells = [user, &**name, &**mail_address, &**password].map(|cell| guarded(cell));
            writer.write_record(cells.iter().map(|cell| cell.as_bytes()))?;
        }
        writer.flush()
    }
}

/// Spreadsheets run a text that begins like a formula, unless an apostrophe comes first.
fn is_formula(cell: &str) -> bool {
    cell.trim_start_matches('\'').starts_with(['=', '+', '-', '@', '\t', '\r'])
}

fn guarded(cell: &str) -> Zeroizing<String> {
    Zeroizing::new(format!("{}{cell}", if is_formula(cell) { "'" } else { "" }))
}

fn unguarded(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|rest| is_formula(rest)).unwrap_or(cell)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::super::core::IdSource;
    use super::*;

    fn person(user: &str) -> Person {
        let user = UserId::new(user).unwrap();
        let name = Some("Schmidt; Anna".to_owned());
        Person { row: 2, user, id_from: IdSource::List, name, mail_address: None, password: None }
    }

    #[test]
    fn the_file_keeps_its_passwords_and_is_private() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("passwords.csv");
        let mut file = PasswordFile::open(&path, ';').unwrap();
        let anna = file.password(&person("anna")).unwrap();
        let bob = file.password(&person("bob")).unwrap();
        file.save().unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);

        let mut again = PasswordFile::open(&path, ',').unwrap();
        assert_eq!((again.separator, again.password(&person("anna")).unwrap()), (';', anna));
        again.remove(&person("anna").user);
        again.save().unwrap();
        let text = std::fs::read_to_string(&path).unwrap();
        assert_eq!(text, format!("{MARK}user;name;mail address;password\nbob;\"Schmidt; Anna\";;{}\n", *bob));
    }

    #[test]
    fn no_cell_is_a_formula() {
        let mut file = PasswordFile::parse(Path::new("a"), "user,name,mail address,password\n").unwrap();
        let (name, mail_address) = (Some("+1".to_owned()), Some("=2+2@example.org".to_owned()));
        let password = file.password(&Person { name, mail_address, ..person("-3-3") }).unwrap();
        let mut written = Vec::new();
        file.write_to(&mut written).unwrap();
        let text = String::from_utf8(written).unwrap();
        assert!(text.contains("\n'-3-3,'+1,'=2+2@example.org,"), "{text}");
        assert_eq!(PasswordFile::parse(&file.path, &text).unwrap().password(&person("-3-3")).unwrap(), password);
    }

    #[test]
    fn another_file_is_not_replaced() {
        assert!(PasswordFile::parse(Path::new("a"), "user,name,mail address,password,phone\n").is_none());
        assert!(PasswordFile::parse(Path::new("a"), "name\nAnna\n").is_none());
    }

    #[test]
    fn a_mangled_file_is_refused_or_keeps_its_passwords_when_it_is_written() {
        crate::mangled::each_text(
            &["user;name;mail address;password\nbob;\"Lee; Bo\";b@a.example;one\ncy;;;two\n"],
            |text| {
                let Some(file) = PasswordFile::parse(Path::new("a"), text) else { return false };
                let mut written = Vec::new();
                file.write_to(&mut written).unwrap();
                assert_eq!(
                    PasswordFile::parse(&file.path, str::from_utf8(&written).unwrap()).unwrap().users,
                    file.users
                );
                true
            },
        );
    }
}
