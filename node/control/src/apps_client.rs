//! Requests about apps and their integrations that several callers make, or that need a body of their own.

use chat::app::AppChange;
use chat::app_client::AppClient;
use chat::ids::{AppId, KeyId, UserId};
use reqwest::Method;

use super::apps::{AddApiKey, AppChanges, AppInfo, CreatedApiKey, NamedClient};
use super::client::{AdminClient, AdminError, url_encode};
use crate::filters::{CreatedFilter, FilterConfig};
use crate::push::{PushInfo, PushTested};
use crate::push_credentials::PushCredentials;
use crate::webhooks::{AddWebhook, CreatedWebhook};

impl AdminClient {
    pub async fn app(&self, app: &AppId) -> Result<AppInfo, AdminError> {
        self.get(&format!("/v1/apps/{app}")).await
    }

    pub async fn set_app(&self, app: &AppId, changes: Vec<AppChange>) -> Result<AppInfo, AdminError> {
        self.send_json(Method::PATCH, &format!("/v1/apps/{app}"), &AppChanges { changes }).await
    }

    /// Adds a client. Once a page is listed, no other pages may connect. The same applies to installed apps.
    pub async fn add_client(&self, app: &AppId, client: AppClient) -> Result<AppInfo, AdminError> {
        self.post(&format!("/v1/apps/{app}/clients"), &NamedClient { client }).await
    }

    pub async fn remove_client(&self, app: &AppId, client: AppClient) -> Result<AppInfo, AdminError> {
        self.send_json(Method::DELETE, &format!("/v1/apps/{app}/clients"), &NamedClient { client }).await
    }

    /// Creates a key for the app's backend. The secret is only in the response.
    pub async fn make_api_key(&self, app: &AppId, wanted: &AddApiKey) -> Result<CreatedApiKey, AdminError> {
        self.post(&format!("/v1/apps/{app}/api-keys"), wanted).await
    }

    /// Adds a webhook. Its secret is only in the response.
    pub async fn add_webhook(&self, app: &AppId, wanted: &AddWebhook) -> Result<CreatedWebhook, AdminError> {
        self.post(&format!("/v1/apps/{app}/webhooks"), wanted).await
    }

    pub async fn set_filter(
        &self,
        app: &AppId,
        id: &KeyId,
        wanted: &FilterConfig,
    ) -> Result<CreatedFilter, AdminError> {
        self.put(&format!("/v1/apps/{app}/filters/{id}"), wanted).await
    }

    pub async fn push(&self, app: &AppId) -> Result<PushInfo, AdminError> {
        self.get(&format!("/v1/apps/{app}/push")).await
    }

    pub async fn set_push(&self, app: &AppId, credentials: &PushCredentials) -> Result<PushInfo, AdminError> {
        self.put(&format!("/v1/apps/{app}/push"), credentials).await
    }

    /// Sends a test notification to all devices of a user.
    pub async fn test_push(&self, app: &AppId, user: &UserId) -> Result<Vec<PushTested>, AdminError> {
        self.patient().post(&format!("/v1/apps/{app}/push/test/{}", url_encode(user.as_str())), &()).await
    }
}
