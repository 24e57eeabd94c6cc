//! Roles for the resources of the admin listener. [`Routes`] adds all resources that need a token. It requires the
//! roles of each one, so that a resource without them does not compile.

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::Method;
use actix_web::middleware::{Next, from_fn};
use actix_web::{Error, FromRequest, Handler, HttpMessage, Responder, Route, Scope, web};
use chat::errors::ErrorCode;
use chat::ids::AppId;
use chat::staff::StaffRole;
use node_base::operator_error::OperatorRefusal;
use node_control::staff::RouteInfo;
use serde_json::Value;

use super::AdminCaller;
use crate::operators::admin::server::refusal_response;

/// The roles that may use a resource, besides the root account. `AppAdmin` may use it for its own app, which the
/// request must name.
pub(crate) type Roles = &'static [StaffRole];

/// Only the root account.
pub(crate) const ROOT: Roles = &[];

/// All resources that need a token.
#[derive(Debug, Clone)]
pub(crate) struct RouteList(pub(crate) Vec<RouteInfo>);

/// The body of a request that changes something. It is read only once.
#[derive(Debug, Clone)]
pub(crate) struct ReadBody(pub(crate) Value);

/// Adds resources, each with the roles that may use it.
pub(crate) struct Routes<'c> {
    config: &'c mut web::ServiceConfig,
    list: Vec<RouteInfo>,
}

impl<'c> Routes<'c> {
    pub(crate) fn new(config: &'c mut web::ServiceConfig) -> Self {
        Self { config, list: Vec::new() }
    }

    pub(crate) fn get<F, A>(&mut self, path: &'static str, roles: Roles, handler: F) -> &mut Self
    where
        F: Handler<A>,
        A: FromRequest + 'static,
        F::Output: Responder + 'static,
    {
        self.add(Method::GET, path, roles, web::get().to(handler))
    }

    pub(crate) fn post<F, A>(&mut self, path: &'static str, roles: Roles, handler: F) -> &mut Self
    where
        F: Handler<A>,
        A: FromRequest + 'static,
        F::Output: Responder + 'static,
    {
        self.add(Method::POST, path, roles, web::post().to(handler))
    }

    pub(crate) fn put<F, A>(&mut self, path: &'static str, roles: Roles, handler: F) -> &mut Self
    where
        F: Handler<A>,
        A: FromRequest + 'static,
        F::Output: Responder + 'static,
    {
        self.add(Method::PUT, path, roles, web::put().to(handler))
    }

    pub(crate) fn patch<F, A>(&mut self, path: &'static str, roles: Roles, handler: F) -> &mut Self
    where
        F: Handler<A>,
        A: FromRequest + 'static,
        F::Output: Responder + 'static,
    {
        self.add(Method::PATCH, path, roles, web::patch().to(handler))
    }

    pub(crate) fn delete<F, A>(&mut self, path: &'static str, roles: Roles, handler: F) -> &mut Self
    where
        F: Handler<A>,
        A: FromRequest + 'static,
        F::Output: Responder + 'static,
    {
        self.add(Method::DELETE, path, roles, web::delete().to(handler))
    }

    /// Adds a resource for every valid token.
    pub(crate) fn any_role<F, A>(&mut self, path: &'static str, handler: F) -> &mut Self
    where
        F: Handler<A>,
        A: FromRequest + 'static,
        F::Output: Responder + 'static,
    {
        self.any_role_with(Method::GET, path, handler)
    }

    /// The same for any method.
    pub(crate) fn any_role_with<F, A>(&mut self, method: Method, path: &'static str, handler: F) -> &mut Self
    where
        F: Handler<A>,
        A: FromRequest + 'static,
        F::Output: Responder + 'static,
    {
        self.add_info(&method, path, &StaffRole::ALL);
        self.config.route(path, web::method(method).to(handler));
        self
    }

    /// Adds resources of another module below an app, each with the roles that may use it, behind `gate`.
    pub(crate) fn serve_below_app<G, R>(
        &mut self,
        resources: &'static [(&'static str, &'static str, Roles)],
        serve: fn(Scope) -> Scope,
        gate: G,
    ) where
        G: Fn(ServiceRequest, Next<BoxBody>) -> R + Clone + 'static,
        R: Future<Output = Result<ServiceResponse<BoxBody>, Error>> + 'static,
    {
        for (method, path, roles) in resources {
            let path = format!("/apps/{{app}}{path}");
            self.list.push(RouteInfo {
                method: (*method).to_owned(),
                path: format!("/v1{path}"),
                roles: roles.to_vec(),
            });
        }
        let scope = serve(web::scope("/apps/{app}")).wrap(from_fn(gate));
        self.config.service(scope.wrap(from_fn(move |request: ServiceRequest, next| {
            let path = request.match_info().unprocessed();
            let method = request.method().as_str();
            let mut fitting = resources.iter().filter(|(known, form, _)| *known == method && has_form(path, form));
            // What does not exist is reported as missing, to everybody who may look into the app.
            let roles = fitting.next().map_or(&StaffRole::ALL[..], |(_, _, roles)| *roles);
            check_roles(roles, request, next)
        })));
    }

    fn add_info(&mut self, method: &Method, path: &str, roles: Roles) {
        self.list.push(RouteInfo { method: method.to_string(), path: format!("/v1{path}"), roles: roles.to_vec() });
    }

    fn add(&mut self, method: Method, path: &'static str, roles: Roles, route: Route) -> &mut Self {
        self.add_info(&method, path, roles);
        self.config.route(path, route.wrap(from_fn(move |request, next| check_roles(roles, request, next))));
        self
    }

    #[cfg(test)]
    pub(crate) fn list(self) -> Vec<RouteInfo> {
        self.list
    }

    /// Publishes the list of all resources.
    pub(crate) fn finish(self) {
        self.config.app_data(web::Data::new(RouteList(self.list)));
    }
}

async fn check_roles(
    roles: Roles,
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let caller = request.extensions().get::<AdminCaller>().cloned();
    let app = named_app(&request);
    if caller.as_ref().is_some_and(|caller| caller.is_allowed(roles, app.as_ref())) {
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

/// True if a path has the form of a resource, in which `{name}` stands for any segment.
fn has_form(path: &str, form: &str) -> bool {
    let mut segments = path.split('/');
    let mut wanted = form.split('/');
    let fits = |wanted: &str| segments.next().is_some_and(|found| wanted.starts_with('{') || wanted == found);
    wanted.all(fits) && segments.next().is_none()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_has_the_form_of_its_resource_alone() {
        assert!(has_form("/users/eve", "/users/{user}") && has_form("/users/a%2Fb", "/users/{user}"));
        assert!(has_form("/users", "/users") && !has_form("/users", "/users/{user}"));
        assert!(!has_form("/users/eve/devices", "/users/{user}") && !has_form("/groups/eve", "/users/{user}"));
    }
}
