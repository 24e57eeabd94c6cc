//! An office imports its staff from the export of a spreadsheet. People log in, and a month later the next list has new colleagues.

use std::collections::BTreeMap;
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ConnectError, Events};
use chat::errors::ErrorCode;
use chat::user::Profile;
use chat::wire::{Body, Credentials, Target};
use serde_json::Value;
use tests::cli::{campanile, done, refused};
use tests::{TestStage, app, secret, user};

/// Excel on German Windows: semicolons, Windows-1252, a title, an empty row and a total.
const DECEMBER: &str = "Personal Berlin;;;\r\n;;;\r\nVorname;Name;E-Mail;Telefon\r\nJörg;Müller;joerg.mueller@example.de;11\r\n\
                        Anna;Schmidt;Anna.Schmidt@example.de;12\r\nEve;Weiß;eve.example.de;13\r\nSumme;;;3\r\n";

fn windows_1252(text: &str) -> Vec<u8> {
    text.chars().map(|c| u8::try_from(u32::from(c)).expect("it is in Latin-1")).collect()
}

/// The first password of each user, as the command has written them.
fn passwords(path: &Path) -> Result<BTreeMap<String, String>> {
    ensure!(std::fs::metadata(path)?.permissions().mode() & 0o077 == 0, "only its owner reads it");
    let text = std::fs::read_to_string(path)?;
    let row = |line: &str| Some((line.split(';').next()?.to_owned(), line.split(';').nth(3)?.to_owned()));
    Ok(text.lines().skip(1).filter_map(row).collect())
}

async fn log_in(stage: &TestStage, name: &str, password: &str) -> Result<(Client, Events), ConnectError> {
    let mut options = stage.options(name, &[1]).expect("the node is there");
    options.auth = Credentials::Password { app: app(), user: user(name), password: password.to_owned() }.into();
    Client::connect(options).await
}

async fn name_of(client: &Client, name: &str) -> Result<String> {
    let profile = client.profiles(vec![user(name)]).await?.into_iter().next();
    Ok(profile.context("a profile")?.profile.name)
}

/// A spreadsheet of some kilobytes whose one cell is repeated to ten gigabytes.
fn write_bomb(path: &Path) -> Result<()> {
    let text = format!("<text:p>{}</text:p>", "x".repeat(10_000));
    let cell = format!(r#"<table:table-cell office:value-type="string">{text}</table:table-cell>"#);
    let row = format!(r#"<table:table-row table:number-rows-repeated="1000000">{cell}</table:table-row>"#);
    let content = format!(r#"<table:table table:name="Team">{row}</table:table>"#);
    let kind = "application/vnd.oasis.opendocument.spreadsheet";
    let mut archive = zip::ZipWriter::new(std::fs::File::create(path)?);
    for (name, text) in [("mimetype", kind), ("META-INF/manifest.xml", ""), ("content.xml", content.as_str())] {
        archive.start_file(name, zip::write::SimpleFileOptions::default())?;
        archive.write_all(text.as_bytes())?;
    }
    archive.finish()?;
    Ok(())
}

fn file(stage: &TestStage, name: &str) -> PathBuf {
    stage.cluster.dir().join(name)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_office_imports_its_staff_and_next_month_the_new_colleagues() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let config = stage.config_file(1);
    let list = file(&stage, "staff.csv");
    let handed_out = file(&stage, "passwords.csv");
    let import = ["user", "import", "--config", &config, list.to_str().context("a path")?];
    let with_passwords = [&import[..], &["--passwords", handed_out.to_str().context("a path")?]].concat();

    write_bomb(&list)?;
    refused(&import, 3, "it unpacks to too much data").await?;
    std::fs::write(&list, windows_1252(DECEMBER))?;

    // A look first: it changes nothing, and says what is wrong with one row.
    let look = campanile(&[&import[..], &["--dry-run"]].concat()).await?;
    ensure!(look.code == Some(1) && look.out.contains("joerg.mueller  Jörg Müller"), "{look:?}");
    ensure!(look.err.contains("row 6: \"eve.example.de\" is not an email address"), "{look:?}");
    let shown: Value = serde_json::from_str(&done(&["app", "show", "--config", &config, "main", "--json"]).await?)?;
    assert_eq!(shown["users"], 0);
    let imported = campanile(&with_passwords).await?;
    ensure!(imported.code == Some(1) && imported.err.contains("row 6: \"eve.example.de\""), "{imported:?}");
    ensure!(imported.out.contains("main --directory on"), "it says how colleagues find each other: {imported:?}");

    let first = passwords(&handed_out)?;
    assert_eq!(first.keys().collect::<Vec<_>>(), ["anna.schmidt", "joerg.mueller"]);
    let (joerg, _events) = log_in(&stage, "joerg.mueller", &first["joerg.mueller"]).await?;
    assert_eq!(name_of(&joerg, "anna.schmidt").await?, "Anna Schmidt");
    joerg.set_profile(Profile { name: "Jörg M.".to_owned(), ..Profile::default() }).await?;
    joerg.send(Target::User(user("anna.schmidt")), Body::Text { text: "Moin".into() }).await?;

    // The next list: sorted in another way, with eve's address and a colleague who has the address of another company.
    let january = "Name;Vorname;E-Mail\r\nWeiß;Eve;eve@example.de\r\nSchmidt;Anna;anna.schmidt@example.com\r\n\
                   Müller;Jörg;joerg.mueller@example.de\r\nRay;Bob;bob@example.de\r\nSchmidt;Anna;anna.schmidt@example.de\r\n";
    std::fs::write(&list, windows_1252(january))?;
    refused(&with_passwords, 1, "row 6: has the same user id as row 3, anna.schmidt").await?;
    let second = passwords(&handed_out)?;
    assert_eq!(second.keys().collect::<Vec<_>>(), ["anna.schmidt", "bob", "eve", "joerg.mueller"]);
    ensure!(first.iter().all(|(name, password)| second[name] == *password), "passwords stay");
    log_in(&stage, "joerg.mueller", &first["joerg.mueller"]).await?;
    let (bob, _events) = log_in(&stage, "bob", &second["bob"]).await?;
    assert_eq!(name_of(&bob, "joerg.mueller").await?, "Jörg M.", "what people changed stays");
    forgets_a_password_and_leaves(&stage, "bob", &second["bob"]).await
}

/// The office sets a new password, and later ends the account's use.
async fn forgets_a_password_and_leaves(stage: &TestStage, name: &str, forgotten: &str) -> Result<()> {
    let config = stage.config_file(1);
    let new = file(stage, "new.pw");
    secret(&new, "a new start 7")?;
    let new = new.to_str().context("a path")?;
    done(&["user", "password", "--config", &config, name, "--password-file", new]).await?;
    ensure!(log_in(stage, name, forgotten).await.is_err(), "the old password is over");
    log_in(stage, name, "a new start 7").await?;

    done(&["user", "deactivate", "--config", &config, name]).await?;
    ensure!(log_in(stage, name, "a new start 7").await.is_err(), "who left is locked out");
    let listed = done(&["user", "list", "--config", &config]).await?;
    ensure!(
        listed.lines().filter(|line| line.contains("deactivated")).count() == 1 && listed.lines().count() == 5,
        "{listed}"
    );
    done(&["user", "activate", "--config", &config, name]).await?;
    let shown: Value = serde_json::from_str(&done(&["user", "show", "--config", &config, name, "--json"]).await?)?;
    assert_eq!((&shown["active"], &shown["has_password"]), (&true.into(), &true.into()));
    log_in(stage, name, "a new start 7").await.map(drop)?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_was_imported_without_a_password_gets_one_by_the_same_command() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let list = file(&stage, "staff.csv");
    let rows: String = (0..250).map(|n| format!("user{n},User {n},user{n}@example.org\n")).collect();
    std::fs::write(&list, format!("login,name,mail\n{rows}"))?;
    let list = list.to_str().context("a path")?;
    let config = stage.config_file(1);
    let import = ["user", "import", "--config", &config, list, "--json"];
    let counts = async |more: &[&str]| -> Result<[u64; 3]> {
        let report: Value = serde_json::from_str(&done(&[&import[..], more].concat()).await?)?;
        Ok(["created", "completed", "kept"].map(|count| report[count].as_u64().unwrap_or(u64::MAX)))
    };
    assert_eq!(counts(&["--dry-run"]).await?, [0, 0, 0]);
    assert_eq!(counts(&[]).await?, [250, 0, 0]);
    assert_eq!(counts(&[]).await?, [0, 0, 250], "a repetition changes nothing");

    // Ten of them log in by a password from now on.
    std::fs::write(list, rows.lines().take(10).fold("login,name,mail\n".to_owned(), |text, row| text + row + "\n"))?;
    let handed_out = file(&stage, "passwords.csv");
    let passwords_file = handed_out.to_str().context("a path")?;
    assert_eq!(counts(&["--passwords", passwords_file]).await?, [0, 10, 0]);
    assert_eq!(counts(&["--passwords", passwords_file]).await?, [0, 0, 10]);
    let text = std::fs::read_to_string(&handed_out)?;
    let password = text.lines().find_map(|line| line.strip_prefix("user7,User 7,user7@example.org,"));
    log_in(&stage, "user7", password.context("user7's password")?).await?;
    let Err(ConnectError::Refused(error)) = log_in(&stage, "user7", "another password").await.map(drop) else {
        anyhow::bail!("any password is let in");
    };
    assert_eq!(error.code, ErrorCode::BadCredentials.number());

    // Another person's file is not overwritten.
    let notes = file(&stage, "notes.csv");
    secret(&notes, "name\nmine\n")?;
    let other = [&import[..], &["--passwords", notes.to_str().context("a path")?]].concat();
    refused(&other, 2, "is not a file of first passwords").await
}
