//! Parts that several commands use. They import no command.

pub(crate) mod admin;
pub(crate) mod api_key_id;
pub(crate) mod arguments;
pub(crate) mod at;
pub(crate) mod cluster_nodes;
pub(crate) mod copies;
pub(crate) mod download;
pub(crate) mod failure;
pub(crate) mod files;
pub(crate) mod http_head;
pub(crate) mod installed;
pub(crate) mod keyboard;
pub(crate) mod named_user;
pub(crate) mod node_settings;
pub(crate) mod output;
pub(crate) mod ownership;
pub(crate) mod password;
pub(crate) mod progress;
pub(crate) mod read_progress;
pub(crate) mod recovery;
pub(crate) mod retryable;
pub(crate) mod runtime;
#[cfg(test)]
pub(crate) mod sample_status;
pub(crate) mod set_aside;
pub(crate) mod stop_signals;
pub(crate) mod stopped;
pub(crate) mod when;
