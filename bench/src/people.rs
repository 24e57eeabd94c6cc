//! Tests privacy and login operations at size: a data copy of a large account, erasures, new keys for all users, a
//! thousand password logins at once. Other users keep sending messages meanwhile, and should not be affected.

pub(crate) mod copies;
mod erasures;
mod passwords;
mod renewals;
mod sizes;
mod talk;

use std::fmt::{Display, Formatter};

use anyhow::{Context, Result};
use serde::Serialize;

use crate::backends::{backends, import, names};
use crate::progress::Progress;
use crate::spawn::Spawned;
use crate::target::ClusterAccess;
use crate::unfinished;
pub use copies::CopiesResult;
pub use erasures::Erasures;
pub use passwords::PasswordsResult;
pub use renewals::Renewals;
pub use sizes::PeopleSizes;
pub use talk::Talked;

/// Limits in milliseconds: ten minutes for a copy, a minute until no node accepts an erased user.
pub const COPY_MS: f64 = 600_000.0;
pub const STOPPED_MS: f64 = 60_000.0;

#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct PeopleResult {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copies: Option<CopiesResult>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub erasures: Option<Erasures>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub renewals: Option<Renewals>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub passwords: Option<PasswordsResult>,
}

impl PeopleResult {
    /// 0: all limits are met; 1: too slow; 4: a message was refused, or a copy is incomplete.
    pub fn exit_code(&self) -> u8 {
        let refused = |talked: Option<&Talked>| talked.is_some_and(|talked| talked.refused > 0);
        let broken = refused(self.renewals.as_ref().map(|renewals| &renewals.meanwhile))
            || refused(self.passwords.as_ref().map(|passwords| &passwords.meanwhile))
            || self.copies.as_ref().is_some_and(|copies| copies.missing > 0);
        let slow = self.copies.as_ref().is_some_and(|copies| copies.slowest_ms > COPY_MS)
            || self.erasures.as_ref().is_some_and(|erasures| erasures.stopped_slowest_ms > STOPPED_MS);
        if broken { 4 } else { u8::from(slow) }
    }
}

impl Display for PeopleResult {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        let parts: [Option<&dyn Display>; 4] = [
            self.copies.as_ref().map(|part| part as _),
            self.erasures.as_ref().map(|part| part as _),
            self.renewals.as_ref().map(|part| part as _),
            self.passwords.as_ref().map(|part| part as _),
        ];
        let parts: Vec<String> = parts.into_iter().flatten().map(ToString::to_string).collect();
        f.write_str(&parts.join("\n"))
    }
}

/// Runs one part after the other. Nothing else uses the cluster.
pub async fn run(cluster: &Spawned, sizes: PeopleSizes, progress: Progress) -> Result<PeopleResult> {
    let mut people = PeopleResult::default();
    let ended = Box::pin(run_parts(cluster, sizes, progress, &mut people)).await;
    unfinished::keep(people, ended)
}

async fn run_parts(cluster: &Spawned, sizes: PeopleSizes, progress: Progress, people: &mut PeopleResult) -> Result<()> {
    let target = ClusterAccess::new(cluster.target()?)?;
    let backends = backends(cluster, &target).await?;
    if sizes.copies > 0 {
        people.copies = Some(copies::run(&target, &backends, sizes.messages, sizes.copies, progress).await?);
    }
    if sizes.erasures > 0 {
        people.erasures = Some(erasures::run(&target, &backends, sizes.erasures).await?);
        progress.print_line(&format!("{} users are erased", sizes.erasures));
    }
    if sizes.renewals > 0 {
        import(&backends, &names("account", sizes.accounts)?, None).await.context("cannot import accounts")?;
        progress.print_line(&format!("{} users are imported", sizes.accounts));
        people.renewals = Some(renewals::run(&target, sizes).await?);
    }
    if sizes.passwords > 0 {
        let names = names("guest", sizes.passwords)?;
        import(&backends, &names, Some(passwords::PASSWORD)).await.context("cannot import users with passwords")?;
        progress.print_line(&format!("{} users have passwords", sizes.passwords));
        people.passwords = Some(passwords::run(&target, names, sizes.before).await?);
    }
    Ok(())
}
