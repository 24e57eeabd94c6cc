//! `campanile staff login | factor` and `campanile user factors | reset-factors`: second factors.

pub(crate) mod args;

use std::io::{self, BufRead, IsTerminal, Write};
use std::path::PathBuf;

use chat::errors::ErrorCode;
use chat::ids::KeyId;
use chat::wire::{FactorChange, FactorKind, FactorProof, FactorSetup, PasskeyItem, Password};
use node_auth::factor::qr_rows;
use node_control::client::AdminClient;
use node_control::staff::{FactorPolicy, OwnFactors};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use crate::shared::at::AdminTarget;
use crate::shared::named_user::UserTarget;
use crate::shared::output::eprint;
use crate::shared::when::time;
use crate::{Code, CommandFailure, Exit};
use args::{FactorSubcommand, OwnFactorArgs};

pub(super) async fn run(command: FactorSubcommand) -> Result<(), CommandFailure> {
    match command {
        FactorSubcommand::Show { at } => {
            let own = at.client()?.own_factors().await?;
            print_own(&at, &own)
        }
        FactorSubcommand::Add(own) => add(&own).await,
        FactorSubcommand::Remove { own, passkey } => remove(&own, passkey).await,
        FactorSubcommand::Renew(own) => {
            FactorChanger::open(&own).await?.0.change(FactorChange::RenewRecoveryCodes).await
        }
        FactorSubcommand::List { at } => {
            let policy = at.client()?.factor_policy().await?;
            at.print(&policy, || describe_policy(&policy))
        }
        FactorSubcommand::Require { at, roles, none } => {
            let roles = if none { Vec::new() } else { roles };
            let policy = at.client()?.require_factors(&json!({ "roles": roles })).await?;
            at.print(&policy, || describe_policy(&policy))
        }
        FactorSubcommand::Reset { at, name } => {
            let done = at.client()?.reset_staff_factors(&name).await?;
            at.print(&done, || match done.changed {
                true => format!("{name} has no second factor any more\nnext: {name} sets up a new one"),
                false => format!("there is no account {name} with a second factor"),
            })
        }
    }
}

/// The file with the caller's token, which gets the pass.
struct TokenFile {
    path: PathBuf,
    /// Created before a code is used up, because the directory may be read-only.
    replacement: NamedTempFile,
}

impl TokenFile {
    fn open(at: &AdminTarget) -> Result<Self, CommandFailure> {
        let Some(path) = &at.token_file else {
            let message = "--token-file is missing: the root account has no second factor";
            return Err(CommandFailure::new(Code::Argument, Exit::Usage, message));
        };
        let open = || -> io::Result<Self> {
            let path = path.canonicalize()?;
            let replacement = NamedTempFile::new_in(path.parent().unwrap_or(&path))?;
            Ok(Self { path, replacement })
        };
        open().map_err(|error| CommandFailure::unwritable(path, &error))
    }

    fn store(self, token: Option<&Password>) -> Result<(), CommandFailure> {
        let Self { path, mut replacement } = self;
        let Some(Password(token)) = token else { return Ok(()) };
        // The file may have the only copy of the token.
        let written = replacement.write_all(token.as_bytes()).and_then(|()| replacement.as_file().sync_all());
        let stored = written.and_then(|()| replacement.persist(&path).map(drop).map_err(io::Error::from));
        stored.map_err(|error| CommandFailure::unwritable(&path, &error))
    }
}

/// Adds a pass to the caller's token file.
pub(super) async fn log_in(args: &OwnFactorArgs) -> Result<(), CommandFailure> {
    let expires_ms = get_pass(args).await?;
    let text = || format!("the token file works on every node until {}", time(expires_ms));
    args.at.print(&json!({ "expires_ms": expires_ms }), text)
}

/// Adds a pass to a new token, if its account has a second factor. Returns false if the account has to set one up.
pub(super) async fn complete_login(args: &OwnFactorArgs) -> Result<bool, CommandFailure> {
    match args.at.client()?.me().read_as::<Value>().await {
        Err(error) if error.has_code(ErrorCode::FactorRequired) => get_pass(args).await.map(|_| true),
        Err(error) if error.has_code(ErrorCode::FactorSetupRequired) => Ok(false),
        answer => Ok(answer.map(|_| true)?),
    }
}

/// Returns the time at which the pass ends.
async fn get_pass(args: &OwnFactorArgs) -> Result<u64, CommandFailure> {
    let file = TokenFile::open(&args.at)?;
    let client = args.at.client()?;
    let factor = args.code.clone().map_or_else(ask_proof, |code| Ok(FactorProof::Code(Password(code))))?;
    let pass = client.get_pass(&json!({ "factor": factor })).await?;
    file.store(pass.token.as_ref())?;
    Ok(pass.expires_ms)
}

/// Changes the caller's own factors.
struct FactorChanger<'a> {
    at: &'a AdminTarget,
    client: AdminClient,
    file: TokenFile,
    /// The code from the arguments, unless the login has used it.
    code: Option<String>,
}

impl<'a> FactorChanger<'a> {
    /// Logs in first, if the token file has no valid pass. Also returns the present factors.
    async fn open(args: &'a OwnFactorArgs) -> Result<(Self, OwnFactors), CommandFailure> {
        let at = &args.at;
        let file = TokenFile::open(at)?;
        let (own, code) = match at.client()?.own_factors().await {
            Err(error) if error.has_code(ErrorCode::FactorRequired) => {
                get_pass(args).await?;
                (at.client()?.own_factors().await?, None)
            }
            own => (own?, args.code.clone()),
        };
        Ok((Self { at, client: at.client()?, file, code }, own))
    }

    /// Proves the present factor if the last proof is not fresh.
    async fn send(&self, change: &FactorChange) -> Result<OwnFactors, CommandFailure> {
        match self.client.change_factors(&json!({ "change": change })).await {
            Err(error) if error.has_code(ErrorCode::FactorRequired) => {
                let factor = self.code.clone().map_or_else(ask_proof, |code| Ok(FactorProof::Code(Password(code))))?;
                Ok(self.client.change_factors(&json!({ "change": change, "factor": factor })).await?)
            }
            own => Ok(own?),
        }
    }

    async fn change(self, change: FactorChange) -> Result<(), CommandFailure> {
        let own = self.send(&change).await?;
        self.finish(own)
    }

    /// Prints the result first: the recovery codes are not shown again.
    fn finish(self, mut own: OwnFactors) -> Result<(), CommandFailure> {
        let token = own.token.take();
        print_own(self.at, &own)?;
        self.file.store(token.as_ref())
    }
}

async fn add(args: &OwnFactorArgs) -> Result<(), CommandFailure> {
    let (changer, _) = FactorChanger::open(args).await?;
    let setup = changer.client.prepare_factor(&json!({ "kind": FactorKind::Code })).await?;
    let FactorSetup::Code { secret, uri, .. } = setup else {
        return Err(CommandFailure::new(Code::AdminForm, Exit::Failed, "the node did not answer with a secret"));
    };
    if io::stderr().is_terminal() {
        drop(io::stderr().write_all(qr_text(&uri.0).as_bytes()));
    }
    eprint(format!("scan the QR code with an authenticator app, or type this key into it: {}", secret.0));
    loop {
        let change = FactorChange::AddCode { secret: secret.clone(), code: ask_code("first code of the new app")? };
        match changer.send(&change).await {
            // The app has the secret by now, so a typing error must not end the command.
            Err(failure) if failure.number == ErrorCode::InvalidField.number() => eprint(&failure.message),
            own => return changer.finish(own?),
        }
    }
}

async fn remove(args: &OwnFactorArgs, passkey: Option<String>) -> Result<(), CommandFailure> {
    let (changer, own) = FactorChanger::open(args).await?;
    let Some(name) = passkey else { return changer.change(FactorChange::RemoveCode).await };
    let Some(passkey) = own.factors.passkeys.into_iter().find(|passkey| passkey.name == name) else {
        return Err(CommandFailure::new(Code::Argument, Exit::Usage, format!("you have no passkey {name}"))
            .next(format!("campanile staff factor show{}", args.at.options())));
    };
    changer.change(FactorChange::RemovePasskey { id: passkey.id }).await
}

/// Asks for a code of the present second factor.
pub(super) fn ask_proof() -> Result<FactorProof, CommandFailure> {
    ask_code("one-time code or recovery code").map(FactorProof::Code)
}

fn ask_code(question: &str) -> Result<Password, CommandFailure> {
    if io::stdin().is_terminal() {
        drop(write!(io::stderr(), "{question}: "));
    }
    let mut line = String::new();
    match io::stdin().lock().read_line(&mut line) {
        Ok(1..) => Ok(Password(line.trim().to_owned())),
        _ => Err(CommandFailure::new(Code::Argument, Exit::Usage, format!("standard input has no {question}"))),
    }
}

/// A QR code with two rows in each line. It sets its own colours, because readers expect black on white.
fn qr_text(text: &str) -> String {
    let mut shown = String::new();
    for rows in qr_rows(text).unwrap_or_default().chunks(2) {
        shown += "\x1b[30;107m";
        shown.extend(rows[0].iter().enumerate().map(|(x, top)| match (*top, rows.get(1).is_some_and(|row| row[x])) {
            (true, true) => '█',
            (true, false) => '▀',
            (false, true) => '▄',
            (false, false) => ' ',
        }));
        shown += "\x1b[0m\n";
    }
    shown
}

fn print_own(at: &AdminTarget, own: &OwnFactors) -> Result<(), CommandFailure> {
    at.print(own, || {
        let Some(mut text) = describe(own.factors.code, &own.factors.passkeys, own.factors.recovery_codes) else {
            return format!("you have no second factor\nnext: campanile staff factor add{}", at.options());
        };
        if !own.recovery_codes.is_empty() {
            let codes: Vec<&str> = own.recovery_codes.iter().map(|code| code.0.as_str()).collect();
            text += &format!("\n\n{}\n\n", codes.join("\n"));
            text +=
                "next: keep these recovery codes away from your phone. Each works once, and they are not shown again";
        }
        text
    })
}

/// `None` if there is no factor.
fn describe(code: bool, passkeys: &[PasskeyItem], recovery_codes: usize) -> Option<String> {
    let app = code.then(|| "authenticator app".to_owned());
    let passkeys = passkeys
        .iter()
        .map(|passkey| format!("passkey {} for {}, last used {}", passkey.name, passkey.origin, time(passkey.used_ms)));
    let lines: Vec<String> = app.into_iter().chain(passkeys).collect();
    (!lines.is_empty()).then(|| format!("{}\nunused recovery codes: {recovery_codes}", lines.join("\n")))
}

fn describe_policy(policy: &FactorPolicy) -> String {
    let listed = |names: Vec<&str>| if names.is_empty() { "none".to_owned() } else { names.join(" ") };
    format!(
        "roles that require a second factor: {}\naccounts that have one: {}\naccounts that must set one up first: {}",
        listed(policy.roles.iter().map(|role| role.name()).collect()),
        listed(policy.enrolled.iter().map(KeyId::as_str).collect()),
        listed(policy.waiting.iter().map(KeyId::as_str).collect()),
    )
}

/// A user's factors as the node describes them.
#[derive(Serialize, Deserialize)]
struct FactorsOfUser {
    code: bool,
    recovery_codes: usize,
    passkeys: Vec<PasskeyItem>,
}

pub(super) async fn of_user(target: &UserTarget) -> Result<(), CommandFailure> {
    let UserTarget { at, app, user } = target;
    let list: FactorsOfUser = at.client()?.user_factors(app, user).read_as().await?;
    at.print(&list, || {
        let text = describe(list.code, &list.passkeys, list.recovery_codes);
        text.unwrap_or_else(|| format!("user {user} of app {app} has no second factor"))
    })
}

pub(super) async fn reset_user(target: &UserTarget) -> Result<(), CommandFailure> {
    let UserTarget { at, app, user } = target;
    let done = at.client()?.reset_user_factors(app, user).await?;
    let changed = done["duplicate"] == false;
    at.print(&json!({ "app": app, "user": user, "changed": changed }), || match changed {
        true => format!(
            "user {user} has no second factor any more, and is logged out everywhere\n\
             next: {user} logs in with the password, and sets up a new one"
        ),
        false => format!("user {user} of app {app} has no second factor"),
    })
}
