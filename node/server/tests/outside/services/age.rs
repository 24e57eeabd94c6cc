//! Sealed evidence is opened with the tool that recipients use.

use std::io::Write;
use std::process::Command;

use security::evidence::age::{AgeRecipient, AgeSealer};

/// The size of a chunk in the format of age.
const CHUNK: usize = 64 * 1024;

#[test]
fn each_recipient_opens_it_and_no_other_key() {
    let dir = tempfile::tempdir().unwrap();
    let made = |name: &str| {
        let path = dir.path().join(name);
        let made = Command::new("age-keygen").arg("-o").arg(&path).output().expect("age is installed");
        let text = String::from_utf8(made.stderr).unwrap();
        (path, text.trim().rsplit(' ').next().unwrap().parse::<AgeRecipient>().unwrap())
    };
    let [(ann, to_ann), (ben, to_ben), (eve, _)] = ["ann", "ben", "eve"].map(made);
    for length in [0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 3 * CHUNK + 7] {
        let plain: Vec<u8> = (0..length).map(|n| (n / 251) as u8).collect();
        let mut sealer = AgeSealer::new(Vec::new(), &[to_ann.clone(), to_ben.clone()]).unwrap();
        plain.chunks(10_000).for_each(|piece| sealer.write_all(piece).unwrap());
        let file = dir.path().join("sealed");
        std::fs::write(&file, sealer.finish().unwrap()).unwrap();
        let open = |key| Command::new("age").arg("-d").arg("-i").arg(key).arg(&file).output().unwrap();
        for key in [&ann, &ben] {
            let opened = open(key);
            assert!(opened.status.success(), "{length}: {}", String::from_utf8_lossy(&opened.stderr));
            assert!(opened.stdout == plain, "{length} bytes");
        }
        assert!(!open(&eve).status.success());
    }
}
