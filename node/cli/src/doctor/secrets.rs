//! Checks permissions of secret files, and other files that the configuration names.

use std::path::Path;

use node_base::config::{NodeConfig, SecretError, read_secret_text};
use node_base::quoting::shell_quoted;

use super::finding::Finding;

const SECRETS: &str = "secret files";
const FILES: &str = "files";
/// `EACCES` in error messages of the standard library.
const DENIED: &str = "(os error 13)";

/// All files that only the node's user may read.
fn secret_files(config: &NodeConfig) -> Vec<&Path> {
    let keys = &config.keys;
    let required = [
        &config.client.private_key,
        &config.peer.private_key,
        &config.admin.token_file,
        &keys.node_key,
        &keys.cluster_key,
        &keys.vault,
        &keys.ca_key,
    ];
    let password = config.notify.mail.as_ref().and_then(|mail| mail.password_file.as_ref());
    let proxy = config.outbound.password_file.as_ref();
    let access = config.bucket.as_ref().map(|bucket| &bucket.access_key_file);
    let secret = config.bucket.as_ref().map(|bucket| &bucket.secret_key_file);
    let optional = [keys.unlock.as_ref(), config.notify.webhook_key.as_ref(), password, proxy, access, secret];
    let mut files: Vec<&Path> = required.into_iter().chain(optional.into_iter().flatten()).map(AsRef::as_ref).collect();
    files.extend(config.calls.secret_files().map(|(_, file)| file.as_path()));
    files.sort_unstable();
    files.dedup();
    files
}

/// `check_command` gives details. `is_node_user`: the node cannot read a file either if this process cannot.
pub(super) fn judge(config: &NodeConfig, check_command: &str, is_node_user: bool) -> Vec<Finding> {
    let files = secret_files(config);
    let mut findings = Vec::new();
    let mut exposed = Vec::new();
    for file in &files {
        // Other errors of these files are reported below, if the node needs the file.
        if let Err(SecretError::Exposed { path, mode, right }) = read_secret_text(file).map(drop) {
            let shown = path.display().to_string();
            let next = format!("chmod {right:03o} {}", shell_quoted(&shown));
            findings
                .push(Finding::problem(SECRETS, format!("others can read it (mode {mode:03o})"), next).about(&shown));
            exposed.push(shown);
        }
    }
    if exposed.is_empty() {
        findings.push(Finding::ok(SECRETS, format!("only their owner can read the {}", files.len())));
    }
    let mut others = config.check_files();
    others.retain(|problem| !exposed.iter().any(|path| problem.message.contains(path)));
    let all = others.len();
    others.retain(|problem| is_node_user || !problem.message.contains(DENIED));
    let denied = all - others.len();
    if denied > 0 {
        let next = "run it as the user that the node runs as, or as root";
        findings.push(Finding::warning(FILES, format!("{denied} were not checked: you cannot read them"), next));
    }
    let unfit: Vec<Finding> = others
        .into_iter()
        .map(|problem| {
            let next = problem.help.unwrap_or_else(|| check_command.to_owned());
            Finding::problem(FILES, "missing, unreadable or invalid", next).about(problem.message)
        })
        .collect();
    if all == 0 && exposed.is_empty() {
        findings.push(Finding::ok(FILES, "all files in the configuration can be used"));
    }
    findings.extend(unfit);
    findings
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::super::finding::Severity;
    use super::*;

    #[test]
    fn a_key_that_others_can_read_is_a_problem_with_its_command() {
        let dir = tempfile::tempdir().unwrap();
        let mut config = NodeConfig::default();
        config.keys.node_key = dir.path().join("node.secret");
        std::fs::write(&config.keys.node_key, "5a").unwrap();
        std::fs::set_permissions(&config.keys.node_key, std::fs::Permissions::from_mode(0o644)).unwrap();
        let findings = judge(&config, "check", true);
        let found = findings.iter().find(|finding| finding.check == SECRETS).unwrap();
        assert_eq!((found.severity, found.found.as_str()), (Severity::Problem, "others can read it (mode 644)"));
        assert!(found.next.as_ref().unwrap().starts_with("chmod 600 "), "{found:?}");
        let path = config.keys.node_key.display().to_string();
        let about = findings.iter().filter(|finding| finding.about.as_ref().is_some_and(|about| about.contains(&path)));
        assert_eq!(about.count(), 1, "it is said once");
    }
}
