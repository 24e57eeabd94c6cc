//! Keys for SCIM, and the links of staff accounts to the people of a directory.

use actix_web::web::{Data, Json, Path, ReqData};
use actix_web::{HttpRequest, HttpResponse};
use chat::app::NewApiKey;
use chat::directory::DirectoryCommand;
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId};
use chat::limits;
use chat::provider::ProviderOwner;
use chat::state::{ldap, query};
use cluster::{Cluster, ShardView};
use node_auth::directory::directory_command;
use node_base::apps::secret::ApiSecret;
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::apps::{AddScimKey, CreatedApiKey};
use node_control::containments::ContainmentChanged;
use node_control::staff::StaffPerson;

use super::node_parts::NodeParts;
use super::server::respond;
use super::staff::AdminCaller;
use super::standing::prepare_key;

pub(super) async fn make_key(
    node: Data<NodeParts>,
    caller: ReqData<AdminCaller>,
    app: Path<AppId>,
    wanted: Json<AddScimKey>,
    request: HttpRequest,
) -> HttpResponse {
    respond(Box::pin(add_key(&node.cluster, &request, &caller, &app, wanted.into_inner())).await)
}

async fn add_key(
    cluster: &Cluster,
    request: &HttpRequest,
    caller: &AdminCaller,
    app: &AppId,
    wanted: AddScimKey,
) -> Result<CreatedApiKey, OperatorRefusal> {
    let AddScimKey { name, directory, take_over, staff, lifetime_ms, networks } = wanted;
    if staff && !caller.is_root() {
        let message = "staff: only the root account may let a directory disable staff";
        return Err(OperatorRefusal::new(ErrorCode::Forbidden, message));
    }
    if lifetime_ms.is_some_and(|ms| ms == 0 || ms > limits::API_KEY_LIFETIME_MS) {
        let message = format!("lifetime_ms: from 1 to {}", limits::API_KEY_LIFETIME_MS);
        return Err(OperatorRefusal::new(ErrorCode::InvalidField, message));
    }
    let ldap = ldap::get(&metadata::read(cluster).await?, &ProviderOwner::App(app.clone()))?;
    if ldap.is_some_and(|ldap| ldap.id == directory) {
        let message =
            format!("directory: {directory} is the app's LDAP directory, which would undo this key's changes");
        return Err(OperatorRefusal::new(ErrorCode::IdConflict, message));
    }
    let secret =
        ApiSecret::generate().map_err(|_| OperatorRefusal::internal("cannot get random bytes from the system"))?;
    let expires_ms = lifetime_ms.map(|ms| unix_ms() + ms);
    let key = NewApiKey { name, scopes: Vec::new(), hash: secret.hash(), expires_ms, last4: secret.last4() };
    let id = secret.id.clone();
    let command = DirectoryCommand::AddKey { id: id.clone(), key, takes_over: take_over, covers_staff: staff };
    let explain = |code: ErrorCode| match code {
        ErrorCode::AppNotFound => format!("there is no app {app}"),
        ErrorCode::LimitReached => format!("an app may have {} API keys: revoke one", limits::API_KEYS),
        ErrorCode::InvalidField => format!("name: one line of at most {} bytes", limits::NAME_BYTES),
        other => other.name().to_owned(),
    };
    Box::pin(prepare_key(cluster, request, caller, (app, &id), networks)).await?;
    metadata::submit(cluster, directory_command(app, &directory, command), explain).await?;
    Ok(CreatedApiKey { id, key: secret.reveal(), expires_ms })
}

pub(super) async fn link(node: Data<NodeParts>, name: Path<KeyId>, person: Json<StaffPerson>) -> HttpResponse {
    respond(Box::pin(link_staff(&node.cluster, &name, person.into_inner())).await)
}

async fn link_staff(
    cluster: &Cluster,
    staff: &KeyId,
    StaffPerson { of_app: app, user }: StaffPerson,
) -> Result<ContainmentChanged, OperatorRefusal> {
    let read = |home: &ShardView| query::linked_account(home, &app, &user);
    let link = read_fresh(cluster, cluster.home_shard(&app, &user), read).await;
    let Some(link) = link.map_err(|code| OperatorRefusal::new(code, "the user's account cannot be read now"))? else {
        let message = format!("app {app} has no user {user} who comes from a directory");
        return Err(OperatorRefusal::new(ErrorCode::UserNotFound, message));
    };
    let command = directory_command(&app, &link.directory, DirectoryCommand::LinkStaff { staff: staff.clone(), user });
    let applied = metadata::submit(cluster, command, |_| format!("there is no account {staff}")).await?;
    Ok(ContainmentChanged { changed: !applied.duplicate })
}
