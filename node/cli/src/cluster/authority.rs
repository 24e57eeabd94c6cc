//! `campanile cluster authority`.

use node_base::quoting::shell_quoted;
use node_control::init::trust::make;

use super::args::AuthorityArgs;
use crate::CommandFailure;
use crate::shared::files::load_config;
use crate::shared::output::print;

/// Creates a new authority in new files.
pub(crate) fn authority(AuthorityArgs { config, to }: &AuthorityArgs) -> Result<(), CommandFailure> {
    let loaded = load_config(config)?;
    std::fs::create_dir_all(to).map_err(|error| CommandFailure::unwritable(to, &error))?;
    let certificate = to.join("ca.next.pem");
    let key = to.join("ca.next.key");
    make(&loaded.cluster.id, &certificate, &key).map_err(|error| match key.exists() {
        true => CommandFailure::of_file(&error)
            .next("if you have just created this certificate authority, continue with campanile node trust"),
        false => CommandFailure::of_file(&error),
    })?;
    print(format_args!("the new certificate authority is in {} and {}", certificate.display(), key.display()));
    let config = shell_quoted(config.display());
    let authority = shell_quoted(certificate.display());
    let key = shell_quoted(key.display());
    print(format_args!(
        "next, for each node: campanile node trust --config {config} --authority {authority} --key {key}"
    ));
    Ok(())
}
