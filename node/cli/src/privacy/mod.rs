//! `campanile privacy` and `campanile policy`.

pub(crate) mod args;
mod policy_evidence;
mod requests;

use std::path::Path;

use chat::app::GroupMessages;
use chat::datamap::{self, Grade, Impact, StoredType, Use};
use chat::wire::privacy::Policy;
use serde_json::json;
use storage::audit::merkle::sha256;
use storage::hex;

use crate::shared::admin::targets;
use crate::shared::files::{load_config, read_file};
use crate::shared::installed;
use crate::shared::output::{print_result, table};
use crate::shared::runtime::block_on;
use crate::shared::when::time;
use crate::{Code, CommandFailure, Exit};
use args::{PolicyCommand, PrivacyCommand, PublishArgs};
use node_control::claims::ClaimVerdict;
use node_control::erasure_certificate as certificate;
use node_control::erasure_certificate::{ErasureClaims, InvalidCertificate, NodePurge, Removed};
use node_control::recipients::{self, DataRecipient};
use node_control::register::{STORED_ELSEWHERE, register};

pub(super) fn privacy(command: PrivacyCommand) -> Result<(), CommandFailure> {
    match command {
        PrivacyCommand::Datamap { json } => print_result(json, &register(), datamap),
        PrivacyCommand::Recipients { config, json } => {
            // Without a configuration that this user may read, the list has no names of this installation.
            let installed = || installed::config().filter(|path| std::fs::File::open(path).is_ok());
            recipients(config.or_else(installed).as_deref(), json)
        }
        PrivacyCommand::VerifyCertificate { file, key, json } => verify_certificate(&file, &key, json),
        PrivacyCommand::Requests(args) => block_on(requests::list(args)),
        PrivacyCommand::Answer(args) => block_on(requests::answer(args)),
        PrivacyCommand::Correct(args) => block_on(requests::correct(args)),
        PrivacyCommand::Readers(args) => block_on(requests::readers(args)),
        PrivacyCommand::Instructions(args) => block_on(requests::instructions(args)),
    }
}

fn verify_certificate(file: &Path, key: &Path, json: bool) -> Result<(), CommandFailure> {
    let refused = |error: InvalidCertificate| {
        CommandFailure::new(Code::Audit, Exit::Failed, format!("{}: {error}", file.display()))
    };
    let key = serde_json::from_slice(&read_file(key)?).map_err(|_| refused(InvalidCertificate::Key))?;
    let certificate = String::from_utf8(read_file(file)?).map_err(|_| refused(InvalidCertificate::Form))?;
    let claims = certificate::verify(&certificate, &key).map_err(refused)?;
    print_result(json, &claims, || describe_certificate(&claims))
}

fn describe_certificate(claims: &ErasureClaims) -> String {
    let Removed { records, conversations, messages } = claims.removed;
    let nodes = |nodes: &[NodePurge]| {
        nodes.iter().map(|purge| format!("{} {}", purge.node, time(purge.at_ms))).collect::<Vec<_>>()
    };
    let mut rows = vec![
        ["signed by".to_owned(), claims.iss.clone()],
        ["erased".to_owned(), format!("{} of app {}, {}", claims.commitment, claims.app, time(claims.erased_ms))],
        ["removed".to_owned(), format!("{records} records, {conversations} conversations, {messages} messages")],
        ["key destroyed on nodes".to_owned(), nodes(&claims.nodes).join(", ")],
        ["assurance".to_owned(), format!("{:?}", claims.assurance).to_lowercase()],
        ["copies end".to_owned(), time(claims.copies_end_ms)],
    ];
    if claims.group_messages == GroupMessages::Unattributed {
        rows.push([
            "messages in groups".to_owned(),
            "some may stay, without a name, because of the app's current or earlier setting".to_owned(),
        ]);
    }
    if !claims.left.is_empty() {
        rows.push(["left before".to_owned(), format!("{}: destroy their directories", nodes(&claims.left).join(", "))]);
    }
    let remains: Vec<&str> = match claims.kept.as_slice() {
        [] => claims.remains.iter().map(|remains| remains.description()).collect(),
        kept => kept.iter().map(|kind| kind.what.as_str()).collect(),
    };
    let labels = std::iter::once("what remains").chain(std::iter::repeat(""));
    rows.extend(labels.zip(remains).map(|(label, what)| [label.to_owned(), what.to_owned()]));
    let rows: Vec<_> = rows.into_iter().map(|row| row.to_vec()).collect();
    let verdict = match claims.pending.as_slice() {
        [] => "the certificate is valid, and complete".to_owned(),
        pending => {
            format!("the certificate is valid; nodes {pending:?} are unreachable: fetch it again once they are back")
        }
    };
    format!("{}\n{verdict}", table(&rows))
}

fn datamap() -> String {
    let mut rows = vec![["STORED", "GRADE", "WHAT FOR", "HOW LONG", "WHOSE"].map(str::to_owned).to_vec()];
    let personal = datamap::state().filter(|stored| stored.grade() > Grade::G1);
    rows.extend(personal.map(|stored| {
        let StoredType { name, used, .. } = stored;
        vec![
            name.to_string(),
            format!("{:?}", stored.grade()),
            used.purpose.into(),
            used.retention.into(),
            used.subject.into(),
        ]
    }));
    for part in STORED_ELSEWHERE {
        let Use { purpose, retention, subject, .. } = part.used;
        let grade = format!("{:?}", part.grade);
        rows.push([part.name, &grade, purpose, retention, subject].map(str::to_owned).to_vec());
    }
    format!(
        "{}\n\nAssessment by purpose (PIPL, articles 55 and 56):\n\n{}\n\n\
         next: campanile privacy datamap --json prints every field, and what erasure, hold, copy, export, backup and \
         restore do with each type; \
         campanile privacy recipients lists the recipients",
        table(&rows),
        table(&impacts())
    )
}

fn recipients(config: Option<&Path>, as_json: bool) -> Result<(), CommandFailure> {
    let all = recipients::all(&config.map(load_config).transpose()?.unwrap_or_default());
    print_result(as_json, &all, || {
        let mut rows = vec![["WHO", "GETS", "FOR", "HERE", "NAMED BY"].map(str::to_owned).to_vec()];
        rows.extend(all.iter().map(|DataRecipient { who, gets, why, here, named_by }| {
            let here = if here.is_empty() { "-".to_owned() } else { here.join(", ") };
            [who, gets, why, here.as_str(), named_by].map(str::to_owned).to_vec()
        }));
        table(&rows)
    })
}

/// One row for each purpose of personal data.
fn impacts() -> Vec<Vec<String>> {
    let personal = datamap::state().filter(|stored| stored.grade() > Grade::G1 && !stored.used.impact.harm.is_empty());
    let logs = STORED_ELSEWHERE.iter().map(|part| (part.used, part.grade));
    let mut purposes: Vec<(Use, Grade)> = Vec::new();
    for (used, grade) in personal.map(|stored| (stored.used, stored.grade())).chain(logs) {
        match purposes.iter_mut().find(|(known, _)| known.purpose == used.purpose) {
            Some((_, highest)) => *highest = grade.max(*highest),
            None => purposes.push((used, grade)),
        }
    }
    let mut rows =
        vec![["WHAT FOR", "GRADE", "LAWFUL AND NEEDED", "WHAT MAY HAPPEN", "GUARDED BY"].map(str::to_owned).to_vec()];
    rows.extend(purposes.into_iter().map(|(Use { purpose, impact: Impact { basis, harm, guard }, .. }, grade)| {
        [purpose, &format!("{grade:?}"), basis, harm, guard].map(str::to_owned).to_vec()
    }));
    rows
}

pub(super) async fn policy(command: PolicyCommand) -> Result<(), CommandFailure> {
    match command {
        PolicyCommand::Publish(args) => publish(args).await,
        PolicyCommand::Evidence(args) => policy_evidence::pack(args).await,
        PolicyCommand::Verify { node, json } => {
            let mut answers = Vec::new();
            for (admin, client) in targets(&node)? {
                let verdicts = client.claims().await?;
                answers.push((admin, verdicts));
            }
            let nodes = answers.iter().map(|(admin, claims)| json!({ "admin": admin, "claims": claims }));
            print_result(json, &nodes.collect::<Vec<_>>(), || {
                answers.iter().map(|(admin, verdicts)| report(admin, verdicts)).collect::<Vec<_>>().join("\n")
            })?;
            let all = answers.iter().flat_map(|(_, verdicts)| verdicts);
            let broken: Vec<_> = all.filter(|verdict| verdict.holds == Some(false)).collect();
            let failure =
                CommandFailure::new(Code::Audit, Exit::Failed, "guarantees of the privacy policy are violated");
            if broken.is_empty() {
                return Ok(());
            }
            let detail = |failure: CommandFailure, verdict: &&ClaimVerdict| {
                failure.detail(format!("{}: {}", verdict.promise, verdict.evidence))
            };
            Err(broken.iter().fold(failure, detail))
        }
    }
}

fn report(admin: &str, verdicts: &[ClaimVerdict]) -> String {
    let mut rows = vec![["", "PROMISE", "EVIDENCE"].map(str::to_owned).to_vec()];
    rows.extend(verdicts.iter().map(|verdict| {
        let mark = match verdict.holds {
            Some(true) => "holds",
            Some(false) => "FALSE",
            None => "unseen",
        };
        vec![mark.to_owned(), verdict.promise.clone(), verdict.evidence.clone()]
    }));
    format!("{admin}\n{}", table(&rows))
}

async fn publish(args: PublishArgs) -> Result<(), CommandFailure> {
    let PublishArgs { at, app, version, text, url, material, children } = args;
    let sha256 = hex(&sha256(&read_file(&text)?));
    let admin = at.client()?;
    let policy = Policy { version, sha256, url, material, children };
    admin.publish_policy(&app, &policy).await?;
    at.print(&policy, || {
        format!("version {version} of the privacy policy of {app} is in force: SHA-256 {}", policy.sha256)
    })
}
