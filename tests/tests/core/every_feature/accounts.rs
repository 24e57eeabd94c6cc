//! Accounts of every origin, and every way to log in.

use anyhow::Result;
use node_auth::ticket::{digest_of, new_verifier};
use serde_json::{Value, json};
use tests::attachments::ask;
use tests::logins::{login, password};
use tests::secret;

use super::ldap;
use super::scene::Scene;
use crate::accounts::password_reset::proved_wish;
use crate::accounts::second_factor::{code, text};

pub(super) const PASSWORD: &str = "correct horse";

pub(super) async fn local(scene: &Scene) -> Result<()> {
    let names = ["wren", "olga", "hugo", "cara", "tina", "eve", "max", "Robot", "ida", "gus"];
    let mut users: Vec<Value> = names.map(|user| json!({"user": user})).into();
    users.push(json!({"user": "paul", "password": PASSWORD}));
    scene.api("POST /v1/users/import", json!({"users": users})).await?;
    for user in ["paul", "max"] {
        let address = json!({"address": format!("{user}@bell.example")});
        scene.api(&format!("PUT /v1/users/{user}/mail-address"), address).await?;
    }
    scene.api("PUT /v1/users/Robot/kind", json!({"kind": "bot"})).await?;
    scene.api("POST /v1/users/ida/password/reset", json!({})).await?;
    scene.api("POST /v1/users/ida/deactivate", Value::Null).await?;

    // A new phone that logs the old one out makes the service ask whether that was Paul.
    let log_in = async |device| Box::pin(login(&scene.stage, scene.node, device, password("paul", PASSWORD))).await;
    let _others = [log_in("old-phone").await?, log_in("laptop").await?];
    let (mut phone, _) = log_in("new-phone").await?;
    ask(&mut phone, 2, json!({"type": "revoke_logins", "which": {"device": "old-phone"}})).await?;
    let setup = ask(&mut phone, 3, json!({"type": "prepare_factor", "kind": "code"})).await?;
    let change = add_code(&setup["setup"])?;
    ask(&mut phone, 4, json!({"type": "change_factors", "change": change, "password": PASSWORD})).await?;
    Ok(())
}

pub(super) async fn forgotten_password(scene: &Scene) -> Result<()> {
    scene.run("app set main --password-reset on").await;
    let visitor = scene.backend()?.with_key("");
    let wish = Box::pin(proved_wish(&visitor, "paul")).await?;
    scene.call(&visitor, "POST /v1/account/forgot-password", wish).await.map(drop)
}

pub(crate) fn add_code(setup: &Value) -> Result<Value> {
    let secret = text(&setup["code"]["secret"])?;
    Ok(json!({"add_code": {"secret": secret, "code": code(secret, 0)?}}))
}

pub(super) async fn of_directories(scene: &Scene) -> Result<()> {
    let key = scene.run_json("app api-key create main --name scim --directory acme").await?;
    let scim = scene.backend()?.with_key(text(&key["key"])?);
    let dana = json!({
        "userName": "dana@acme.example", "externalId": "<DirectoryPerson>", "displayName": "<StoredItem>",
        "name": {"familyName": "<DirectoryPerson>"}, "emails": [{"value": "<MailAddress>@acme.example"}],
    });
    scene.call(&scim, "POST /scim/v2/Users", scene.mark("dana", true, "scim", dana)).await?;
    scene.call(&scim, "POST /scim/v2/Groups", json!({"displayName": "Sales", "members": [{"value": "dana"}]})).await?;

    secret(&scene.path("bind"), PASSWORD)?;
    let server = format!("--url ldap://127.0.0.1:{} --no-tls --base dc=bell", ldap::start().await?);
    scene.run(&format!("ldap set bell --app main {server} --bind-dn cn=chat --bind-password-file @bind")).await;
    logs_in(scene, password("lena", PASSWORD)).await?;

    scene.run(&format!("provider add acme --app main --issuer {} --client-id chat", scene.provider.issuer)).await;
    logs_in_by_provider(scene, "otto").await
}

pub(super) async fn logs_in_by_provider(scene: &Scene, user: &str) -> Result<()> {
    let visitor = scene.backend()?.with_key("");
    let verifier = new_verifier()?;
    let page = scene.stage.cluster.config(scene.node)?.page_url();
    let begin = json!({"app": "main", "provider": "acme", "return_to": page, "challenge": digest_of(&verifier)});
    let begun = scene.call(&visitor, "POST /v1/providers/begin", begin).await?;
    let ticket = scene.provider.ticket(&visitor, text(&begun["url"])?, user).await?;
    logs_in(scene, json!({"provider": {"app": "main", "user": user, "ticket": ticket, "verifier": verifier}})).await
}

pub(super) async fn logs_in(scene: &Scene, auth: Value) -> Result<()> {
    let (_, hello) = Box::pin(login(&scene.stage, scene.node, "phone", auth)).await?;
    scene.check(hello["type"] == "hello", &hello);
    Ok(())
}
