//! Creates and loads the backup key.

use std::path::Path;

use node_base::quoting::shell_quoted;
use storage::backup::BackupKey;

use crate::shared::files::read_secret;
use crate::shared::output::print;
use crate::{Code, CommandFailure, Exit};

pub(super) fn new_key(file: &Path) -> Result<(), CommandFailure> {
    BackupKey::generate().save(file).map_err(|error| CommandFailure::unwritable(file, &error))?;
    print(format_args!(
        "the backup key is in {}\nstore it in two places, apart from the backups: without it a backup cannot be read\n\
         next: campanile backup run --config FILE --key {} --to DIR",
        file.display(),
        shell_quoted(file.display())
    ));
    Ok(())
}

pub(crate) fn load_key(file: &Path) -> Result<BackupKey, CommandFailure> {
    if !file.exists() {
        return Err(CommandFailure::new(
            Code::File,
            Exit::Configuration,
            format!("there is no backup key {}", file.display()),
        )
        .next(format!(
            "campanile backup key new {} makes one; store it apart from the backups",
            shell_quoted(file.display())
        )));
    }
    // Fails if other users of the machine can read the file.
    read_secret(file)?;
    BackupKey::load(file).map_err(|error| {
        CommandFailure::new(Code::File, Exit::Configuration, "this is not a backup key").because(&error)
    })
}
