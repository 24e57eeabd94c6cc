//! Finds calls in the source of a running node. The command line is left out: it acts with the rights of its operator.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// The crates, with the prefix that their files have in the tables.
const CRATES: [(&str, &str); 8] = [
    ("src", ""),
    ("../base/src", ""),
    ("../auth/src", "auth/"),
    ("../interchange/src", "interchange/"),
    ("../control/src", "control/"),
    ("../security/src", "security/"),
    ("../../cluster/src", "cluster/"),
    ("../../storage/src", "storage/"),
];

/// The code of every file, by its name in the tables.
pub(super) fn code() -> BTreeMap<String, String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut waiting: Vec<_> = CRATES.iter().map(|(dir, prefix)| (root.join(dir), (*prefix).to_owned())).collect();
    let mut files = BTreeMap::new();
    while let Some((dir, prefix)) = waiting.pop() {
        for entry in fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            let name = format!("{prefix}{}", path.file_name().unwrap().to_string_lossy());
            if name.contains("tests") || name == "golden.rs" {
                continue;
            }
            if path.is_dir() {
                waiting.push((path, format!("{name}/")));
            } else if name.ends_with(".rs") {
                files.insert(name, without_tests(&fs::read_to_string(path).unwrap()));
            }
        }
    }
    files
}

/// Removes tests and comments, and joins the lines of a chain of calls.
fn without_tests(text: &str) -> String {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let lines: Vec<&str> = code.lines().map(str::trim).filter(|line| !line.starts_with("//")).collect();
    lines.join("\n").replace("\n.", ".")
}

/// How often the code makes one of the calls. A call that begins with a type does not match the end of a longer name.
pub(super) fn count(code: &str, calls: &[&str]) -> usize {
    let times = |call: &&str| {
        let is_type = call.starts_with(char::is_uppercase);
        code.match_indices(*call).filter(|(at, _)| !is_type || !code[..*at].ends_with(char::is_alphanumeric)).count()
    };
    calls.iter().map(times).sum()
}

#[test]
fn calls_are_found_across_lines_and_not_in_comments_or_tests() {
    let text = "// File::open(a)\nself.outbound\n    .post(b);\nAppendFile::open(c);\nfs::File::open(d);\n\
                #[cfg(test)]\nmod tests {\n    File::open(e);\n}\n";
    let code = without_tests(text);
    assert_eq!((count(&code, &["outbound.post("]), count(&code, &["File::open("])), (1, 1));
}
