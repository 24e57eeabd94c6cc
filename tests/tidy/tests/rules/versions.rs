//! All parts of a release have one version, and each way to install it has the same compiler flags.

use tidy::{files, read, workspace};

use crate::report;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Files, and the text that comes before the version in them.
const PLACES: &[(&str, &str)] = &[
    ("client/phone/Cargo.toml", "\nversion = \""),
    ("client/python/pyproject.toml", "\nversion = \""),
    ("client/python/src/campanile/device.py", "\nVERSION = \""),
    ("client/node/src/device.js", " VERSION = \""),
    ("client/kotlin/build.gradle.kts", "\nversion = \""),
    ("client/dart/pubspec.yaml", "\nversion: "),
    ("client/dart/library/pubspec.yaml", "\nversion: "),
    ("node/deploy/helm/Chart.yaml", "\nversion: "),
    ("node/deploy/helm/Chart.yaml", "\nappVersion: \""),
    ("docs/openapi.json", "\n    \"version\": \""),
];

/// In any file, a number after these is the version.
const MENTIONS: &[&str] = &[
    "example.org/campanile:",
    "\"campanile:campanile:",
    "/campanile-client-",
    "/campanile-chat-",
    "\"@campanile/client\": \"",
    "\"@campanile/server\": \"",
];

/// The numbers in `text` that follow `before`.
fn versions_after<'a>(text: &'a str, before: &'a str) -> impl Iterator<Item = &'a str> {
    let numbers =
        text.split(before).skip(1).filter_map(|rest| rest.split(|c: char| c != '.' && !c.is_ascii_digit()).next());
    numbers.map(|number| number.trim_end_matches('.')).filter(|number| !number.is_empty())
}

#[test]
fn all_packages_have_the_version_of_the_workspace() {
    let mut findings = Vec::new();
    let mut check = |path: &str, text: &str, before: &str, is_required: bool| {
        let found: Vec<&str> = versions_after(text, before).collect();
        if found.iter().any(|version| *version != VERSION) || (is_required && found.is_empty()) {
            findings.push(format!("{path}: {found:?} after {before:?}"));
        }
    };
    for (path, before) in PLACES {
        check(path, &read(path), before, true);
    }
    let paths = ["client", "docs", "node/deploy"].iter().flat_map(|dir| files(&workspace().join(dir)));
    for path in
        paths.filter(|path| [".md", ".yaml", "/package.json", "-lock.json"].iter().any(|end| path.ends_with(end)))
    {
        let text = read(&path);
        for before in MENTIONS {
            check(&path, &text, before, false);
        }
        // In a manifest or a lock file, the version is on the line after the name.
        for package in text.split("\"name\": \"@campanile/").skip(1).filter(|_| path.ends_with(".json")) {
            check(&path, package.lines().nth(1).unwrap_or_default(), "\"version\": \"", true);
        }
    }
    report(&format!("write the version {VERSION} here"), findings);
}

#[test]
fn minor_version_is_the_newest_feature_level() {
    let levels = read("chat/src/level.rs");
    let newest = versions_after(&levels, "pub const NEWEST: u16 = ").next();
    assert_eq!(Some(env!("CARGO_PKG_VERSION_MINOR")), newest, "until 1.0 the version in Cargo.toml is 0.LEVEL.PATCH");
}

/// `cargo install --git` does not read `.cargo/config.toml`.
#[test]
fn install_from_git_repeats_the_flags_of_the_checkout() {
    let config = read(".cargo/config.toml");
    let line = |start: &str| config.lines().find(|line| line.starts_with(start)).expect("the setting is there");
    let options = [
        format!("--config \"build.{}\"", line("rustflags").replace('"', "\\\"")),
        format!("--config 'env.{}'", line("AWS_LC_SYS_")),
    ];
    for path in ["docs/operate/install.md", "node/deploy/try-install.sh"] {
        let text = read(path);
        report(
            &format!("add these to {path}"),
            options.iter().filter(|option| !text.contains(*option)).cloned().collect(),
        );
    }
}
