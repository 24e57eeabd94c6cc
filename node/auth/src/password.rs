//! Password hashes: argon2id, 19 MiB and two passes each (OWASP's first choice of parameters), in PHC string form.
//! A hash takes tens of milliseconds of a core. So no more run at once than there are cores, on the blocking pool, and
//! only a few more wait, for a short time, since a client retries anyway. An import of users waits without a limit, and
//! leaves one core to logins.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use argon2::{Algorithm, Argon2, Params, PasswordHasher, Version};
use chat::ids::AppId;
use chat::limits;
use icu_normalizer::ComposingNormalizerBorrowed;
use node_base::fair_limit::FairLimit;
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use zeroize::Zeroizing;

use super::foreign;

const MEMORY_KIB: u32 = 19_456;
const PASSES: u32 = 2;
const LANES: u32 = 1;

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PasswordError {
    #[error("a password has {min} to {max} bytes", min = limits::PASSWORD_BYTES_MIN, max = limits::PASSWORD_BYTES_MAX)]
    Length,
    #[error("this password is too common: choose another one")]
    Common,
    #[error("the password must not be the user's id or email address: choose another one")]
    Personal,
    #[error("too many passwords are being checked")]
    Overloaded,
    #[error("the password could not be hashed")]
    Internal,
}

/// The node's capacity for hashes. Clones share it.
#[derive(Clone)]
pub struct Passwords {
    shared: Arc<HashingShared>,
}

struct HashingShared {
    /// Limit of the time that a login waits for a core.
    max_wait: Duration,
    /// Permits for verifications that are running or waiting.
    admitted: FairLimit<AppId>,
    /// Permits for hashes of an import. They are taken before a permit of `running`.
    bulk: Arc<Semaphore>,
    /// Permits for hashes that are being computed.
    running: Arc<Semaphore>,
    computed: AtomicU64,
    refused: AtomicU64,
}

/// Counters for the node's status.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PasswordsState {
    /// Hashes computed since the node started.
    pub computed: u64,
    /// Requests refused because too many waited, or for too long.
    pub refused: u64,
    /// Requests running or waiting now.
    pub admitted: usize,
}

impl Default for Passwords {
    fn default() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self::new(cores, limits::PASSWORD_QUEUE, Duration::from_millis(limits::PASSWORD_WAIT_MS))
    }
}

impl Passwords {
    /// At most `running` hashes at once, and `waiting` more in the queue. Logins wait for `max_wait` at most.
    pub fn new(running: usize, waiting: usize, max_wait: Duration) -> Self {
        Self {
            shared: Arc::new(HashingShared {
                max_wait,
                admitted: FairLimit::in_quarters(running + waiting),
                bulk: Arc::new(Semaphore::new(running.saturating_sub(1).max(1))),
                running: Arc::new(Semaphore::new(running)),
                computed: AtomicU64::new(0),
                refused: AtomicU64::new(0),
            }),
        }
    }

    /// The PHC string to store for a new password. It may be one of many in an import: it waits as long as necessary,
    /// and logins have priority.
    pub async fn hash(&self, password: &str) -> Result<String, PasswordError> {
        let password = normalize(password);
        check_normalized(&password)?;
        let closed = |_| PasswordError::Internal;
        let bulk = self.shared.bulk.clone().acquire_owned().await.map_err(closed)?;
        let running = self.shared.running.clone().acquire_owned().await.map_err(closed)?;
        self.run(&password, (bulk, running), compute_hash).await?
    }

    /// True if the password of a user of the app matches `hash`. The cost is the same either way.
    pub async fn verify(&self, app: &AppId, password: &str, hash: &str) -> Result<bool, PasswordError> {
        let normalized = normalize(password);
        let matched = self.verify_exact(app, &normalized, hash).await?;
        // Hashes of earlier releases were computed from the text as it was typed.
        if matched || *normalized == password { Ok(matched) } else { self.verify_exact(app, password, hash).await }
    }

    async fn verify_exact(&self, app: &AppId, password: &str, hash: &str) -> Result<bool, PasswordError> {
        let hash = hash.to_owned();
        self.compute(app, password, move |password| foreign::verify(password, &hash)).await
    }

    /// Runs on the blocking pool. The permits move into the work: if the caller gives up, its hash still counts until
    /// it is computed.
    async fn compute<T, F>(&self, app: &AppId, password: &str, work: F) -> Result<T, PasswordError>
    where
        T: Send + 'static,
        F: FnOnce(&[u8]) -> T + Send + 'static,
    {
        let refused = || {
            self.shared.refused.fetch_add(1, Ordering::Relaxed);
            PasswordError::Overloaded
        };
        let admitted = self.shared.admitted.acquire_spare(app).ok_or_else(refused)?;
        let acquired = timeout(self.shared.max_wait, self.shared.running.clone().acquire_owned()).await;
        let running = acquired.map_err(|_| refused())?.map_err(|_| PasswordError::Internal)?;
        self.run(password, (running, admitted), work).await
    }

    async fn run<T, F, P>(&self, password: &str, permits: P, work: F) -> Result<T, PasswordError>
    where
        T: Send + 'static,
        P: Send + 'static,
        F: FnOnce(&[u8]) -> T + Send + 'static,
    {
        let password = Zeroizing::new(password.as_bytes().to_vec());
        let shared = self.shared.clone();
        let task = tokio::task::spawn_blocking(move || {
            let answer = work(&password);
            shared.computed.fetch_add(1, Ordering::Relaxed);
            drop(permits);
            answer
        });
        task.await.map_err(|_| PasswordError::Internal)
    }

    pub fn observable_state(&self) -> PasswordsState {
        PasswordsState {
            computed: self.shared.computed.load(Ordering::Relaxed),
            refused: self.shared.refused.load(Ordering::Relaxed),
            admitted: self.shared.admitted.in_use(),
        }
    }
}

/// Checks whether a password may be set.
pub fn check_new(password: &str) -> Result<(), PasswordError> {
    check_normalized(&normalize(password))
}

/// True if the password is the user's id or mail address, or the part of either before `@`, in any letter case.
pub fn is_personal(password: &str, user: &str, address: Option<&str>) -> bool {
    let folded = |text: &str| Zeroizing::new(normalize(text).trim().to_lowercase());
    let password = folded(password);
    let names = [user].into_iter().chain(address).flat_map(|name| [name, name.split('@').next().unwrap_or(name)]);
    names.map(folded).any(|name| name == password)
}

fn check_normalized(password: &str) -> Result<(), PasswordError> {
    super::core::password_length(password).map_err(|_| PasswordError::Length)?;
    if super::common::is_common(password) { Err(PasswordError::Common) } else { Ok(()) }
}

/// Makes texts equal that look the same but were typed differently: RFC 8265, OpaqueString.
fn normalize(password: &str) -> Zeroizing<String> {
    let space = |c: char| if c.is_whitespace() && !c.is_ascii() { ' ' } else { c };
    let spaced = Zeroizing::new(password.chars().map(space).collect::<String>());
    Zeroizing::new(ComposingNormalizerBorrowed::new_nfc().normalize(&spaced).into_owned())
}

fn argon2id() -> Argon2<'static> {
    let params = Params::new(MEMORY_KIB, PASSES, LANES, None).expect("the parameters are within argon2's bounds");
    Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
}

fn compute_hash(password: &[u8]) -> Result<String, PasswordError> {
    argon2id().hash_password(password).map(|hash| hash.to_string()).map_err(|_| PasswordError::Internal)
}

#[cfg(test)]
mod tests {
    use argon2::password_hash::phc::PasswordHash;

    use super::super::core::DUMMY_HASH;
    use super::*;

    fn app() -> AppId {
        AppId::new("main").unwrap()
    }

    #[tokio::test]
    async fn a_hash_is_salted_argon2id_and_matches_its_password_only() {
        let passwords = Passwords::default();
        let first = passwords.hash("correct horse").await.unwrap();
        let second = passwords.hash("correct horse").await.unwrap();
        assert!(first.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{first}");
        assert_ne!(first, second);
        assert_eq!(passwords.verify(&app(), "correct horse", &first).await, Ok(true));
        assert_eq!(passwords.verify(&app(), "correct horsf", &first).await, Ok(false));
        assert_eq!(passwords.verify(&app(), "correct horse", "no PHC string").await, Ok(false));
        assert_eq!(passwords.hash("short").await, Err(PasswordError::Length));
        assert_eq!(passwords.hash("12345678").await, Err(PasswordError::Common));
    }

    #[tokio::test]
    async fn a_password_is_the_same_whatever_keyboard_wrote_it() {
        let passwords = Passwords::default();
        let hash = passwords.hash("caf\u{e9} au lait").await.unwrap();
        for typed in ["caf\u{e9} au lait", "cafe\u{301} au lait", "cafe\u{301}\u{a0}au\u{3000}lait"] {
            assert_eq!(passwords.verify(&app(), typed, &hash).await, Ok(true), "{typed}");
        }
        assert_eq!(passwords.verify(&app(), "cafe au lait", &hash).await, Ok(false));
        // An earlier release hashed the text as it was typed.
        let old = compute_hash("cafe\u{301} au lait".as_bytes()).unwrap();
        assert_eq!(passwords.verify(&app(), "cafe\u{301} au lait", &old).await, Ok(true));
    }

    #[test]
    fn the_dummy_costs_what_a_real_hash_costs() {
        let real = compute_hash(b"correct horse").unwrap();
        let cost = |hash: &str| {
            let hash = PasswordHash::new(hash).expect("a PHC string");
            (hash.algorithm.to_string(), hash.version, hash.params.to_string(), hash.hash.map(|h| h.len()))
        };
        assert_eq!(cost(DUMMY_HASH), cost(&real));
    }

    #[tokio::test]
    async fn one_too_many_is_refused_and_capacity_comes_back() {
        let passwords = Passwords::new(1, 2, Duration::from_secs(60));
        let (release, blocked) = std::sync::mpsc::sync_channel::<()>(0);
        let (started, running) = tokio::sync::oneshot::channel();
        let pool = passwords.clone();
        let first = tokio::spawn(async move {
            pool.compute(&app(), "long enough", move |_| {
                started.send(()).unwrap();
                blocked.recv().unwrap();
            })
            .await
        });
        running.await.unwrap();
        let pool = passwords.clone();
        let second = tokio::spawn(async move { pool.verify(&app(), "long enough", DUMMY_HASH).await });
        while passwords.observable_state().admitted < 2 {
            tokio::task::yield_now().await;
        }

        assert_eq!(passwords.verify(&app(), "long enough", DUMMY_HASH).await, Err(PasswordError::Overloaded));
        // A caller that gave up keeps its permit until the work is done.
        first.abort();
        assert!(first.await.unwrap_err().is_cancelled());
        assert_eq!(passwords.observable_state().admitted, 2);

        release.send(()).unwrap();
        second.await.unwrap().unwrap();
        assert_eq!(passwords.verify(&app(), "long enough", DUMMY_HASH).await, Ok(false));
        assert_eq!(passwords.observable_state(), PasswordsState { computed: 3, refused: 1, admitted: 0 });
    }

    #[tokio::test]
    async fn many_new_users_leave_a_turn_to_logins() {
        let passwords = Passwords::new(2, 1, Duration::from_secs(60));
        let mut hashed = Box::pin(futures_util::future::join_all((0..8).map(|_| passwords.hash("correct horse"))));
        // All get in line, and then stand still. A login behind them would never have its turn.
        assert!(futures_util::FutureExt::now_or_never(&mut hashed).is_none());
        assert_eq!(passwords.verify(&app(), "correct horse", DUMMY_HASH).await, Ok(false));
        assert!(hashed.await.iter().all(Result::is_ok), "all are computed");
    }

    #[tokio::test]
    async fn a_login_does_not_wait_for_long() {
        let passwords = Passwords::new(1, 1, Duration::from_millis(20));
        let busy = passwords.shared.running.clone().acquire_owned().await.unwrap();
        assert_eq!(passwords.verify(&app(), "long enough", DUMMY_HASH).await, Err(PasswordError::Overloaded));
        assert_eq!(passwords.observable_state(), PasswordsState { computed: 0, refused: 1, admitted: 0 });
        drop(busy);
        assert_eq!(passwords.verify(&app(), "long enough", DUMMY_HASH).await, Ok(false));
    }
}
