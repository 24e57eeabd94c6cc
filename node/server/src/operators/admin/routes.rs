//! Serves the rows of [`ENDPOINTS`]. A row has the method, the path and the roles, and gets its handler here.

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::middleware::{Next, from_fn};
use actix_web::{Error, HttpMessage, Route, web};
use chat::errors::ErrorCode;
use chat::ids::AppId;
use chat::staff::StaffRole;
use node_base::operator_error::OperatorRefusal;
use node_control::endpoints::{Access, ENDPOINTS, Endpoint, EndpointName as Name};
use serde_json::Value;

use super::audit_records::{ReadBody, record_requests};
use super::console::session;
use super::server::{self, not_found, refusal_response};
use super::staff::{AdminCaller, StaffService, accounts, authenticate, factors, ldap_login, provider_login, root};
use super::{
    app_people, apps, case_files, containments, deferred, directories, disclosures, evidence, exports, filters,
    identities, imports, incidents, keys, ldap, node_queries, nodes, opened, privacy, providers, push, requests,
    restore, retention, rules, spreadsheets, standing, usage, user_lists, webhooks,
};
use crate::clients::server_api::serve_staff;

/// The route of a row. `None` if the server API serves it. Long because it has an arm for each request.
fn route(endpoint: &Endpoint) -> Option<Route> {
    let route = web::method(endpoint.method.parse().expect("the table has valid methods"));
    Some(match endpoint.name {
        Name::status => route.to(server::status),
        Name::metrics_page => route.to(server::metrics),
        Name::digests => route.to(server::digests),
        Name::cluster_files => route.to(server::cluster_files),
        Name::node_status => route.to(node_queries::status),
        Name::node_metrics => route.to(node_queries::metrics),
        Name::node_history => route.to(node_queries::history),
        Name::me => route.to(accounts::me),
        Name::drain => route.to(server::drain),
        Name::resume => route.to(server::resume),
        Name::make_join_token => route.to(nodes::join_token),
        Name::withdraw_join_tokens => route.to(nodes::withdraw),
        Name::start_removal => route.to(nodes::remove),
        Name::leaving_node => route.to(nodes::leaving),
        Name::raise_level => route.to(nodes::raise),
        Name::confirm_time => route.to(server::confirm_time),
        Name::preview_loss => route.to(nodes::preview_loss),
        Name::accept_loss => route.to(nodes::accept_loss),
        Name::try_outbound => route.to(server::try_outbound),
        Name::verify_shard => route.to(server::verify),
        Name::scrub => route.to(server::scrub),
        Name::plan => route.to(nodes::plan),
        Name::rebalance => route.to(nodes::rebalance),
        Name::place_shard => route.to(nodes::place),
        Name::cut_shards => route.to(server::cut_shards),
        Name::keeps_cut => route.to(server::keeps_cut),
        Name::copy_shard => route.to(server::backup),
        Name::copy_layers => route.to(server::backup_layers),
        Name::copy_audit_logs => route.to(server::backup_logs),
        Name::list_files => route.to(server::list_files),
        Name::copy_file => route.to(server::copy_file),
        Name::backup_done => route.to(server::backup_done),
        Name::list_apps => route.to(apps::get_all),
        Name::create_app => route.to(apps::create),
        Name::app => route.to(apps::get_one),
        Name::app_usage => route.to(usage::show),
        Name::change_app => route.to(apps::set),
        Name::add_token_key => route.to(apps::add_key),
        Name::remove_token_key => route.to(apps::remove_key),
        Name::list_providers | Name::list_staff_providers => route.to(providers::list),
        Name::provider | Name::staff_provider => route.to(providers::show),
        Name::set_provider | Name::set_staff_provider => route.to(providers::set),
        Name::remove_provider | Name::remove_staff_provider => route.to(providers::remove),
        Name::ldap | Name::staff_ldap => route.to(ldap::status),
        Name::set_ldap | Name::set_staff_ldap => route.to(ldap::set),
        Name::remove_ldap | Name::remove_staff_ldap => route.to(ldap::remove),
        Name::try_ldap | Name::try_staff_ldap => route.to(ldap::try_person),
        Name::sync_ldap | Name::sync_staff_ldap => route.to(ldap::sync),
        Name::domains => route.to(identities::domains),
        Name::set_domains => route.to(identities::set_domains),
        Name::check_identities => route.to(identities::check),
        Name::identities => route.to(identities::show),
        Name::link_identity => route.to(identities::link),
        Name::unlink_identity => route.to(identities::unlink),
        Name::join_account => route.to(identities::join),
        Name::add_client => route.to(apps::add_client),
        Name::remove_client => route.to(apps::remove_client),
        Name::make_api_key => route.to(apps::make_api_key),
        Name::make_scim_key => route.to(directories::make_key),
        Name::revoke_api_key => route.to(apps::revoke_api_key),
        Name::limit_api_key => route.to(apps::limit_api_key),
        Name::list_access => route.to(standing::list),
        Name::app_access => route.to(standing::list_of_app),
        Name::take_over_access => route.to(standing::take_over),
        Name::freeze_app => route.to(apps::freeze),
        Name::thaw_app => route.to(apps::thaw),
        Name::list_webhooks => route.to(webhooks::list),
        Name::add_webhook => route.to(webhooks::add),
        Name::remove_webhook => route.to(webhooks::remove),
        Name::move_webhook => route.to(webhooks::move_to),
        Name::add_incoming_hook => route.to(webhooks::add_incoming),
        Name::remove_incoming_hook => route.to(webhooks::remove_incoming),
        Name::webhook_deliveries => route.to(webhooks::deliveries),
        Name::enable_webhook => route.to(webhooks::switch_on),
        Name::disable_webhook => route.to(webhooks::switch_off),
        Name::rotate_webhook => route.to(webhooks::rotate),
        Name::test_webhook => route.to(webhooks::test),
        Name::replay_webhook => route.to(webhooks::replay),
        Name::push => route.to(push::show),
        Name::set_push => route.to(push::set),
        Name::remove_push => route.to(push::remove),
        Name::enable_push => route.to(push::switch_on),
        Name::set_push_texts => route.to(push::set_texts),
        Name::set_push_mail => route.to(push::set_mail),
        Name::send_test_push => route.to(push::test),
        Name::list_filters => route.to(filters::list),
        Name::test_filters => route.to(filters::test),
        Name::set_filter => route.to(filters::set),
        Name::enable_filter => route.to(filters::switch_on),
        Name::remove_filter => route.to(filters::remove),
        Name::add_user => route.to(server::add_user),
        Name::import_users => route.to(user_lists::import),
        Name::compare_users => route.to(user_lists::compare),
        Name::preview_users => route.to(spreadsheets::preview),
        Name::list_incidents => route.to(incidents::list),
        Name::incident => route.to(incidents::show),
        Name::declare_incident => route.to(incidents::declare),
        Name::report_vulnerability => route.to(incidents::vulnerability),
        Name::move_incident => route.to(incidents::advance),
        Name::grade_incident => route.to(incidents::grade),
        Name::lower_incident => route.to(incidents::lower),
        Name::classify_incident => route.to(incidents::classify),
        Name::add_note => route.to(incidents::note),
        Name::merge_incident => route.to(incidents::merge),
        Name::take_incidents => route.to(incidents::take),
        Name::free_subject => route.to(incidents::free),
        Name::reopen_incident => route.to(incidents::reopen),
        Name::fulfil_duty => route.to(incidents::fulfil),
        Name::answer_step => route.to(incidents::approve),
        Name::list_playbooks => route.to(incidents::drill::playbooks),
        Name::drill => route.to(incidents::drill::play),
        Name::send_notices => route.to(case_files::notify),
        Name::list_drafts => route.to(case_files::list),
        Name::draft => route.to(case_files::show),
        Name::edit_draft => route.to(case_files::edit),
        Name::incident_evidence => route.to(case_files::evidence),
        Name::audit_evidence => route.to(evidence::evidence),
        Name::list_containments => route.to(containments::list),
        Name::contain => route.to(containments::contain),
        Name::release => route.to(containments::release),
        Name::list_deferred => route.to(deferred::list),
        Name::app_deferred => route.to(deferred::list_of_app),
        Name::stop_deferred => route.to(deferred::stop),
        Name::open_cluster => route.to(restore::open),
        Name::allow_deletion => route.to(restore::allow_deletion),
        Name::resume_deferred => route.to(deferred::resume),
        Name::retire_api_key => route.to(deferred::retire_api_key),
        Name::list_rules => route.to(rules::list),
        Name::mute_rule => route.to(rules::mute),
        Name::end_mute => route.to(rules::unmute),
        Name::start_trial => route.to(rules::start_trial),
        Name::end_trial => route.to(rules::end_trial),
        Name::security_log => route.to(opened::security_log),
        Name::security_records => route.to(node_queries::records),
        Name::agree_to_read => route.to(opened::agree),
        Name::record_search => route.to(opened::search),
        Name::checkpoints => route.to(nodes::checkpoints),
        Name::security_state => route.to(server::security_state),
        Name::list_staff => route.to(accounts::list),
        Name::add_staff => route.to(accounts::add),
        Name::revoke_staff => route.to(accounts::revoke),
        Name::assign_staff => route.to(accounts::assign),
        Name::list_closed_staff => route.to(accounts::list_closed),
        Name::allow_staff => route.to(accounts::allow),
        Name::forget_staff => route.to(accounts::forget),
        Name::replace_root_token => route.to(root::replace),
        Name::link_staff => route.to(directories::link),
        Name::get_pass => route.to(factors::log_in),
        Name::own_factors => route.to(factors::list),
        Name::prepare_factor => route.to(factors::prepare),
        Name::change_factors => route.to(factors::change),
        Name::reset_staff_factors => route.to(factors::reset),
        Name::factor_policy => route.to(factors::policy),
        Name::require_factors => route.to(factors::require),
        Name::open_requests => route.to(requests::open),
        Name::user_requests => route.to(requests::of_user),
        Name::answer_request => route.to(requests::advance),
        Name::correctable_data => route.to(requests::person),
        Name::correct_data => route.to(requests::correct),
        Name::readers => route.to(privacy::readers),
        Name::erasure => route.to(privacy::erasure),
        Name::erase_user => route.to(privacy::erase),
        Name::keep_user => route.to(privacy::keep),
        Name::publish_policy => route.to(privacy::publish),
        Name::claims => route.to(privacy::claims),
        Name::node_claims => route.to(node_queries::claims),
        Name::instructions => route.to(privacy::instructions),
        Name::retention => route.to(retention::get),
        Name::set_retention => route.to(retention::put),
        Name::set_id_window => route.to(retention::put_ids),
        Name::keys_status => route.to(keys::status),
        Name::rotate_keys => route.to(keys::rotate),
        Name::destroy_keys => route.to(keys::destroy),
        Name::list_disclosures => route.to(disclosures::list),
        Name::ask_disclosure => route.to(disclosures::ask),
        Name::agree_disclosure => route.to(disclosures::agree),
        Name::end_disclosure => route.to(disclosures::end),
        Name::copy_disclosure => route.to(disclosures::fetch),
        Name::ask_export => route.to(exports::ask),
        Name::agree_export => route.to(exports::agree),
        Name::copy_export => route.to(exports::fetch),
        Name::erased_users => route.to(exports::erased),
        Name::import_people => route.to(imports::users),
        Name::forecast_people => route.to(imports::forecast),
        Name::compare_readers => route.to(imports::readers),
        Name::wanted_files => route.to(imports::wanted),
        Name::import_file => route.to(imports::file),
        Name::import_history => route.to(imports::history),
        Name::join => route.to(nodes::join).wrap(from_fn(record_requests)).wrap(from_fn(nodes::check_join_secret)),
        Name::begin_session => route.to(session::begin),
        Name::end_session => route.to(session::end),
        Name::login_providers => route.to(provider_login::list),
        Name::begin_login => route.to(provider_login::begin),
        Name::login_callback => route.to(provider_login::callback),
        Name::finish_login => route.to(provider_login::finish),
        Name::end_login => route.to(provider_login::end),
        Name::login_directory => route.to(ldap_login::directory),
        Name::ldap_login => route.to(ldap_login::log_in),
        Name::list_users
        | Name::user
        | Name::profile
        | Name::set_profile
        | Name::set_mail_address
        | Name::user_devices
        | Name::user_groups
        | Name::set_password
        | Name::reset_password
        | Name::deactivate_user
        | Name::activate_user
        | Name::revoke_logins
        | Name::allow_device
        | Name::user_factors
        | Name::reset_user_factors
        | Name::list_groups
        | Name::group
        | Name::dissolve_group
        | Name::list_members
        | Name::create_group
        | Name::change_group
        | Name::add_members
        | Name::remove_member
        | Name::set_role
        | Name::list_invites
        | Name::set_kind
        | Name::add_invitation
        | Name::list_invitations
        | Name::revoke_invitation
        | Name::revoke_invite
        | Name::list_reviews
        | Name::count_reviews
        | Name::reported_file
        | Name::remove_reported
        | Name::restore_group
        | Name::approve_review
        | Name::end_review => return None,
    })
}

/// Adds all rows.
pub(super) fn configure(config: &mut web::ServiceConfig) {
    let mut scope = web::scope("/v1");
    for (endpoint, route) in ENDPOINTS.iter().filter_map(|endpoint| Some((endpoint, route(endpoint)?))) {
        let path = endpoint.path.trim_start_matches("/v1");
        match endpoint.access {
            Access::Open => _ = config.route(endpoint.path, route),
            Access::AnyToken => scope = scope.route(path, route),
            Access::Roles(_) => scope = scope.route(path, route.wrap(from_fn(check_roles))),
        }
    }
    // This comes last: it matches everything below an app. The last middleware runs first.
    let server_api = serve_staff(web::scope("/apps/{app}")).wrap(from_fn(app_people::admit)).wrap(from_fn(check_roles));
    config.service(scope.service(server_api).wrap(from_fn(record_requests)).wrap(from_fn(authenticate)));
}

/// Refuses a request unless it has a row, and the caller one of its roles.
async fn check_roles(
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let endpoint = Endpoint::find(request.method().as_str(), request.match_info().as_str());
    // What does not exist is reported as missing, to everybody who may look into the app.
    let roles = endpoint.and_then(|endpoint| endpoint.access.roles()).unwrap_or(&StaffRole::ALL);
    let caller = request.extensions().get::<AdminCaller>().cloned();
    let app = named_app(&request);
    if let Some(caller) = caller.as_ref().filter(|caller| caller.is_allowed(roles, app.as_ref())) {
        let Some(endpoint) = endpoint else { return Ok(request.into_response(not_found())) };
        if let Some(staff) = request.app_data::<web::Data<StaffService>>().cloned()
            && let Err(refusal) = staff.check_approver(endpoint, caller, &request).await
        {
            return Ok(request.into_response(refusal_response(&refusal)));
        }
        return Ok(next.call(request).await?.map_into_boxed_body());
    }
    let name = caller.map_or_else(String::new, |caller| caller.name().to_owned());
    let requirement = match roles {
        [] => "it needs the root account".to_owned(),
        roles => format!("it needs one of the roles {}", roles.iter().map(|r| r.name()).collect::<Vec<_>>().join(", ")),
    };
    let message = format!("{name} may not do this: {requirement}; campanile staff whoami shows yours");
    Ok(request.into_response(refusal_response(&OperatorRefusal::new(ErrorCode::Forbidden, message))))
}

/// The app in the request's path, query or body. `None` if it names no app, or more than one.
fn named_app(request: &ServiceRequest) -> Option<AppId> {
    let mut named: Vec<String> = request.match_info().get("app").map(str::to_owned).into_iter().collect();
    let query = web::Query::<Vec<(String, String)>>::from_query(request.query_string()).ok()?.into_inner();
    named.extend(query.into_iter().filter(|(name, _)| name == "app").map(|(_, app)| app));
    if let Some(ReadBody(Value::Object(fields))) = request.extensions().get::<ReadBody>()
        && let Some(app) = fields.get("app")
    {
        named.push(app.as_str()?.to_owned());
    }
    let first = named.first()?.clone();
    AppId::new(first.clone()).ok().filter(|_| named.iter().all(|app| *app == first))
}
