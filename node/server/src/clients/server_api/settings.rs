//! The app's own settings.

use actix_web::{get, web};
use chat::app::{AppSettings, LoginPolicy, Registration, Scope};
use chat::ids::AppId;
use node_base::apps::quota;
use serde::Serialize;
use utoipa::ToSchema;

use super::call::{ApiCall, storage_problem};
use super::problem::{ApiProblem, Refusals};

#[derive(Serialize, ToSchema)]
pub(crate) struct Settings {
    #[schema(value_type = String)]
    app: AppId,
    name: String,
    recall_window_ms: u64,
    edit_window_ms: u64,
    /// `first_login` or `app_only`.
    #[schema(value_type = String)]
    registration: Registration,
    /// `several`, `one_per_platform` or `newest_wins`.
    #[schema(value_type = String)]
    login_policy: LoginPolicy,
    users: u64,
    users_max: u64,
    groups: u64,
    groups_max: u64,
    group_members_max: u64,
    /// The limit on each node. 0 means that the app has no limit of its own.
    messages_per_second: u32,
    /// The scopes of the API key.
    #[schema(value_type = Vec<String>)]
    scopes: Vec<Scope>,
}

/// Returns the app's settings, and the scopes of the API key. Any key is allowed to call it.
#[utoipa::path(tag = "app", responses((status = 200, description = "The app", body = Settings), Refusals), security(("api_key" = [])))]
#[get("/app")]
pub(super) async fn app_settings(call: ApiCall) -> Result<web::Json<Settings>, ApiProblem> {
    quota::load_remote_counts(&call.services().cluster, &call.app).await;
    let counts = quota::counts(&call.services().cluster, &call.app).map_err(storage_problem)?;
    let AppSettings { recall_window_ms, edit_window_ms, registration, login_policy, .. } = call.app_record.settings;
    let AppSettings { users_max, groups_max, group_members_max, messages_per_second, .. } = call.app_record.settings;
    Ok(web::Json(Settings {
        app: AppId::clone(&call.app),
        name: call.app_record.name.clone(),
        recall_window_ms,
        edit_window_ms,
        registration,
        login_policy,
        users: counts.users,
        users_max,
        groups: counts.groups,
        groups_max,
        group_members_max,
        messages_per_second,
        scopes: call.scopes().to_vec(),
    }))
}
