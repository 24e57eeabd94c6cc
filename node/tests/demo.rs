//! The demo as a person meets it: on a terminal of 80 columns, and by its first link.

#![expect(clippy::unwrap_used, reason = "a test stops where it fails")]

use std::fs::File;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command};

use campanile_client::chat::ids::DeviceId;
use campanile_client::chat::wire::{Credentials, Target};
use campanile_client::{Client, ClientOptions, Range, Tls};
use rustix::fs::{Mode, OFlags};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};

const COLUMNS: u16 = 80;

struct Terminal {
    demo: Child,
    keyboard_and_screen: File,
    shown: Vec<u8>,
}

impl Terminal {
    fn start(temporary: &Path) -> Self {
        let own = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC).unwrap();
        grantpt(&own).and_then(|()| unlockpt(&own)).unwrap();
        tcsetwinsize(&own, Winsize { ws_row: 24, ws_col: COLUMNS, ws_xpixel: 0, ws_ypixel: 0 }).unwrap();
        let name = ptsname(&own, Vec::new()).unwrap();
        let side = || rustix::fs::open(&name, OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC, Mode::empty()).unwrap();
        let mut demo = Command::new(env!("CARGO_BIN_EXE_campanile"));
        demo.arg("demo").env("TMPDIR", temporary).stdin(side()).stdout(side()).stderr(side());
        Self { demo: demo.spawn().unwrap(), keyboard_and_screen: own.into(), shown: Vec::new() }
    }

    /// Presses the keys, and returns what is shown up to the line with `end`. Each step of the demo has a deadline.
    fn press(&mut self, keys: &str, end: &str) -> String {
        self.keyboard_and_screen.write_all(keys.as_bytes()).unwrap();
        let start = self.shown.len();
        loop {
            let new = String::from_utf8_lossy(&self.shown[start..]);
            if new.contains(end) && new.ends_with('\n') {
                return new.into_owned();
            }
            let mut byte = [0];
            let read = self.keyboard_and_screen.read_exact(&mut byte);
            assert!(read.is_ok(), "the demo ended before {end:?}:\n{new}");
            self.shown.extend(byte);
        }
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        drop(self.demo.kill().and_then(|()| self.demo.wait()));
    }
}

fn get(host: &str, path: &str) -> String {
    let mut stream = TcpStream::connect(host).unwrap();
    stream.write_all(format!("GET /{path} HTTP/1.1\r\nHost: {host}\r\n\r\n").as_bytes()).unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}

fn between<'a>(text: &'a str, before: &str, after: &str) -> &'a str {
    text.split_once(before).and_then(|(_, rest)| rest.split_once(after)).expect(before).0
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_link_opens_the_team_and_goes_on_when_its_node_is_killed() {
    let temporary = tempfile::tempdir().unwrap();
    let mut terminal = Terminal::start(temporary.path());
    let introduction = terminal.press("", "q quits");
    assert!(introduction.lines().count() < 24, "{introduction}");
    let (host, path) = between(&introduction, "http://", "\r").split_once('/').unwrap();
    let redirect = get(host, path);
    assert!(redirect.contains("location: /#user=alice&token="), "{redirect}");
    let token = Credentials::Token(between(&redirect, "&token=", "&").to_owned());
    let group = between(&redirect, "&chat=g:", "\r").parse().map(chat::ids::GroupId).unwrap();
    let device = DeviceId::new("tab").unwrap();
    let options = ClientOptions::new(vec![format!("ws://{host}")], Tls::unused().unwrap(), token, device);
    let (alice, _events) = Client::connect(options).await.unwrap();
    assert_eq!(alice.session().unwrap().node, 1);

    let history = serde_json::to_string(&alice.history(group.into(), Range::After(0)).await.unwrap().events).unwrap();
    for wanted in ["Bell ringers", r#""kind":"image""#, r#""thread":"#, r#""poll":"#] {
        assert!(history.contains(wanted), "{wanted} is not in {history}");
    }
    let everybody = alice.find_people("o", None).await.unwrap();
    assert!(everybody.iter().any(|person| person.profile.name == "Bob Okafor"), "{everybody:?}");

    // The second attack joins the incident of the first.
    for attacked in [(); 2].map(|()| terminal.press("a", "next:")) {
        for wanted in ["it guesses erin's password", "rule A03.ip", "as erin has ended", "is refused", "/#/incidents/"]
        {
            assert!(attacked.contains(wanted), "{wanted} is not in {attacked}");
        }
    }
    alice.send_text(Target::Group(group), "nothing noticed").await.unwrap();

    let killed = terminal.press("k", "next:");
    assert!(killed.contains("node 1 is dead") && killed.contains("acknowledged messages lost: 0 of "), "{killed}");
    alice.send_text(Target::Group(group), "still here").await.unwrap();
    assert!(get(host, "").contains("<title>Campanile</title>"));
    terminal.press("r", "next:");
    terminal.press("q", "ending");
    assert!(terminal.demo.wait().unwrap().success());

    let shown = String::from_utf8(terminal.shown.clone()).unwrap().replace(temporary.path().to_str().unwrap(), "/tmp");
    for line in shown.split("\r\n") {
        let fits = line.chars().count() <= usize::from(COLUMNS);
        assert!(fits && !line.contains(char::is_control) && !line.contains("\\u{"), "{line:?} in\n{shown}");
    }
}
