//! What needs no client. A notification extension uses only these, and never opens the store.

use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use campanile_engine::ChatError;
use campanile_store::Store;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::errors::{invalid_input, local_error, store_error};
use crate::push::PushSecrets;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Call {
    MakePushKeys,
    DecryptPush { private_key: String, auth: String, data: String },
    DeleteStore { path: PathBuf },
}

pub(crate) fn call(request: &str) -> Result<String, ChatError> {
    let result = match serde_json::from_str(request).map_err(invalid_input)? {
        Call::MakePushKeys => make_push_keys(),
        Call::DecryptPush { private_key, auth, data } => decrypt_push(&private_key, &auth, &data)?,
        Call::DeleteStore { path } => Store::delete_at(&path).map(|()| json!({})).map_err(store_error)?,
    };
    Ok(result.to_string())
}

fn make_push_keys() -> Value {
    let secrets = PushSecrets::generate();
    json!({
        "p256dh": URL_SAFE_NO_PAD.encode(secrets.public_key()),
        "auth": URL_SAFE_NO_PAD.encode(secrets.auth),
        "private_key": URL_SAFE_NO_PAD.encode(secrets.private_key.to_bytes()),
    })
}

fn decrypt_push(private_key: &str, auth: &str, data: &str) -> Result<Value, ChatError> {
    let decode = |text: &str| URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).unwrap_or_default();
    let secrets = PushSecrets::from_bytes(&decode(private_key), &decode(auth))
        .ok_or_else(|| invalid_input("private_key must be 32 bytes and auth 16, in base64url"))?;
    let plain = secrets
        .decrypt(&decode(data))
        .ok_or_else(|| local_error("undecryptable", "the notification is damaged, or was encrypted for other keys"))?;
    let notification: Map<String, Value> = serde_json::from_slice(&plain)
        .map_err(|_| local_error("undecryptable", "the notification's content is not a JSON object"))?;
    Ok(json!({ "notification": notification }))
}
