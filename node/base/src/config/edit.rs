//! Changes single values in the text of a configuration. Comments, order and everything else stay as the operator wrote
//! them.

use std::ops::Range;

use toml::Value;
use toml::de::{DeTable, DeValue, Error};

/// The text of a configuration that is being changed.
pub struct ConfigText(String);

impl ConfigText {
    pub fn new(text: String) -> Self {
        Self(super::without_overridden(&text))
    }

    pub fn into_text(self) -> String {
        self.0
    }

    /// Replaces a value that is there. The parts of `path` are names of tables and keys, and numbers of list entries
    /// from 0. Returns false if there is none.
    pub fn replace(&mut self, path: &[&str], value: impl Into<Value>) -> Result<bool, Error> {
        let document = DeTable::parse(&self.0)?.into_inner();
        let Some(span) = span(&document, path) else { return Ok(false) };
        self.0.replace_range(span, &value.into().to_string());
        Ok(true)
    }

    /// Sets a key of a section. A missing one is added.
    pub fn set(&mut self, section: &str, key: &str, value: impl Into<Value>) -> Result<(), Error> {
        let value = value.into();
        if self.replace(&[section, key], value.clone())? {
            return Ok(());
        }
        let document = DeTable::parse(&self.0)?.into_inner();
        let header = document.get_key_value(section).map(|(name, _)| name.span().end);
        let line = format!("{key} = {value}\n");
        match header {
            Some(end) => {
                let next = self.0[end..].find('\n').map(|length| end + length + 1);
                match next {
                    Some(next) => self.0.insert_str(next, &line),
                    None => self.0 += &format!("\n{line}"),
                }
            }
            None => self.0 += &format!("\n[{section}]\n{line}"),
        }
        Ok(())
    }
}

/// The place of a value in the text.
fn span(document: &DeTable<'_>, path: &[&str]) -> Option<Range<usize>> {
    let (first, inner) = path.split_first()?;
    let mut value = document.get(*first)?;
    for part in inner {
        value = match value.get_ref() {
            DeValue::Table(table) => table.get(*part)?,
            DeValue::Array(list) => list.get(part.parse::<usize>().ok()?)?,
            _ => return None,
        };
    }
    Some(value.span())
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"# Ours.
[cluster]
members = [
    { id = 1, peer = "127.0.0.1:7412" }, # here
]

[client] # for apps
listen = '127.0.0.1:7411'

[peer]
"#;

    #[test]
    fn one_value_changes_and_the_rest_stays_as_it_was_written() {
        let mut text = ConfigText::new(TEXT.to_owned());
        assert!(text.replace(&["cluster", "members", "0", "peer"], "10.0.0.1:7412").unwrap());
        assert!(!text.replace(&["cluster", "members", "1", "peer"], "10.0.0.1:7412").unwrap());
        text.set("client", "listen", "10.0.0.1:7411").unwrap();
        text.set("peer", "listen", "10.0.0.1:7412").unwrap();
        text.set("admin", "listen", "10.0.0.1:7413").unwrap();
        let expected = TEXT.replace("'127.0.0.1:7411'", "\"127.0.0.1:7411\"").replace("127.0.0.1", "10.0.0.1")
            + "listen = \"10.0.0.1:7412\"\n\n[admin]\nlisten = \"10.0.0.1:7413\"\n";
        assert_eq!(text.into_text(), expected);
        assert!(ConfigText::new("[".to_owned()).set("a", "b", "c").is_err());
    }
}
