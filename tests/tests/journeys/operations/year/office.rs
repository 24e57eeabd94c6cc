//! Twenty people in one group, and their app's backend. They use `campanile send` and `curl`, and remember what was acknowledged.

use anyhow::{Context, Result, ensure};
use node_control::exit::Exit;
use serde_json::{Value, json};
use tests::machine::Machine;
use uuid::Uuid;

pub(super) const PEOPLE: usize = 20;
const GROUP: &str = "01936f3e-7c00-7000-8000-000000000020";

/// The way from a machine to the service.
#[derive(Clone, Copy)]
pub(super) struct Door<'a> {
    pub(super) from: &'a Machine,
    /// With its port, unless that is 443.
    pub(super) host: &'a str,
}

impl Door<'_> {
    /// The options of `send` and `tail` for a person.
    pub(super) fn login(self, person: usize) -> String {
        format!("--url wss://{} --ca trusted.pem --app-key main.key --user person{person}", self.host)
    }

    fn curl(self, path: &str, options: &str) -> Result<String> {
        let retries = "--retry 30 --retry-delay 1 --retry-connrefused";
        let url = format!("https://{}{path}", self.host);
        self.from.shell(&format!("curl --silent --show-error --fail {retries} --cacert trusted.pem '{url}' {options}"))
    }

    /// Says a text in the group. If no node takes it yet, it is repeated as the same message.
    pub(super) fn send(self, person: usize, text: &str) -> Result<()> {
        // The time of an id that has one would be wrong on a machine whose clock is ahead.
        let id = Uuid::new_v4();
        let unreachable = Exit::Unreachable as u8;
        let login = self.login(person);
        let line = format!(
            "for attempt in $(seq 18); do
                 ./campanile send {login} --group {GROUP} --id {id} '{text}' && exit
                 test $? = {unreachable}
             done
             exit 1"
        );
        self.from.shell(&line).map(drop)
    }
}

pub(super) struct Office {
    api_key: String,
    /// The texts that were acknowledged, in their order.
    pub(super) said: Vec<String>,
    pictures: usize,
}

impl Office {
    pub(super) fn open(door: Door<'_>, api_key: &str) -> Result<Self> {
        let office = Self { api_key: api_key.to_owned(), said: Vec::new(), pictures: 0 };
        let names: Vec<_> = (0..PEOPLE).map(|person| format!("person{person}")).collect();
        let users: Vec<_> = names.iter().map(|name| json!({ "user": name })).collect();
        office.call(door, "/v1/users/import", Some(json!({ "users": users })))?;
        let group = json!({ "group": GROUP, "owner": names[0], "name": "Office", "members": names[1..] });
        office.call(door, "/v1/groups", Some(group))?;
        Ok(office)
    }

    fn call(&self, door: Door<'_>, path: &str, body: Option<Value>) -> Result<Value> {
        let body = body.map(|body| format!("--json '{body}'")).unwrap_or_default();
        let answer = door.curl(path, &format!("-H 'Authorization: Bearer {}' {body}", self.api_key))?;
        Ok(serde_json::from_str(&answer)?)
    }

    /// So many people say something, one after the other.
    pub(super) fn chat(&mut self, door: Door<'_>, people: usize) -> Result<()> {
        for _ in 0..people {
            let text = format!("message {}", self.said.len());
            door.send(self.said.len() % PEOPLE, &text)?;
            self.said.push(text);
        }
        Ok(())
    }

    /// Sends a message that is expected to be refused, and returns the answer.
    pub(super) fn try_once(&self, door: Door<'_>) -> Result<Value> {
        let body = json!({ "kind": "text", "text": "refused" });
        let to = json!({ "group": GROUP });
        let message = json!({ "from": "person0", "to": to, "client_msg_id": Uuid::new_v4(), "body": body });
        let options = format!("--no-fail --retry 0 -H 'Authorization: Bearer {}' --json '{message}'", self.api_key);
        Ok(serde_json::from_str(&door.curl("/v1/messages", &options)?)?)
    }

    pub(super) fn send_picture(&mut self, door: Door<'_>) -> Result<()> {
        let name = format!("picture-{}.jpg", self.pictures);
        door.from.shell(&format!("head -c 300000 /dev/urandom > {name}"))?;
        let upload = self.call(door, "/v1/uploads", Some(json!({ "size": 300_000 })))?;
        let url = upload["url"].as_str().context("an address")?;
        let headers = "-H 'Upload-Offset: 0' -H 'Content-Type: application/offset+octet-stream'";
        door.curl(url, &format!("-X PATCH --data-binary @{name} {headers}"))?;
        let body = json!({ "kind": "file", "file": url, "name": name, "type": "image/jpeg" });
        let to = json!({ "group": GROUP });
        let message = json!({ "from": "person0", "to": to, "client_msg_id": Uuid::new_v4(), "body": body });
        self.call(door, "/v1/messages", Some(message))?;
        self.pictures += 1;
        Ok(())
    }

    /// Every acknowledged text is there once and in its order, and every picture with its bytes.
    pub(super) fn finds_everything(&self, door: Door<'_>) -> Result<()> {
        let messages = format!("/v1/conversations/g:{GROUP}/messages");
        let mut events: Vec<Value> = Vec::new();
        loop {
            let after = events.last().map_or(json!(0), |event| event["seq"].clone());
            let page = self.call(door, &format!("{messages}?after={after}"), None)?;
            match page["events"].as_array().context("events")?.as_slice() {
                [] => break,
                more => events.extend_from_slice(more),
            }
        }
        let texts: Vec<_> = events.iter().filter_map(|event| event["body"]["text"].as_str()).collect();
        ensure!(texts == self.said, "{texts:?}");
        let pictures: Vec<_> = events.iter().filter(|event| event["body"]["kind"] == "file").collect();
        ensure!(pictures.len() == self.pictures, "{pictures:?}");
        for picture in pictures {
            let text = |field: &str| picture["body"][field].as_str().context("a file has it");
            let address = self.call(door, &format!("{messages}/{}/files/{}", picture["seq"], text("file")?), None)?;
            door.curl(address["url"].as_str().context("an address")?, &format!("| cmp - {}", text("name")?))?;
        }
        Ok(())
    }
}
