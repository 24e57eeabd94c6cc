//! The simulation finds bugs that few of its stories reach. Most changes of the code change the stories, and a new search
//! takes a quarter of an hour.

use simulation::{Bug, ClusterKind, Options, simulate};

/// Number of seeds within which each bug is found.
const RARE_SEEDS: u64 = 400;

#[test]
fn planted_mistakes_with_files_are_found() {
    // Few simulations have nodes that leave at the right moment for these bugs. So each search begins at a seed that found
    // its bug. Later changes may need another seed: the next ones are tried, too.
    for (bug, first) in [(Bug::FilesLeftBehind, 168), (Bug::FileNamesDropped, 26), (Bug::FileNamedOnce, 22)] {
        let options = Options { kind: ClusterKind::Sharded, planted: Some(bug), ..Options::default() };
        let found = (first..first + RARE_SEEDS).find(|seed| simulate(*seed, options).broken.total() > 0);
        println!("{bug:?}: seed {found:?}");
        assert!(found.is_some(), "{bug:?} is not found in {RARE_SEEDS} stories");
    }
}
