//! Real text for messages.

use std::path::{Path, PathBuf};

use anyhow::Result;
use bench::logs::{ChannelLog, parse_log};
use chat::text::check_message;

use crate::is_journey;

/// The logs of a public channel: an excerpt, or in a journey the directory that `CHANNEL_LOGS` names. At most `files` are listed.
pub fn channel_files(files: usize) -> Vec<PathBuf> {
    let named = std::env::var_os("CHANNEL_LOGS").filter(|_| is_journey());
    let dir = named.map_or_else(|| Path::new(env!("CARGO_MANIFEST_DIR")).join("../bench/tests/data"), PathBuf::from);
    files_of(&dir, "txt").into_iter().take(files).collect()
}

pub fn channel_logs(files: usize) -> Result<Vec<ChannelLog>> {
    channel_files(files).iter().map(|path| Ok(parse_log(&path.to_string_lossy(), &std::fs::read(path)?))).collect()
}

/// What people said in these logs.
pub fn of_a_channel(files: usize) -> Result<Vec<String>> {
    let messages = channel_logs(files)?.into_iter().flat_map(|log| log.messages);
    Ok(messages.map(|said| said.text).filter(|text| check_message(text).is_ok()).collect())
}

/// The messages of this machine's programs in a language, such as `zh_CN`. There may be none.
pub fn of_programs(language: &str) -> Result<Vec<String>> {
    let mut lines = Vec::new();
    for path in files_of(&Path::new("/usr/share/locale").join(language).join("LC_MESSAGES"), "mo") {
        lines.extend(translations(&std::fs::read(path)?).unwrap_or_default());
    }
    lines.retain(|text| !text.is_ascii() && (30..300).contains(&text.len()) && check_message(text).is_ok());
    Ok(lines)
}

/// Reads a gettext catalog: its header has the number of texts, and the place of a table with their lengths and places.
fn translations(catalog: &[u8]) -> Option<Vec<String>> {
    let number = |at: usize| Some(u32::from_le_bytes(*catalog.get(at..)?.first_chunk()?) as usize);
    let table = number(16).filter(|_| number(0) == Some(0x9504_12de))?;
    let text = |index: usize| {
        let bytes = catalog.get(number(table + 8 * index + 4)?..)?.get(..number(table + 8 * index)?)?;
        String::from_utf8(bytes.to_vec()).ok()
    };
    Some((0..number(8)?).filter_map(text).collect())
}

fn files_of(dir: &Path, extension: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    paths.retain(|path| path.extension().is_some_and(|found| found == extension));
    paths.sort();
    paths
}
