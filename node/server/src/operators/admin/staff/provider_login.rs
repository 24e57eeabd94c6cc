//! `/v1/login`: staff log in at an OpenID Connect provider ([`crate::providers`]), for the console or the command line.
//! The result is a token of their account for some hours. It is checked like any other.

use actix_web::http::header::{CACHE_CONTROL, HeaderValue};
use actix_web::{HttpMessage, HttpRequest, HttpResponse, web};
use chat::errors::ErrorCode;
use chat::ids::KeyId;
use chat::provider::{ProviderCommand, ProviderOwner};
use chat::state::{provider, staff};
use node_base::net::http::bearer;
use node_base::operator_error::OperatorRefusal;
use node_control::providers::ProviderPage;
use node_control::staff::{BeginProviderLogin, CreatedStaff, EndedProviderLogin, FinishProviderLogin, TicketReceiver};

use super::pass::split_pass;
use super::secret::StaffToken;
use super::{AdminCaller, StaffService};
use crate::operators::admin::audit_records::record_read;
use crate::operators::admin::console::session_token;
use crate::operators::admin::providers::console_host;
use crate::operators::admin::server::{AdminShared, respond};
use crate::providers::{BrowserReturn, LoginWish, ProviderAnswer, ProviderService, visitor_of};

/// The console's own page, on the host at which the browser comes back.
const CONSOLE: &str = "/";

pub(crate) async fn list(service: web::Data<ProviderService>) -> HttpResponse {
    respond(service.buttons(&ProviderOwner::Staff))
}

pub(crate) async fn begin(
    service: web::Data<ProviderService>,
    request: HttpRequest,
    body: web::Json<BeginProviderLogin>,
) -> HttpResponse {
    let BeginProviderLogin { provider, challenge, to } = body.into_inner();
    let begun = async {
        let provider = service.find(ProviderOwner::Staff, provider).await?;
        // Over SSH, the browser may not reach this listener.
        let (back, redirect_url) = match to {
            TicketReceiver::Console => {
                (BrowserReturn::Page(CONSOLE.to_owned()), provider.console_redirect_url(console_host(&request)))
            }
            TicketReceiver::Port(port) => (BrowserReturn::Loopback(port), provider.redirect_url()),
            TicketReceiver::Person => (BrowserReturn::Shown, provider.redirect_url()),
        };
        service.begin(&provider, LoginWish { back, challenge, redirect_url, is_fresh: false }).await
    };
    respond::<ProviderPage>(Box::pin(begun).await)
}

pub(crate) async fn callback(
    service: web::Data<ProviderService>,
    request: HttpRequest,
    id: web::Path<KeyId>,
    answer: web::Query<ProviderAnswer>,
) -> HttpResponse {
    let provider = (ProviderOwner::Staff, id.into_inner());
    Box::pin(service.on_return(provider, answer.into_inner(), &visitor_of(&request), Ok(()))).await
}

pub(crate) async fn finish(
    service: web::Data<ProviderService>,
    accounts: web::Data<StaffService>,
    shared: web::Data<AdminShared>,
    request: HttpRequest,
    body: web::Json<FinishProviderLogin>,
) -> HttpResponse {
    let result = Box::pin(issue_token(&service, &accounts, (&request, &shared), &body)).await;
    if let Err(refusal) = &result {
        service.record_refusal(&visitor_of(&request), refusal).await;
    }
    respond_with_token(result)
}

/// No cache may keep the token.
pub(super) fn respond_with_token(result: Result<CreatedStaff, OperatorRefusal>) -> HttpResponse {
    let mut response = respond(result);
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

async fn issue_token(
    service: &ProviderService,
    accounts: &StaffService,
    (request, shared): (&HttpRequest, &AdminShared),
    body: &FinishProviderLogin,
) -> Result<CreatedStaff, OperatorRefusal> {
    let ticket = service.open_staff_ticket(body.ticket.trim(), &body.verifier)?;
    let provider = ticket.provider.clone();
    let name = service.staff_name(&ticket).await?;
    let token = StaffToken::generate(name.clone()).map_err(OperatorRefusal::internal)?;
    let expires_ms = service.begin_staff_login(ticket, &name, token.hash()).await?;
    reveal_token(accounts, (request, shared), &provider, &token, expires_ms).await
}

/// The token of a login is only revealed once that is recorded.
pub(super) async fn reveal_token(
    accounts: &StaffService,
    (request, shared): (&HttpRequest, &AdminShared),
    provider: &KeyId,
    token: &StaffToken,
    expires_ms: u64,
) -> Result<CreatedStaff, OperatorRefusal> {
    let name = token.name.clone();
    let token = token.reveal();
    let suspended = || OperatorRefusal::new(ErrorCode::Forbidden, format!("the account {name} is suspended"));
    let caller = accounts.identify(&token).await?.ok_or_else(suspended)?;
    let roles: Vec<&str> = caller.account.iter().flat_map(|account| &account.roles).map(|role| role.name()).collect();
    let subject = format!("provider={provider} roles={}", roles.join(","));
    request.extensions_mut().insert(caller);
    record_read(request, shared, "provider.login", &subject).await?;
    Ok(CreatedStaff { name, token, expires_ms })
}

/// Ends the caller's token, if a provider's login has made it. The console also gets the provider's page for a logout.
pub(crate) async fn end(
    service: web::Data<ProviderService>,
    shared: web::Data<AdminShared>,
    request: HttpRequest,
) -> HttpResponse {
    respond(Box::pin(end_login(&service, &shared, &request)).await)
}

async fn end_login(
    service: &ProviderService,
    shared: &AdminShared,
    request: &HttpRequest,
) -> Result<EndedProviderLogin, OperatorRefusal> {
    let none = EndedProviderLogin { ended: false, url: None };
    let of_console = session_token(request.headers(), shared);
    let text = of_console.as_deref().or(bearer(request.headers())).unwrap_or_default();
    let Some(token) = StaffToken::parse(split_pass(text).0) else { return Ok(none) };
    let name = token.name.clone();
    let meta = service.metadata().await?;
    let login = provider::staff_login(&meta, &name, &token.hash())?;
    let Some(((id, login), account)) = login.zip(staff::get(&meta, &name)?) else { return Ok(none) };
    request.extensions_mut().insert(AdminCaller::staff(&name, account));
    service.propose(ProviderCommand::EndStaffLogins { name, hashes: vec![login.hash] }).await?;
    record_read(request, shared, "provider.logout", &format!("provider={id}")).await?;
    // An LDAP directory has no page for a logout.
    if of_console.is_none() || provider::get(&meta, &ProviderOwner::Staff, &id)?.is_none() {
        return Ok(EndedProviderLogin { ended: true, url: None });
    }
    let provider = service.find(ProviderOwner::Staff, id).await?;
    let redirect_url = provider.console_redirect_url(console_host(request));
    // The login has ended here, even if the provider is down.
    let page = service.begin_logout(&provider, redirect_url, CONSOLE.to_owned()).await;
    Ok(EndedProviderLogin { ended: true, url: page.ok().and_then(|page| page.url) })
}
