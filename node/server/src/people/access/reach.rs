//! Decides what a new or claimed account may join and see, by who lets it in (ADR 200). Pure.
//!
//! The kind of an account is what opens the directory and the groups for all newcomers, so it is decided only here.

use chat::ids::AppId;
use chat::state::{View, apps, team};
use chat::user::AccountKind;

/// Who lets an account in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sponsor {
    /// An app admin, the backend, a link for colleagues, or a mailbox in a named domain.
    Team,
    GuestLink,
    /// Staff who may not see users' data, and know the password. `opens_team`: a full account would see some.
    Operator {
        opens_team: bool,
    },
}

impl Sponsor {
    pub(crate) fn of_link(is_for_guests: bool) -> Self {
        if is_for_guests { Self::GuestLink } else { Self::Team }
    }

    /// True if the sponsor may give somebody the login of such an account.
    pub(crate) fn may_open(self, kind: AccountKind) -> bool {
        match self {
            Self::Team | Self::Operator { opens_team: false } => true,
            Self::GuestLink | Self::Operator { opens_team: true } => kind == AccountKind::Limited,
        }
    }

    /// The widest kind that the sponsor may open.
    pub(crate) fn new_kind(self) -> AccountKind {
        if self.may_open(AccountKind::Person) { AccountKind::Person } else { AccountKind::Limited }
    }
}

/// True if every full account of the app sees colleagues, or joins their groups.
pub(crate) fn opens_team<V: View>(meta: &V, app: &AppId) -> Result<bool, V::Error> {
    Ok(apps::has_directory(meta, app)? || !team::settings(meta, app)?.welcome_groups.is_empty())
}
