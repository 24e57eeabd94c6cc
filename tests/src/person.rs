//! A person whose device says much of itself, and what an app's policy asks of people.

use anyhow::{Context, Result, bail, ensure};
use aws_lc_rs::signature::{ED25519, UnparsedPublicKey};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use campanile_client::Client;
use chat::ids::{AppId, DeviceId, NodeId};
use chat::wire::Credentials;
use node_auth::signer::TokenSigner;
use node_control::local::LocalCluster;
use serde_json::{Value, json};

use crate::cli::done;
use crate::http::HttpBackend;
use crate::{TestStage, user};

/// What every device here says of itself.
pub const FEATURES: [(&str, &str); 7] = [
    ("app_version", "3.1"),
    ("hostname", "alices-laptop"),
    ("model", "Pixel 9"),
    ("network", "wifi"),
    ("perf_cpu", "12"),
    ("wallpaper", "cats"),
    ("wifi_ssid", "casa-alice"),
];

/// `name` comes to a node with a device that says all of [`FEATURES`].
pub async fn comes(stage: &TestStage, name: &str, device: &str, node: NodeId) -> Result<Client> {
    let mut options = stage.options(name, &[node])?;
    options.device.id = DeviceId::new(device)?;
    options.device.features = FEATURES.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    Ok(Client::connect(options).await?.0)
}

/// A token of alice's namesake in another app, which is made for it.
pub async fn namesake(stage: &TestStage, app: &str) -> Result<String> {
    let other = LocalCluster::init(&stage.cluster.dir().join("../other"), 1, 1, 7400)?;
    let config = stage.config_file(1);
    let public = other.dir().join("node-1/keys/app-main.pem");
    done(&["app", "create", "--config", &config, app, "--name", "Another app"]).await?;
    let public = public.to_str().context("a path")?;
    done(&["app", "key", "add", "--config", &config, app, "2026", "--public-key", public]).await?;
    let signer = TokenSigner::new(AppId::new(app)?, other.app_key_pem())?;
    match signer.credentials(&user("alice"))? {
        Credentials::Token(token) => Ok(token),
        _ => bail!("it signs tokens"),
    }
}

/// The app publishes a version of its policy.
pub async fn publish(app: &HttpBackend, version: u32, material: bool) -> Result<()> {
    let url = format!("https://example.org/privacy/{version}");
    let sha256 = format!("{version:064x}");
    let policy = json!({ "version": version, "sha256": sha256, "url": url, "material": material, "children": false });
    app.done("POST", "/v1/privacy/policies", Some(policy)).await.map(drop)
}

/// What something says that the service has signed.
pub async fn signed(app: &HttpBackend, token: &str) -> Result<Value> {
    let key = app.get("/v1/privacy/key").await?;
    let public = URL_SAFE_NO_PAD.decode(key["x"].as_str().context("a key")?)?;
    let (text, signature) = token.rsplit_once('.').context("a signature")?;
    let holds = UnparsedPublicKey::new(&ED25519, &public).verify(text.as_bytes(), &URL_SAFE_NO_PAD.decode(signature)?);
    ensure!(holds.is_ok(), "the signature is not the service's: {token}");
    let claims = text.split('.').nth(1).context("claims")?;
    Ok(serde_json::from_slice(&URL_SAFE_NO_PAD.decode(claims)?)?)
}
