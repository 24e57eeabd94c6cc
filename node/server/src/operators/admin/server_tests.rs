//! Tests of the records of requests, with a real audit log. Whole nodes are asked in `tests/tests/core/operators`.

use std::net::Ipv4Addr;
use std::path::Path;

use actix_http::Request;
use actix_web::body::BoxBody;
use actix_web::dev::{Service, ServiceResponse};
use actix_web::http::header::AUTHORIZATION;
use actix_web::test::{TestRequest, call_service, init_service, read_body, read_body_json};
use chat::ids::{AppId, UserId};
use node_auth::Identity;
use node_control::endpoints::{ENDPOINTS, Endpoint};
use security::record::{AdministrationResult, SecurityEvent};
use security::{Administration, LoginOutcome, Method, RecordRetention, SecurityOptions, Visitor};
use serde_json::{Value, json};
use storage::vault::{SealedFiles, Vault, VaultContents};
use storage::{ClusterKey, NodeKey};

use super::*;
use crate::operators::admin::audit_records::record_requests;
use crate::operators::admin::opened;
use crate::operators::admin::staff::authenticate;

const TOKEN: &str = "the-right-token";

fn security_log(dir: &Path) -> SecurityLog {
    let node_key = NodeKey::generate();
    let vault = Vault::create(dir, Box::new(SealedFiles::new(dir, &node_key)), VaultContents::generate()).unwrap();
    let options = SecurityOptions {
        dir: dir.join("audit"),
        cluster: "c".to_owned(),
        node: 1,
        node_key,
        cluster_key: ClusterKey::generate(),
        vault,
        retention: RecordRetention { login_days: 180, usage_days: 180, admin_days: 180 },
        networks: Default::default(),
        hook: Box::new(|_| Vec::new()),
        consents: None,
        peers: None,
    };
    security::open(options).unwrap()
}

/// Stands for the handler that needs a whole node.
async fn add_user(user: web::Json<NewUser>) -> HttpResponse {
    match user.user.as_str() {
        "alice" => refusal_response(&OperatorRefusal::new(ErrorCode::AccountExists, "alice exists already")),
        "mallory" => panic!("this was done without a record"),
        _ => HttpResponse::Ok().finish(),
    }
}

/// The resources that only need the audit log, behind the same middleware as all others.
async fn listener(security: &SecurityLog) -> impl Service<Request, Response = ServiceResponse<BoxBody>, Error = Error> {
    let scope = web::scope("/v1")
        .wrap(middleware::from_fn(record_requests))
        .wrap(middleware::from_fn(authenticate))
        .route("/users", web::post().to(add_user))
        .route("/apps/{app}/users/{user}", web::get().to(HttpResponse::Ok))
        .route("/security/log", web::get().to(opened::security_log))
        .route("/security/log/agree", web::post().to(opened::agree));
    let shared = AdminShared::new(security.clone(), TOKEN);
    init_service(App::new().app_data(web::Data::new(shared)).service(scope)).await
}

fn request(request: TestRequest, token: &str) -> Request {
    let from = (Ipv4Addr::LOCALHOST, 4_711).into();
    request.peer_addr(from).insert_header((AUTHORIZATION, format!("Bearer {token}"))).to_request()
}

fn add(name: &str, token: &str) -> Request {
    request(TestRequest::post().uri("/v1/users").set_json(json!({ "app": "main", "user": name })), token)
}

async fn recorded(security: &SecurityLog) -> Vec<Administration> {
    let entries = security.tail(limits::SECURITY_TAIL).await.unwrap().into_iter();
    let act = |event| if let SecurityEvent::Administration(act) = event { Some(act) } else { None };
    entries.filter_map(|entry| act(entry.record.event)).collect()
}

#[actix_web::test]
async fn changes_are_recorded_before_and_after_and_refused_if_they_cannot_be() {
    let dir = tempfile::tempdir().unwrap();
    let security = security_log(dir.path());
    let listener = listener(&security).await;
    assert_eq!(call_service(&listener, add("bob", TOKEN)).await.status(), StatusCode::OK);
    assert_eq!(call_service(&listener, add("alice", TOKEN)).await.status(), StatusCode::CONFLICT);
    assert_eq!(call_service(&listener, add("mallory", "wrong")).await.status(), StatusCode::UNAUTHORIZED);
    let acts = recorded(&security).await;
    let results: Vec<_> =
        acts.iter().map(|act| (act.verb.as_str(), act.subject.as_str(), act.result.clone())).collect();
    let refused = AdministrationResult::Refused { code: 1309, name: "account_exists".to_owned() };
    let expected = [
        ("user.add", "app=main user=bob", AdministrationResult::Asked),
        ("user.add", "app=main user=bob", AdministrationResult::Done),
        ("user.add", "app=main user=alice", AdministrationResult::Asked),
        ("user.add", "app=main user=alice", refused),
    ];
    assert_eq!(results, expected);
    assert_eq!((acts[0].act, acts[0].ip), (acts[1].act, Ipv4Addr::LOCALHOST.into()));
    assert_ne!(acts[0].act, acts[2].act);
    assert_eq!(acts[0].by, format!("admin token {}", fingerprint(TOKEN)));

    security.close().await.unwrap();
    let refused = call_service(&listener, add("mallory", TOKEN)).await;
    let problem: AdminProblem = read_body_json(refused).await;
    assert_eq!(problem.code, 1502);
    assert!(problem.message.contains("must be recorded before they are done"), "{}", problem.message);
}

#[actix_web::test]
async fn a_read_with_a_percent_encoded_path_is_recorded() {
    let dir = tempfile::tempdir().unwrap();
    let security = security_log(dir.path());
    let listener = listener(&security).await;
    let read = request(TestRequest::get().uri("/v1/%61pps/main/%75sers/eve"), TOKEN);
    assert_eq!(call_service(&listener, read).await.status(), StatusCode::OK);
    let acts = recorded(&security).await;
    let acts: Vec<_> = acts.iter().map(|act| (act.verb.as_str(), act.subject.as_str())).collect();
    assert_eq!(acts, [("user.read", "app=main user=eve")]);
}

#[actix_web::test]
async fn personal_records_need_a_reason_and_those_of_many_users_another_person() {
    let dir = tempfile::tempdir().unwrap();
    let security = security_log(dir.path());
    let visitor = Visitor {
        ip: Ipv4Addr::LOCALHOST.into(),
        port: 1,
        user_agent: String::new(),
        tls: None,
        page: None,
        device: None,
        new_device: None,
        tag: None,
    };
    let logins = (0..101).map(|number| {
        let identity =
            Identity { app: AppId::new("main").unwrap(), user: UserId::new(format!("user-{number}")).unwrap() };
        let security = &security;
        let visitor = &visitor;
        async move {
            let accepted = LoginOutcome::Accepted { identity: &identity, session: "s", consented: None };
            security.login(visitor, Method::Token, accepted).await.unwrap();
        }
    });
    futures_util::future::join_all(logins).await;
    let listener = listener(&security).await;
    let read = async |query: &str| {
        let asked = request(TestRequest::get().uri(&format!("/v1/security/log?{query}")), TOKEN);
        read_body_json::<Value, _>(call_service(&listener, asked).await).await
    };
    let user = |log: &Value, index: usize| log[index]["event"]["login"]["visit"]["user"].clone();
    assert_eq!(user(&read("limit=2").await, 1), Value::Null);
    assert_eq!(user(&read("limit=2&reason=ticket+7").await, 1), "user-100");
    assert_eq!(read("limit=101").await.as_array().unwrap().len(), 101, "without personal data there is no limit");
    let refused = read("limit=110&reason=ticket+7").await;
    assert!(refused["message"].as_str().unwrap().contains("campanile audit agree root"), "{refused}");
    // Everybody with the root token could be both people.
    let agree = TestRequest::post().uri("/v1/security/log/agree").set_json(json!({ "reader": "root", "reason": "7" }));
    assert_eq!(call_service(&listener, request(agree, TOKEN)).await.status(), StatusCode::FORBIDDEN);
}

/// No node is behind this listener. So handlers fail, but they do not report a missing resource.
#[actix_web::test]
async fn every_row_is_served_and_nothing_else() {
    let dir = tempfile::tempdir().unwrap();
    let shared = web::Data::new(AdminShared::new(security_log(dir.path()), TOKEN));
    let listener = init_service(App::new().app_data(shared).configure(resources)).await;
    // Without a node, nothing passes the middleware in front of the server API.
    let server_api = App::new().service(server_api::serve_staff(web::scope("/v1/apps/{app}")));
    let server_api = init_service(server_api.default_service(web::to(HttpResponse::Gone))).await;
    for Endpoint { path, .. } in ENDPOINTS {
        let path = path.replace(['{', '}'], "");
        for method in ["GET", "POST", "PUT", "PATCH", "DELETE"] {
            let asked = || request(TestRequest::with_uri(&path).method(method.parse().unwrap()), TOKEN);
            let response = call_service(&listener, asked()).await;
            let is_stopped = path.starts_with("/v1/apps/") && response.status() == StatusCode::UNAUTHORIZED;
            let is_served = !String::from_utf8_lossy(&read_body(response).await).contains("no such resource");
            assert_eq!(is_served, Endpoint::find(method, &path).is_some(), "{method} {path}");
            let in_server_api = call_service(&server_api, asked()).await.status() != StatusCode::GONE;
            assert_eq!(in_server_api, is_stopped, "{method} {path}");
        }
    }
}

#[test]
fn only_internal_errors_are_faults_of_the_node() {
    let faults = ErrorCode::ALL.iter().copied().filter(|code| http_status(*code) == StatusCode::INTERNAL_SERVER_ERROR);
    assert_eq!(faults.collect::<Vec<_>>(), [ErrorCode::Internal]);
    assert_eq!(http_status(ErrorCode::NoSuchResource), StatusCode::NOT_FOUND);
}
