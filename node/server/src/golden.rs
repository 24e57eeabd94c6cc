//! Checks pages of the manual that are generated from the code.

use std::path::{Path, PathBuf};
use std::{env, fs};

/// The path of `docs/reference/NAME`.
pub(crate) fn page_path(name: &str) -> PathBuf {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().find(|dir| dir.join("Cargo.lock").exists());
    root.expect("the source is in its workspace").join("docs/reference").join(name)
}

/// Fails unless `docs/reference/NAME` has this text.
pub(crate) fn is_page(name: &str, generated: &str) {
    let path = page_path(name);
    if env::var_os("GOLDEN").is_some_and(|value| value == "write") {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, generated).unwrap();
    }
    let written = fs::read_to_string(&path).unwrap_or_default();
    let differs = generated.lines().zip(written.lines()).find(|(made, written)| made != written);
    assert!(generated == written, "docs/reference/{name} is outdated (`just generate` updates it): {differs:?}");
}
