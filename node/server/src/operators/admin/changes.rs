//! What an admin request changes: reads the object before and after the handler for the audit record (ADR 201), and
//! keeps the owners of standing access up to date (ADR 200). The server API's handlers name their objects themselves.

use std::net::IpAddr;

use actix_web::{HttpMessage, HttpRequest, web};
use chat::access::{AccessCommand, AccessId, AccessKind};
use chat::app::Scope;
use chat::containment::Contained;
use chat::ids::{AppId, KeyId, UserId};
use chat::limits;
use chat::staff::{ROOT_NAME, StaffRole};
use chat::state::{access, closed_staff, containment, factors, query, staff};
use cluster::ShardView;
use node_base::clock::unix_ms;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::endpoints::{Endpoint, EndpointName as Name};
use node_control::retention::RetentionTarget;
use serde::Deserialize;
use serde_json::{Value, json};

use super::incidents::IncidentService;
use super::staff::AdminCaller;
use super::standing::{self, CreatedEntry, StandingAccess, shown_url};
use super::{apps, retention};
use crate::ldap::LDAP_ENTRY;
use crate::messaging::filters::MessageFilters;
use crate::people::access::reach::opens_team;
use crate::people::privacy::change_watch::{ChangeWatch, PendingChange, Watched};
use crate::people::privacy::differences::{Difference, difference};

#[derive(Clone)]
enum ChangedObject {
    Entry(AccessId),
    /// All entries of a kind that belong to the cluster.
    Entries(AccessKind),
    App(AppId),
    Push(AppId),
    Filter(AppId, KeyId),
    Domains(AppId, KeyId),
    Retention(RetentionTarget),
    Block(Contained),
    Mute {
        rule: String,
        value: Option<String>,
    },
    Trial(String),
    RequiredFactors,
}

/// A request that changes something, before its handler has run.
pub(super) struct AdminChange {
    name: Name,
    app: Option<AppId>,
    caller: AdminCaller,
    standing: web::Data<StandingAccess>,
    incidents: web::Data<IncidentService>,
    filters: web::Data<MessageFilters>,
    object: Option<ChangedObject>,
    /// `None` if the object could not be read.
    before: Option<Value>,
    opens_accounts: bool,
    watch: ChangeWatch,
    /// Users who are concerned, although the record's subject does not show it.
    pub(super) people: Vec<(AppId, UserId)>,
}

fn object_of(endpoint: &Endpoint, path: &str, app: Option<&AppId>, body: &Value) -> Option<ChangedObject> {
    let text = |field: &str| body[field].as_str();
    let in_path =
        ["{id}", "{key}", "{carrier}", "{name}", "{number}"].iter().find_map(|it| endpoint.parameter(it, path));
    let id = || KeyId::new(in_path.or(text("id")).or(text("carrier"))?).ok();
    let entry = |kind| Some(ChangedObject::Entry(AccessId::new(app, kind, id()?)));
    match endpoint.name {
        Name::change_app | Name::add_client | Name::remove_client | Name::freeze_app | Name::thaw_app => {
            app.cloned().map(ChangedObject::App)
        }
        Name::add_token_key | Name::remove_token_key => entry(AccessKind::TokenKey),
        Name::revoke_api_key | Name::retire_api_key | Name::limit_api_key => entry(AccessKind::ApiKey),
        Name::set_provider | Name::remove_provider | Name::set_staff_provider | Name::remove_staff_provider => {
            entry(AccessKind::Provider)
        }
        Name::set_ldap | Name::remove_ldap | Name::set_staff_ldap | Name::remove_staff_ldap => {
            Some(ChangedObject::Entry(AccessId::new(app, AccessKind::Ldap, LDAP_ENTRY)))
        }
        Name::set_domains => Some(ChangedObject::Domains(app?.clone(), id()?)),
        Name::add_webhook | Name::remove_webhook | Name::move_webhook | Name::rotate_webhook => {
            entry(AccessKind::Webhook)
        }
        Name::enable_webhook | Name::disable_webhook => entry(AccessKind::Webhook),
        Name::remove_incoming_hook => entry(AccessKind::IncomingHook),
        Name::set_push | Name::remove_push => entry(AccessKind::Push),
        Name::enable_push | Name::set_push_texts | Name::set_push_mail => app.cloned().map(ChangedObject::Push),
        Name::set_filter | Name::enable_filter | Name::remove_filter => {
            Some(ChangedObject::Filter(app?.clone(), id()?))
        }
        Name::take_over_access => entry(AccessKind::deserialize(json!(endpoint.parameter("{kind}", path)?)).ok()?),
        Name::make_join_token | Name::withdraw_join_tokens => Some(ChangedObject::Entries(AccessKind::JoinToken)),
        Name::ask_disclosure | Name::ask_export => Some(ChangedObject::Entries(AccessKind::Export)),
        Name::agree_disclosure | Name::end_disclosure | Name::agree_export => entry(AccessKind::Export),
        Name::replace_root_token => Some(ChangedObject::Entries(AccessKind::Setting)),
        Name::add_staff => Some(ChangedObject::Entry(AccessId::new(None, AccessKind::Staff, text("name")?))),
        Name::revoke_staff | Name::assign_staff | Name::allow_staff | Name::forget_staff => entry(AccessKind::Staff),
        Name::link_staff | Name::reset_staff_factors => entry(AccessKind::Staff),
        Name::require_factors => Some(ChangedObject::RequiredFactors),
        Name::set_retention | Name::set_id_window => {
            let conversation = Option::deserialize(&body["conversation"]).ok()?;
            Some(ChangedObject::Retention(RetentionTarget { app: app?.clone(), conversation }))
        }
        Name::contain | Name::release => Contained::deserialize(&body["what"]).ok().map(ChangedObject::Block),
        Name::mute_rule | Name::end_mute => {
            Some(ChangedObject::Mute { rule: text("rule")?.to_owned(), value: text("value").map(str::to_owned) })
        }
        Name::start_trial | Name::end_trial => Some(ChangedObject::Trial(text("rule")?.to_owned())),
        _ => None,
    }
}

/// True if the caller may know a way into an account afterwards.
fn opens_accounts(name: Name, body: &Value, is_guarded: bool) -> bool {
    match name {
        Name::add_user | Name::set_password => body["password"].is_string(),
        Name::reset_password => !is_guarded,
        Name::set_mail_address => body["address"].is_string(),
        Name::correct_data => body["mail_address"].is_string(),
        Name::import_users | Name::import_people | Name::link_identity | Name::join_account => true,
        // Passwords that are set with a key outlast it.
        Name::make_api_key => body["scopes"].as_array().is_some_and(|all| all.contains(&json!(Scope::UsersWrite))),
        _ => false,
    }
}

impl AdminChange {
    /// `named` are the users in the record's subject. `None` for a request that will be refused.
    pub(super) async fn begin(
        request: &HttpRequest,
        endpoint: &Endpoint,
        app: Option<AppId>,
        body: &Value,
        named: &[(AppId, UserId)],
    ) -> Option<Self> {
        let standing = request.app_data::<web::Data<StandingAccess>>()?.clone();
        let caller = request.extensions().get::<AdminCaller>().cloned()?;
        let app = app.filter(|_| {
            endpoint.path.contains("{app}")
                || endpoint.path == "/v1/users"
                || endpoint.path.starts_with("/v1/retention")
        });
        if !caller.is_allowed(endpoint.access.roles()?, app.as_ref()) {
            return None;
        }
        let is_guarded = app.as_ref().is_some_and(|app| !caller.in_app(app, request).reads_messages);
        let mut change = Self {
            name: endpoint.name,
            object: object_of(endpoint, request.match_info().as_str(), app.as_ref(), body),
            app,
            caller,
            standing,
            incidents: request.app_data::<web::Data<IncidentService>>()?.clone(),
            filters: request.app_data::<web::Data<MessageFilters>>()?.clone(),
            before: None,
            opens_accounts: opens_accounts(endpoint.name, body, is_guarded),
            watch: ChangeWatch::default(),
            people: Vec::new(),
        };
        request.extensions_mut().insert(change.watch.clone());
        change.people = change.unnamed_people(body);
        change.watch_accounts(named).await;
        change.before = change.read().await.ok();
        Some(change)
    }

    fn unnamed_people(&self, body: &Value) -> Vec<(AppId, UserId)> {
        let user = |field: &str| UserId::deserialize(&body[field]).ok();
        match self.name {
            Name::join_account => self.app.clone().zip(user("into")).into_iter().collect(),
            Name::link_staff => AppId::deserialize(&body["of_app"]).ok().zip(user("user")).into_iter().collect(),
            // A mute holds in all apps.
            Name::mute_rule | Name::end_mute => {
                let meta = self.standing.node.cluster.view(chat::ids::ShardId::META);
                let apps = meta.and_then(|meta| query::apps(&meta, limits::READ_PEOPLE_PER_RECORD).ok());
                apps.into_iter().flatten().filter_map(|(app, _)| Some((app, user("value")?))).collect()
            }
            _ => Vec::new(),
        }
    }

    /// For the handlers that change accounts without the server API.
    async fn watch_accounts(&self, named: &[(AppId, UserId)]) {
        use Name::{add_user, correct_data, erase_user, join_account, keep_user, link_identity, unlink_identity};
        if [add_user, link_identity, unlink_identity, join_account, erase_user, keep_user, correct_data]
            .contains(&self.name)
        {
            for (app, user) in named.iter().chain(&self.people) {
                let watched = Watched::Accounts(vec![user.clone()]);
                self.watch.add(PendingChange::read(&self.standing.node.cluster, app, watched).await);
            }
        }
    }

    /// Returns the differences, which are none unless the request was done.
    pub(super) async fn finish(mut self, request: &HttpRequest, is_done: bool) -> Vec<Difference> {
        if let Some(CreatedEntry(entry)) = request.extensions().get() {
            self.object = Some(ChangedObject::Entry(entry.clone()));
            self.before = Some(Value::Null);
        }
        if let Err(refusal) = Box::pin(self.update_owners(is_done)).await {
            tracing::error!(
                event = "access_owner_not_recorded",
                why = refusal.message,
                "cannot record who has set up an access"
            );
        }
        if !is_done {
            return Vec::new();
        }
        let mut found = match (&self.before, self.read().await) {
            (Some(before), Ok(after)) => {
                difference(before, &after).map(|text| Difference { text, people: Vec::new() }).into_iter().collect()
            }
            _ => vec![Difference::unknown()],
        };
        for change in self.watch.take() {
            found.extend(change.differences(&self.standing.node.cluster).await);
        }
        found
    }

    /// Whoever has last said where an entry leads is its creator.
    async fn update_owners(&self, is_done: bool) -> Result<(), OperatorRefusal> {
        use Name::{add_token_key, add_webhook, move_webhook, set_filter, set_ldap, set_provider, set_push};
        let cluster = &self.standing.node.cluster;
        if let Some(app) = self.app.as_ref().filter(|_| is_done && self.opens_accounts && !self.caller.is_root()) {
            let meta = metadata::read(cluster).await?;
            let is_admin = self.caller.is_allowed(&[StaffRole::AppAdmin], Some(app));
            let is_guest = self.name == Name::add_user && !is_admin && opens_team(&meta, app)?;
            let kind = if is_guest { AccessKind::GuestLogins } else { AccessKind::UserLogins };
            let entry = AccessId::new(Some(app), kind, self.caller.name());
            // That of an earlier account of this name still waits for its review.
            if access::owner(&meta, &entry)?.is_none() {
                standing::set_up(cluster, &self.caller, entry).await?;
            }
        }
        let entry = match &self.object {
            Some(ChangedObject::Entry(entry)) if entry.kind.is_transferable() => entry.clone(),
            Some(ChangedObject::Filter(app, id)) => AccessId::new(Some(app), AccessKind::FilterHook, id),
            _ => return Ok(()),
        };
        // Only a key's owner is stored before it is known to exist.
        if !is_done && entry.kind != AccessKind::ApiKey {
            return Ok(());
        }
        let meta = metadata::read(cluster).await?;
        let sets_up = [add_token_key, add_webhook, move_webhook, set_filter, set_ldap, set_provider, set_push]
            .contains(&self.name)
            || [Name::set_staff_ldap, Name::set_staff_provider].contains(&self.name);
        match self.standing.find(&meta, &entry).await? {
            Some(_) if sets_up => standing::set_up(cluster, &self.caller, entry).await,
            None if access::owner(&meta, &entry)?.is_some() || entry.kind == AccessKind::ApiKey && is_done => {
                standing::submit(cluster, AccessCommand::Forget { entry }).await
            }
            _ => Ok(()),
        }
    }

    async fn read(&self) -> Result<Value, OperatorRefusal> {
        let Some(object) = &self.object else { return Ok(Value::Null) };
        let cluster = &self.standing.node.cluster;
        let meta = metadata::read(cluster).await?;
        Ok(match object {
            ChangedObject::Entry(id) => self.entry(&meta, id).await?,
            ChangedObject::Entries(kind) => {
                let all = self.standing.of_kind(&meta, None, *kind)?.into_iter();
                Value::Object(all.map(|entry| (entry.entry, entry.settings)).collect())
            }
            ChangedObject::App(app) => {
                let info = Box::pin(apps::show(cluster, app.clone())).await?;
                json!({ "name": info.name, "frozen": info.frozen, "clients": info.clients, "settings": info.settings })
            }
            ChangedObject::Push(app) => json!(self.standing.push.show(app).await?),
            ChangedObject::Filter(app, id) => {
                let mut filter = json!(self.filters.list(app).await?.into_iter().find(|filter| filter.id == *id));
                if let Some(url) = filter.get_mut("url") {
                    *url = shown_url(url.as_str().unwrap_or_default()).into();
                }
                filter
            }
            ChangedObject::Domains(app, id) => json!({ "domains": query::directory_domains(&meta, app, id)? }),
            ChangedObject::Retention(of) => {
                let status = Box::pin(retention::show(cluster, of.clone())).await?;
                json!({ "app_policy": status.app_policy, "own_policy": status.own_policy, "id_window_ms": status.id_window_ms })
            }
            ChangedObject::Block(what) => {
                let active = containment::get(&meta, what)?.filter(|block| block.until_ms > unix_ms());
                json!(active.map(|block| json!({ "until_ms": block.until_ms })))
            }
            ChangedObject::Mute { rule, value } => {
                let mute =
                    self.incidents.mutes.all()?.into_iter().find(|mute| mute.rule == *rule && mute.value == *value);
                let value = value.as_deref().map(|value| shown_mute_value(&meta, value)).transpose()?;
                json!(mute.map(|mute| json!({ "value": value, "until_ms": mute.until_ms })))
            }
            ChangedObject::Trial(rule) => {
                json!({ "on_trial": self.incidents.mutes.trials()?.iter().find(|it| it.rule == *rule).map(|it| it.trial) })
            }
            ChangedObject::RequiredFactors => json!({ "roles": factors::required_roles(&meta)? }),
        })
    }

    async fn entry(&self, meta: &ShardView, id: &AccessId) -> Result<Value, OperatorRefusal> {
        if let Some(mut entry) = Box::pin(self.standing.find(meta, id)).await? {
            entry.settings["id"] = id.id.as_str().into();
            entry.settings["owner"] = entry.owner.into();
            return Ok(entry.settings);
        }
        let name = KeyId::new(id.id.as_str()).ok().filter(|_| id.kind == AccessKind::Staff);
        let closed = name.map(|name| closed_staff::get(meta, &name)).transpose()?.flatten();
        Ok(json!(
            closed.map(|closed| json!({ "closed": true, "provider": closed.provider, "revoked": closed.is_revoked }))
        ))
    }
}

/// Any other value may be a user, who is only a search key.
fn shown_mute_value<'a>(meta: &ShardView, value: &'a str) -> Result<&'a str, OperatorRefusal> {
    let is_known = match KeyId::new(value) {
        Ok(id) => staff::get(meta, &id)?.is_some() || chat::state::apps::api_key(meta, &id)?.is_some(),
        Err(_) => false,
    };
    Ok(if is_known || value == ROOT_NAME || value.parse::<IpAddr>().is_ok() { value } else { "(a user or a group)" })
}
