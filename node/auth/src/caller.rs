//! The identity of a caller, from verified credentials. Conversation actors and stored data are only used on behalf of
//! one of these types, and only [`crate`] creates them: an app's name in a request proves nothing.

use std::ops::Deref;

use chat::app::system_user;
use chat::ids::{AppId, UserId};
use chat::state::apps;
use chat::state::record::ApiKey;
use cluster::ShardView;
use node_base::apps::secret::ApiSecret;
use node_base::clock::unix_ms;
use storage::StorageError;

use super::Identity;

/// The app that owns an API key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tenant(AppId);

/// A logged-in user, or the user that a backend acts for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller(Identity);

impl Tenant {
    /// The app that owns the key. `None` if the key is unknown or has expired. `meta` must be as fresh as the answer
    /// has to be.
    pub fn of_key(meta: &ShardView, secret: &ApiSecret) -> Result<Option<(Self, ApiKey)>, StorageError> {
        let key = apps::api_key(meta, &secret.id)?.filter(|key| secret.matches(&key.hash));
        let key = key.filter(|key| key.expires_ms.is_none_or(|at_ms| at_ms > unix_ms()));
        Ok(key.map(|key| (Self(key.app.clone()), key)))
    }

    /// For staff who administer the app.
    pub fn of_staff(app: AppId) -> Self {
        Self(app)
    }

    /// A user of the app that its backend acts for.
    pub fn user(&self, user: UserId) -> Caller {
        Caller(Identity { app: self.0.clone(), user })
    }
}

impl Caller {
    /// The credentials were verified.
    pub fn new(identity: Identity) -> Self {
        Self(identity)
    }

    /// The owner of a scheduled message, whose credentials were verified when it was stored.
    pub fn of_scheduled(owner: Identity) -> Self {
        Self(owner)
    }

    /// The service itself, as the sender of notices to users of an app.
    pub fn service(app: AppId) -> Self {
        Self(Identity { app, user: system_user() })
    }
}

impl Deref for Tenant {
    type Target = AppId;

    fn deref(&self) -> &AppId {
        &self.0
    }
}

impl Deref for Caller {
    type Target = Identity;

    fn deref(&self) -> &Identity {
        &self.0
    }
}

impl From<Caller> for Identity {
    fn from(Caller(identity): Caller) -> Self {
        identity
    }
}
