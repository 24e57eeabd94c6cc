//! Credentials for developers: two users with passwords, their tokens, and an API key.

use std::path::Path;

use chat::app::Scope;
use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use chat::limits;
use chat::wire::Credentials;
use zeroize::Zeroizing;

use crate::shared::files::read_secret;
use crate::{Code, CommandFailure, Exit};
use node_auth::signer::{SignError, TokenSigner};
use node_control::apps::{AddApiKey, AppInfo};
use node_control::client::{AdminClient, AdminError};
use node_control::init::{MAIN_APP, private_file};
use node_control::nodes::RaiseLevel;
use node_control::push_credentials::PushCredentials;
use node_control::status::NewUser;

/// Sample users with their passwords for the chat page.
const SAMPLES: [(&str, &str); 2] = [("alice", "alice-rings"), ("bob", "bob-rings")];
/// The API key's name in the app's list.
const KEY_NAME: &str = "campanile dev";

pub(super) struct DevUser {
    pub(super) user: UserId,
    pub(super) password: &'static str,
    pub(super) token: String,
}

pub(super) struct DevAccess {
    pub(super) users: Vec<DevUser>,
    pub(super) api_key: Zeroizing<String>,
}

impl DevAccess {
    /// Existing users and keys are kept. Tokens are new.
    pub(super) async fn prepare(admin: &AdminClient, token_key: &str, key_file: &Path) -> Result<Self, CommandFailure> {
        let app = admin.app(&main_app()).await?;
        let mut users = Vec::new();
        for (name, password) in SAMPLES {
            let user = UserId::new(name).expect("the names are user ids");
            let token = token(token_key, &user)?;
            users.push(DevUser { user, password, token });
        }
        if app.users < SAMPLES.len() as u64 {
            let added = futures_util::future::join_all(users.iter().map(|user| add(admin, user))).await;
            added.into_iter().collect::<Result<Vec<()>, _>>()?;
        }
        Ok(Self { users, api_key: api_key(admin, &app, key_file).await? })
    }
}

fn main_app() -> AppId {
    AppId::new(MAIN_APP).expect("the literal is an app id")
}

/// Enables the features of a new release. There are no other nodes to wait for.
pub(super) async fn raise_feature_level(admin: &AdminClient) -> Result<(), CommandFailure> {
    let raised = async {
        let status = admin.status().await?.cluster;
        if status.supported > status.level {
            admin.call(&RaiseLevel { level: status.supported }).await.map(drop)
        } else {
            Ok(())
        }
    };
    raised.await.map_err(|error: AdminError| error.into())
}

/// Enables Web Push, so that developers can try notifications at once.
pub(super) async fn enable_web_push(admin: &AdminClient) -> Result<(), CommandFailure> {
    let set = async {
        if admin.push(&main_app()).await?.web_key.is_none() {
            let contact = "mailto:nobody@example.org".to_owned();
            admin.set_push(&main_app(), &PushCredentials::Web { contact, key: None }).await?;
        }
        Ok(())
    };
    set.await.map_err(|error: AdminError| error.into())
}

pub(super) fn token(key_pem: &str, user: &UserId) -> Result<String, CommandFailure> {
    sign(key_pem, |signer| signer.credentials(user))
}

/// Signs a token with the longest lifetime that the service accepts.
pub(super) fn sign(
    key_pem: &str,
    credentials: impl FnOnce(TokenSigner) -> Result<Credentials, SignError>,
) -> Result<String, CommandFailure> {
    let lifetime = std::time::Duration::from_secs(limits::TOKEN_LIFETIME_S);
    let signer = TokenSigner::new(main_app(), key_pem).map(|signer| signer.with_lifetime(lifetime).for_many_devices());
    match signer.and_then(credentials) {
        Ok(Credentials::Token(token)) => Ok(token),
        Ok(_) => Err(CommandFailure::new(Code::Dev, Exit::Failed, "cannot sign a token")),
        Err(error) => Err(CommandFailure::new(Code::Dev, Exit::Failed, "cannot sign a token").because(&error)),
    }
}

async fn add(admin: &AdminClient, DevUser { user, password, .. }: &DevUser) -> Result<(), AdminError> {
    let new = NewUser { app: main_app(), user: user.clone(), password: Some((*password).to_owned()) };
    match admin.add_user(&new).await {
        Err(error) if error.has_code(ErrorCode::AccountExists) => Ok(()),
        added => added.map(drop),
    }
}

/// Returns the API key of the last start if the service still accepts it. Otherwise creates a new one and stores it.
async fn api_key(admin: &AdminClient, app: &AppInfo, file: &Path) -> Result<Zeroizing<String>, CommandFailure> {
    if file.exists() {
        let key = Zeroizing::new(read_secret(file)?.trim().to_owned());
        if app.api_keys.iter().any(|known| has_id(&key, known.id.as_str())) {
            return Ok(key);
        }
    }
    // The secrets of older keys of this command are lost.
    for old in app.api_keys.iter().filter(|known| known.name == KEY_NAME) {
        admin.revoke_api_key(&app.app, &old.id).await?;
    }
    let wanted = AddApiKey {
        name: KEY_NAME.to_owned(),
        scopes: Scope::ALL.to_vec(),
        lifetime_ms: None,
        reads_all: None,
        networks: Vec::new(),
    };
    let made = admin.make_api_key(&app.app, &wanted).await?;
    // An existing file has a lost key.
    drop(std::fs::remove_file(file));
    private_file(file, &made.key).map_err(|error| {
        let message = format!("cannot store the API key in {}", file.display());
        CommandFailure::new(Code::File, Exit::Failed, message).because(&error)
    })?;
    Ok(made.key)
}

/// Returns true if the key (`cak_ID_SECRET`) has this id.
fn has_id(key: &str, id: &str) -> bool {
    key.split('_').nth(1) == Some(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_known_by_its_id() {
        assert!(has_id("cak_0a1b_se_cr-et", "0a1b"));
        assert!(!has_id("cak_0a1b_se_cr-et", "0a1") && !has_id("", "0a1b"));
    }

    #[test]
    fn sample_passwords_are_long_enough() {
        assert!(SAMPLES.iter().all(|(_, password)| password.len() >= limits::PASSWORD_BYTES_MIN));
    }
}
