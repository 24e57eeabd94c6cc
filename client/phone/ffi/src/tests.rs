//! What an app meets when its key, its store, its disk or this library fails. Each story asks what became of the outbox.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::errors::catching_panics;
use crate::exports::safe::{call, open, step};
use crate::exports::{campanile_close, campanile_finalize};
use crate::handles;

const KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const NOW_MS: u64 = 1_798_536_000_000;

fn options(path: &Path) -> Value {
    let store = json!({ "path": path, "key": KEY });
    json!({ "urls": ["wss://chat.example.org/v1/connect"], "user": "alice", "platform": "android", "store": store })
}

/// Alice's app, without a network.
struct App(u64);

impl App {
    fn open(path: &Path) -> Self {
        let opened = open(options(path));
        Self(opened["handle"].as_u64().unwrap_or_else(|| panic!("{opened}")))
    }

    fn step(&self, inputs: Value) -> Value {
        step(self.0, json!({ "now": NOW_MS, "inputs": inputs }))
    }

    /// The effect that answers `input`.
    fn ask(&self, input: Value) -> Value {
        let output = self.step(json!([input]));
        let answer = output["effects"].as_array().into_iter().flatten().find(|effect| effect["id"] == input["id"]);
        answer.unwrap_or_else(|| panic!("{output}")).clone()
    }

    /// Fails with the error's name.
    fn command(&self, command: Value) -> Result<(), String> {
        let result = self.ask(json!({ "type": "command", "id": 1, "command": command }));
        result["error"]["name"].as_str().map_or(Ok(()), |name| Err(name.to_owned()))
    }

    fn send(&self, text: &str) -> Result<(), String> {
        self.command(json!({ "type": "send", "conversation": "u:bob", "body": { "kind": "text", "text": text } }))
    }

    fn view(&self, view: Value) -> Value {
        let view = self.ask(json!({ "type": "watch", "id": 2, "view": view }));
        self.step(json!([{ "type": "unwatch", "id": 2 }]));
        view["value"].clone()
    }

    fn unsent(&self) -> Vec<String> {
        let view = self.view(json!({ "type": "messages", "conversation": "u:bob" }));
        let items = view["items"].as_array().unwrap().iter().filter(|item| item["status"] == "sending");
        items.map(|item| item["text"].as_str().unwrap().to_owned()).collect()
    }
}

impl Drop for App {
    fn drop(&mut self) {
        campanile_close(self.0);
    }
}

/// A closed store with the unsent message "first".
fn written_store() -> (TempDir, PathBuf) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("chat");
    App::open(&path).send("first").unwrap();
    (directory, path)
}

fn assert_refused_and_unchanged(path: &Path, options: Value, name: &str) {
    let before = fs::read(path).unwrap();
    assert_eq!(open(&options)["error"]["name"], name, "{options}");
    assert!(fs::read(path).unwrap() == before, "{name}: the file was changed");
}

#[test]
fn a_store_opens_only_once_with_its_key_and_for_its_account() {
    let (_directory, path) = written_store();
    for (option, value, name) in [
        ("store", json!({ "path": path, "key": KEY.replace('A', "B") }), "wrong_key"),
        ("store", json!({ "path": path, "key": "AAAA" }), "invalid_input"),
        ("store", json!({ "path": path, "key": KEY, "logoutKey": "AAAA" }), "invalid_input"),
        ("store", json!({ "path": path.join("below a file"), "key": KEY }), "store_failed"),
        ("user", json!("carol"), "wrong_account"),
        ("app", json!("shop"), "wrong_account"),
        ("urls", json!(["wss://other.example.org/v1/connect"]), "wrong_account"),
    ] {
        let mut options = options(&path);
        options[option] = value;
        assert_refused_and_unchanged(&path, options, name);
    }
    let app = App::open(&path);
    assert_refused_and_unchanged(&path, options(&path), "store_in_use");
    assert_eq!(app.unsent(), ["first"]);
}

#[test]
fn a_damaged_store_stays_until_the_app_deletes_it() {
    let (_directory, path) = written_store();
    let mut content = fs::read(&path).unwrap();
    content[4096..].fill(0xff);
    fs::write(&path, content).unwrap();
    assert_refused_and_unchanged(&path, options(&path), "store_damaged");

    assert_eq!(call(json!({ "type": "delete_store", "path": path })), json!({}));
    assert!(App::open(&path).unsent().is_empty());
}

/// An update of the app must find what the service does not have yet. `GOLDEN=write` makes the file, which never changes afterwards.
#[test]
fn a_store_of_format_1_keeps_its_unsent_messages_and_changes() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("golden/store-1.redb");
    if !golden.exists() && env::var_os("GOLDEN").is_some_and(|value| value == "write") {
        let app = App::open(&golden);
        app.send("first").unwrap();
        app.send("你好 🍉\0").unwrap();
        let size = fs::metadata("Cargo.toml").unwrap().len();
        let file = json!({ "path": "Cargo.toml", "size": size, "name": "plan.pdf", "type": "application/pdf" });
        app.command(json!({ "type": "send_file", "conversation": "u:carol", "file": file })).unwrap();
        let recall = json!({ "type": "recall", "conversation": "p:alice:bob", "seq": 4 });
        app.step(json!([{ "type": "command", "id": 3, "command": recall }]));
    }
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("chat");
    fs::copy(golden, &path).unwrap();
    App::open(&path).send("after the update").unwrap();

    let app = App::open(&path);
    assert_eq!(app.unsent(), ["first", "你好 🍉\0", "after the update"]);
    let with_carol = app.view(json!({ "type": "messages", "conversation": "u:carol" }));
    assert_eq!(with_carol["items"][0]["attachment"]["name"], "plan.pdf");
    assert_eq!(app.view(json!({ "type": "pending_changes" }))[0]["request"]["seq"], 4);
}

fn send_own_source(app: &App, name: &str) -> Result<(), String> {
    let file =
        json!({ "path": "Cargo.toml", "size": fs::metadata("Cargo.toml").unwrap().len(), "name": name, "type": "" });
    app.command(json!({ "type": "send_file", "conversation": "u:carol", "file": file }))
}

#[test]
fn the_copy_of_a_file_moves_with_its_store_and_goes_with_its_message() {
    let directory = tempfile::tempdir().unwrap();
    let [before, after] = ["before", "after"].map(|name| directory.path().join(name));
    send_own_source(&App::open(&before.join("chat")), "plan").unwrap();
    fs::write(before.join("chat.files/of a killed app"), "").unwrap();
    fs::rename(before, &after).unwrap();

    let app = App::open(&after.join("chat"));
    let copies = || fs::read_dir(after.join("chat.files")).unwrap().count();
    assert_eq!(send_own_source(&app, "").unwrap_err(), "invalid_input");
    assert_eq!(copies(), 1);
    let id = &app.view(json!({ "type": "messages", "conversation": "u:carol" }))["items"][0]["id"];
    app.command(json!({ "type": "discard", "id": id })).unwrap();
    assert_eq!(copies(), 0);
}

#[test]
fn the_file_of_a_draft_outlives_its_source_and_passes_to_its_message() {
    let directory = tempfile::tempdir().unwrap();
    let [path, source] = ["chat", "picked"].map(|name| directory.path().join(name));
    let run = |app: &App, mut command: Value| {
        command["conversation"] = json!("u:bob");
        let mut result = app.ask(json!({ "type": "command", "id": 1, "command": command }));
        assert_eq!(result.get("error"), None);
        result["value"].take()
    };
    fs::write(&source, "plan").unwrap();
    let file =
        json!({ "path": source, "size": 4, "name": "plan", "type": "", "thumbnail": { "path": source, "size": 4 } });
    run(&App::open(&path), json!({ "type": "set_draft", "draft": { "files": [file] } }));
    fs::remove_file(source).unwrap();

    let app = App::open(&path);
    let copies = || fs::read_dir(directory.path().join("chat.files")).unwrap().count();
    let mut draft = run(&app, json!({ "type": "load_draft" }));
    draft["text"] = json!("Here it is");
    assert_eq!(run(&app, json!({ "type": "set_draft", "draft": draft })), draft);
    let id = run(&app, json!({ "type": "send_file", "file": draft["files"][0] }));
    assert_eq!(copies(), 2);
    run(&app, json!({ "type": "set_draft", "draft": {} }));
    assert_eq!(copies(), 2);
    run(&app, json!({ "type": "discard", "id": id }));
    assert_eq!(copies(), 0);
}

#[test]
fn a_logout_leaves_no_file() {
    let (directory, path) = written_store();
    let app = App::open(&path);
    send_own_source(&app, "plan").unwrap();
    app.command(json!({ "type": "logout" })).unwrap();
    assert_eq!(app.send("too late").unwrap_err(), "logged_out");
    assert_eq!(fs::read_dir(&directory).unwrap().count(), 0);
}

/// Opens a store, and connects with a token. Returns the socket and the frame `login`.
fn dial(options: &Value, token: &str) -> (App, Value, Value) {
    let app = App(open(options)["handle"].as_u64().unwrap());
    let effect = |input: Value, field: &str| {
        let output = app.step(json!([input]));
        output["effects"].as_array().unwrap().iter().rev().find_map(|effect| effect.get(field)).cloned()
    };
    let connect = json!({ "type": "connect", "login": { "type": "token" } });
    app.command(connect).unwrap();
    app.step(json!([{ "type": "token", "token": token }]));
    let socket = effect(json!({ "type": "device", "features": {} }), "socket").unwrap();
    let login = effect(json!({ "type": "socket_opened", "socket": socket }), "text").unwrap();
    (app, socket, login.as_str().unwrap().parse().unwrap())
}

#[test]
fn a_waiting_logout_is_encrypted_with_its_own_key_and_the_next_user_completes_it() {
    let other_key = KEY.replace('A', "B");
    for (logout_key, is_clear) in [(Some(KEY), false), (None, true)] {
        let directory = tempfile::tempdir().unwrap();
        let options_of = |user: &str, key: &str, logout_key: Option<&str>| {
            let mut options = options(Path::new(""));
            options["user"] = json!(user);
            options["store"] = json!({ "path": directory.path().join(user), "key": key, "logoutKey": logout_key });
            options
        };
        let (alice, socket, login) = dial(&options_of("alice", &other_key, logout_key), "of.alice.token");
        let mut hello: Value = include_str!("../../../../chat/golden/frames/server_hello.json").parse().unwrap();
        hello["re"] = login["id"].clone();
        alice.step(json!([{ "type": "socket_text", "socket": socket, "text": hello.to_string() }]));
        alice.step(json!([{ "type": "command", "id": 3, "command": { "type": "logout" } }]));
        drop(alice);

        let note = fs::read(fs::read_dir(&directory).unwrap().next().unwrap().unwrap().path()).unwrap();
        assert_eq!(String::from_utf8_lossy(&note).contains("alice"), is_clear);
        let first_token = |logout_key| {
            let options = options_of("cat", &KEY.replace('A', "C"), Some(logout_key));
            dial(&options, "of.cat.token").2["auth"]["token"].take()
        };
        assert_eq!(first_token(&other_key), if is_clear { "of.alice.token" } else { "of.cat.token" });
        assert_eq!(first_token(KEY), "of.alice.token");
    }
}

/// Changes the file with valid checksums, as another program would.
fn set_row(path: &Path, key: &[u8], value: &[u8]) {
    let database = redb::Database::open(path).unwrap();
    let transaction = database.begin_write().unwrap();
    let table = redb::TableDefinition::<&[u8], &[u8]>::new("campanile");
    transaction.open_table(table).unwrap().insert(key, value).unwrap();
    transaction.commit().unwrap();
}

#[test]
fn a_newer_store_is_left_to_the_newer_app() {
    let (_directory, path) = written_store();
    set_row(&path, b"format", &[2]);
    assert_refused_and_unchanged(&path, options(&path), "store_newer");
}

#[test]
fn a_record_that_does_not_decrypt_is_not_skipped() {
    let (_directory, path) = written_store();
    set_row(&path, &[1; 32], &[1; 100]);
    assert_refused_and_unchanged(&path, options(&path), "store_damaged");
}

#[test]
fn a_panic_closes_only_its_client_and_keeps_the_outbox() {
    let (directory, path) = written_store();
    let other = App::open(&directory.path().join("other"));
    let app = App::open(&path);
    app.send("second").unwrap();

    let failed = catching_panics(|| handles::with::<()>(app.0, |_| panic!("a planted bug")));
    assert_eq!(json!(failed.unwrap_err())["name"], "panic");
    assert_eq!(app.step(json!([]))["error"]["name"], "closed");

    assert_eq!(App::open(&path).unsent(), ["first", "second"]);
    other.send("unharmed").unwrap();
}

#[test]
fn bad_input_and_closed_handles_get_an_error() {
    let (_directory, path) = written_store();
    let app = App::open(&path);
    for input in ["", "{", "7", &"[".repeat(100_000)] {
        for result in [open(input), step(app.0, input), call(input)] {
            assert_eq!(result["error"]["name"], "invalid_input");
        }
    }
    assert_eq!(app.unsent(), ["first"]);
    campanile_close(app.0);
    assert_eq!(app.step(json!([]))["error"]["name"], "closed");
}

/// Returns a file system of 1 MiB, which only a child process can have for itself. The parent runs the calling test in such a
/// child, and gets `None`.
fn small_disk() -> Option<PathBuf> {
    if let Some(disk) = env::var_os("CAMPANILE_SMALL_DISK") {
        return Some(disk.into());
    }
    let directory = tempfile::tempdir().unwrap();
    let mounted = || {
        let script = r#"mount -t tmpfs -o size=1m tmpfs "$CAMPANILE_SMALL_DISK" && exec "$0" "$@""#;
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-c", script]).env("CAMPANILE_SMALL_DISK", directory.path());
        command
    };
    assert!(mounted().arg("true").status().unwrap().success(), "a full disk needs a mount namespace");
    let test = std::thread::current().name().unwrap().to_owned();
    let child = mounted().arg(env::current_exe().unwrap()).args(["--exact", &test]).output().unwrap();
    let said = String::from_utf8_lossy(&child.stdout);
    assert!(said.contains("ok. 1 passed"), "{said}");
    None
}

#[test]
fn a_full_disk_refuses_new_messages_and_keeps_the_others() {
    let Some(disk) = small_disk() else { return };
    let path = disk.join("chat");
    let app = App::open(&path);
    let mut accepted = vec!["first".to_owned()];
    app.send("first").unwrap();

    // Another app fills the disk. Free pages of the store may still take a few messages.
    let ballast = disk.join("ballast");
    assert_eq!(fs::write(&ballast, vec![1; 2 << 20]).unwrap_err().kind(), io::ErrorKind::StorageFull);
    let mut send_until_refused = |app: &App| loop {
        let text = format!("{:03000}", accepted.len());
        if let Err(name) = app.send(&text) {
            assert_eq!(name, "disk_full");
            assert_eq!(app.unsent(), accepted);
            break;
        }
        accepted.push(text);
    };
    send_until_refused(&app);
    assert_eq!(open(options(&disk.join("second")))["error"]["name"], "disk_full");

    // The app starts again, and reads its store although the disk is still full.
    drop(app);
    let app = App::open(&path);
    send_until_refused(&app);

    // With space it goes on, and no refused message comes back.
    fs::remove_file(ballast).unwrap();
    app.send("last").unwrap();
    accepted.push("last".to_owned());
    drop(app);
    assert_eq!(App::open(&path).unsent(), accepted);
    assert!(App::open(&disk.join("second")).unsent().is_empty());
}

#[test]
fn an_owner_is_named_only_to_a_caller_with_its_key_and_account() {
    let folder = TempDir::new().unwrap();
    let open_with = |changes: Value| {
        let mut options = options(&folder.path().join("chat"));
        options.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
        open(options)
    };
    let handle = open_with(json!({ "owner": "first" }))["handle"].as_u64().unwrap();
    assert_eq!(open_with(json!({ "owner": "second" })), json!({ "handle": handle, "owner": "first" }));
    let other_key = json!({ "path": folder.path().join("chat"), "key": KEY.replace('A', "B") });
    for changes in [json!({}), json!({ "owner": "2", "user": "bob" }), json!({ "owner": "2", "store": other_key })] {
        assert_eq!(open_with(changes)["error"]["name"], "store_in_use");
    }
    campanile_finalize(std::ptr::without_provenance_mut(handle as usize));
    assert_eq!(open_with(json!({ "owner": "second" })).get("owner"), None);
    assert_eq!(App(handle).step(json!([]))["error"]["name"], "closed");
}
