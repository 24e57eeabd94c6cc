//! An app as the form "Set up your team" leaves it, with all that the rows need.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use chat::ids::KeyId;
use chat::staff::StaffRole;
use node_control::staff::AddStaff;
use serde_json::{Value, json};
use tests::http::{HttpAnswer, HttpBackend};
use tests::outside::HookReceiver;
use tests::raw::Raw;
use tests::{TestStage, app};
use uuid::Uuid;

use super::Row;
use crate::every_feature::{accounts::add_code, ldap, provider::StandInProvider};

/// In the group of the whole team.
pub(super) const TEAM_TEXT: &str = "hush, the plan for next year";
pub(super) const BOSS_ADDRESS: &str = "boss@bell.example";

pub(super) struct Team {
    pub(super) stage: TestStage,
    pub(super) root: HttpBackend,
    pub(super) backend: HttpBackend,
    pub(super) receiver: HookReceiver,
    /// The private part of `$PUBLIC_KEY`.
    pub(super) token_key: String,
    pub(super) values: BTreeMap<String, String>,
    officers: BTreeMap<&'static str, HttpBackend>,
    _provider: StandInProvider,
}

pub(super) async fn request(raw: &mut Raw, mut frame: Value) -> Result<Value> {
    frame["id"] = 7.into();
    raw.text(frame.to_string()).await?;
    loop {
        let answer = raw.frame().await?;
        if answer["re"] == 7 {
            return Ok(answer);
        }
    }
}

impl Team {
    pub(super) async fn start() -> Result<Self> {
        let receiver = HookReceiver::plain(0).await?;
        let stage = TestStage::configured(1, 2, &receiver.settings()).await?;
        let token = std::fs::read_to_string(stage.cluster.dir().join("admin.token"))?;
        let root = HttpBackend::new(&stage.cluster.admin_url(1)?, stage.cluster.ca_pem(), token.trim())?;
        let backend = HttpBackend::of(&stage, 1).await?;
        let provider = StandInProvider::start().await?;
        let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ED25519)?;
        let values = [
            ("ISSUER", provider.issuer.clone()),
            ("RECEIVER", format!("http://127.0.0.1:{}", receiver.port)),
            ("LDAP", format!("ldap://127.0.0.1:{}", ldap::start().await?)),
            ("PUBLIC_KEY", json!(key.public_key_pem()).to_string()),
            ("READER", "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p".to_owned()),
            ("REQUEST", Uuid::now_v7().to_string()),
            ("GENERAL", Uuid::now_v7().to_string()),
        ];
        let values = values.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        let token_key = key.serialize_pem();
        let officers = BTreeMap::new();
        let mut team = Self { stage, root, backend, receiver, token_key, values, officers, _provider: provider };
        for (name, role) in [("sam", StaffRole::Security), ("pia", StaffRole::Privacy), ("fay", StaffRole::Auditor)] {
            let officer = team.hire(name, role).await?;
            team.officers.insert(name, officer);
        }
        Box::pin(team.add_people()).await?;
        Box::pin(team.add_factors()).await?;
        Ok(team)
    }

    pub(super) async fn hire(&self, name: &str, role: StaffRole) -> Result<HttpBackend> {
        let of_app = (role == StaffRole::AppAdmin).then(app);
        let wanted = AddStaff { name: KeyId::new(name)?, roles: [role].into(), of_app, lifetime_ms: 3_600_000 };
        Ok(self.root.with_key(&self.stage.cluster.admin(1)?.call(&wanted).await?.token))
    }

    async fn add_people(&mut self) -> Result<()> {
        let user = |name: &str| json!({"user": name, "name": name, "mail_address": format!("{name}@bell.example")});
        let mut users = Vec::from(["boss", "dan", "eli", "gone", "leaving", "quitting"].map(user));
        for mut own in ["ann", "bob", "cy", "flo"].map(user) {
            own["password"] = "their own password".into();
            users.push(own);
        }
        self.backend.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;
        for (path, body) in [
            (
                "/v1/groups",
                r#"{"group":"$GENERAL","name":"general","owner":"boss","members":["ann","bob"],"kind":"work","join":"open","history":"all","findable":true}"#,
            ),
            ("/v1/users/ann/requests", r#"{"request":"$REQUEST","right":{"correction":"my address"}}"#),
            ("/v1/users/leaving/requests", r#"{"request":"$REQUEST","right":"deletion"}"#),
            ("/v1/users/quitting/requests", r#"{"request":"$REQUEST","right":"deletion"}"#),
        ] {
            self.backend.done("POST", path, Some(serde_json::from_str(&self.filled(body))?)).await?;
        }
        let verified = Some(json!({"state": "verified"}));
        for path in ["/v1/users/leaving/requests/$REQUEST", "/v1/users/ann/requests/$REQUEST"] {
            self.backend.done("PUT", &self.filled(path), verified.clone()).await?;
        }
        let group = self.values["GENERAL"].clone();
        let of_team = [json!({"welcome_groups": [group]}), json!({"show_emails": true})].map(|it| json!({"team": it}));
        let changes = [json!({"directory": true}), json!({"password_reset": true})].into_iter().chain(of_team);
        self.root.done("PATCH", "/v1/apps/main", Some(json!({"changes": changes.collect::<Vec<_>>()}))).await?;
        self.say().await?;
        let mut boss = self.stage.logged_in("boss", "desk", 1).await?;
        for code in ["q7Xz0bN4tGm2Vw9KcR1s5A", "q7Xz0bN4tGm2Vw9KcR1s5B"] {
            request(
                &mut boss,
                json!({"type": "add_invite", "group": group, "code": code, "life_ms": 600_000, "uses": 1}),
            )
            .await?;
        }
        let listed = self.backend.get(&format!("/v1/groups/{group}/invites")).await?;
        for place in 0..2 {
            let id = listed["invites"][place]["invite"].as_str().context("an invite")?;
            self.values.insert(format!("INVITE{place}"), id.to_owned());
        }
        Ok(())
    }

    async fn add_factors(&self) -> Result<()> {
        for user in ["cy", "flo"] {
            let mut raw = self.stage.logged_in(user, "lost", 1).await?;
            let setup = request(&mut raw, json!({"type": "prepare_factor", "kind": "code"})).await?;
            let change = add_code(&setup["setup"])?;
            let added = request(
                &mut raw,
                json!({"type": "change_factors", "password": "their own password", "change": change}),
            )
            .await?;
            ensure!(added["type"] != "error", "{added}");
        }
        let fay = &self.officers["fay"];
        let setup = fay.done("POST", "/v1/me/factors/setup", Some(json!({"kind": "code"}))).await?;
        fay.done("POST", "/v1/me/factors", Some(json!({"change": add_code(&setup)?}))).await.map(drop)
    }

    /// The boss writes to the team.
    pub(super) async fn say(&self) -> Result<()> {
        let to = json!({"group": self.values["GENERAL"]});
        let body = json!({"kind": "text", "text": TEAM_TEXT});
        let message = json!({"from": "boss", "to": to, "client_msg_id": Uuid::now_v7(), "body": body});
        self.backend.done("POST", "/v1/messages", Some(message)).await.map(drop)
    }

    pub(super) fn filled(&self, text: &str) -> String {
        self.values.iter().fold(text.to_owned(), |text, (name, value)| text.replace(&format!("${name}"), value))
    }

    /// Makes the row's request. `staff` stands for the actor of that name.
    pub(super) async fn ask(&mut self, row: &Row, staff: &HttpBackend) -> Result<HttpAnswer> {
        let caller = match row.actor {
            "staff" => staff,
            "root" | "last" => &self.root,
            "key" => &self.backend,
            name => &self.officers[name],
        };
        let answer = caller.send(row.method, &self.filled(row.path), self.filled(row.body)).await?;
        if let Some((name, pointer)) = row.capture.filter(|_| answer.status == 200) {
            let value = answer.body.pointer(pointer).and_then(Value::as_str).context("a value to capture")?;
            self.values.insert(name.to_owned(), value.to_owned());
        }
        Ok(answer)
    }
}
