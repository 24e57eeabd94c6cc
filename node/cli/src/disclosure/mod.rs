//! `campanile disclosure`.

pub(crate) mod args;

use std::path::PathBuf;

use serde_json::json;

use crate::CommandFailure;
use crate::export::describe;
use crate::shared::at::AdminTarget;
use crate::shared::download::{RUN_AGAIN, download, file_sha256};
use crate::shared::output::table;
use crate::shared::when;
use args::{AskArgs, DisclosureSubcommand, PartArg};
use node_control::disclosures::{DisclosureInfo, DisclosureRequest, DisclosureStage, NewDisclosure, OutsideAuthority};

pub(super) async fn run(command: DisclosureSubcommand) -> Result<(), CommandFailure> {
    match command {
        DisclosureSubcommand::Ask(args) => ask(*args).await,
        DisclosureSubcommand::Agree { at, number } => show(&at, &at.client()?.agree_disclosure(&number).await?),
        DisclosureSubcommand::End { at, number } => show(&at, &at.client()?.end_disclosure(&number).await?),
        DisclosureSubcommand::Fetch { at, number, to } => fetch(&at, number, to).await,
        DisclosureSubcommand::List { at } => {
            let all = at.client()?.list_disclosures().await?;
            at.print(&all, || ledger(&all))
        }
    }
}

async fn ask(args: AskArgs) -> Result<(), CommandFailure> {
    let AskArgs { at, app, user, parts, reason, case, authority, for_person, law, readers, for_ms } = args;
    let authority = authority.zip(law).map(|(name, law)| OutsideAuthority { name, law });
    let parts = parts.into_iter().flat_map(PartArg::parts).collect();
    let wanted = DisclosureRequest { app, user, parts, reason, case, authority, for_person, readers };
    let request = NewDisclosure { wanted, for_ms };
    let info = at.client()?.call(&request).await?;
    show(&at, &info)
}

fn show(at: &AdminTarget, info: &DisclosureInfo) -> Result<(), CommandFailure> {
    let number = info.number;
    at.print(info, || match info.stage {
        DisclosureStage::Waits => format!(
            "disclosure {number} is waiting for a second person's approval\n\
             next, by that person: campanile disclosure agree --token-file FILE {number}"
        ),
        DisclosureStage::Open => {
            format!("disclosure {number} is open\nnext: campanile disclosure fetch{} {number}", at.options())
        }
        DisclosureStage::Over => format!("disclosure {number} has ended"),
    })
}

async fn fetch(at: &AdminTarget, number: u64, to: Option<PathBuf>) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let all = admin.list_disclosures().await?;
    let wanted = all.into_iter().find(|one| one.number == number).and_then(|one| one.wanted);
    let is_encrypted = wanted.is_some_and(|wanted| !wanted.readers.is_empty());
    let extension = if is_encrypted { ".age" } else { "" };
    let to = to.unwrap_or_else(|| format!("disclosure-{number}.tar{extension}").into());
    let name = to.to_string_lossy().to_lowercase();
    let format = if name.trim_end_matches(".age").ends_with(".zip") { "zip" } else { "tar" };
    download(&to, RUN_AGAIN, async |file| admin.disclosed(number, format, file).await).await?;
    let sha256 = file_sha256(&to)?;
    at.print(&json!({ "file": to, "sha256": sha256, "encrypted": is_encrypted }), || {
        let note = match is_encrypted {
            true => format!("\nthe file is encrypted: its reader gets the {format} file with age --decrypt -i KEY"),
            false => String::new(),
        };
        format!("{sha256}  {}{note}\nthe ledger has this hash; next: pass the file on, then delete it", to.display())
    })
}

fn ledger(all: &[DisclosureInfo]) -> String {
    let head = ["NUMBER", "", "OF", "WHAT", "FOR", "CASE", "ASKED BY", "AGREED BY", "COPIES"];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    for info in all {
        let stage = match info.stage {
            DisclosureStage::Waits => "waits",
            DisclosureStage::Open => "open",
            DisclosureStage::Over => "over",
        };
        let [subject, what, to, case] = match &info.wanted {
            Some(wanted @ DisclosureRequest { app, user, parts, case, authority, .. }) => {
                let parts: Vec<&str> = parts.iter().map(|part| part.name()).collect();
                let to = authority.as_ref().map_or_else(|| wanted.audience().to_owned(), |known| known.name.clone());
                [format!("{app}/{user}"), parts.join(" "), to, case.clone()]
            }
            None => match &info.export {
                Some(export) => [export.app.as_str(), "export", "a key", "-"].map(str::to_owned),
                None => std::array::from_fn(|_| "?".to_owned()),
            },
        };
        let asked = format!("{} {}", info.asked_by, when::day(info.asked_ms));
        let agreed = info.agreed_by.clone().unwrap_or_else(|| "-".to_owned());
        let first = [info.number.to_string(), stage.to_owned(), subject, what, to, case, asked, agreed];
        rows.push(first.into_iter().chain([info.copies.len().to_string()]).collect());
    }
    let is_copied = |info: &&DisclosureInfo| !info.copies.is_empty();
    let is_for_authority =
        |info: &&DisclosureInfo| info.wanted.as_ref().is_some_and(|wanted| wanted.authority.is_some());
    let copied = all.iter().filter(is_copied).count();
    let for_authorities = all.iter().filter(is_copied).filter(is_for_authority).count();
    let exports: String = all.iter().filter_map(export_line).collect();
    format!("{}\n\n{exports}{copied} were copied, {for_authorities} of them for authorities", table(&rows))
}

/// The keys and the reason of an export do not fit into the table.
fn export_line(info: &DisclosureInfo) -> Option<String> {
    let about = describe(info.export.as_ref()?);
    let is_incomplete = info.copies.iter().any(|copy| copy.bytes == 0);
    let end = if is_incomplete { "; its download began, and is not complete" } else { "" };
    Some(format!("export {}: {about}{end}\n", info.number))
}
