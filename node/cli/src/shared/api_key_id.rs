//! Arguments that name an API key.

use chat::ids::KeyId;
use node_base::apps::secret::without_api_secrets;

/// Takes an id, or the key itself: after a leak that is what staff have. Its secret is never sent.
pub(crate) fn parse_api_key_id(text: &str) -> Result<KeyId, String> {
    KeyId::new(without_api_secrets(text.trim())).map_err(|error| error.to_string())
}
