//! Every audited act that takes access away is done between two backups, and the restore of the first one names it.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result};
use node_control::endpoints::{Audit, ENDPOINTS};
use node_control::restore::protective_acts;
use serde_json::{Value, json};
use tests::attachments::all_files;
use uuid::Uuid;

use super::scene::{Scene, items, plain};
use crate::accounts::second_factor::text;

/// Acts that give access, change no stored decision, or concern what a restore replaces.
const OTHER_ACTS: &str = "\
    node.drain node.resume node.remove node.join node.confirm_time node.accept_loss node.try_outbound node.scrub \
    join_token.make join_token.withdraw level.raise shard.verify shard.rebalance shard.place backup.cut backup.copy \
    backup.copy_audit_logs backup.copy_file backup.done restore.open restore.allow_deletion root_token.replace app.create \
    app.key.add app.client.add app.api_key.make app.scim_key.make app.thaw ldap.try ldap.sync webhook.add webhook.on \
    webhook.test webhook.replay incoming_hook.add push.set push.on push.test filter.test filter.on filter.remove user.add \
    user.import user.compare user.profile user.activate user.allow-device invitation.add identity.link group.create \
    group.add group.restore review.approve review.end security.unblock security.mute security.unmute security.trial security.end_trial \
    deferred.resume log.agree log.search staff.add staff.allow staff.forget staff.link staff.login staff.factor.prepare \
    request.correct policy.publish retention.ids keys.rotate disclosure.ask disclosure.agree disclosure.copy export.ask \
    export.agree export.copy export.erased api.broadcast.start api.invitation.add api.policy.publish api.user.consent \
    api.user.profile api.user.activate api.user.allow_device api.users.import scim.user.create scim.user.change \
    scim.user.enable scim.group.create scim.group.change scim.group.add access.take_over api.user.add_contact \
    api.user.unblock";

/// Protective acts that this fixture cannot do. Their records are made and read like the others.
const OUT_OF_REACH: &[(&str, &str)] = &[
    ("provider.end_logins", "the provider's logout needs a login that the earlier restores have ended"),
    ("staff.factor.change", "its command waits for the first code of an authenticator app"),
    ("ldap.end_logins", "it needs a staff account from LDAP"),
];

#[test]
fn every_audited_change_is_protective_or_is_not() -> Result<()> {
    let of_staff =
        ENDPOINTS.iter().filter_map(|row| if let Audit::Change(verb, _) = row.audit { Some(verb) } else { None });
    // The response to an incident works through blocks, which the restore names.
    let mut all: BTreeSet<String> = of_staff.filter(|verb| !verb.starts_with("incident.")).map(str::to_owned).collect();
    for file in all_files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../node/server/src"))? {
        let source = String::from_utf8_lossy(&std::fs::read(file)?).into_owned();
        let is_verb = |word: &&str| {
            let starts = [
                "api.user",
                "api.broadcast.",
                "api.invitation.",
                "api.policy.",
                "api.request.",
                "scim.",
                "ldap.end_",
                "provider.end_",
            ];
            starts.iter().any(|start| word.starts_with(start)) && !word.contains([' ', '/']) && !word.ends_with('.')
        };
        all.extend(source.split('"').filter(is_verb).map(str::to_owned));
    }
    let decided: BTreeSet<String> = protective_acts().chain(OTHER_ACTS.split_whitespace()).map(str::to_owned).collect();
    assert_eq!(Vec::from_iter(all.symmetric_difference(&decided)), [""; 0]);
    Ok(())
}

/// Each row has the name of the act, a part of its subject, and a command or a request. `$G` is a group.
const ACTS: &str = r#"
app.set                 app=main          | app set main --recall-window 2d
app.freeze              app=shop          | app freeze shop
app.key.remove          id=second         | app key remove shop second
app.client.remove       com.example.chat  | app client remove shop com.example.chat
app.api_key.limit       id=$STOLEN        | app api-key limit main $STOLEN --network 10.0.0.0/8
app.api_key.revoke      id=$STOLEN        | app api-key revoke main $STOLEN
app.api_key.retire      id=$REPLACED      | app api-key revoke main $REPLACED --keep-deferred
identity.domains        directory=acme    | identity domains acme other.example
identity.join           user=uma          | identity join uma --into una
identity.unlink         user=una          | identity unlink una
provider.set            id=acme           | provider add acme --app main --issuer $ISSUER --client-id chat --replace
ldap.set                app=main          | ldap set bell --app main $LDAP --bind-dn cn=chat --bind-password-file @bind
webhook.secret          id=members        | hooks rotate main members
webhook.move            id=members        | hooks move main members $HOOKS/moved
webhook.off             id=members        | hooks off main members
webhook.remove          id=members        | hooks remove main members
incoming_hook.remove    id=$HOOK          | hooks incoming remove main $HOOK
push.texts              app=main          | push texts main off
push.mail               app=main          | push mail main --off
push.remove             carrier=backend   | push remove main backend
filter.set              id=more           | filter words main more @words --action mask
invitation.revoke       $INVITATION       | invitation revoke $INVITATION
user.mail-address       user=ute          | admin PUT /v1/apps/main/users/ute/mail-address {"address": "ute@bell.example"}
user.kind               user=ute          | user kind ute limited
user.password           user=ute          | user password ute --password-file @bind
user.password.reset     user=ute          | user reset ute
user.revoke-logins      user=ute          | user log-out ute
user.factor.reset       user=ute          | user reset-factors ute
review.remove           review=$REVIEW    | admin POST /v1/apps/main/reviews/$REVIEW/remove {}
group.change            group=$G          | group access $G invite
group.role              user=ute          | group role $G ute admin
group.revoke            invite=$INVITE    | group revoke $G $INVITE
group.remove            user=ute          | group remove $G ute
group.dissolve          group=$G          | group dissolve $G --yes
user.deactivate         user=ute          | user deactivate ute
user.erase              user=uwe          | user erase uwe --yes
user.keep               user=uwe          | user keep uwe
security.block          uwe               | security block --user uwe --for 1h --reason spam
deferred.stop           app=main          | deferred stop --user uwe
retention.set           main              | retention set --app main --max-age 2000d --yes
staff.assign            name=vic          | staff assign vic --provider acme --subject vic
staff.factor.reset      name=val          | staff factor reset val
staff.factor.require    roles             | staff factor require --none
staff.revoke            name=val          | staff revoke val
disclosure.end          disclosure=$CASE  | disclosure end $CASE --token-file @sam.token
api.request.file        user=udo          | api POST /v1/users/udo/requests {"request": "$ID", "right": {"restriction": true}}
api.request.move        user=udo          | api PUT /v1/users/udo/requests/$ASKED {"state": "refused", "reason": "no"}
request.answer          user=udo          | admin PUT /v1/privacy/requests/main/udo/$ALSO_ASKED {"state": "refused", "reason": "no"}
api.broadcast.stop      broadcast=$ID     | api POST /v1/broadcasts/$ID/stop null
api.invitation.revoke   $OFFER            | api DELETE /v1/invitations/$OFFER null
api.user.block          user=uli          | api PUT /v1/users/uli/blocks/udo null
api.user.remove_contact user=uli          | api DELETE /v1/users/uli/contacts/udo null
api.user.revoke_logins  user=uli          | api POST /v1/users/uli/revoke-logins {}
api.user.reset_factors  user=uli          | api DELETE /v1/users/uli/factors null
api.user.password       user=uli          | api PUT /v1/users/uli/password {"password": "another horse"}
api.user.password_reset user=uli          | api POST /v1/users/uli/password/reset {}
api.user.withdraw       user=uli          | api POST /v1/users/uli/consent/withdraw {}
api.user.child          user=uli          | api PUT /v1/users/uli/child {"child": true}
api.user.kind           user=uli          | api PUT /v1/users/uli/kind {"kind": "limited"}
api.user.mail_address   user=uli          | api PUT /v1/users/uli/mail-address {"address": "uli@bell.example"}
api.user.deactivate     user=uli          | api POST /v1/users/uli/deactivate null
api.user.keep           user=ulf          | api DELETE /v1/users/ulf/erasure null
scim.group.remove       user=             | scim PATCH /scim/v2/Groups/$TEAM {"Operations": [{"op": "remove", "path": "members"}]}
scim.group.delete       group=$TEAM       | scim DELETE /scim/v2/Groups/$TEAM null
scim.user.disable       user=$PERSON      | scim PATCH /scim/v2/Users/$PERSON {"Operations": [{"op": "replace", "path": "active", "value": false}]}
scim.user.delete        user=$PERSON      | scim DELETE /scim/v2/Users/$PERSON null
provider.remove         id=acme           | provider remove acme --app main
ldap.remove             app=main          | ldap remove --app main
keys.destroy            shop              | keys destroy --app shop --yes
"#;

/// Makes what the acts end, and returns the values of their variables.
async fn prepare(scene: &Scene) -> Result<Vec<(&'static str, String)>> {
    let users = ["ute", "uwe", "uli", "udo", "ulf", "uma", "una"].map(|user| json!({"user": user}));
    scene.api("POST /v1/users/import", json!({"users": users})).await?;
    let public = scene.stage.cluster.dir().join("node-1/keys/app-main.pem");
    for line in [
        &format!("app key add shop second --public-key {}", public.display()),
        "app client add shop com.example.chat",
        "app set main --cooling-off 7",
        "user erase ulf --yes",
        "identity link uma --directory acme --subject 17",
        "staff add val --role security --to @val.token",
        "staff add vic --role security --to @vic.token",
    ] {
        scene.run(line).await;
    }
    let made =
        async |line: &str, field: &str| anyhow::Ok(scene.run_json(line).await?[field].to_string().replace('"', ""));
    let group = made("group create Late ute --owner tina", "group").await?;
    scene
        .user("tina")
        .await?
        .does(json!({"type": "add_invite", "group": group, "code": "a-long-code-for-late-guests", "life_ms": 3_600_000, "uses": 1}))
        .await?;
    let sent = json!({"from": "ute", "to": {"group": group}, "client_msg_id": Uuid::now_v7(), "body": plain("Spam")});
    let seq = scene.api("POST /v1/messages", sent).await?["seq"].take();
    scene.user("tina").await?.does(json!({"type": "report", "conversation": format!("g:{group}"), "seq": seq})).await?;
    let reviews = scene.api("GET /v1/reviews", Value::Null).await?;
    let review = reviews["reviews"].as_array().and_then(|all| all.iter().find(|it| it["group_name"] == "Late"));
    let invites = scene.run_json(&format!("group invites {group}")).await?;
    let scim_key = made("app api-key create main --name later --directory later", "key").await?;
    let scim = scene.backend()?.with_key(&scim_key);
    let person = scene.call(&scim, "POST /scim/v2/Users", json!({"userName": "ursa"})).await?["id"].take();
    let team = json!({"displayName": "Later", "members": [{"value": person}]});
    let team = scene.call(&scim, "POST /scim/v2/Groups", team).await?["id"].take();
    let [id, asked, also_asked] = [(); 3].map(|()| Uuid::now_v7().to_string());
    for (request, right) in [(&asked, json!({"review": "ads"})), (&also_asked, json!({"correction": "name"}))] {
        scene.api("POST /v1/users/udo/requests", json!({"request": request, "right": right})).await?;
    }
    scene.api("POST /v1/broadcasts", json!({"id": id, "body": plain("Hello"), "per_second": 1})).await?;
    let offer = scene.api("POST /v1/invitations", json!({})).await?["invitation"].take();
    Ok(vec![
        ("$STOLEN", made("app api-key create main --name stolen --all-scopes", "id").await?),
        ("$REPLACED", made("app api-key create main --name old --all-scopes", "id").await?),
        ("$HOOKS", format!("http://127.0.0.1:{}", scene.hooks.port)),
        ("$HOOK", made(&format!("hooks incoming add main {group} --name Late"), "id").await?),
        ("$INVITATION", made("invitation add", "invitation").await?),
        ("$INVITE", text(&invites["invites"][0]["invite"]).with_context(|| invites.to_string())?.to_owned()),
        (
            "$CASE",
            made("disclosure ask udo --part logins --reason court --case T-9 --token-file @sam.token", "number")
                .await?,
        ),
        ("$REVIEW", text(&review.context("no report")?["id"])?.to_owned()),
        ("$ISSUER", scene.provider.issuer.clone()),
        ("$LDAP", format!("--url ldap://127.0.0.1:{} --no-tls --base dc=bell", super::ldap::start().await?)),
        ("$OFFER", text(&offer)?.to_owned()),
        ("$PERSON", text(&person)?.to_owned()),
        ("$TEAM", text(&team)?.to_owned()),
        ("$ALSO_ASKED", also_asked),
        ("$ASKED", asked),
        ("$ID", id),
        ("$G", group),
        ("$SCIM_KEY", scim_key),
    ])
}

pub(super) async fn restore_names_every_act(scene: &mut Scene) -> Result<()> {
    let variables = Box::pin(prepare(scene)).await?;
    let expand = |text: &str| variables.iter().fold(text.to_owned(), |text, (name, value)| text.replace(name, value));
    std::fs::create_dir(scene.path("late"))?;
    std::fs::copy(scene.stage.cluster.dir().join("admin.token"), scene.path("admin.token"))?;
    let first = scene.run_json("backup run --key @backup.key --to @late").await?["dir"].take();
    std::fs::rename(text(&first)?, scene.path("late/2020-01-01T020000Z"))?;
    let rows = expand(ACTS);
    let rows: Vec<(&str, &str)> = rows.lines().filter_map(|row| row.split_once(" | ")).collect();
    for (_, act) in &rows {
        let door = match act.split(' ').next() {
            Some("api") => scene.backend()?,
            Some("scim") => scene.backend()?.with_key(&expand("$SCIM_KEY")),
            Some("admin") => scene.console("admin")?,
            _ => {
                scene.run(act).await;
                continue;
            }
        };
        let words: Vec<&str> = act.splitn(4, ' ').collect();
        let answer = scene.call(&door, &words[1..3].join(" "), words[3].parse()?).await;
        scene.note(answer);
    }
    scene.run("backup run --key @backup.key --to @late").await;
    let restore = "backup restore @late/2020-01-01T020000Z --key @backup.key --to @unused --nodes 1 --json";
    let report: Value = scene.command(restore).await?.parse()?;
    let acts = &report["undone"]["acts"];
    let expected: Vec<(&str, &str)> = rows.iter().filter_map(|(row, _)| row.split_once(' ')).collect();
    let is_listed = |(act, subject): &&(&str, &str)| {
        items(acts).any(|found| found["act"] == *act && found["subject"].to_string().contains(subject.trim()))
    };
    scene.check_none(format_args!("{acts} lacks"), expected.iter().filter(|row| !is_listed(row)).map(|(act, _)| act));
    let has_row = |act: &&str| expected.iter().chain(OUT_OF_REACH).any(|(row, _)| row == act);
    scene.check_none("no row does", protective_acts().filter(|act| !has_row(act)));
    Ok(())
}
