//! `campanile login` and `campanile logout`: staff get a token from a login at their provider.

use std::fs::{self, DirBuilder};
use std::net::Ipv4Addr;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use chat::ids::{KeyId, UserId};
use chat::limits;
use clap::Args;
use node_auth::ticket::{digest_of, new_verifier};
use node_base::clock::unix_ms;
use node_control::client::{AdminClient, AdminError};
use node_control::init::private_file;
use node_control::providers::ProviderButtons;
use node_control::staff::{
    BeginProviderLogin, CreatedStaff, EndedProviderLogin, FinishProviderLogin, LdapStaffLogin, TicketReceiver,
};
use reqwest::Url;
use security::addresses::local_address;
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::factor::args::OwnFactorArgs;
use crate::factor::complete_login;
use crate::shared::admin::admin_client;
use crate::shared::at::AdminTarget;
use crate::shared::files::{load_config, read_file, read_secret};
use crate::shared::output;
use crate::shared::password::read_any_password;
use crate::shared::when::span;
use crate::{Code, CommandFailure, Exit};

/// Of a browser's request with the ticket.
const REQUEST_BYTES: u64 = 32 * 1024;

/// The node to ask, and the file for the token.
#[derive(Debug, Args)]
pub(crate) struct TokenFileArgs {
    /// Configuration of the node to ask
    #[arg(long, value_name = "FILE", required_unless_present = "admin")]
    config: Option<PathBuf>,
    /// URL of a node's admin listener, if you have no node's configuration
    #[arg(long, value_name = "URL", requires = "ca", conflicts_with = "config")]
    admin: Option<String>,
    /// Certificate authority of the cluster (PEM)
    #[arg(long, value_name = "FILE", requires = "admin")]
    ca: Option<PathBuf>,
    /// File for your token [default: ~/.config/campanile/token]
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Opens a browser, and writes a token for 12 hours. Name its file with --token-file in other commands. Over SSH, or with --no-browser, it
prints an address instead: open it on any machine, and paste the code that you get there.

Examples:
  campanile login --admin https://chat.acme.example:7413 --ca ca.pem --provider acme
  campanile login --admin https://chat.acme.example:7413 --ca ca.pem --ldap ann      asks for the password, without a browser")]
pub(crate) struct ProviderLoginArgs {
    #[command(flatten)]
    node: TokenFileArgs,
    /// Id of the provider [default: the only one]
    #[arg(long, value_name = "ID")]
    provider: Option<KeyId>,
    /// Print the address, and ask for the code that the browser shows
    #[arg(long)]
    no_browser: bool,
    /// Your login name in the staff's LDAP directory, instead of a provider
    #[arg(long, value_name = "NAME", conflicts_with_all = ["provider", "no_browser"])]
    ldap: Option<UserId>,
    /// File with your password in that directory [default: asked for]
    #[arg(long, value_name = "FILE", requires = "ldap")]
    password_file: Option<PathBuf>,
    /// One-time code or recovery code of your second factor [default: asked for if it is needed]
    #[arg(long)]
    code: Option<String>,
}

impl TokenFileArgs {
    fn client(&self, token: &str) -> Result<AdminClient, CommandFailure> {
        if let (Some(url), Some(ca)) = (&self.admin, &self.ca) {
            return Ok(admin_client(url, &read_file(ca)?, token)?.patient());
        }
        // clap requires one of the two.
        let config = load_config(&self.config.clone().unwrap_or_default())?;
        let url = format!("https://{}", local_address(config.admin.listen));
        Ok(admin_client(&url, &read_file(&config.peer.ca)?, token)?.patient())
    }

    fn file(&self) -> Result<PathBuf, CommandFailure> {
        let usual = || Some(std::env::home_dir()?.join(".config/campanile/token"));
        let missing =
            || CommandFailure::new(Code::Argument, Exit::Usage, "there is no home directory: specify --token-file");
        self.token_file.clone().or_else(usual).ok_or_else(missing)
    }

    /// The same node for other commands, with the token in `file`.
    fn target(&self, file: &Path) -> AdminTarget {
        let Self { config, admin, ca, json, .. } = self;
        AdminTarget {
            config: config.clone(),
            admin: admin.clone(),
            ca: ca.clone(),
            token_file: Some(file.to_owned()),
            json: *json,
        }
    }
}

pub(super) async fn log_in(args: ProviderLoginArgs) -> Result<(), CommandFailure> {
    let file = args.node.file()?;
    // The root account's token must not be lost by a mistake.
    if file.exists() && !read_secret(&file)?.starts_with("cst_") {
        let message = format!("{} contains something other than a staff token", file.display());
        return Err(
            CommandFailure::new(Code::File, Exit::Configuration, message).next("specify a different --token-file")
        );
    }
    let client = args.node.client("")?;
    let made = match args.ldap {
        Some(user) => log_in_by_ldap(&client, user, args.password_file.as_deref()).await?,
        None => log_in_at_provider(&client, args.provider, args.no_browser).await?,
    };
    let at = args.node.target(&file);
    write_token(&file, &made.token)?;
    let is_complete = complete_login(&OwnFactorArgs { at: at.clone(), code: args.code }).await?;
    let next = if is_complete {
        "campanile staff whoami"
    } else {
        "your role needs a second factor: campanile staff factor add"
    };
    at.print(&json!({ "name": made.name, "file": file, "expires_ms": made.expires_ms }), || {
        let left = span(made.expires_ms.saturating_sub(unix_ms()));
        format!("you are logged in as {} for {left}\nnext: {next}{}", made.name, at.options())
    })
}

async fn log_in_at_provider(
    client: &AdminClient,
    provider: Option<KeyId>,
    no_browser: bool,
) -> Result<CreatedStaff, CommandFailure> {
    let provider = match provider {
        Some(provider) => provider,
        None => only_provider(client).await?,
    };
    let verifier = new_verifier().map_err(|error| failed(format!("cannot get random bytes: {error}")))?;
    let browser = browser_program().filter(|_| !no_browser);
    let ticket = get_ticket(client, (provider, digest_of(&verifier)), browser).await?;
    Ok(client.finish_login(&FinishProviderLogin { ticket, verifier }).await?)
}

async fn log_in_by_ldap(
    client: &AdminClient,
    user: UserId,
    password_file: Option<&Path>,
) -> Result<CreatedStaff, CommandFailure> {
    let login = LdapStaffLogin { user, password: read_any_password(password_file)? };
    match client.ldap_login(&login).await {
        Err(AdminError::Unauthorized { .. }) => Err(failed("the name or the password is wrong")),
        result => Ok(result?),
    }
}

pub(super) async fn log_out(args: TokenFileArgs) -> Result<(), CommandFailure> {
    let file = args.file()?;
    let done: EndedProviderLogin = args.client(&read_secret(&file)?)?.end_login().await?;
    if done.ended {
        fs::remove_file(&file).map_err(|error| CommandFailure::unwritable(&file, &error))?;
    }
    output::print_result(args.json, &json!({ "ended": done.ended }), || match done.ended {
        true => "you are logged out: no node accepts the token any more".to_owned(),
        false => format!("{} contains no valid provider login", file.display()),
    })
}

fn failed(message: impl Into<String>) -> CommandFailure {
    CommandFailure::new(Code::AdminToken, Exit::Refused, message)
}

async fn only_provider(client: &AdminClient) -> Result<KeyId, CommandFailure> {
    let ProviderButtons { providers } = client.login_providers().await?;
    let usage = |message: String| CommandFailure::new(Code::Argument, Exit::Usage, message);
    match providers.as_slice() {
        [only] => Ok(only.id.clone()),
        [] => Err(usage("no login provider is configured for staff".to_owned())
            .next("with an LDAP directory, add --ldap NAME; or see campanile provider add --help")),
        all => {
            let ids: Vec<&str> = all.iter().map(|provider| provider.id.as_str()).collect();
            Err(usage(format!("choose one of these with --provider: {}", ids.join(", "))))
        }
    }
}

/// The program that opens an address. `None` if a browser would be on another machine.
fn browser_program() -> Option<String> {
    let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    if variable("SSH_CONNECTION").is_some() {
        return None;
    }
    let has_screen = variable("DISPLAY").or_else(|| variable("WAYLAND_DISPLAY")).is_some();
    let usual = if cfg!(target_os = "macos") { Some("open") } else { has_screen.then_some("xdg-open") };
    variable("BROWSER").or(usual.map(str::to_owned))
}

async fn get_ticket(
    client: &AdminClient,
    (provider, challenge): (KeyId, String),
    browser: Option<String>,
) -> Result<String, CommandFailure> {
    let begin = async |to: TicketReceiver| -> Result<String, CommandFailure> {
        let wanted = BeginProviderLogin { provider: provider.clone(), challenge: challenge.clone(), to };
        let page = client.begin_login(&wanted).await?;
        Ok(page.url.unwrap_or_default())
    };
    let Some(browser) = browser else {
        let url = begin(TicketReceiver::Person).await?;
        output::eprint(format!("Open this address in a browser, and log in:\n\n{url}\n\nThen paste the code here:"));
        let line = std::io::stdin().lines().map_while(Result::ok).find(|line| !line.trim().is_empty());
        return line.ok_or_else(|| failed("no code was entered"));
    };
    let no_port =
        |error: std::io::Error| failed("cannot listen for the browser").because(&error).next("use --no-browser");
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(no_port)?;
    let url = begin(TicketReceiver::Port(listener.local_addr().map_err(no_port)?.port())).await?;
    output::eprint(format!("Log in with your browser. If it does not open, go to this address:\n\n{url}\n"));
    let mut opener = tokio::process::Command::new(browser);
    // If this fails, the person opens the address.
    drop(opener.arg(&url).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn());
    let waited = timeout(Duration::from_millis(limits::PROVIDER_VISIT_MS), wait_for_browser(listener)).await;
    waited.map_err(|_| failed("the login in the browser timed out"))?.map_err(failed)
}

/// Returns the ticket, or the reason of a refusal. Browsers also open connections on which they ask for nothing.
async fn wait_for_browser(listener: TcpListener) -> Result<String, String> {
    let mut requests = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                let (stream, _) = accepted.map_err(|error| format!("cannot listen for the browser: {error}"))?;
                requests.spawn(answer_browser(stream));
            }
            Some(answered) = requests.join_next() => {
                if let Ok(Some(result)) = answered {
                    return result;
                }
            }
        }
    }
}

async fn answer_browser(mut stream: TcpStream) -> Option<Result<String, String>> {
    let mut lines = BufReader::new((&mut stream).take(REQUEST_BYTES)).lines();
    let first = lines.next_line().await.ok()??;
    while !lines.next_line().await.ok()??.is_empty() {}
    let url = Url::parse(&format!("http://localhost{}", first.split(' ').nth(1)?)).ok()?;
    let field = |name: &str| url.query_pairs().find(|(known, _)| known == name).map(|(_, value)| value.into_owned());
    let result = field("campanile_ticket").map(Ok).or_else(|| field("campanile_message").map(Err))?;
    let response = "HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\ncache-control: no-store\r\nconnection: close\r\n\r\n\
                    Close this tab. Your terminal shows the result.\n";
    drop(stream.write_all(response.as_bytes()).await);
    Some(result)
}

fn write_token(file: &Path, token: &str) -> Result<(), CommandFailure> {
    let unwritable = |error: std::io::Error| CommandFailure::unwritable(file, &error);
    if let Some(dir) = file.parent() {
        DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(unwritable)?;
    }
    if file.exists() {
        fs::remove_file(file).map_err(unwritable)?;
    }
    private_file(file, token).map_err(|error| CommandFailure::of_file(&error))
}
