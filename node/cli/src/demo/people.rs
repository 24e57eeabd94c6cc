//! The demo's users, and their connections.

use campanile_client::{Auth, Client, ClientOptions, Events, Tls};
use chat::app::AppChange;
use chat::errors::ErrorCode;
use chat::ids::{AppId, DeviceId, UserId};
use chat::user::Profile;

use node_auth::signer::TokenSigner;
use node_control::client::{AdminClient, AdminError};
use node_control::init::MAIN_APP;
use node_control::local::LocalCluster;
use node_control::status::NewUser;

/// The id of each user is the first name in small letters.
const NAMES: [&str; 12] = [
    "Alice Moreau",
    "Bob Okafor",
    "Carol Lindqvist",
    "Dave Szabó",
    "Erin O’Sullivan",
    "Frank Ito",
    "Grace Haddad",
    "Heidi Brunner",
    "Ivan Petrov",
    "Judy Chen",
    "Mallory Diaz",
    "Peggy Nair",
];
/// The first users write in the sample conversations, so they always exist.
pub(super) const TEAM: usize = 5;

pub(super) type AnyError = Box<dyn std::error::Error + Send + Sync>;

/// A user with a password.
#[derive(Debug, Clone)]
pub(super) struct DemoUser {
    pub(super) user: UserId,
    pub(super) password: String,
    name: &'static str,
}

pub(super) fn samples(count: usize) -> Vec<DemoUser> {
    let sample = |name: &&'static str| {
        let id = name.split(' ').next().unwrap_or_default().to_lowercase();
        DemoUser { password: format!("{id}-rings"), user: UserId::new(id).expect("first names are user ids"), name }
    };
    NAMES.iter().take(count).map(sample).collect()
}

pub(super) fn main_app() -> AppId {
    AppId::new(MAIN_APP).expect("the literal is an app id")
}

/// Connects users with tokens that the app's key signs.
#[derive(Clone)]
pub(super) struct DemoConnector {
    tls: Tls,
    signer: TokenSigner,
    urls: Vec<String>,
}

impl DemoConnector {
    pub(super) fn new(cluster: &LocalCluster, app: AppId) -> Result<Self, AnyError> {
        Ok(Self {
            tls: Tls::from_ca_pem(cluster.ca_pem())?,
            signer: TokenSigner::new(app, cluster.app_key_pem())?,
            urls: cluster.client_urls(),
        })
    }

    /// Connects to one node only.
    pub(super) fn only(&self, url: String) -> Self {
        Self { urls: vec![url], ..self.clone() }
    }

    /// Returns a client whose events are ignored.
    pub(super) async fn connect(&self, user: &UserId) -> Result<Client, AnyError> {
        let (client, mut events): (Client, Events) = Client::connect(self.options(user)?).await?;
        tokio::spawn(async move { while events.next().await.is_some() {} });
        Ok(client)
    }

    fn options(&self, user: &UserId) -> Result<ClientOptions, AnyError> {
        let device = DeviceId::new("campanile-demo").expect("the literal is a device id");
        Ok(ClientOptions::new(self.urls.clone(), self.tls.clone(), Auth::from(self.signer.credentials(user)?), device))
    }
}

/// Adds the sample users with their names. Existing ones are kept. Returns true if all are new.
pub(super) async fn add_samples(cluster: &LocalCluster, samples: &[DemoUser]) -> Result<bool, AnyError> {
    let admin = cluster.admin(cluster.nodes()[0])?;
    let connector = DemoConnector::new(cluster, main_app())?;
    let mut are_all_new = true;
    for DemoUser { user, password, name } in samples {
        let new = NewUser { app: main_app(), user: user.clone(), password: Some(password.clone()) };
        if add_user(&admin, &new).await? {
            let profile = Profile { name: (*name).to_owned(), ..Profile::default() };
            connector.connect(user).await?.set_profile(profile).await?;
        } else {
            are_all_new = false;
        }
    }
    if are_all_new {
        admin.set_app(&main_app(), vec![AppChange::Directory(true)]).await?;
    }
    Ok(are_all_new)
}

/// Returns false if the user exists already.
pub(super) async fn add_user(admin: &AdminClient, new: &NewUser) -> Result<bool, AdminError> {
    match admin.call(new).await {
        Ok(_) => Ok(true),
        Err(error) if error.has_code(ErrorCode::AccountExists) => Ok(false),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use chat::limits;

    use super::*;

    #[test]
    fn sample_passwords_are_long_enough() {
        assert!(samples(12).iter().all(|sample| sample.password.len() >= limits::PASSWORD_BYTES_MIN));
        assert_eq!(samples(2).len(), 2);
    }
}
