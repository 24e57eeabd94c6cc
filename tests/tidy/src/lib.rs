//! Rust source as the rules see it: lines without comments and literals, which lines are test code, and functions.

#![expect(clippy::panic, reason = "a test fails by panicking")]

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use memchr::memmem;

/// One Rust file of the workspace.
pub struct Source {
    /// Relative to the workspace, with `/`.
    pub path: String,
    pub raw: Vec<String>,
    /// The same lines with comments and the content of literals blanked.
    pub code: Vec<String>,
    /// All of `code` in one piece.
    whole_code: String,
    /// Whether the line is compiled for tests only.
    pub test: Vec<bool>,
}

/// A function's name, the doc comment above it, and its lines (from 0, last one included).
pub struct Function {
    pub name: String,
    pub doc: String,
    pub first: usize,
    pub last: usize,
}

pub fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this package lies in the workspace").to_owned()
}

/// All files below `dir`, relative to the workspace and sorted, without build output and hidden directories.
pub fn files(dir: &Path) -> Vec<String> {
    let mut found = Vec::new();
    let mut waiting = vec![dir.to_owned()];
    while let Some(dir) = waiting.pop() {
        for entry in fs::read_dir(&dir).expect("a directory of the workspace can be read") {
            let path = entry.expect("a directory entry can be read").path();
            let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
            let hidden = name.starts_with('.') && name != ".ci";
            // The clients' tests replace `dist` and `types`, and may run meanwhile.
            let generated = ["target", "proptest-regressions", "node_modules", "__pycache__", "dist", "types"];
            if hidden || generated.contains(&name.as_str()) {
                continue;
            }
            if path.is_dir() {
                waiting.push(path);
            } else {
                let relative = path.strip_prefix(workspace()).expect("files lie in the workspace");
                found.push(relative.to_string_lossy().replace('\\', "/"));
            }
        }
    }
    found.sort();
    found
}

pub fn read(path: &str) -> String {
    fs::read_to_string(workspace().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Every Rust file of the workspace, read once for all rules.
pub fn sources() -> &'static [Source] {
    static SOURCES: LazyLock<Vec<Source>> = LazyLock::new(read_sources);
    &SOURCES
}

fn read_sources() -> Vec<Source> {
    let paths: Vec<String> = files(&workspace()).into_iter().filter(|path| path.ends_with(".rs")).collect();
    let mut sources: Vec<Source> = paths.iter().map(|path| Source::parse(path, &read(path))).collect();
    let test_files: BTreeSet<String> = sources.iter().flat_map(Source::test_modules).collect();
    for source in &mut sources {
        let below = |module: &String| source.path.starts_with(module.as_str());
        if source.path.starts_with("tests/") || source.path.contains("/tests/") || test_files.iter().any(below) {
            source.test.fill(true);
        }
    }
    sources
}

impl Source {
    pub fn parse(path: &str, text: &str) -> Self {
        let raw: Vec<String> = text.lines().map(str::to_owned).collect();
        let whole_code = blank(text);
        let code: Vec<String> = whole_code.lines().map(str::to_owned).collect();
        let mut test = vec![false; raw.len()];
        for first in test_attributes(&whole_code) {
            if let Some(last) = block_end(&code, first) {
                test[first..=last].fill(true);
            }
        }
        Self { path: path.to_owned(), raw, code, whole_code, test }
    }

    /// Whether `text` is anywhere in the code. That is much quicker than a look at each line.
    pub fn mentions(&self, text: &str) -> bool {
        memmem::find(self.whole_code.as_bytes(), text.as_bytes()).is_some()
    }

    /// Path prefixes of files that this one includes for tests only: `#[cfg(test)] mod x;`.
    fn test_modules(&self) -> Vec<String> {
        let (dir, name) = self.path.rsplit_once('/').unwrap_or(("", &self.path));
        let children = match name {
            "mod.rs" | "lib.rs" | "main.rs" => dir.to_owned(),
            _ => format!("{dir}/{}", name.trim_end_matches(".rs")),
        };
        let mut found = Vec::new();
        for at in test_attributes(&self.whole_code) {
            let attribute = self.raw.get(at + 1).and_then(|line| line.trim().strip_prefix("#[path = \""));
            if let Some(file) = attribute.and_then(|rest| rest.split('"').next()) {
                found.push(format!("{dir}/{file}"));
            }
            let next = self.code[at + 1..].iter().take(2).find_map(|line| line.split("mod ").nth(1));
            if let Some(module) = next.and_then(|rest| rest.trim().strip_suffix(';')) {
                found.extend([format!("{children}/{module}.rs"), format!("{children}/{module}/")]);
            }
        }
        found
    }

    pub fn functions(&self) -> Vec<Function> {
        let mut found = Vec::new();
        for (first, line) in self.code.iter().enumerate() {
            let Some(name) = function_name(line) else { continue };
            if let Some(last) = block_end(&self.code, first) {
                found.push(Function { name, doc: self.doc_above(first), first, last });
            }
        }
        found
    }

    fn doc_above(&self, line: usize) -> String {
        let above = self.raw[..line].iter().rev().map(|line| line.trim());
        above.take_while(|line| line.starts_with("///") || line.starts_with("#[")).collect::<Vec<_>>().join("\n")
    }

    /// Lines of code (from 1) for which `wanted` holds.
    pub fn lines<'a>(&'a self, wanted: impl Fn(&str, bool) -> bool + 'a) -> impl Iterator<Item = usize> + 'a {
        let lines = self.code.iter().zip(&self.test).enumerate();
        lines.filter(move |(_, (line, test))| wanted(line, **test)).map(|(at, _)| at + 1)
    }
}

/// Whether `word` stands in `line` as a word of its own that is not a part of a longer path (`a::word`, `.word`).
pub fn names(line: &str, word: &str) -> bool {
    line.match_indices(word).any(|(at, _)| {
        let before = line[..at].chars().next_back();
        let after = line[at + word.len()..].chars().next();
        let joins = |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() || c == '_');
        !joins(before) && !matches!(before, Some(':' | '.')) && !joins(after)
    })
}

/// The lines (from 0) that begin with `#[cfg(test)]`.
fn test_attributes(code: &str) -> impl Iterator<Item = usize> {
    let before = memmem::find_iter(code.as_bytes(), "#[cfg(test)]").map(|at| &code[..at]);
    let beginnings = before.filter(|before| before.is_empty() || before.trim_end_matches(' ').ends_with('\n'));
    beginnings.map(|before| memchr::memchr_iter(b'\n', before.as_bytes()).count())
}

fn function_name(line: &str) -> Option<String> {
    let (before, after) = line.split_once("fn ")?;
    let declares = before.split_whitespace().all(|word| {
        word.starts_with("pub") || matches!(word, "async" | "const" | "unsafe" | "extern" | "default" | "in" | "crate)")
    });
    let name: String = after.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
    (declares && !name.is_empty()).then_some(name)
}

/// The line where the first block that opens at or after `first` closes; none if a `;` ends the item before.
fn block_end(code: &[String], first: usize) -> Option<usize> {
    let mut braces = 0i32;
    let mut others = 0i32;
    let mut opened = false;
    for (at, line) in code.iter().enumerate().skip(first) {
        for c in line.chars() {
            match c {
                '(' | '[' => others += 1,
                ')' | ']' => others -= 1,
                '{' => (braces, opened) = (braces + 1, true),
                '}' => braces -= 1,
                ';' if !opened && others == 0 => return None,
                _ => {}
            }
            if opened && braces == 0 {
                return Some(at);
            }
        }
    }
    None
}

/// `text` with comments and the content of string and character literals replaced by spaces. It works on bytes, in plain
/// loops: each rule's process does this for the whole workspace, without optimisations.
fn blank(text: &str) -> String {
    let mut blanked = text.as_bytes().to_vec();
    let bytes = blanked.as_mut_slice();
    let mut at = 0;
    let mut end = 0;
    while at < bytes.len() {
        if at >= end && matches!(bytes[at], b'/' | b'r' | b'b' | b'"' | b'\'') {
            end = skip(text, at);
        }
        if at < end && bytes[at] != b'\n' {
            bytes[at] = b' ';
        }
        at += 1;
    }
    String::from_utf8(blanked).expect("only whole characters are replaced")
}

/// The end of the comment or literal that starts at `at`, or `at` if none does.
fn skip(text: &str, at: usize) -> usize {
    let bytes = text.as_bytes();
    let is_in_word = || text[..at].ends_with(|c: char| c.is_alphanumeric() || c == '_');
    match bytes[at..] {
        [b'/', b'/', ..] => text[at..].find('\n').map_or(text.len(), |length| at + length),
        [b'/', b'*', ..] => text[at + 2..].find("*/").map_or(text.len(), |length| at + length + 4),
        [b'r', b'"' | b'#', ..] | [b'b', b'r', ..] if !is_in_word() => raw_string(text, at).unwrap_or(at),
        [b'"', ..] | [b'\'', b'\\', ..] => quoted(bytes, at),
        // A lifetime has no second quote two characters on.
        [b'\'', ..] if text[at..].chars().nth(2) == Some('\'') => quoted(bytes, at),
        _ => at,
    }
}

fn quoted(bytes: &[u8], at: usize) -> usize {
    let mut end = at + 1;
    while end < bytes.len() && bytes[end] != bytes[at] {
        end += if bytes[end] == b'\\' { 2 } else { 1 };
    }
    (end + 1).min(bytes.len())
}

fn raw_string(text: &str, at: usize) -> Option<usize> {
    let (_, after) = text[at..].split_once('r')?;
    let hashes = after.bytes().take_while(|byte| *byte == b'#').count();
    let content = after[hashes..].strip_prefix('"')?;
    let close = format!("\"{}", &after[..hashes]);
    Some(text.len() - content.len() + content.find(&close)? + close.len())
}
