//! Somebody who knows a user's password, and gets every other way into the account.

use std::net::Ipv4Addr;

use anyhow::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use node_auth::ways_in::WayIn;
use rcgen::{KeyPair, PublicKeyData};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tests::logins::{password, stay};
use tests::raw::Raw;
use tests::until;
use uuid::Uuid;

use super::town::{MailTown, ORIGIN, PASSWORD, request, succeed};
use crate::accounts::second_factor::{code, text};

const DEVICE: &str = "strange";

pub(super) struct AccountThief {
    user: String,
    /// The address from which he tries his ways. It is another than that of his first login, which may be blocked.
    from: Ipv4Addr,
    pub(super) session: Raw,
    pub(super) recovery_code: Value,
    kept_login: Value,
    token: Value,
    reset_link: String,
    copy: String,
}

impl AccountThief {
    pub(super) async fn break_in(town: &MailTown, user: &str, [first, from]: [Ipv4Addr; 2]) -> Result<Self> {
        let auth = password(user, PASSWORD);
        let (mut session, hello) = town.come(first, DEVICE, &auth).await?;
        let address = format!("{user}@thief.example");
        succeed(&mut session, json!({"type": "set_mail_address", "address": address, "auth": auth})).await?;
        anyhow::ensure!(!town.has_thiefs_address(user).await?, "an address counts once it is confirmed");
        town.follow_address_link(&address).await?;

        let setup = succeed(&mut session, json!({"type": "prepare_factor", "kind": "code"})).await?;
        let secret = text(&setup["setup"]["code"]["secret"])?;
        let change = |change| json!({"type": "change_factors", "change": change, "password": PASSWORD});
        let added = succeed(&mut session, change(json!({"add_code": {"secret": secret, "code": code(secret, 0)?}})));
        let recovery_code = added.await?["recovery_codes"][0].clone();
        let setup = succeed(&mut session, json!({"type": "prepare_factor", "kind": "passkey"})).await?;
        succeed(&mut session, change(json!({"add_passkey": passkey(&setup["setup"]["passkey"])?}))).await?;

        // A new factor ends older tokens and links, so these come after it.
        let (_, token) = town.come_by_token(from, DEVICE, user).await?;
        let push = json!({"type": "set_push", "push": {"carrier": "backend", "token": user}});
        succeed(&mut session, push).await?;
        let ask = json!({"type": "ask_right", "request": Uuid::now_v7(), "right": "access", "auth": auth});
        let copy = text(&succeed(&mut session, ask).await?["archive"])?.to_owned();
        let reset_link = String::new();
        let kept_login = stay(&hello)?;
        let mut thief =
            Self { user: user.to_owned(), from, session, recovery_code, kept_login, token, reset_link, copy };
        until("his device is on record", async || thief.has(town, WayIn::KnownDevice).await).await?;
        Ok(thief)
    }

    /// The owner can get no other one in the next two minutes.
    pub(super) async fn get_reset_link(&mut self, town: &MailTown) -> Result<()> {
        self.reset_link = town.forget_password(&self.user, &format!("{}@thief.example", self.user)).await?;
        Ok(())
    }

    /// The ways that work now.
    pub(super) async fn ways(&mut self, town: &MailTown) -> Result<Vec<WayIn>> {
        // A login makes a device known, so that comes first.
        let mut order = WayIn::ALL;
        order.sort_by_key(|way| *way != WayIn::KnownDevice);
        let mut working = Vec::new();
        for way in order {
            working.extend(self.has(town, way).await.with_context(|| format!("{way:?}"))?.then_some(way));
        }
        working.sort();
        Ok(working)
    }

    /// The record of a refused login says it.
    async fn is_device_known(&self, town: &MailTown) -> Result<bool> {
        town.come(self.from, DEVICE, &password(&self.user, "wrong")).await?;
        let records: Vec<Value> = town.stage.cluster.admin(1)?.get("/v1/security/log?limit=20&reason=tests").await?;
        let logins = records.iter().filter(|record| record["event"]["login"]["visit"]["user"] == self.user);
        let newest = logins.max_by_key(|record| record["sequence"].as_u64());
        Ok(newest.is_some_and(|record| record["event"]["login"]["visit"]["new_device"] == false))
    }

    async fn has(&mut self, town: &MailTown, way: WayIn) -> Result<bool> {
        let user = &self.user;
        let read =
            async |part| anyhow::Ok(town.backend.ask("GET", &format!("/v1/users/{user}/{part}"), None).await?.body);
        let log_in = async |auth: &Value| anyhow::Ok(town.come(self.from, DEVICE, auth).await?.1);
        let any =
            |list: &Value, is_his: &dyn Fn(&Value) -> bool| list.as_array().is_some_and(|all| all.iter().any(is_his));
        Ok(match way {
            WayIn::Session => request(&mut self.session, json!({"type": "devices"})).await.is_ok(),
            WayIn::KeptLogin => log_in(&self.kept_login).await?["type"] == "hello",
            WayIn::KnownDevice => self.is_device_known(town).await?,
            WayIn::Password => {
                let (_, answer) = town.come(self.from, "his-next-one", &password(user, PASSWORD)).await?;
                answer["type"] == "hello" || answer["name"] == "factor_required"
            }
            WayIn::MailAddress => town.has_thiefs_address(user).await?,
            // Only a link that works gets as far as the check of the new password.
            WayIn::ResetLink => town.use_reset_link(user, &self.reset_link, "12345678").await? == "weak_password",
            WayIn::Factor => read("factors").await?["code"] == true,
            WayIn::Passkey => any(&read("factors").await?["passkeys"], &|_| true),
            WayIn::Token => log_in(&self.token).await?["type"] == "hello",
            WayIn::PushAddress => {
                let admin = town.stage.cluster.admin(1)?;
                let sent = admin.post::<Value>(&format!("/v1/apps/main/push/test/{user}"), &json!({})).await;
                any(&sent.unwrap_or_default(), &|tested| tested["device"] == DEVICE)
            }
            // A download would use the link up.
            WayIn::DataCopy => town.backend.with_key("").fetch_as("HEAD", &self.copy, &[]).await?.0 == 200,
        })
    }
}

/// What a browser makes of this setup.
fn passkey(setup: &Value) -> Result<Value> {
    const PRESENT_WITH_CREDENTIAL: u8 = 0x41;
    let id = [7; 16];
    let client_data = json!({"type": "webauthn.create", "challenge": setup["challenge"], "origin": ORIGIN});
    let party = Sha256::digest(text(&setup["rp_id"])?);
    let data = [&party[..], &[PRESENT_WITH_CREDENTIAL], &[0; 4 + 16], &[0, 16], &id].concat();
    Ok(json!({
        "name": "mine", "id": URL_SAFE_NO_PAD.encode(id), "algorithm": -7,
        "client_data": URL_SAFE_NO_PAD.encode(client_data.to_string()),
        "authenticator_data": URL_SAFE_NO_PAD.encode(data),
        "public_key": URL_SAFE_NO_PAD.encode(KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?.subject_public_key_info()),
    }))
}
