//! The macros behind the tables of frames in `request.rs` and `answer.rs`.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::search::MessageQuery;

/// Kinds of requests that are counted together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RequestGroup {
    /// Sending, and changing what was sent.
    Messages,
    /// Reading history, lists, receipts.
    Reads,
    /// Joining, leaving, administering groups.
    Groups,
    Contacts,
    Presence,
    /// Profile, settings, devices.
    Account,
    /// Everything else, and every error.
    Session,
}

impl RequestGroup {
    pub const ALL: [Self; 7] =
        [Self::Messages, Self::Reads, Self::Groups, Self::Contacts, Self::Presence, Self::Account, Self::Session];
}

/// Reads the fields of a frame one by one, so that an error names the invalid field.
pub(crate) trait FieldReader {
    type Error;

    fn required<T: DeserializeOwned + 'static>(&mut self, field: &'static str) -> Result<T, Self::Error>;
    fn optional<T: DeserializeOwned + 'static>(&mut self, field: &'static str) -> Result<Option<T>, Self::Error>;
    fn message_query(&mut self) -> Result<MessageQuery, Self::Error>;
}

/// Defines `Request`, and all that follows from the rows of its table.
macro_rules! requests {
    ($(
        $(#[$doc:meta])*
        $variant:ident = $name:literal $(-> $answer:literal)?, $usage:ident $({
            $($(#[$($attribute:tt)*])* $field:ident: $type:ident $(<$inner:ty>)?),* $(,)?
        })?,
    )*) => {
        #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
        #[cfg_attr(test, derive(schemars::JsonSchema))]
        #[serde(tag = "type")]
        pub enum Request {$(
            $(#[$doc])*
            #[serde(rename = $name)]
            $variant $({$(
                $(#[$($attribute)*])*
                $field: $type $(<$inner>)?,
            )*})?,
        )*}

        impl Request {
            /// The `type` of each request, with that of its answer. There is none if the connection ends instead.
            pub const TYPES: &'static [(&'static str, &'static [&'static str])] = &[$(($name, &[$($answer)?]),)*];

            /// The kind that the request is counted as.
            pub fn usage(&self) -> RequestGroup {
                match self { $(Self::$variant { .. } => RequestGroup::$usage,)* }
            }

            /// Reads the request whose `type` is `name`, if there is one. Its values are not checked yet.
            pub(crate) fn read<F: FieldReader>(name: &str, fields: &mut F) -> Result<Option<Self>, F::Error> {
                Ok(Some(match name {
                    $($name => Self::$variant $({$(
                        $field: read_field!(fields, $field, $type, $([$($attribute)*])*),
                    )*})?,)*
                    _ => return Ok(None),
                }))
            }
        }
    };
}

/// Reads a field as its type and its attributes tell serde to. Any other attribute of serde does not compile.
macro_rules! read_field {
    ($fields:ident, $field:ident, $type:ident, [doc $($text:tt)*] $($others:tt)*) => {
        read_field!($fields, $field, $type, $($others)*)
    };
    ($fields:ident, $field:ident, Option, $([serde(default, skip_serializing_if = $skip:literal)])?) => {
        $fields.optional(stringify!($field))?
    };
    ($fields:ident, $field:ident, $type:ident, [serde(default $(, skip_serializing_if = $skip:literal)?)]) => {
        $fields.optional(stringify!($field))?.unwrap_or_default()
    };
    ($fields:ident, $field:ident, MessageQuery, [serde(flatten)]) => {
        $fields.message_query()?
    };
    ($fields:ident, $field:ident, $type:ident,) => {
        $fields.required(stringify!($field))?
    };
}

/// Defines `ServerFrame`.
macro_rules! server_frames {
    ($(
        $(#[$doc:meta])*
        $variant:ident $({ $(#[$attribute:meta])* $first:ident: $type:ty $(, $($others:tt)*)? })?,
    )*) => {
        /// A frame from the node. A response repeats the id of its request as `re`.
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
        #[cfg_attr(test, derive(schemars::JsonSchema))]
        #[serde(tag = "type", rename_all = "snake_case")]
        pub enum ServerFrame {$(
            $(#[$doc])*
            $variant $({ $(#[$attribute])* $first: $type, $($($others)*)? })?,
        )*}

        impl ServerFrame {
            /// The id of the request that this frame answers. A pushed frame has none.
            pub fn re(&self) -> Option<u64> {
                match self {$(
                    Self::$variant { $($first: _first,)? .. } => first_field_as_re!(_first $($first)?),
                )*}
            }
        }
    };
}

macro_rules! first_field_as_re {
    ($value:ident re) => {
        Option::from(*$value)
    };
    ($value:ident $($other:ident)?) => {
        None
    };
}

pub(super) use {first_field_as_re, read_field, requests, server_frames};
