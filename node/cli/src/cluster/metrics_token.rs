//! `campanile cluster metrics-token`.

use node_control::status::metrics_token;

use super::args::MetricsTokenArgs;
use crate::CommandFailure;
use crate::shared::files::{load_config, read_secret};
use crate::shared::output::print;

pub(crate) fn run(args: &MetricsTokenArgs) -> Result<(), CommandFailure> {
    let admin_token = match (&args.dir, &args.config) {
        (Some(dir), _) => dir.join("admin.token"),
        // clap requires one of the two.
        (None, config) => load_config(&config.clone().unwrap_or_default())?.admin.token_file,
    };
    print(&*metrics_token(&read_secret(&admin_token)?));
    Ok(())
}
