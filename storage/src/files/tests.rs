use chat::ids::{AppId, ClientMsgId, ConversationId, UserId};

use super::*;

const PART: usize = FILE_PART_BYTES;

fn facts(size: usize) -> FileFacts {
    FileFacts {
        app: AppId::new("main").unwrap(),
        owner: UserId::new("alice").unwrap(),
        size: size as u64,
        made_ms: 7,
        is_whole: false,
        in_bucket: false,
        named_by: Vec::new(),
    }
}

fn store(dir: &Path) -> FileStore {
    FileStore::open(dir, &ClusterKey::from_bytes([3; 32])).unwrap()
}

#[test]
fn a_file_comes_in_parts_and_goes_on_after_a_cut() {
    let dir = tempfile::tempdir().unwrap();
    let files = store(dir.path());
    let file = Uuid::from_u128(5);
    let sealer = FileSealer::new(file, &FileSealer::random_key());
    let content: Vec<u8> = (0..PART * 2 + 100).map(|n| (n / 3) as u8).collect();
    let put = |at: usize, to: usize| {
        let part = sealer.seal((at / PART) as u64, &content[at..to]);
        files.put(file, at as u64, &part, PartFor::Growth).unwrap()
    };
    assert_eq!((put(0, 10), files.length(file).unwrap()), (PartWritten::Gone, None));
    files.begin(file, &facts(content.len())).unwrap();
    assert_eq!(put(0, 10), PartWritten::Until(10));
    // The sender continues with the rest of the part.
    assert_eq!(put(0, PART), PartWritten::Until(PART as u64));
    assert_eq!(put(0, 10), PartWritten::Elsewhere(PART as u64), "one that is late takes nothing away");
    assert_eq!(put(2 * PART, 2 * PART + 1), PartWritten::Elsewhere(PART as u64), "nothing may be missing");
    assert!(!files.finish(file).unwrap());
    assert_eq!(
        (put(PART, 2 * PART), put(2 * PART, content.len())),
        (PartWritten::Until(2 * PART as u64), PartWritten::Until(content.len() as u64))
    );
    assert!(files.finish(file).unwrap() && files.facts(file).unwrap().unwrap().is_whole);

    let again = store(dir.path());
    let read = (0..3).flat_map(|number| sealer.open(number, &again.part(file, number).unwrap().unwrap()).unwrap());
    assert!(read.eq(content.iter().copied()) && again.part(file, 3).unwrap().is_none());
    assert_eq!(fs::metadata(again.parts_path(file)).unwrap().len(), sealed_bytes(content.len() as u64));
    assert!(sealer.open(1, &again.part(file, 0).unwrap().unwrap()).is_err(), "a part has its place");
    let other = FileSealer::new(file, &FileSealer::random_key());
    assert!(other.open(0, &again.part(file, 0).unwrap().unwrap()).is_err());

    assert_eq!((0..=255).flat_map(|batch| again.batch(batch).unwrap()).collect::<Vec<_>>(), [file]);
    again.remove(file).unwrap();
    again.remove(file).unwrap();
    assert_eq!((again.facts(file).unwrap(), again.length(file).unwrap()), (None, None));
}

#[test]
fn a_damaged_part_is_none_and_others_stay() {
    let dir = tempfile::tempdir().unwrap();
    let files = store(dir.path());
    let file = Uuid::from_u128(6);
    let sealer = FileSealer::new(file, &[1; 32]);
    files.begin(file, &facts(PART + 1)).unwrap();
    for at in [0, PART] {
        let plain = vec![1; if at == 0 { PART } else { 1 }];
        files.put(file, at as u64, &sealer.seal((at / PART) as u64, &plain), PartFor::Growth).unwrap();
    }
    let disk = OpenOptions::new().write(true).open(files.parts_path(file)).unwrap();
    // A single byte of the ciphertext may have the new value already.
    disk.write_all_at(&[0; 16], 1_000).unwrap();
    assert_eq!(files.part(file, 0).unwrap(), None);
    assert_eq!(sealer.open(1, &files.part(file, 1).unwrap().unwrap()).unwrap(), [1]);
    // The part from another node replaces the damaged one.
    let whole = sealer.seal(0, &vec![1; PART]);
    let length = PART as u64 + 1;
    assert_eq!(files.put(file, 0, &whole, PartFor::Repair).unwrap(), PartWritten::Until(length));
    assert_eq!((files.part(file, 0).unwrap(), files.length(file).unwrap()), (Some(whole.clone()), Some(length)));
    assert_eq!(files.put(file, 0, &whole, PartFor::Cut).unwrap(), PartWritten::Until(PART as u64));
}

#[test]
fn what_is_known_of_a_file_is_legible_to_the_cluster_alone() {
    let dir = tempfile::tempdir().unwrap();
    let files = store(dir.path());
    let file = Uuid::from_u128(7);
    files.begin(file, &facts(0)).unwrap();
    let alice = UserId::new("alice").unwrap();
    let bob = UserId::new("bob").unwrap();
    let conversation = ConversationId::private(alice.clone(), bob);
    let named = NamedBy { conversation, author: alice, message: ClientMsgId(Uuid::from_u128(8)), at_ms: 9 };
    let entry = files.add_names(file, std::slice::from_ref(&named)).unwrap().unwrap();
    assert_eq!(entry.names, files.digest(std::slice::from_ref(&named)));
    assert_eq!(files.facts(file).unwrap().unwrap().named_by, [named]);
    let sealed = fs::read(files.path(file, "about")).unwrap();
    assert!(memchr_none(&sealed, b"alice") && memchr_none(&sealed, b"main"));
    let strangers = FileStore::open(dir.path(), &ClusterKey::from_bytes([4; 32])).unwrap();
    assert!(strangers.facts(file).is_err());
}

fn memchr_none(bytes: &[u8], word: &[u8]) -> bool {
    !bytes.windows(word.len()).any(|window| window == word)
}

#[test]
fn small_files_are_copied_together_with_their_names() {
    let dirs = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    let [from, to] = [store(dirs[0].path()), store(dirs[1].path())];
    let name = |message| NamedBy {
        conversation: ConversationId::private(UserId::new("alice").unwrap(), UserId::new("bob").unwrap()),
        author: UserId::new("alice").unwrap(),
        message: ClientMsgId(Uuid::from_u128(message)),
        at_ms: 7,
    };
    let file = |number: u128| Uuid::from_u128(number << 8);
    for (number, size) in (1..).zip([0, 100, PART, PART + 1]) {
        let sealer = FileSealer::new(file(number), &FileSealer::random_key());
        from.begin(file(number), &FileFacts { named_by: vec![name(number)], ..facts(size) }).unwrap();
        for at in (0..size).step_by(PART) {
            let part = sealer.seal((at / PART) as u64, &vec![7; PART.min(size - at)]);
            from.put(file(number), at as u64, &part, PartFor::Growth).unwrap();
        }
        assert!(from.finish(file(number)).unwrap());
    }
    let small: Vec<WholeFile> = (1..=4).filter_map(|number| from.whole(file(number)).unwrap()).collect();
    assert_eq!(small.iter().map(|whole| whole.file).collect::<Vec<_>>(), [file(1), file(2), file(3)]);

    // A file that exists keeps its names.
    to.begin(file(1), &FileFacts { named_by: vec![name(9)], ..facts(0) }).unwrap();
    assert_eq!((to.add_whole(7, &small).unwrap(), to.add_whole(0, &small).unwrap()), (0, 2));
    for to in [to, store(dirs[1].path())] {
        assert_eq!(to.all_names(file(1)).unwrap().unwrap(), [name(9)]);
        assert_eq!(to.entries(0, None, 9).unwrap()[1..], from.entries(0, None, 9).unwrap()[1..3]);
        assert_eq!(to.part(file(3), 0).unwrap(), from.part(file(3), 0).unwrap());
        assert_eq!(to.stored().files, 3);
    }
    let half = WholeFile { file: file(5), ..small[0].clone() };
    let half = WholeFile { facts: FileFacts { size: 5, ..half.facts.clone() }, ..half };
    assert_eq!(store(dirs[1].path()).add_whole(0, &[half]).unwrap(), 0, "its part is missing");
}

#[test]
fn small_files_count_as_a_part_and_the_app_pays_only_for_bytes_that_arrive() {
    const LEAST: u64 = chat::limits::FILE_COUNTED_BYTES_MIN;
    let dir = tempfile::tempdir().unwrap();
    let files = store(dir.path());
    let FileFacts { app, owner, made_ms, .. } = facts(0);
    let empty = Uuid::from_u128(1 << 8);
    let film = Uuid::from_u128(2 << 8);
    let size = 3 * PART as u64;
    files.begin(empty, &facts(0)).unwrap();
    files.begin(film, &facts(3 * PART)).unwrap();
    assert_eq!(files.used(&app, &owner), UsedSpace { owner: LEAST + size, app: 2 * LEAST });

    let sealer = FileSealer::new(film, &[1; 32]);
    let put = |files: &FileStore, number: u64| {
        files.put(film, number * PART as u64, &sealer.seal(number, &vec![1; PART]), PartFor::Growth).unwrap();
    };
    put(&files, 0);
    put(&files, 1);
    let restarted = store(dir.path());
    restarted.entries(0, None, 9).unwrap();
    for files in [&files, &restarted] {
        assert_eq!(files.used(&app, &owner), UsedSpace { owner: LEAST + size, app: LEAST + 2 * PART as u64 });
        assert_eq!(files.unnamed(&app, &owner, made_ms, 9).len(), 2);
    }
    assert!(files.unnamed(&app, &owner, made_ms + 1, 9).is_empty(), "their addresses have expired");

    put(&files, 2);
    assert!(files.finish(film).unwrap());
    let conversation = ConversationId::private(owner.clone(), owner.clone());
    let name = NamedBy { conversation, author: owner.clone(), message: ClientMsgId(film), at_ms: 9 };
    files.add_names(film, &[name]).unwrap();
    assert_eq!(files.unnamed(&app, &owner, 0, 9), [empty]);
    files.remove(empty).unwrap();
    assert_eq!(files.used(&app, &owner), UsedSpace { owner: size, app: size });
    assert!(files.unnamed(&app, &owner, 0, 9).is_empty());
    files.remove(film).unwrap();
    assert_eq!(files.used(&app, &owner), UsedSpace::default());
}
