//! The endpoints that staff use in the console, without an API key: users, groups and reviews. Only staff
//! have those of `reports` and `restore`.

mod reports;
mod restore;

use std::sync::{Arc, OnceLock};

use actix_web::{HttpMessage, HttpRequest, Scope};
use chat::errors::ErrorCode;
use chat::ids::AppId;

use super::call::{Api, ApiCall};
use super::problem::ApiProblem;
use super::{devices, factors, groups, invitations, invites, memberships, passwords, profiles, reviews, users};
use crate::clients::services::Services;
use crate::people::access::StaffActor;

/// Access to the server API for the admin listener. It opens with the client listener. Clones share their state.
#[derive(Clone, Default)]
pub struct StaffApi(Arc<OnceLock<Arc<Api>>>);

impl StaffApi {
    pub(crate) fn open(&self, services: Arc<Services>) {
        self.0.get_or_init(|| Arc::new(Api::new(services)));
    }

    /// The address of the chat page, once the client listener is open.
    pub(crate) fn page_url(&self) -> Option<String> {
        self.0.get().map(|api| api.services().page_url.clone())
    }

    /// Returns whether the node has a mail server, or `None` until the client listener is open.
    pub(crate) fn sends_mail(&self) -> Option<bool> {
        self.0.get().map(|api| api.services().notifier.sends_mail())
    }

    /// Admits a request of staff, whose permission is already checked.
    pub(crate) async fn admit(&self, app: AppId, staff: StaffActor, request: &HttpRequest) -> Result<(), ApiProblem> {
        let call = self.call(app, staff, request).await?;
        request.extensions_mut().insert(call);
        Ok(())
    }

    pub(super) async fn call(
        &self,
        app: AppId,
        staff: StaffActor,
        request: &HttpRequest,
    ) -> Result<ApiCall, ApiProblem> {
        let api = self.0.get().ok_or(ErrorCode::Unavailable)?;
        api.staff_call(app, staff, request).await
    }
}

/// Each of these needs a row in the table of admin requests, which has its roles.
pub(crate) fn serve_staff(scope: Scope) -> Scope {
    let scope = scope.service(users::list_users).service(users::get_user);
    let scope = scope.service(passwords::set_password).service(passwords::reset_password);
    let scope = scope.service(users::deactivate_user).service(users::activate_user);
    let scope = scope.service(devices::revoke_logins).service(devices::allow_device).service(devices::user_devices);
    let scope = scope.service(factors::user_factors).service(factors::reset_factors);
    let scope = scope.service(memberships::user_groups);
    let scope = scope.service(profiles::get_profile).service(profiles::set_profile).service(profiles::set_mail_address);
    let scope = scope.service(groups::list_groups).service(groups::get_group).service(groups::dissolve_group);
    let scope = scope.service(groups::create_group).service(groups::change_group);
    let scope = scope.service(groups::add_members).service(groups::remove_member);
    let scope = scope.service(groups::list_members).service(groups::set_role);
    let scope = scope.service(invites::list_invites).service(invites::revoke_invite);
    let scope = scope.service(profiles::set_kind).service(invitations::add_invitation);
    let scope = scope.service(invitations::list_invitations).service(invitations::revoke_invitation);
    let scope = scope.service(restore::restore_group).service(reports::count_reviews);
    let scope = scope.service(reports::reported_file).service(reports::remove_reported);
    scope.service(reviews::list_reviews).service(reviews::approve_message).service(reviews::end_review)
}
