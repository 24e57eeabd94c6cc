//! What the programs print for `--version`.

use std::sync::LazyLock;

/// The version, followed by the commit if the build had `CAMPANILE_COMMIT`. Scripts read the first word.
pub fn with_commit() -> &'static str {
    const VERSION: &str = env!("CARGO_PKG_VERSION");
    static TEXT: LazyLock<String> = LazyLock::new(|| match option_env!("CAMPANILE_COMMIT") {
        None | Some("") => VERSION.to_owned(),
        Some(commit) => format!("{VERSION} ({commit})"),
    });
    &TEXT
}
