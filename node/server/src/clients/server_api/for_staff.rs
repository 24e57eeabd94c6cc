//! The endpoints that staff use in the console, without an API key: users, groups and reviews.

use std::sync::{Arc, OnceLock};

use actix_web::{HttpMessage, HttpRequest, Scope};
use chat::errors::ErrorCode;
use chat::ids::AppId;
use chat::staff::StaffRole::{self, AppAdmin, Auditor, Privacy, Security};

use super::call::{Api, ApiCall};
use super::problem::ApiProblem;
use super::{devices, factors, groups, memberships, passwords, profiles, reviews, users};
use crate::clients::services::Services;

/// An endpoint for staff: its method, its path below an app, and the roles that may use it.
pub(crate) type StaffResource = (&'static str, &'static str, &'static [StaffRole]);

/// Finding a person or a group. A search of the audit logs needs the person's id.
const FINDS: &[StaffRole] = &[Security, Privacy, Auditor, AppAdmin];
/// Reading the details of a person or a group.
const READS: &[StaffRole] = &[Security, Privacy, AppAdmin];
/// Protecting an account or a group.
const PROTECTS: &[StaffRole] = &[Security, AppAdmin];
/// Correcting the data of a person, as people may ask.
const CORRECTS: &[StaffRole] = &[Privacy, AppAdmin];
const OF_APP: &[StaffRole] = &[AppAdmin];

/// Endpoints for staff.
pub(crate) const STAFF_RESOURCES: &[StaffResource] = &[
    ("GET", "/users", FINDS),
    ("GET", "/users/{user}", FINDS),
    ("GET", "/users/{user}/profile", READS),
    ("PUT", "/users/{user}/profile", CORRECTS),
    ("PUT", "/users/{user}/mail-address", CORRECTS),
    ("GET", "/users/{user}/devices", READS),
    ("GET", "/users/{user}/groups", READS),
    ("PUT", "/users/{user}/password", OF_APP),
    ("POST", "/users/{user}/password/reset", PROTECTS),
    ("POST", "/users/{user}/deactivate", PROTECTS),
    ("POST", "/users/{user}/activate", PROTECTS),
    ("POST", "/users/{user}/revoke-logins", PROTECTS),
    ("POST", "/users/{user}/allow-device", PROTECTS),
    ("GET", "/users/{user}/factors", READS),
    ("DELETE", "/users/{user}/factors", PROTECTS),
    ("GET", "/groups", FINDS),
    ("GET", "/groups/{group}", READS),
    ("DELETE", "/groups/{group}", PROTECTS),
    ("GET", "/groups/{group}/members", READS),
    ("PUT", "/groups/{group}/members/{user}/role", PROTECTS),
    ("GET", "/reviews", OF_APP),
    ("POST", "/reviews/{review}/approve", OF_APP),
    ("DELETE", "/reviews/{review}", OF_APP),
];

/// The names of a member of staff.
#[derive(Clone, Copy)]
pub(crate) struct StaffName<'a> {
    pub(crate) account: &'a str,
    pub(crate) in_audit_log: &'a str,
}

/// Access to the server API for the admin listener. It opens with the client listener. Clones share their state.
#[derive(Clone, Default)]
pub struct StaffApi(Arc<OnceLock<Arc<Api>>>);

impl StaffApi {
    pub(crate) fn open(&self, services: Arc<Services>) {
        self.0.get_or_init(|| Arc::new(Api::new(services)));
    }

    /// Admits a request of staff, whose permission is already checked.
    pub(crate) async fn admit(
        &self,
        app: AppId,
        staff: StaffName<'_>,
        request: &HttpRequest,
    ) -> Result<(), ApiProblem> {
        let call = self.call(app, staff, request).await?;
        request.extensions_mut().insert(call);
        Ok(())
    }

    pub(super) async fn call(
        &self,
        app: AppId,
        staff: StaffName<'_>,
        request: &HttpRequest,
    ) -> Result<ApiCall, ApiProblem> {
        let api = self.0.get().ok_or(ErrorCode::Unavailable)?;
        api.staff_call(app, staff, request).await
    }
}

pub(crate) fn serve_staff(scope: Scope) -> Scope {
    let scope = scope.service(users::list_users).service(users::get_user);
    let scope = scope.service(passwords::set_password).service(passwords::reset_password);
    let scope = scope.service(users::deactivate_user).service(users::activate_user);
    let scope = scope.service(devices::revoke_logins).service(devices::allow_device).service(devices::user_devices);
    let scope = scope.service(factors::user_factors).service(factors::reset_factors);
    let scope = scope.service(memberships::user_groups);
    let scope = scope.service(profiles::get_profile).service(profiles::set_profile).service(profiles::set_mail_address);
    let scope = scope.service(groups::list_groups).service(groups::get_group).service(groups::dissolve_group);
    let scope = scope.service(groups::list_members).service(groups::set_role);
    scope.service(reviews::list_reviews).service(reviews::approve_message).service(reviews::end_review)
}
