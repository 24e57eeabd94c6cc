//! The names of environment variables that set keys, and those that only look like them.

use security::data::nearest::nearest;

use crate::config::all_settings;

/// The variable of each key in the printed default, also of those that it shows in a comment. Keys of inner tables have
/// no variable.
pub(super) fn all() -> Vec<String> {
    let keys = all_settings().into_iter().map(|(key, _)| key);
    let of_sections = keys.filter(|key| key.matches('.').count() == 1 && !key.starts_with("apps."));
    of_sections.map(|key| format!("CAMPANILE_{}", key.replace('.', "__")).to_ascii_uppercase()).collect()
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
