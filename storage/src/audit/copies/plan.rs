//! Decides which files a copy has. Pure.

use crate::audit::archive::{COSIGNED, KEYS, NOTES, SEGMENT, day_of};
use crate::audit::files::{HEIGHTS, hashes_name};
use crate::audit::lengths::FileLengths;
use crate::audit::{Day, LogName};

/// The first day that is kept of each log, in the order of [`LogName::ALL`].
pub type FirstDays = [Day; LogName::ALL.len()];

/// Returns the log of a file, with its day if it has one. `None` if no log has such a file.
pub(super) fn parse(path: &str) -> Option<(LogName, Option<Day>)> {
    let (log, name) = path.split_once('/')?;
    let day = [SEGMENT, NOTES, COSIGNED].into_iter().find_map(|end| day_of(name, end));
    let is_known = day.is_some() || name == KEYS || HEIGHTS.iter().any(|height| name == hashes_name(*height));
    is_known.then_some((LogName::named(log)?, day))
}

/// Returns the days on which a log has records, the oldest first.
fn days(files: &FileLengths, log: LogName) -> impl Iterator<Item = Day> {
    files.keys().filter_map(move |path| day_of(path.strip_prefix(log.as_str())?.strip_prefix('/')?, SEGMENT))
}

/// Leaves out expired days, and logs that have no other days. Checkpoints go with their days, because an original
/// rewrites those files.
pub(super) fn unexpired(mut files: FileLengths, first_days: FirstDays) -> FileLengths {
    let first = LogName::ALL.map(|log| days(&files, log).find(|day| *day >= first_days[log as usize]));
    files.retain(|path, len| {
        let Some((log, day)) = parse(path) else { return false };
        *len > 0 && first[log as usize].is_some_and(|first| day.is_none_or(|day| day >= first))
    });
    files
}

/// Returns the files of a copy that has caught up with `offered`, or `None` if that is no continuation of `kept`.
pub fn caught_up(kept: &FileLengths, offered: FileLengths, first_days: FirstDays) -> Option<FileLengths> {
    let mut files = unexpired(offered, first_days);
    let first = LogName::ALL.map(|log| days(&files, log).next());
    let newest_kept = LogName::ALL.map(|log| days(kept, log).last());
    for (path, len) in kept {
        let (log, day) = parse(path)?;
        let first = first[log as usize];
        if first.is_some_and(|first| day.is_none_or(|day| day >= first)) {
            if files.get(path)? < len {
                return None;
            }
        } else if newest_kept[log as usize] >= first {
            // The keeper's retention decides about days that the other node has removed, unless a hole would follow them.
            files.insert(path.clone(), *len);
        }
    }
    Some(unexpired(files, first_days))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn segments(days: &[(u32, u64)]) -> FileLengths {
        days.iter().map(|(day, len)| (format!("login/{}.seg", Day(*day)), *len)).collect()
    }

    #[test]
    fn a_copy_grows_and_only_its_keeper_shortens_it() {
        let kept = segments(&[(1, 50), (2, 20)]);
        let after = |offered: &[(u32, u64)], first| caught_up(&kept, segments(offered), [Day(first); 4]);
        assert_eq!(after(&[(2, 30), (3, 9)], 0), Some(segments(&[(1, 50), (2, 30), (3, 9)])));
        assert_eq!(after(&[(1, 50), (2, 30)], 2), Some(segments(&[(2, 30)])));
        assert_eq!(after(&[(5, 9)], 0), Some(segments(&[(5, 9)])), "a log has no holes");
        assert_eq!(after(&[(1, 50), (2, 19)], 0), None);
        assert_eq!(after(&[(1, 50)], 0), None);
    }

    #[test]
    fn only_files_of_logs_are_copied() {
        for path in ["signing-0.secret", "login/../witness.secret", "../login/keys", "/login/keys", "login/"] {
            assert_eq!(parse(path), None, "{path}");
        }
    }

    #[test]
    fn a_mangled_path_is_refused_or_stays_in_the_directory_of_its_log() {
        let refused = "../login/../keys";
        crate::mangled::each_text(&[&format!("login/{}.seg", Day(20_000)), "login/keys", refused], |path| {
            let Some((log, _)) = parse(path) else { return path == refused };
            assert_eq!(std::path::Path::new(path).parent(), Some(std::path::Path::new(log.as_str())));
            true
        });
    }
}
