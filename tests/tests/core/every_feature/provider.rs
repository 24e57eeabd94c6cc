//! A stand-in for an OpenID Connect provider. Its code for a login is the ID token itself.

use anyhow::{Context, Result};
use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use node_base::clock::unix_ms;
use serde_json::{Value, json};
use tests::http::HttpBackend;
use tests::outside::HookReceiver;

pub(crate) struct StandInProvider {
    pub(crate) issuer: String,
    key: Ed25519KeyPair,
    _server: HookReceiver,
}

impl StandInProvider {
    pub(crate) async fn start() -> Result<Self> {
        let server = HookReceiver::plain(0).await?;
        let issuer = format!("http://127.0.0.1:{}", server.port);
        let key = Ed25519KeyPair::generate()?;
        // One document serves as the settings, the key set and the answer with the token.
        let document = json!({
            "issuer": issuer, "authorization_endpoint": format!("{issuer}/login"),
            "token_endpoint": format!("{issuer}/token"), "jwks_uri": format!("{issuer}/keys"),
            "keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "1", "x": URL_SAFE_NO_PAD.encode(key.public_key())}],
        });
        server.answer_with(move |call| {
            let mut answer = document.clone();
            answer["id_token"] = parameter(&String::from_utf8_lossy(&call.text), "code").ok().into();
            ("200 OK", answer.to_string().leak())
        })?;
        Ok(Self { issuer, key, _server: server })
    }

    pub(super) fn token(&self, name: &str, mut claims: Value) -> String {
        claims["iss"] = self.issuer.as_str().into();
        claims["aud"] = "chat".into();
        claims["sub"] = name.into();
        claims["iat"] = (unix_ms() / 1_000).into();
        claims["exp"] = (unix_ms() / 1_000 + 300).into();
        let parts = [json!({"alg": "EdDSA", "kid": "1"}), claims];
        let signed = parts.map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(self.key.sign(signed.as_bytes())))
    }

    /// Does what a browser does that was sent to `page`, and returns the ticket that `node` gives it.
    pub(super) async fn ticket(&self, node: &HttpBackend, page: &str, name: &str) -> Result<String> {
        let claims = json!({
            "nonce": parameter(page, "nonce")?, "sid": name, "preferred_username": name, "groups": ["ringers"],
            "email": format!("{name}@acme.example"), "email_verified": true,
        });
        let back = parameter(page, "redirect_uri")?.replace("%2F", "/");
        let path = &back[back.find("/v1/").context("a path")?..];
        let path = format!("{path}?state={}&code={}", parameter(page, "state")?, self.token(name, claims));
        let (_, headers, body) = Box::pin(node.fetch_as("GET", &path, &[])).await?;
        let location = headers.get("location").with_context(|| format!("{body:?}"))?;
        Ok(parameter(location.to_str()?, "campanile_ticket")?.to_owned())
    }
}

fn parameter<'a>(text: &'a str, name: &str) -> Result<&'a str> {
    let found = text.split(['?', '&', '#']).find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    found.with_context(|| format!("{name} in {text}"))
}
