//! Stand-ins for bob's devices. They do with notifications what the documents of Apple, of browsers and of Campanile say,
//! and fail where a real one would withdraw the permission.

use std::collections::BTreeMap;

use anyhow::{Context, Result, anyhow, ensure};
use aws_lc_rs::agreement::{ECDH_P256, PrivateKey, UnparsedPublicKey, agree};
use aws_lc_rs::{aead, hmac};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::Value;
use tests::outside::{HookCall, Safari};

/// RFC 8291, section 5.
pub(super) const PUBLIC_KEY: &str =
    "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";
pub(super) const AUTH_SECRET: &str = "BTBZMqHH6r4Tts7J_aSIgg";
const PRIVATE_KEY: &str = "q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94";

/// The texts on the lock screen of each device, by conversation.
#[derive(Debug, Default)]
pub(super) struct Screens {
    browser: Safari,
    phone: BTreeMap<String, String>,
    watch: BTreeMap<String, String>,
}

impl Screens {
    pub(super) fn after(calls: &[HookCall]) -> Result<Self> {
        let mut screens = Self::default();
        for call in calls {
            match call.head.split(' ').nth(1).unwrap_or_default() {
                "/browser" => screens.browse(call)?,
                "/3/device/phone" => screens.ring(call)?,
                "/backend" => screens.watch(call)?,
                path => return Err(anyhow!("a call of {path}")),
            }
        }
        screens.browser.check_permission()?;
        Ok(screens)
    }

    pub(super) fn texts(&self) -> [Vec<String>; 3] {
        [&self.browser.shown, &self.phone, &self.watch].map(|shown| shown.values().cloned().collect())
    }

    /// As client/js/src/worker.js does it.
    fn browse(&mut self, call: &HookCall) -> Result<()> {
        let content = decrypt(&call.text)?;
        let text = text_of(&content).ok().filter(|text| content["type"] != "read" && !text.is_empty());
        let conversation = content["conversation"].as_str().context("a conversation")?;
        if let Some(unread) = content["unread"].as_array() {
            self.browser.shown.retain(|shown, _| unread.iter().any(|unread| unread == shown));
        }
        self.browser.push(text.map(|text| (conversation.to_owned(), text)));
        Ok(())
    }

    fn ring(&mut self, call: &HookCall) -> Result<()> {
        let body = call.body()?;
        let id = call.header("apns-collapse-id").to_owned();
        let content = decrypt(&URL_SAFE_NO_PAD.decode(body["campanile"].as_str().unwrap_or_default())?)?;
        if call.header("apns-push-type") == "background" {
            // It must not take the place of an alert that Apple keeps for a phone that is off.
            ensure!((call.header("apns-priority"), call.header("apns-expiration")) == ("5", "0"), "{}", call.head);
            ensure!(body["aps"].get("alert").is_none() && content["type"] == "read", "{body} {content}");
            self.phone.remove(&id);
            return Ok(());
        }
        ensure!(body["aps"]["alert"]["body"].is_string() && body["aps"]["mutable-content"] == 1, "{body}");
        self.phone.insert(id, text_of(&content)?);
        Ok(())
    }

    fn watch(&mut self, call: &HookCall) -> Result<()> {
        let body = call.body()?;
        let topic = body["data"]["topic"].as_str().context("a topic")?.to_owned();
        match body["type"].as_str() {
            Some("push.read") => drop(self.watch.remove(&topic)),
            _ => drop(self.watch.insert(topic, text_of(&body["data"]["content"])?)),
        }
        Ok(())
    }
}

fn text_of(content: &Value) -> Result<String> {
    Ok(content["text"].as_str().with_context(|| format!("a text in {content}"))?.to_owned())
}

/// RFC 8291, as a browser or a phone does it.
fn decrypt(body: &[u8]) -> Result<Value> {
    let (salt, rest) = body.split_at_checked(16).context("a salt")?;
    let (theirs, sealed) = rest.get(5..).and_then(|rest| rest.split_at_checked(65)).context("a key")?;
    let decode = |text: &str| URL_SAFE_NO_PAD.decode(text);
    let own = PrivateKey::from_private_key(&ECDH_P256, &decode(PRIVATE_KEY)?)?;
    let info = [b"WebPush: info\0", &decode(PUBLIC_KEY)?[..], theirs].concat();
    let auth = decode(AUTH_SECRET)?;
    let failed = anyhow!("the key does not fit");
    let key =
        agree(&own, UnparsedPublicKey::new(&ECDH_P256, theirs), failed, |secret| Ok(derive(&auth, secret, &info)))?;
    let content_key = derive(salt, &key, b"Content-Encoding: aes128gcm\0");
    let nonce = derive(salt, &key, b"Content-Encoding: nonce\0");
    let cipher = aead::LessSafeKey::new(aead::UnboundKey::new(&aead::AES_128_GCM, &content_key[..16])?);
    let nonce = aead::Nonce::try_assume_unique_for_key(&nonce[..12])?;
    let mut sealed = sealed.to_vec();
    let plain = cipher.open_in_place(nonce, aead::Aad::empty(), &mut sealed)?;
    let end = plain.iter().rposition(|byte| *byte == 2).context("a delimiter")?;
    Ok(serde_json::from_slice(&plain[..end])?)
}

/// HKDF-SHA-256 with one block of output.
fn derive(salt: &[u8], secret: &[u8], info: &[u8]) -> Vec<u8> {
    let mac = |key: &[u8], text: &[u8]| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text).as_ref().to_vec();
    mac(&mac(salt, secret), &[info, &[1]].concat())
}
