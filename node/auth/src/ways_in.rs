//! Every way into an account, and what becomes of it when somebody loses access. Incident response works from this
//! list, the manual's page is generated from it, and a test tries each of its cells on a node.

/// Something with which a person gets into an account, or gets at its data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum WayIn {
    Session,
    KeptLogin,
    KnownDevice,
    Password,
    MailAddress,
    ResetLink,
    Factor,
    Passkey,
    Token,
    PushAddress,
    DataCopy,
}

/// An event after which somebody must not get in any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AccessLoss {
    /// The step `password.force_reset` of a playbook.
    Response,
    /// The user answers "Was it you?" with no.
    Denial,
    /// The former mail address undoes a change.
    AddressUndone,
    NewPassword,
    StaffReset,
    LogOutEverywhere,
    Lock,
    /// By the app, by staff or by a directory.
    Deactivation,
    Erasure,
}

/// What becomes of a way that another person than the owner has got.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WayFate {
    Ends,
    /// It does not work until the lock or the deactivation is over.
    Waits,
    Stays,
}

/// What ends a way, in the order in which it is done: first what lets the intruder set up more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Remedy {
    VoidPassword,
    RevokeLogins,
    ForgetDevices,
    RestoreAddress,
    RemoveFactors,
}

/// What the manual says of a way.
#[derive(Debug, Clone, Copy)]
pub struct WayWords {
    pub title: &'static str,
    pub granted_by: &'static str,
    pub told: &'static str,
    pub shown: &'static str,
}

impl AccessLoss {
    pub const ALL: [Self; 9] = [
        Self::Response,
        Self::Denial,
        Self::AddressUndone,
        Self::NewPassword,
        Self::StaffReset,
        Self::LogOutEverywhere,
        Self::Lock,
        Self::Deactivation,
        Self::Erasure,
    ];

    /// The remedies for all ways that end with this loss, each once, in their order.
    pub fn remedies(self) -> Vec<Remedy> {
        let ended = WayIn::ALL.into_iter().filter(|way| way.after(self) == WayFate::Ends);
        ended.map(WayIn::remedy).collect::<std::collections::BTreeSet<_>>().into_iter().collect()
    }
}

impl WayIn {
    pub const ALL: [Self; 11] = [
        Self::Session,
        Self::KeptLogin,
        Self::KnownDevice,
        Self::Password,
        Self::MailAddress,
        Self::ResetLink,
        Self::Factor,
        Self::Passkey,
        Self::Token,
        Self::PushAddress,
        Self::DataCopy,
    ];

    pub fn after(self, loss: AccessLoss) -> WayFate {
        use WayFate::{Ends, Stays, Waits};
        // In the order of `AccessLoss::ALL`.
        let fates: [WayFate; AccessLoss::ALL.len()] = match self {
            Self::Session => [Ends, Ends, Ends, Ends, Ends, Ends, Ends, Ends, Ends],
            Self::KeptLogin | Self::ResetLink => [Ends, Ends, Ends, Ends, Ends, Ends, Waits, Ends, Ends],
            Self::Token | Self::PushAddress | Self::DataCopy => {
                [Ends, Ends, Ends, Ends, Ends, Ends, Waits, Waits, Ends]
            }
            Self::Password => [Ends, Ends, Ends, Ends, Ends, Stays, Waits, Waits, Ends],
            Self::KnownDevice | Self::MailAddress => [Ends, Ends, Ends, Stays, Stays, Stays, Stays, Stays, Ends],
            // Otherwise a former mailbox would be enough to get past the second factor.
            Self::Factor | Self::Passkey => [Ends, Ends, Stays, Stays, Stays, Stays, Stays, Stays, Ends],
        };
        fates[loss as usize]
    }

    pub fn remedy(self) -> Remedy {
        match self {
            Self::Password => Remedy::VoidPassword,
            Self::Session | Self::KeptLogin | Self::ResetLink | Self::Token | Self::PushAddress | Self::DataCopy => {
                Remedy::RevokeLogins
            }
            Self::KnownDevice => Remedy::ForgetDevices,
            Self::MailAddress => Remedy::RestoreAddress,
            Self::Factor | Self::Passkey => Remedy::RemoveFactors,
        }
    }

    pub fn words(self) -> WayWords {
        const UNUSUAL: &str = "the user, if the login is unusual";
        const DEVICES: &str = "My data: devices";
        const FACTORS: &str = "My data: second factor";
        const FACTOR_CHANGED: &str = "the app's backend; the user, if staff removes it";
        const LOGINS: &str = "the copy: logins";
        let words = |title, granted_by, told, shown| WayWords { title, granted_by, told, shown };
        match self {
            Self::Session => words("session", "a login", UNUSUAL, DEVICES),
            Self::KeptLogin => words("kept login", "a login with a password, or at a provider", UNUSUAL, DEVICES),
            Self::KnownDevice => words("known device", "its first login", UNUSUAL, DEVICES),
            Self::Password => words(
                "password",
                "the user, a reset link, the app's backend, staff",
                "the app's backend; the user, if staff, a link or a new device sets it",
                "the copy: use of the service, readers",
            ),
            Self::MailAddress => words(
                "mail address",
                "the user with a confirmation, the app's backend, a directory, staff",
                "the former address, if the user or staff changes it",
                "My data: about me",
            ),
            Self::ResetLink => {
                words("reset link", "anybody's request", "the mail address", "the copy: use of the service")
            }
            Self::Factor => words("authenticator app", "the user", FACTOR_CHANGED, FACTORS),
            Self::Passkey => words("passkey", "the user", FACTOR_CHANGED, FACTORS),
            Self::Token => words("token", "the app's backend", UNUSUAL, LOGINS),
            Self::PushAddress => words("push address", "a session", "nobody", "the copy: devices"),
            Self::DataCopy => words(
                "link to a data copy",
                "a session, with the password or a token",
                "the user, if a new device asks",
                "My data: requests",
            ),
        }
    }
}
