//! Arguments of `campanile demo`.

use std::path::PathBuf;

use clap::Args;

#[derive(Debug, Args)]
#[command(after_help = "\
Keys on a terminal: k kills a node (SIGKILL), each in turn; r restarts it; a guesses passwords; q quits.

Examples:
  campanile demo
  campanile demo --dir demo --port 7400       keeps the data in ./demo, and continues with it the next time
  campanile demo --no-input                   for scripts: runs until SIGINT or SIGTERM
  campanile demo --no-input --keys krq        kills a node, restarts it, quits")]
pub(crate) struct DemoArgs {
    /// Directory for the data [default: a temporary one, removed at the end]
    #[arg(long)]
    pub(crate) dir: Option<PathBuf>,
    /// First port: node i uses PORT + 10 * i + 1 to 4 [default: free ports]
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    pub(crate) port: u16,
    /// Ignore the keyboard, even on a terminal
    #[arg(long)]
    pub(crate) no_input: bool,
    /// Keys to press in turn, for scripts. Without a terminal, the demo then quits
    #[arg(long, value_name = "KEYS", default_value = "", hide_default_value = true, value_parser = keys)]
    pub(crate) keys: String,
    /// Number of sample users whose addresses are printed
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(2..=12))]
    pub(crate) users: u8,
}

fn keys(text: &str) -> Result<String, String> {
    match text.chars().find(|key| !"krqa".contains(*key)) {
        None => Ok(text.to_owned()),
        Some(key) => Err(format!("{key:?} is not one of the keys k, r, a and q")),
    }
}
