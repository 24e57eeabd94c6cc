//! A guard holds on every way to a person or a group.

mod admission;
mod every_request;
mod grants;
mod limited;
mod restricted;
mod running;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::TestStage;
use tests::cli::done;
use tests::raw::Raw;
use uuid::Uuid;

/// Calls need no relay.
const SETTINGS: &str = "\n[calls]\nrelay_only = \"never\"\n";

/// A connected user, who keeps all that the service has pushed.
pub(crate) struct DoorUser {
    name: String,
    raw: Raw,
    pub(crate) pushed: Vec<Value>,
}

impl DoorUser {
    pub(crate) async fn new(stage: &TestStage, name: &str) -> Result<Self> {
        Self::on(stage, name, 1).await
    }

    pub(crate) async fn on(stage: &TestStage, name: &str, node: chat::ids::NodeId) -> Result<Self> {
        let raw = stage.logged_in(name, "phone", node).await?;
        let mut user = Self { name: name.to_owned(), raw, pushed: Vec::new() };
        user.does(json!({"type": "resume"})).await?;
        Ok(user)
    }

    pub(crate) async fn asks(&mut self, mut request: Value) -> Result<Value> {
        request["id"] = 7.into();
        self.raw.text(request.to_string()).await?;
        loop {
            let frame = self.raw.frame().await.with_context(|| format!("{} asks {request}", self.name))?;
            if frame["re"] == 7 {
                return Ok(frame);
            }
            self.pushed.push(frame);
        }
    }

    pub(crate) async fn does(&mut self, request: Value) -> Result<Value> {
        let answer = self.asks(request.clone()).await?;
        ensure!(answer["type"] != "error", "{} asks {request}: {answer}", self.name);
        Ok(answer)
    }

    pub(crate) async fn says(&mut self, to: &Value, text: &str) -> Result<Value> {
        let body = json!({"kind": "text", "text": text});
        Ok(self.does(json!({"type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body})).await?["seq"]
            .take())
    }

    pub(crate) async fn creates(&mut self, kind: &str, members: &[&str]) -> Result<Uuid> {
        let group = Uuid::now_v7();
        self.does(json!({"type": "create_group", "group": group, "name": "Bells", "kind": kind, "members": members}))
            .await?;
        Ok(group)
    }

    /// Waits for a pushed frame that contains the text.
    pub(crate) async fn hears(&mut self, text: &str) -> Result<()> {
        while !self.pushed.iter().any(|frame| frame.to_string().contains(text)) {
            // Pings would keep a wait for one frame going.
            let frame = tokio::time::timeout(tests::DEADLINE, self.raw.frame()).await;
            let frame = frame.with_context(|| format!("{} waits for {text} after {:?}", self.name, self.pushed))??;
            self.pushed.push(frame);
        }
        Ok(())
    }
}

async fn staff(stage: &TestStage, command: &str) -> Result<String> {
    let config = stage.config_file(1);
    done(&command.split(' ').chain(["--config", &config]).collect::<Vec<_>>()).await
}

async fn block(stage: &TestStage, what: &str) -> Result<()> {
    staff(stage, &format!("security block {what} --for 1h --reason test")).await.map(drop)
}
