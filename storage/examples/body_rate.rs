//! Measures the cost of sealing and opening a message's body with its author's key: `cargo run --release -p storage
//! --example body_rate`. Also measures the same with one key for all users, and deriving the keys of a new user.

use std::hint::black_box;
use std::time::Instant;

use chat::event::BodyKind;
use chat::ids::{AppId, ClientMsgId, ConversationId, UserId};
use storage::vault::{SealedFiles, Vault, VaultContents};
use storage::{BodyContext, BodySealer, ClusterKey, NodeKey, Owner, WordSealer};

const TEXT: [u8; 100] = [b'x'; 100];
const AUTHORS: usize = 1_000;

/// Returns the nanoseconds of one call of `work`.
fn each(times: usize, mut work: impl FnMut(usize)) -> f64 {
    let began = Instant::now();
    (0..times).for_each(&mut work);
    began.elapsed().as_nanos() as f64 / times as f64
}

#[expect(clippy::print_stdout, reason = "it is an example's output")]
fn main() {
    let dir = tempfile::tempdir().expect("a directory");
    let key = NodeKey::generate();
    let vault = Vault::create(dir.path(), Box::new(SealedFiles::new(dir.path(), &key)), VaultContents::generate());
    let vault = vault.expect("the vault is made");
    let app = AppId::new("main").expect("it is valid");
    let authors: Vec<_> = (0..AUTHORS).map(|n| UserId::new(format!("author-{n}")).expect("it is valid")).collect();
    let conversation = ConversationId::private(authors[0].clone(), authors[1].clone());
    let context = |n: usize| BodyContext {
        app: &app,
        conversation: &conversation,
        author: &authors[n % AUTHORS],
        client_msg_id: ClientMsgId(uuid::Uuid::from_u128(7)),
    };
    let derive = each(AUTHORS, |n| drop(black_box(vault.subject(&app, &authors[n]))));
    let find = each(1_000_000, |n| drop(black_box(vault.subject(&app, &authors[n % AUTHORS]))));
    let sealer = BodySealer::new(vault);
    let seal = each(1_000_000, |n| drop(black_box(sealer.seal(&context(n), Owner::Author, BodyKind::Text, &TEXT))));
    let bodies: Vec<_> =
        (0..AUTHORS).map(|n| sealer.seal(&context(n), Owner::Author, BodyKind::Text, &TEXT).expect("sealed")).collect();
    let open = each(1_000_000, |n| drop(black_box(sealer.open(&context(n), &bodies[n % AUTHORS]))));
    let words = WordSealer::new(&ClusterKey::generate());
    let one_seal = each(1_000_000, |_| drop(black_box(words.seal("body", &TEXT))));
    let sealed = words.seal("body", &TEXT);
    let one_open = each(1_000_000, |_| drop(black_box(words.open("body", &sealed))));
    println!("ns for a body of {} bytes: seal {seal:.0}, open {open:.0}", TEXT.len());
    println!("the same with one key for all users: seal {one_seal:.0}, open {one_open:.0}");
    println!("ns to get a user's keys: from the cache {find:.0}, newly derived {derive:.0}");
}
