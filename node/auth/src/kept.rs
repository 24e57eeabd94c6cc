//! Devices that stay logged in. A device gets a secret after a login with a password, and logs in with it later. Only a
//! hash of the secret is stored, with the device's id. It ends with a new password, when the device is logged out, and
//! after [`limits::STAY_MS`] without use.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::DeviceId;
use chat::limits;
use chat::login::{KeptLogin, LoginCommand};
use cluster::Cluster;
use cluster::outcome::propose_for;
use node_base::clock::unix_ms;

use super::Identity;

const SECRET_BYTES: usize = 32;
/// A secret that was renewed a shorter time ago is not written again.
const RENEW_EVERY_MS: u64 = 24 * 3_600 * 1_000;

pub(crate) fn matches(secret: &str, kept: &KeptLogin) -> bool {
    verify_slices_are_equal(&hash(secret), &kept.hash).is_ok()
}

/// Gives the device a new secret, which replaces an older one.
pub async fn keep_logged_in(cluster: &Cluster, identity: &Identity, device: &DeviceId) -> Result<String, ErrorCode> {
    let secret = new_secret()?;
    store(cluster, identity, device, &secret).await?;
    Ok(secret)
}

/// The device has logged in with `secret`, which was renewed at `kept_ms`. It stays valid from now on, again.
pub async fn renew(cluster: &Cluster, identity: &Identity, device: &DeviceId, secret: &str, kept_ms: u64) {
    if unix_ms().saturating_sub(kept_ms) < RENEW_EVERY_MS {
        return;
    }
    if let Err(code) = store(cluster, identity, device, secret).await {
        tracing::debug!(target: "node::auth::kept", code = code.name(), "cannot renew the secret of a device: will retry at its next login");
    }
}

/// Ends the device's secret.
pub async fn forget(cluster: &Cluster, identity: &Identity, device: &DeviceId) -> Result<(), ErrorCode> {
    submit(cluster, identity, device, None).await
}

async fn store(cluster: &Cluster, identity: &Identity, device: &DeviceId, secret: &str) -> Result<(), ErrorCode> {
    let login = KeptLogin { hash: hash(secret), until_ms: unix_ms() + limits::STAY_MS };
    submit(cluster, identity, device, Some(login)).await
}

async fn submit(
    cluster: &Cluster,
    identity: &Identity,
    device: &DeviceId,
    login: Option<KeptLogin>,
) -> Result<(), ErrorCode> {
    let command = LoginCommand::KeepLogin { device: device.clone(), login };
    propose_for(cluster, &identity.app, &identity.user, UserCommand::Login { command }).await.map(drop)
}

pub(crate) fn new_secret() -> Result<String, ErrorCode> {
    let mut secret = [0; SECRET_BYTES];
    getrandom::fill(&mut secret).map_err(|_| ErrorCode::Internal)?;
    Ok(URL_SAFE_NO_PAD.encode(secret))
}

pub(crate) fn hash(secret: &str) -> [u8; 32] {
    let mut hash = [0; 32];
    hash.copy_from_slice(digest(&SHA256, secret.as_bytes()).as_ref());
    hash
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_secret_itself_matches() {
        let kept = KeptLogin { hash: hash("secret"), until_ms: 9 };
        assert!(matches("secret", &kept) && !matches("secres", &kept) && !matches("", &kept));
    }
}
