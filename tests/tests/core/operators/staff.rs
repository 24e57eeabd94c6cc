//! Accounts of staff on real nodes: who may ask for what, by the whole table. Every node refuses revoked ones.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use chat::ids::{KeyId, NodeId, ShardId};
use chat::staff::StaffRole;
use node_control::apps::NewApp;
use node_control::client::AdminError;
use node_control::containments::ContainmentChanged;
use node_control::staff::{AddStaff, CreatedStaff, Me, StaffInfo};
use serde_json::{Value, json};
use tests::http::HttpBackend;
use tests::{TestStage, app, until};

const HOUR_MS: u64 = 3_600_000;

/// Every route that needs a token, and the roles besides root that may call it. Only these are tested: a new resource
/// says here once more who may.
const MATRIX: &str = "
GET    /v1/me                          operator security privacy auditor app_admin
GET    /v1/status                      operator security privacy auditor
GET    /v1/digests                     operator auditor
POST   /v1/verify/{shard}              operator auditor
GET    /v1/metrics                     operator security auditor
POST   /v1/scrub                       operator
POST   /v1/backup/{backup}/{shard}     operator
POST   /v1/backup/{backup}/{shard}/layers operator
POST   /v1/cuts/{backup}               operator
GET    /v1/cuts/{backup}               operator
POST   /v1/backups                     operator
POST   /v1/backups/{backup}/audit-logs operator
GET    /v1/files                       operator security privacy auditor
GET    /v1/files/{batch}               operator
POST   /v1/files/{file}/copy           operator
POST   /v1/drain                       operator
DELETE /v1/drain                       operator
POST   /v1/clock/confirm               operator
GET    /v1/access                      security auditor
GET    /v1/apps/{app}/access           security auditor app_admin
POST   /v1/apps/{app}/access/{kind}/{id} app_admin
PUT    /v1/apps/{app}/api-keys/{key}/networks app_admin
GET    /v1/loss                        operator
POST   /v1/loss/accept                 -
POST   /v1/outbound/test               operator
POST   /v1/users                       operator app_admin
GET    /v1/retention                   operator privacy auditor app_admin
PUT    /v1/retention                   privacy app_admin
PUT    /v1/retention/ids               operator app_admin
GET    /v1/security/log                security auditor
POST   /v1/security/log/agree          security privacy auditor
POST   /v1/security/searches           operator security privacy auditor
GET    /v1/security/state              operator security auditor
GET    /v1/security/checkpoints        operator security auditor
GET    /v1/apps                        operator security privacy auditor
POST   /v1/apps                        operator
GET    /v1/apps/{app}                  operator security privacy auditor app_admin
PATCH  /v1/apps/{app}                  operator app_admin
POST   /v1/apps/{app}/keys             app_admin
DELETE /v1/apps/{app}/keys/{key}       operator security app_admin
POST   /v1/apps/{app}/clients          operator app_admin
DELETE /v1/apps/{app}/clients          operator app_admin
POST   /v1/apps/{app}/api-keys         app_admin
POST   /v1/apps/{app}/scim-keys        app_admin
POST   /v1/apps/{app}/api-keys/{key}/retire operator security app_admin
DELETE /v1/apps/{app}/api-keys/{key}   operator security app_admin
POST   /v1/apps/{app}/freeze           operator security
DELETE /v1/apps/{app}/freeze           operator security
GET    /v1/apps/{app}/webhooks         operator auditor app_admin
POST   /v1/apps/{app}/webhooks         app_admin
DELETE /v1/apps/{app}/webhooks/{id}    operator security app_admin
GET    /v1/apps/{app}/webhooks/{id}/deliveries  app_admin
POST   /v1/apps/{app}/webhooks/{id}/on      operator app_admin
DELETE /v1/apps/{app}/webhooks/{id}/on      operator security app_admin
POST   /v1/apps/{app}/webhooks/{id}/secret  operator app_admin
PUT    /v1/apps/{app}/webhooks/{id}/url     app_admin
POST   /v1/apps/{app}/incoming-hooks        app_admin
DELETE /v1/apps/{app}/incoming-hooks/{id}   security app_admin
POST   /v1/apps/{app}/invitations           app_admin
GET    /v1/apps/{app}/invitations           security auditor app_admin
DELETE /v1/apps/{app}/invitations/{invitation}  security app_admin
PUT    /v1/apps/{app}/users/{user}/kind     app_admin
POST   /v1/apps/{app}/webhooks/{id}/test    operator app_admin
POST   /v1/apps/{app}/webhooks/{id}/replay  app_admin
GET    /v1/apps/{app}/push             operator auditor app_admin
PUT    /v1/apps/{app}/push             operator app_admin
POST   /v1/apps/{app}/push/on          operator app_admin
POST   /v1/apps/{app}/push/texts       operator app_admin
POST   /v1/apps/{app}/push/mail        operator app_admin
POST   /v1/apps/{app}/push/test/{user} app_admin
DELETE /v1/apps/{app}/push/{carrier}   operator security app_admin
GET    /v1/apps/{app}/filters          operator security auditor app_admin
POST   /v1/apps/{app}/filters          operator security app_admin
PUT    /v1/apps/{app}/filters/{id}     operator security app_admin
DELETE /v1/apps/{app}/filters/{id}     operator security app_admin
POST   /v1/apps/{app}/filters/{id}/on  operator security app_admin
POST   /v1/apps/{app}/users/compare            app_admin
POST   /v1/apps/{app}/users/import             app_admin
GET    /v1/apps/{app}/users                    security privacy auditor app_admin
GET    /v1/apps/{app}/users/{user}             security privacy auditor app_admin
GET    /v1/apps/{app}/users/{user}/profile     security privacy app_admin
PUT    /v1/apps/{app}/users/{user}/profile     privacy app_admin
PUT    /v1/apps/{app}/users/{user}/mail-address  privacy app_admin
GET    /v1/apps/{app}/users/{user}/devices     security privacy app_admin
GET    /v1/apps/{app}/users/{user}/groups      security privacy app_admin
PUT    /v1/apps/{app}/users/{user}/password    app_admin
POST   /v1/apps/{app}/users/{user}/password/reset  security app_admin
POST   /v1/apps/{app}/users/{user}/allow-device  security app_admin
GET    /v1/apps/{app}/users/{user}/factors     security privacy app_admin
DELETE /v1/apps/{app}/users/{user}/factors     security app_admin
POST   /v1/apps/{app}/users/{user}/deactivate  security app_admin
POST   /v1/apps/{app}/users/{user}/activate    security app_admin
POST   /v1/apps/{app}/users/{user}/revoke-logins  security app_admin
GET    /v1/apps/{app}/usage                    operator security privacy auditor app_admin
POST   /v1/apps/{app}/users/preview            app_admin
GET    /v1/apps/{app}/groups                   security privacy auditor app_admin
POST   /v1/apps/{app}/groups                   app_admin
PATCH  /v1/apps/{app}/groups/{group}           app_admin
POST   /v1/apps/{app}/groups/{group}/members   app_admin
DELETE /v1/apps/{app}/groups/{group}/members/{user}  security app_admin
GET    /v1/apps/{app}/groups/{group}           security privacy app_admin
DELETE /v1/apps/{app}/groups/{group}           security app_admin
GET    /v1/apps/{app}/groups/{group}/members   security privacy app_admin
GET    /v1/apps/{app}/groups/{group}/invites   security privacy app_admin
DELETE /v1/apps/{app}/groups/{group}/invites/{invite}  security app_admin
PUT    /v1/apps/{app}/groups/{group}/members/{user}/role  security app_admin
GET    /v1/apps/{app}/reviews                  app_admin
GET    /v1/apps/{app}/reviews/count            app_admin
GET    /v1/apps/{app}/reviews/{review}/file    app_admin
POST   /v1/apps/{app}/reviews/{review}/remove  app_admin
POST   /v1/apps/{app}/groups/{group}/restore   app_admin
POST   /v1/apps/{app}/reviews/{review}/approve app_admin
DELETE /v1/apps/{app}/reviews/{review}         app_admin
GET    /v1/evidence                    operator security privacy auditor
GET    /v1/nodes/{node}/leaving        operator security privacy auditor
GET    /v1/nodes/{node}/status         operator security privacy auditor
GET    /v1/nodes/{node}/metrics        operator security auditor
GET    /v1/nodes/{node}/history        operator security auditor
GET    /v1/nodes/{node}/claims         operator security privacy auditor
GET    /v1/security/records            security auditor
GET    /v1/containments                security auditor
POST   /v1/containments                security
POST   /v1/containments/release        security
GET    /v1/deferred                    operator security privacy auditor
GET    /v1/apps/{app}/deferred         operator security privacy auditor app_admin
POST   /v1/apps/{app}/deferred/stop    operator security app_admin
POST   /v1/deferred/resume             operator
POST   /v1/restore/open                operator
POST   /v1/restore/allow-deletion      operator
POST   /v1/join-tokens                 -
DELETE /v1/join-tokens                 operator security
PUT    /v1/level                       operator
POST   /v1/apps/{app}/imports/users    app_admin
POST   /v1/apps/{app}/imports/files    app_admin
POST   /v1/apps/{app}/imports/forecast    app_admin
POST   /v1/apps/{app}/imports/readers/{conversation}    app_admin
POST   /v1/apps/{app}/imports/wanted/{conversation}    app_admin
POST   /v1/apps/{app}/imports/history/{conversation}   app_admin
GET    /v1/apps/{app}/providers        operator security auditor app_admin
GET    /v1/apps/{app}/providers/{id}   operator security auditor app_admin
PUT    /v1/apps/{app}/providers/{id}   app_admin
DELETE /v1/apps/{app}/providers/{id}   operator security app_admin
GET    /v1/staff-providers             operator security auditor
GET    /v1/staff-providers/{id}        operator security auditor
PUT    /v1/staff-providers/{id}        -
DELETE /v1/staff-providers/{id}        security
GET    /v1/apps/{app}/ldap             operator security auditor app_admin
PUT    /v1/apps/{app}/ldap             app_admin
DELETE /v1/apps/{app}/ldap             operator security app_admin
POST   /v1/apps/{app}/ldap/try         app_admin
POST   /v1/apps/{app}/ldap/sync        security app_admin
GET    /v1/apps/{app}/directories/{id}/domains operator security auditor app_admin
PUT    /v1/apps/{app}/directories/{id}/domains app_admin
GET    /v1/apps/{app}/identity-check   security app_admin
GET    /v1/apps/{app}/users/{user}/identities security privacy app_admin
POST   /v1/apps/{app}/users/{user}/identities/link app_admin
POST   /v1/apps/{app}/users/{user}/identities/unlink security app_admin
POST   /v1/apps/{app}/users/{user}/identities/join app_admin
GET    /v1/staff-ldap                  operator security auditor
PUT    /v1/staff-ldap                  -
DELETE /v1/staff-ldap                  security
POST   /v1/staff-ldap/try              -
POST   /v1/staff-ldap/sync             security
DELETE /v1/nodes/{node}                operator
GET    /v1/plan                        operator auditor
POST   /v1/rebalance                   operator
POST   /v1/place                       operator
GET    /v1/staff                       security auditor
POST   /v1/staff                       -
DELETE /v1/staff/{name}                security
PUT    /v1/staff/{name}/identity       -
GET    /v1/closed-staff                security auditor
POST   /v1/closed-staff/{name}/allow   security
DELETE /v1/closed-staff/{name}         -
PUT    /v1/root-token                  -
DELETE /v1/staff/{name}/factors        security
GET    /v1/security/factors            security auditor
PUT    /v1/security/factors            security
POST   /v1/me/login                    operator security privacy auditor app_admin
GET    /v1/me/factors                  operator security privacy auditor app_admin
POST   /v1/me/factors                  operator security privacy auditor app_admin
POST   /v1/me/factors/setup            operator security privacy auditor app_admin
PUT    /v1/staff/{name}/person         -
GET    /v1/incidents                   operator security privacy auditor app_admin
GET    /v1/incidents/{id}              security privacy auditor app_admin
POST   /v1/incidents/vulnerabilities   operator security
POST   /v1/incidents                   operator security privacy
GET    /v1/playbooks                   security auditor
POST   /v1/incidents/drill             security
POST   /v1/incidents/{id}/move         security
POST   /v1/incidents/{id}/grade        security
POST   /v1/incidents/{id}/lower        security
POST   /v1/incidents/{id}/note         security privacy
POST   /v1/incidents/{id}/merge        security
POST   /v1/incidents/{id}/reopen       security
POST   /v1/incidents/{id}/take         security
POST   /v1/incidents/{id}/classify     security privacy
POST   /v1/incidents/{id}/free         security
POST   /v1/incidents/{id}/fulfil       security privacy
POST   /v1/incidents/{id}/answer       security privacy
GET    /v1/incidents/{id}/drafts       security privacy
GET    /v1/incidents/{id}/drafts/{name}  security privacy
PUT    /v1/incidents/{id}/drafts/{name}  security privacy
POST   /v1/incidents/{id}/notices      security privacy
GET    /v1/incidents/{id}/evidence     security auditor
GET    /v1/security/rules              security auditor
POST   /v1/security/mutes              security
POST   /v1/security/mutes/end          security
POST   /v1/security/trials             security
POST   /v1/security/trials/end         security
GET    /v1/disclosures                 security privacy auditor
POST   /v1/disclosures                 security privacy
POST   /v1/disclosures/{number}/agree  security privacy
POST   /v1/disclosures/{number}/end    security privacy
POST   /v1/disclosures/{number}/copy   security privacy
POST   /v1/exports                     security privacy
POST   /v1/exports/erased              security privacy
POST   /v1/exports/{number}/agree      security privacy
POST   /v1/exports/{number}/copy       security privacy
GET    /v1/privacy/claims              operator security privacy auditor
POST   /v1/privacy/policies/{app}      privacy app_admin
GET    /v1/privacy/instructions/{app}  privacy auditor app_admin
GET    /v1/privacy/requests            privacy auditor app_admin
GET    /v1/privacy/requests/{app}/{user}     privacy auditor app_admin
PUT    /v1/privacy/requests/{app}/{user}/{request}  privacy app_admin
POST   /v1/privacy/requests/{app}/{user}/{request}/correct  privacy app_admin
GET    /v1/privacy/requests/{app}/{user}/{request}/person   privacy app_admin
GET    /v1/privacy/readers/{app}/{user}      security privacy auditor
GET    /v1/privacy/erasures/{app}/{user}     privacy auditor app_admin
POST   /v1/privacy/erasures/{app}/{user}     privacy app_admin
DELETE /v1/privacy/erasures/{app}/{user}     privacy app_admin
GET    /v1/keys                        operator security privacy auditor
POST   /v1/keys/rotate                 operator security
POST   /v1/keys/destroy                -
";

type Resource = (String, String);

/// Method and path, with the roles that may.
fn matrix() -> BTreeMap<Resource, BTreeSet<StaffRole>> {
    let row = |line: &str| {
        let mut words = line.split_whitespace();
        let resource = (words.next()?.to_owned(), words.next()?.to_owned());
        Some((resource, words.filter_map(|role| role.parse().ok()).collect()))
    };
    MATRIX.lines().filter_map(row).collect()
}

async fn hire(stage: &TestStage, name: &str, roles: &[StaffRole], lifetime_ms: u64) -> Result<CreatedStaff> {
    let of_app = roles.contains(&StaffRole::AppAdmin).then(app);
    let wanted = AddStaff { name: KeyId::new(name)?, roles: roles.iter().copied().collect(), of_app, lifetime_ms };
    Ok(stage.cluster.admin(1)?.post("/v1/staff", &wanted).await?)
}

/// The admin listener of a node, asked with a token.
fn at(stage: &TestStage, node: NodeId, token: &str) -> Result<HttpBackend> {
    HttpBackend::new(&stage.cluster.admin_url(node)?, stage.cluster.ca_pem(), token)
}

/// A request that names what it is about, and does nothing if it is let through: what it names does not exist, or its body is none.
fn harmless((method, path): &Resource, app: &str) -> (String, Option<Value>) {
    let backup = uuid::Uuid::nil().to_string();
    let named = [
        ("{app}", app),
        ("{shard}", "99"),
        ("{backup}", &backup),
        ("{node}", "99"),
        ("{id}", "77"),
        ("{number}", "77"),
        ("{request}", &backup),
        ("{file}", &backup),
        ("{carrier}", "web"),
        ("{kind}", "webhook"),
        ("{group}", &backup),
        ("{review}", "none"),
        ("{conversation}", "p:none:nobody"),
    ];
    let named = named.into_iter().chain([("{key}", "none"), ("{name}", "nobody"), ("{user}", "nobody")]);
    let path = named.fold(path.clone(), |path, (name, value)| path.replace(name, value));
    let of_app = ["/v1/retention", "/v1/privacy/requests", "/v1/incidents", "/v1/incidents/77"];
    if method == "GET" && of_app.contains(&path.as_str()) {
        return (format!("{path}?app={app}"), None);
    }
    if path == "/v1/evidence" {
        return (format!("{path}?since_ms=never"), None);
    }
    // Freezing is the one thing that takes no body and would do it.
    let path = if path.ends_with("/freeze") { path.replace(app, "no-such-app") } else { path };
    (path, (method != "GET").then(|| json!({ "app": app, "no such field": true })))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_may_not_ask_gets_403_and_nothing_happens() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let root = stage.cluster.admin(1)?;
    let me: Me = root.get("/v1/me").await?;
    let there: BTreeMap<Resource, BTreeSet<StaffRole>> =
        me.may.into_iter().map(|route| ((route.method, route.path), route.roles.into_iter().collect())).collect();
    assert_eq!(there, matrix(), "what the listener has, and what this table says");

    let mut staff = BTreeMap::new();
    for role in StaffRole::ALL {
        let token = hire(&stage, role.name(), &[role], HOUR_MS).await?.token;
        let asked = at(&stage, 1, &token)?;
        ensure!(asked.ask("GET", "/v1/me", None).await?.status == 200, "{role} is let in");
        staff.insert(role, asked);
    }
    let seen = async || {
        let all: Vec<StaffInfo> = root.get("/v1/staff").await?;
        Ok(all.len() == StaffRole::ALL.len() && all.iter().all(|account| account.seen_ms.is_some()))
    };
    until("the last use of every account is on record", seen).await?;
    stage.addresses_indexed().await?;

    // Everything written from now on is a change by staff.
    let state = async || -> Result<String> {
        let digests = root.digests().await?;
        Ok(digests.into_iter().find(|digest| digest.shard == ShardId::META).context("the metadata group")?.digest)
    };
    let before = state().await?;
    for (resource, roles) in &there {
        for (role, asked) in staff.iter().filter(|(role, _)| !roles.contains(role)) {
            let (path, body) = harmless(resource, "main");
            let answer = asked.ask(&resource.0, &path, body).await?;
            ensure!((answer.status, answer.name()) == (403, "forbidden"), "{role} asks {resource:?}: {answer:?}");
        }
    }
    assert_eq!(state().await?, before, "nothing that was refused was done");
    for (resource, roles) in &there {
        for role in roles {
            let (path, body) = harmless(resource, "main");
            let answer = staff[role].ask(&resource.0, &path, body).await?;
            ensure!(!matches!(answer.status, 401 | 403), "{role} asks {resource:?}: {answer:?}");
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_opens_no_way_to_the_data_of_users() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let operator = at(&stage, 1, &hire(&stage, "otto", &[StaffRole::Operator], HOUR_MS).await?.token)?;
    let app_admin = at(&stage, 1, &hire(&stage, "eve", &[StaffRole::AppAdmin], HOUR_MS).await?.token)?;
    let url = "https://127.0.0.1:1";
    let apple = json!({ "carrier": "apns", "topic": "t", "team": "T", "key_id": "K", "key": "none" });
    let mut not_apple = apple.clone();
    not_apple["server"] = json!(url);
    let ways = [
        ("POST", "/api-keys", json!({ "name": "copies", "scopes": ["messages:read"] })),
        ("POST", "/keys", json!({ "id": "own", "pem": "none" })),
        ("POST", "/webhooks/none/replay", json!({ "since_ms": 0 })),
        ("PUT", "/push", json!({ "carrier": "backend", "url": url, "secret": "none" })),
        ("PUT", "/push", not_apple),
        ("POST", "/push/texts", json!({ "on": true })),
        ("PATCH", "", json!({ "changes": [{ "directory": true }] })),
    ];
    for (method, path, body) in ways {
        let path = format!("/v1/apps/main{path}");
        let answer = operator.ask(method, &path, Some(body.clone())).await?;
        ensure!(answer.status == 403 && answer.body.to_string().contains("app_admin"), "{path} {body}: {answer:?}");
        let answer = app_admin.ask(method, &path, Some(body.clone())).await?;
        ensure!(answer.status != 403, "{path} {body}: {answer:?}");
    }

    // Operators still keep notifications working.
    let browsers = json!({ "carrier": "web", "contact": "mailto:ops@example.org" });
    operator.done("PUT", "/v1/apps/main/push", Some(browsers)).await?;
    operator.done("POST", "/v1/apps/main/push/texts", Some(json!({ "on": false }))).await?;
    let answer = operator.ask("PUT", "/v1/apps/main/push", Some(apple)).await?;
    ensure!(answer.name() == "invalid_field", "only the key is wrong: {answer:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_looks_after_one_app_reaches_no_other() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    stage.cluster.admin(1)?.call(&NewApp { app: chat::ids::AppId::new("shop")?, name: "Shop".to_owned() }).await?;
    let token = hire(&stage, "eve", &[StaffRole::AppAdmin], HOUR_MS).await?.token;
    let eve = at(&stage, 1, &token)?;
    let is_own = |path: &str| path == "/v1/me" || path.starts_with("/v1/me/");
    for (resource, roles) in matrix().iter().filter(|(resource, _)| !is_own(&resource.1)) {
        if roles.contains(&StaffRole::AppAdmin) {
            let (path, body) = harmless(resource, "shop");
            let answer = eve.ask(&resource.0, &path, body).await?;
            ensure!(answer.status == 403, "{resource:?} of another app: {answer:?}");
        }
    }
    // One app in the path, another in the body or the query.
    for path in ["/v1/apps/main?app=shop", "/v1/retention?app=main&app=shop"] {
        ensure!(eve.ask("GET", path, None).await?.status == 403, "{path}");
    }
    let user = |app: &str, user: &str| Some(json!({ "app": app, "user": user, "password": "longenough" }));
    ensure!(eve.ask("POST", "/v1/users", user("main", "ann")).await?.status == 200, "her own app's users");
    ensure!(eve.ask("POST", "/v1/users?app=main", user("shop", "ann")).await?.status == 403, "not another's");
    let more = json!({ "changes": [{ "users_max": 1_000 }] });
    ensure!(eve.ask("PATCH", "/v1/apps/main", Some(more)).await?.status == 403, "how many users is not hers to say");
    let name = json!({ "changes": [{ "name": "Ours" }] });
    ensure!(eve.ask("PATCH", "/v1/apps/main", Some(name)).await?.status == 200, "its name is");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_is_revoked_or_over_is_let_in_by_no_node_from_then_on() -> Result<()> {
    let stage = TestStage::start(3, 1).await?;
    for round in 0..5 {
        let name = format!("ann{round}");
        let token = hire(&stage, &name, &[StaffRole::Security], HOUR_MS).await?.token;
        for node in 1..=3 {
            ensure!(at(&stage, node, &token)?.ask("GET", "/v1/incidents", None).await?.status == 200, "node {node}");
        }
        // By another node than the one that is asked next.
        let revoking = stage.cluster.admin(1 + round % 3)?;
        let done: ContainmentChanged = revoking.delete(&format!("/v1/staff/{name}")).await?;
        ensure!(done.changed);
        for node in 1..=3 {
            let answer = at(&stage, node, &token)?.ask("GET", "/v1/incidents", None).await?;
            ensure!(answer.status == 401, "node {node} at once: {answer:?}");
        }
        // The name may be given again; the old token stays what it is.
        let again = hire(&stage, &name, &[StaffRole::Security], HOUR_MS).await?.token;
        ensure!(again != token && at(&stage, 2, &token)?.ask("GET", "/v1/me", None).await?.status == 401);
    }
    let short = hire(&stage, "guest", &[StaffRole::Auditor], 1_500).await?;
    ensure!(at(&stage, 2, &short.token)?.ask("GET", "/v1/me", None).await?.status == 200, "not over yet");
    for node in 1..=3 {
        let asked = at(&stage, node, &short.token)?;
        until("the account is over", async || Ok(asked.ask("GET", "/v1/me", None).await?.status == 401)).await?;
    }
    let forged = format!("cst_guest_{}", "0".repeat(64));
    ensure!(at(&stage, 1, &forged)?.ask("GET", "/v1/me", None).await?.status == 401, "a name is no token");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_staff_does_is_on_record_under_their_names_and_root_makes_them() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let security = hire(&stage, "ann", &[StaffRole::Security], HOUR_MS).await?.token;
    let twice = hire(&stage, "ann", &[StaffRole::Auditor], HOUR_MS).await.unwrap_err();
    ensure!(twice.to_string().contains("revoke the account first"), "{twice}");
    let root = hire(&stage, "root", &[StaffRole::Auditor], HOUR_MS).await.unwrap_err();
    ensure!(matches!(root.downcast_ref(), Some(AdminError::Refused { .. })), "{root}");
    let ann = at(&stage, 1, &security)?;
    let block =
        json!({ "what": { "net_blocked": { "net": "203.0.113.9/32" } }, "for_ms": 60_000, "reason": "guessing" });
    ensure!(ann.ask("POST", "/v1/containments", Some(block)).await?.status == 200);
    let held = ann.ask("GET", "/v1/containments", None).await?.body;
    assert_eq!(held[0]["by"], "staff ann");
    let refused = ann.ask("POST", "/v1/scrub", None).await?;
    ensure!(refused.status == 403, "{refused:?}");
    let log: Value = stage.cluster.admin(1)?.get("/v1/security/log?limit=100&reason=tests").await?;
    let acts =
        log.as_array().context("records")?.iter().filter_map(|entry| entry["event"]["administration"].as_object());
    let by_ann: Vec<String> = acts
        .filter(|act| act["by"] == "staff ann")
        .map(|act| format!("{} {}", act["verb"].as_str().unwrap_or_default(), act["result"]))
        .collect();
    let refused = r#"node.scrub {"refused":{"code":1302,"name":"forbidden"}}"#;
    let [asked, done, looked] =
        [r#"security.block "asked""#, r#"security.block "done""#, r#"security.read_blocks "done""#];
    assert_eq!(by_ann, [asked, done, looked, r#"node.scrub "asked""#, refused]);

    // The server API serves these requests, and records them, too.
    drop(stage.logged_in("bob", "phone", 1).await?);
    ann.done("POST", "/v1/apps/main/users/bob/deactivate", None).await?;
    let auditor = at(&stage, 1, &hire(&stage, "ben", &[StaffRole::Auditor], HOUR_MS).await?.token)?;
    ensure!(auditor.ask("GET", "/v1/apps/main/users/bob/profile", None).await?.status == 403);
    let forged = at(&stage, 1, &format!("cst_ann_{}", "0".repeat(64)))?;
    for _ in 0..2 {
        ensure!(forged.ask("GET", "/v1/me", None).await?.status == 401);
    }
    let log: Vec<Value> = stage.cluster.admin(1)?.get("/v1/security/log?limit=100&reason=tests").await?;
    let act = |verb: &str| {
        let mut acts = log.iter().map(|entry| &entry["event"]["administration"]);
        acts.find(|act| act["verb"] == verb).with_context(|| format!("no record of {verb}"))
    };
    assert_eq!(act("api.user.deactivate")?["by"], "staff ann");
    let look = act("user.read")?;
    ensure!(look["by"] == "staff ben" && look["result"]["refused"]["name"] == "forbidden", "{look}");
    let reasons = log.iter().filter_map(|entry| entry["event"]["login"]["result"]["refused"]["reason"].as_str());
    assert_eq!(reasons.collect::<Vec<_>>(), ["wrong staff token", "the same wrong staff token again"]);
    Ok(())
}
