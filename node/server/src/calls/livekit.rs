//! Tokens for a LiveKit server, and four requests of its `RoomService` (Twirp, as JSON).

use anyhow::{Context, Result};
use chat::ids::{DeviceId, UserId};
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use node_base::clock;
use node_base::config::{LiveKitSection, SecretError, host_in_url, read_token};
use node_base::net::outbound::{CallPurpose, Outbound};
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderValue};
use serde::Deserialize;
use serde_json::{Value, json};

/// A token is only needed to connect, and the node cannot revoke it.
const TOKEN_LIFETIME_S: u64 = 60;
/// Between a user and a device in an identity. No id has it.
const SEPARATOR: char = '@';
const ANSWER_BYTES: usize = 8 << 20;

pub(super) struct LiveKit {
    pub(super) url: String,
    api_key: String,
    secret: EncodingKey,
    identity_per_device: bool,
    outbound: Outbound,
}

pub(super) struct LiveKitToken {
    pub(super) jwt: String,
    pub(super) until_ms: u64,
}

/// The JSON of Protocol Buffers may leave out empty fields, and has two spellings of each name.
#[derive(Default, Deserialize)]
#[serde(default)]
struct RoomServiceAnswer {
    rooms: Vec<LiveKitRoom>,
    participants: Vec<RoomParticipant>,
}

#[derive(Deserialize)]
struct LiveKitRoom {
    name: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct RoomParticipant {
    pub(super) identity: String,
    kind: Value,
    permission: Value,
}

impl RoomParticipant {
    pub(super) fn user(&self) -> Option<UserId> {
        UserId::new(self.identity.split(SEPARATOR).next()?).ok()
    }

    /// False for recorders, agents and the like, which only the operator can bring in.
    pub(super) fn is_person(&self) -> bool {
        self.kind.is_null() || self.kind == "STANDARD" || self.kind == 0
    }

    pub(super) fn can_publish(&self) -> bool {
        ["can_publish", "canPublish"].iter().any(|name| self.permission[name].as_bool() == Some(true))
    }
}

impl LiveKit {
    pub(super) fn open(section: &LiveKitSection, outbound: &Outbound) -> Result<Self, SecretError> {
        Ok(Self {
            url: section.url.trim_end_matches('/').to_owned(),
            api_key: section.api_key.clone(),
            secret: EncodingKey::from_secret(read_token(&section.api_secret_file)?.as_bytes())
                .expect("read_token refuses an empty file"),
            identity_per_device: section.identity_per_device,
            outbound: outbound.for_purpose(CallPurpose::Notices).with_body_bytes(ANSWER_BYTES),
        })
    }

    /// The token allows no data messages, because they would bypass the app's filters.
    pub(super) fn join_token(&self, room: &str, user: &UserId, device: &DeviceId, can_publish: bool) -> LiveKitToken {
        let identity = if self.identity_per_device { format!("{user}{SEPARATOR}{device}") } else { user.to_string() };
        let grant = json!({
            "room": room, "roomJoin": true, "canSubscribe": true, "canPublish": can_publish, "canPublishData": false,
        });
        self.sign(json!({ "sub": identity, "video": grant }))
    }

    fn sign(&self, mut claims: Value) -> LiveKitToken {
        let now_s = clock::unix_ms() / 1_000;
        let until_s = now_s + TOKEN_LIFETIME_S;
        claims["iss"] = json!(self.api_key);
        claims["nbf"] = json!(now_s);
        claims["exp"] = json!(until_s);
        let jwt = jsonwebtoken::encode(&Header::new(Algorithm::HS256), &claims, &self.secret);
        LiveKitToken { jwt: jwt.expect("HMAC takes any secret"), until_ms: until_s * 1_000 }
    }

    /// A room that exists stays as it is.
    pub(super) async fn create_room(&self, room: &str) -> Result<()> {
        self.ask("CreateRoom", json!({ "roomCreate": true }), json!({ "name": room })).await.map(drop)
    }

    pub(super) async fn rooms(&self) -> Result<Vec<String>> {
        let answer = self.ask("ListRooms", json!({ "roomList": true }), json!({})).await?;
        Ok(answer.rooms.into_iter().map(|room| room.name).collect())
    }

    pub(super) async fn participants(&self, room: &str) -> Result<Vec<RoomParticipant>> {
        Ok(self.ask("ListParticipants", admin_grant(room), json!({ "room": room })).await?.participants)
    }

    pub(super) async fn remove(&self, room: &str, identity: &str) -> Result<()> {
        // By default LiveKit Cloud also refuses the tokens of the next minute, so a muted member could not rejoin to listen.
        let request = json!({ "room": room, "identity": identity, "revoke_token_ts": clock::unix_ms() / 1_000 });
        self.ask("RemoveParticipant", admin_grant(room), request).await.map(drop)
    }

    async fn ask(&self, method: &str, grant: Value, body: Value) -> Result<RoomServiceAnswer> {
        // https goes with wss, http with ws.
        let url = format!("{}/twirp/livekit.RoomService/{method}", self.url.replacen("ws", "http", 1));
        let token = self.sign(json!({ "video": grant }));
        let headers = HeaderMap::from_iter([
            (AUTHORIZATION, HeaderValue::try_from(format!("Bearer {}", token.jwt))?),
            (CONTENT_TYPE, HeaderValue::from_static("application/json")),
        ]);
        let response = Box::pin(self.outbound.post(&url, headers, body.to_string().into())).await?;
        response.check_status(host_in_url(&url))?;
        serde_json::from_slice(&response.body).ok().context("answers, but not as a LiveKit server")
    }
}

fn admin_grant(room: &str) -> Value {
    json!({ "room": room, "roomAdmin": true })
}

/// Tries the server for `campanile doctor --outbound`.
pub(crate) async fn try_livekit(section: &LiveKitSection, outbound: &Outbound) -> Result<String> {
    LiveKit::open(section, outbound)?.rooms().await?;
    Ok("answers, and accepts the key".to_owned())
}
