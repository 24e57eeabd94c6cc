//! Connects as a user, with a password or a token that the app's key signs.

use std::io::{self, IsTerminal};

use campanile_client::{Client, ClientOptions, ConnectError, Events, Tls};
use chat::errors::ErrorCode;
use chat::ids::DeviceId;
use chat::wire::{Credentials, FactorProof, Password};

use super::args::LoginArgs;
use crate::factor::ask_proof;
use crate::shared::files::{read_file, read_secret};
use crate::{Code, CommandFailure, Exit};
use node_auth::signer::TokenSigner;

pub(super) async fn connect(args: &LoginArgs) -> Result<(Client, Events), CommandFailure> {
    let tls = match &args.ca {
        Some(file) => Tls::from_ca_pem(&read_file(file)?).map_err(|error| {
            let message = format!("{} is not a valid CA certificate (PEM)", file.display());
            CommandFailure::new(Code::File, Exit::Configuration, message).because(&error)
        })?,
        None if args.url.iter().any(|url| !url.starts_with("ws://")) => {
            let message = "--ca is missing: wss:// needs the certificate authority of the cluster";
            return Err(CommandFailure::new(Code::Argument, Exit::Usage, message));
        }
        None => Tls::unused()
            .map_err(|error| CommandFailure::new(Code::Connect, Exit::Failed, "cannot use TLS").because(&error))?,
    };
    let device = DeviceId::new("campanile-cli").expect("the literal is a device id");
    let mut options = ClientOptions::new(args.url.clone(), tls, credentials(args)?, device);
    options.device.platform = "cli".to_owned();
    options.factor = args.code.clone().map(|code| FactorProof::Code(Password(code)));
    match Client::connect(options.clone()).await {
        Err(ConnectError::Refused(wire))
            if wire.code == ErrorCode::FactorRequired.number() && io::stdin().is_terminal() =>
        {
            options.factor = Some(ask_proof()?);
            Client::connect(options).await
        }
        connected => connected,
    }
    .map_err(|error| failure(&error))
}

fn credentials(args: &LoginArgs) -> Result<Credentials, CommandFailure> {
    if let Some(file) = &args.password_file {
        let password = read_secret(file)?.as_str().to_owned();
        return Ok(Credentials::Password { app: args.app.clone(), user: args.user.clone(), password });
    }
    let Some(file) = &args.app_key else {
        return Err(CommandFailure::new(Code::Argument, Exit::Usage, "specify --password-file or --app-key"));
    };
    let key = read_secret(file)?;
    TokenSigner::new(args.app.clone(), &key).and_then(|signer| signer.credentials(&args.user)).map_err(|error| {
        let message = format!("{} cannot sign tokens", file.display());
        CommandFailure::new(Code::File, Exit::Configuration, message).because(&error)
    })
}

fn failure(error: &ConnectError) -> CommandFailure {
    match error {
        ConnectError::Refused(wire) => CommandFailure {
            number: wire.code,
            exit: if wire.retryable { Exit::Unreachable } else { Exit::Refused },
            message: format!("login refused: {}", wire.message),
            details: Vec::new(),
            next: Some(match wire.factor {
                Some(_) => "give a new one-time code or a recovery code with --code".to_owned(),
                None => "check --app, --user and the password or key; campanile user add --help adds users".to_owned(),
            }),
        },
        ConnectError::NoUrl | ConnectError::Url { .. } => {
            CommandFailure::new(Code::Argument, Exit::Usage, error.to_string())
        }
        _ if error.to_string().contains("ProtocolVersion") => {
            CommandFailure::new(Code::Connect, Exit::Unreachable, error.to_string())
                .next("the server or its proxy does not offer TLS 1.3. In nginx, set ssl_protocols TLSv1.3")
        }
        _ if error.to_string().contains("not valid for name") => {
            CommandFailure::new(Code::Connect, Exit::Unreachable, error.to_string())
                .next("connect by a name that the certificate has, or give the node a certificate for this name")
        }
        _ => CommandFailure::new(Code::Connect, Exit::Unreachable, error.to_string())
            .next("is the node running, and --ca the one that signed its certificate? campanile cluster status --help"),
    }
}
