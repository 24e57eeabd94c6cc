//! `campanile evidence`. Needs no running node.

pub(crate) mod args;

use std::fs::File;
use std::io::{BufReader, Cursor, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use security::evidence::Period;
use security::evidence::age::{AgeIdentity, AgeOpener};
use security::evidence::verify::{PackageTrust, verify};
use serde_json::json;
use storage::audit::Verifier;

use crate::audit::read_verifiers;
use crate::shared::files::{load_config, load_keys, read_file};
use crate::shared::output::{print, print_json, print_result};
use crate::shared::read_progress::ProgressReader;
use crate::{Code, CommandFailure, Exit};
use args::{EvidenceCommand, EvidenceVerifyArgs, OpenArgs};
use node_base::clock::display_utc;
use node_base::quoting::shell_quoted;

/// The header of a sealed package must fit into this.
const BUFFER_BYTES: usize = 64 * 1024;

pub(super) fn run(command: EvidenceCommand) -> Result<(), CommandFailure> {
    match command {
        EvidenceCommand::Verify(args) => verify_package(&args),
        EvidenceCommand::Open(args) => open_package(&args),
    }
}

/// A package can be larger than the memory.
fn reader(file: &Path, passes: u64) -> Result<BufReader<ProgressReader<File>>, CommandFailure> {
    let opened = File::open(file).map_err(|error| CommandFailure::unreadable(file, &error))?;
    let bytes = opened.metadata().map_or(0, |metadata| metadata.len());
    Ok(BufReader::with_capacity(BUFFER_BYTES, ProgressReader::new(opened, passes * bytes)))
}

fn open_package(OpenArgs { config, file, to }: &OpenArgs) -> Result<(), CommandFailure> {
    let keys = load_keys(&load_config(config)?)?;
    let unopened =
        |why: String| CommandFailure::new(Code::Audit, Exit::Failed, format!("cannot open {}: {why}", file.display()));
    let identity = AgeIdentity::of_cluster(&keys.cluster).map_err(|error| unopened(error.to_string()))?;
    let mut chunks = AgeOpener::new(reader(file, 1)?, &identity).map_err(|error| unopened(error.to_string()))?;
    let unwritable = |error: std::io::Error| CommandFailure::unwritable(to, &error);
    let mut new = File::options().write(true).create_new(true).mode(0o600).open(to).map_err(unwritable)?;
    let written = chunks.try_for_each(|chunk| {
        let chunk = chunk.map_err(|error| unopened(error.to_string()))?;
        new.write_all(&chunk).map_err(unwritable)
    });
    // This clears the progress bar.
    drop(chunks);
    // The beginning of a changed package is no evidence.
    written.inspect_err(|_| drop(std::fs::remove_file(to)))?;
    print(format_args!("next: campanile evidence verify {}", shell_quoted(to.display())));
    Ok(())
}

fn verify_package(args: &EvidenceVerifyArgs) -> Result<(), CommandFailure> {
    let mut logs = read_verifiers(args.log_key.as_deref())?;
    let mut witnesses = read_verifiers(args.witness.as_deref())?;
    logs.retain(|key| !key.is_witness());
    witnesses.retain(Verifier::is_witness);
    let trust = PackageTrust { logs, witnesses };
    let verified = match args.file.is_file() {
        true => verify(reader(&args.file, 2)?, &trust),
        // A package is read twice, which a pipe does not allow.
        false => verify(Cursor::new(read_file(&args.file)?), &trust),
    };
    let contents = match verified {
        Ok(contents) => contents,
        Err(error) => {
            if args.json {
                print_json(&json!({ "holds": false, "found": error.to_string() }));
            }
            let what = format!("{} was changed, or cannot be verified", args.file.display());
            return Err(CommandFailure::new(Code::Audit, Exit::Failed, what).because(&error));
        }
    };
    print_result(args.json, &json!({ "holds": true, "contents": contents }), || {
        let manifest = &contents.manifest;
        let anchor = match contents.anchored {
            true => "",
            false => "\nthe key that signed it was not checked: use --log-key to compare it with your own copy",
        };
        let subject = match manifest.period {
            Some(Period { since_ms: 0, until_ms }) => format!("until {}", display_utc(until_ms)),
            Some(Period { since_ms, until_ms }) => {
                format!("{} to {}", display_utc(since_ms), display_utc(until_ms))
            }
            None => format!("incident {}", manifest.incident),
        };
        let missing: String = contents.missing.iter().map(|what| format!("\nmissing: {what}")).collect();
        format!(
            "{subject}: {} files and {} records verified, made by node {}{missing}{anchor}",
            manifest.files.len(),
            contents.records,
            manifest.node
        )
    })
}
