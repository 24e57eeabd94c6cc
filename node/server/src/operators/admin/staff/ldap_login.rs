//! `/v1/login/ldap`: staff log in with the name and password of their LDAP directory. The result is a token of their
//! account for some hours, as after a login at a provider.

use actix_web::{HttpRequest, HttpResponse, web};
use chat::provider::ProviderOwner;
use node_base::operator_error::OperatorRefusal;
use node_control::staff::LdapStaffLogin;

use super::StaffService;
use super::provider_login::{respond_with_token, reveal_token};
use super::secret::StaffToken;
use crate::ldap::LdapService;
use crate::operators::admin::server::AdminShared;
use crate::providers::visitor_of;

/// Tells the console whether to ask for a password.
pub(crate) async fn directory(ldap: web::Data<LdapService>) -> HttpResponse {
    HttpResponse::Ok().json(serde_json::json!({ "directory": ldap.directory_id(&ProviderOwner::Staff) }))
}

pub(crate) async fn log_in(
    ldap: web::Data<LdapService>,
    accounts: web::Data<StaffService>,
    shared: web::Data<AdminShared>,
    request: HttpRequest,
    body: web::Json<LdapStaffLogin>,
) -> HttpResponse {
    let issued = async {
        let person = ldap.verify_staff(&visitor_of(&request), &body.user, &body.password).await?;
        let directory = person.directory.clone();
        let token = StaffToken::generate(person.name.clone()).map_err(OperatorRefusal::internal)?;
        let expires_ms = ldap.begin_staff_login(person, token.hash()).await?;
        reveal_token(&accounts, (&request, &shared), &directory, &token, expires_ms).await
    };
    respond_with_token(Box::pin(issued).await)
}
