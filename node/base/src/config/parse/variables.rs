//! The names of environment variables that set keys, and those that only look like them.

use security::data::nearest::nearest;

use crate::config::DEFAULT;

/// The variable of each key in the printed default, also of those that it shows in a comment. Keys of inner tables have
/// no variable.
pub(super) fn all() -> Vec<String> {
    let is_name = |name: &&str| name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'));
    let mut section = None;
    let mut names = Vec::new();
    for line in DEFAULT.lines().map(|line| line.trim_start_matches("# ")) {
        if let Some(name) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            section = Some(name).filter(is_name);
        } else if let (Some(section), Some(key)) = (section, line.split_once(" = ").map(|(key, _)| key).filter(is_name))
        {
            names.push(format!("CAMPANILE_{section}__{key}").to_ascii_uppercase());
        }
    }
    names
}

/// The variable that was probably meant by `name`. Switches of the program, such as `CAMPANILE_CONFIG`, are near to none.
pub(super) fn meant(name: &str) -> Option<String> {
    let upper = name.to_ascii_uppercase();
    let (prefix, rest) = upper.split_once('_')?;
    nearest(prefix, &["CAMPANILE"])?;
    // Kubernetes sets these for each service whose name begins with "campanile".
    if rest.split('_').any(|word| word == "PORT") || rest.ends_with("SERVICE_HOST") {
        return None;
    }
    let all = all();
    let paths: Vec<&str> = all.iter().filter_map(|known| known.strip_prefix("CAMPANILE_")).collect();
    // Many Rust programs take their filter from a variable of this name.
    let rest = if rest == "LOG" { "LOG_LEVEL" } else { rest };
    let path = nearest(rest, &paths)?;
    // The name of a section alone does not make two keys similar.
    let (section, key) = path.split_once("__")?;
    if let Some(given) = rest.strip_prefix(section) {
        nearest(given.trim_start_matches('_'), &[key])?;
    }
    Some(format!("CAMPANILE_{path}")).filter(|meant| meant != name)
}
