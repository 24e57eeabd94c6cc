//! `campanile node renew`.

use std::path::Path;

use serde_json::json;

use super::output::print_result;
use super::{CommandFailure, load_config, load_keys};
use node_control::init::{RenewError, renew};

pub(super) fn run(path: &Path, as_json: bool) -> Result<(), CommandFailure> {
    let config = load_config(path)?;
    let renewed = renew(&config, &load_keys(&config)?).map_err(|error| {
        let failure = CommandFailure::of_file(&error);
        match error {
            RenewError::NoAuthority(_) => {
                failure.next("let the node join again, through a node that has keys/ca.secret")
            }
            _ => failure,
        }
    })?;
    let result = json!({
        "certificate": renewed.certificate, "private_key": renewed.private_key, "client_apart": renewed.separate_client_certificate,
    });
    print_result(as_json, &result, || {
        let clients = match renewed.separate_client_certificate {
            true => {
                format!("clients get the certificate {}, which was not changed\n", config.client.certificate.display())
            }
            false => String::new(),
        };
        format!(
            "the new certificate is in {}\n{clients}a running node uses it for new connections within 5 seconds",
            renewed.certificate.display()
        )
    })
}
