//! New passwords: by the user, who proves the old one or has a link from a mail, and by the office, which gives a first
//! password that the user has to replace. Every new password ends the sessions that an older one began.

use chat::command::{Revoked, UserCommand};
use chat::errors::ErrorCode;
use chat::ids::{DeviceId, ShardId};
use chat::login::LoginCommand;
use chat::sealed::SealedText;
use chat::state::{query, reset_links};
use cluster::outcome::propose_for;
use cluster::{Cluster, ShardView};
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use storage::{TextKind, Texts};
use zeroize::Zeroizing;

use super::{Authenticator, Identity, PasswordError, kept};

/// Lower-case letters and digits that look different from each other.
const LETTERS: &[u8] = b"abcdefghjkmnpqrstuvwxyz23456789";
/// Three groups of four: about 59 random bits.
const GROUPS: usize = 3;
const GROUP_LETTERS: usize = 4;

/// Reasons why a password cannot be stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NewPasswordError {
    #[error(transparent)]
    Password(#[from] PasswordError),
    #[error("the user was erased")]
    Erased,
}

/// A random password that is easy to read and to type: `kf8m-3qpz-x7ta`.
pub fn generate_password() -> Result<Zeroizing<String>, getrandom::Error> {
    random_groups(GROUPS)
}

/// So many random groups of four, joined by hyphens.
pub(crate) fn random_groups(groups: usize) -> Result<Zeroizing<String>, getrandom::Error> {
    let mut password = Zeroizing::new(String::with_capacity(groups * (GROUP_LETTERS + 1)));
    // Larger bytes would make some letters more likely than others.
    let fair = u8::try_from(u8::MAX as usize / LETTERS.len() * LETTERS.len()).unwrap_or(u8::MAX);
    while password.len() < groups * (GROUP_LETTERS + 1) - 1 {
        if password.len() % (GROUP_LETTERS + 1) == GROUP_LETTERS {
            password.push('-');
        }
        let mut random = [0; 1];
        getrandom::fill(&mut random)?;
        if random[0] < fair {
            password.push(char::from(LETTERS[usize::from(random[0]) % LETTERS.len()]));
        }
    }
    Ok(password)
}

/// The hash of a new password, as it is stored.
pub async fn seal_password(
    authenticator: &Authenticator,
    texts: &Texts,
    Identity { app, user }: &Identity,
    password: &str,
) -> Result<SealedText, NewPasswordError> {
    let hash = authenticator.hash_password(password).await?;
    texts.seal(app, user, TextKind::Password, &hash).map_err(|_| NewPasswordError::Erased)
}

/// Sets a password, or removes it. Ends all sessions of the user, except those of `device`, on which the user changed
/// it.
pub async fn change_password(
    cluster: &Cluster,
    identity: &Identity,
    password: Option<SealedText>,
    device: Option<&DeviceId>,
) -> Result<bool, ErrorCode> {
    match password {
        Some(password) => {
            let command = LoginCommand::ChangePassword { password, device: device.cloned() };
            submit(cluster, identity, UserCommand::Login { command }).await
        }
        None => {
            let duplicate = submit(cluster, identity, UserCommand::SetPassword { password: None }).await?;
            let which = device.cloned().map_or(Revoked::All, Revoked::Others);
            submit(cluster, identity, UserCommand::RevokeLogins { which }).await?;
            Ok(duplicate)
        }
    }
}

/// Sets a password that the user has to replace before `until_ms`, and ends all sessions of the user.
pub async fn set_first_password(
    cluster: &Cluster,
    identity: &Identity,
    password: SealedText,
    until_ms: u64,
) -> Result<(), ErrorCode> {
    let command = LoginCommand::SetFirstPassword { password, until_ms };
    submit(cluster, identity, UserCommand::Login { command }).await.map(drop)
}

/// Returns true if the user can get a link for a forgotten password now.
pub async fn may_get_reset_link(cluster: &Cluster, Identity { app, user }: &Identity) -> Result<bool, ErrorCode> {
    read_fresh(cluster, cluster.home_shard(app, user), |home| reset_links::may_add(home, app, user, unix_ms())).await
}

/// Returns the secret of a new link. Only its hash is stored.
pub async fn add_reset_link(cluster: &Cluster, identity: &Identity) -> Result<String, ErrorCode> {
    let secret = kept::new_secret()?;
    let command = LoginCommand::AddResetLink { hash: kept::hash(&secret) };
    submit(cluster, identity, UserCommand::Login { command }).await?;
    Ok(secret)
}

/// Checks a link without using it up.
pub async fn reset_link_works(
    cluster: &Cluster,
    Identity { app, user }: &Identity,
    secret: &str,
) -> Result<bool, ErrorCode> {
    let hash = kept::hash(secret);
    let shard = cluster.home_shard(app, user);
    // A link from before a restore may have been used since the backup.
    let restored_ms = read_fresh(cluster, ShardId::META, query::restore_pause).await?.map(|pause| pause.restored_ms);
    let works = |home: &ShardView| {
        Ok(reset_links::asked_ms(home, app, user, hash)? > restored_ms
            && reset_links::works(home, app, user, hash, unix_ms())?)
    };
    read_fresh(cluster, shard, works).await
}

/// Sets the password with a link, and ends all links and sessions of the user.
pub async fn use_reset_link(
    cluster: &Cluster,
    identity: &Identity,
    secret: &str,
    password: SealedText,
) -> Result<(), ErrorCode> {
    let command = LoginCommand::UseResetLink { hash: kept::hash(secret), password };
    submit(cluster, identity, UserCommand::Login { command }).await.map(drop)
}

async fn submit(cluster: &Cluster, identity: &Identity, command: UserCommand) -> Result<bool, ErrorCode> {
    propose_for(cluster, &identity.app, &identity.user, command).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::password;

    #[test]
    fn a_password_is_easy_to_type_and_a_good_one() {
        let password = generate_password().unwrap();
        let groups: Vec<&str> = password.split('-').collect();
        assert!(groups.len() == GROUPS && groups.iter().all(|group| group.len() == GROUP_LETTERS), "{groups:?}");
        assert_ne!(*password, *generate_password().unwrap());
        assert_eq!(password::check_new(&password), Ok(()));
    }
}
