//! `campanile policy evidence`: a signed package about a period for an auditor, with the controls of standards and the
//! nodes' evidence for them.

use std::path::Path;

use node_base::clock::display_utc;
use node_base::quoting::shell_quoted;

use super::args::EvidenceArgs;
use crate::CommandFailure;
use crate::shared::admin::reachable_node;
use crate::shared::download::{RUN_AGAIN, download};
use crate::shared::output::print;
use crate::shared::when::parse_period;

pub(super) async fn pack(args: EvidenceArgs) -> Result<(), CommandFailure> {
    let EvidenceArgs { node, to, readers, since, until } = args;
    let (since_ms, until_ms) = parse_period(since.as_deref(), until.as_deref())?;
    let (admin, _) = reachable_node(&node).await?;
    let receive = async |file: &mut _| admin.period_evidence((since_ms, until_ms), &readers, file).await;
    let missing = download(&to, RUN_AGAIN, receive).await?;
    let from = if since_ms == 0 { "the beginning".to_owned() } else { display_utc(since_ms) };
    let end = until_ms.map_or_else(|| "now".to_owned(), display_utc);
    print(format_args!("evidence from {from} to {end}: {}", to.display()));
    if !missing.is_empty() {
        print(format_args!("missing: {missing}"));
    }
    print(format_args!("next: {}", next(&to, !readers.is_empty())));
    Ok(())
}

fn next(to: &Path, encrypted: bool) -> String {
    let file = shell_quoted(to.display());
    if encrypted {
        return format!("age --decrypt -i KEY {file} > evidence.tar.gz; campanile evidence verify evidence.tar.gz");
    }
    format!("campanile evidence verify {file}")
}
