//! Arguments of `campanile group`.

use chat::ids::{AppId, UserId};
use clap::{Args, Subcommand};
use uuid::Uuid;

use crate::shared::at::AdminTarget;
use crate::shared::named_user::id_or_address;

#[derive(Debug, Args)]
pub(crate) struct GroupTarget {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: AppId,
    /// Name or id of the group
    pub(crate) group: String,
}

#[derive(Debug, Args)]
pub(crate) struct GroupCreateArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: AppId,
    /// Name of the group
    pub(crate) name: String,
    /// Id or email address of the user who owns the group
    #[arg(long, value_name = "USER", value_parser = id_or_address)]
    pub(crate) owner: UserId,
    /// Ids or email addresses of the other members
    #[arg(value_delimiter = ',', value_parser = id_or_address)]
    pub(crate) members: Vec<UserId>,
    /// Let every user who knows the group's id join it, and read its messages
    #[arg(long)]
    pub(crate) open: bool,
    /// A public group: like --open, and users find it by name and in the list of groups
    #[arg(long, visible_alias = "public")]
    pub(crate) listed: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum GroupSubcommand {
    /// Create a group. It is private, unless --public is given
    #[command(
        after_help = "Example:\n  campanile group create --config chat/node-1/campanile.toml Sales --owner alice bob carol"
    )]
    Create(GroupCreateArgs),
    /// List groups, or find them by name
    List {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        #[arg(long, default_value = "main")]
        app: AppId,
        /// Part of a name
        #[arg(long, value_name = "TEXT")]
        search: Option<String>,
        /// Begin after the group with this id
        #[arg(long, value_name = "GROUP")]
        after: Option<Uuid>,
    },
    /// List a group's members with their roles
    Members {
        #[command(flatten)]
        target: GroupTarget,
        /// Begin after this user
        #[arg(long, value_name = "USER")]
        after: Option<UserId>,
    },
    /// Add members. They can read earlier messages, unless the group hides them
    #[command(after_help = "Example:\n  campanile group add --config chat/node-1/campanile.toml Sales dora erik")]
    Add {
        #[command(flatten)]
        target: GroupTarget,
        /// Ids or email addresses of the users
        #[arg(required = true, value_delimiter = ',', value_parser = id_or_address)]
        users: Vec<UserId>,
    },
    /// Remove a member
    Remove {
        #[command(flatten)]
        target: GroupTarget,
        /// Id or email address of the user
        #[arg(value_parser = id_or_address)]
        user: UserId,
    },
    /// Give a member a role
    Role {
        #[command(flatten)]
        target: GroupTarget,
        /// Id or email address of the user
        #[arg(value_parser = id_or_address)]
        user: UserId,
        /// With `owner`, the previous owner becomes an admin
        #[arg(value_parser = ["member", "admin", "owner"])]
        role: String,
    },
    /// List a group's invitation links, and the invitations that add new people to it
    Invites {
        #[command(flatten)]
        target: GroupTarget,
    },
    /// Revoke an invitation link. Members who joined through it stay
    Revoke {
        #[command(flatten)]
        target: GroupTarget,
        /// Its id in `group invites`
        invite: String,
    },
    /// Give a group another name
    Rename {
        #[command(flatten)]
        target: GroupTarget,
        /// The new name
        name: String,
    },
    /// Set who may join a group
    Access {
        #[command(flatten)]
        target: GroupTarget,
        /// Invited users only; also users approved by a group admin; anyone who knows its id; or anyone, with the group
        /// listed
        #[arg(value_parser = ["invite", "approval", "open", "listed"])]
        join: String,
    },
    /// Archive a group: its members can only read it. Its picture is deleted
    Dissolve {
        #[command(flatten)]
        target: GroupTarget,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Reopen a dissolved group. `group access` lists it in the search again
    Restore {
        #[command(flatten)]
        target: GroupTarget,
    },
}
