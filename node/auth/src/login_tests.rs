//! Logins from credentials to verdict, over accounts in memory.

use std::collections::BTreeMap;
use std::time::Duration;

use accounts::AccountsFuture;
use chat::app::AppSettings;
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, UserId};
use chat::state::record::{App, TokenKey};
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use parking_lot::Mutex;
use serde_json::json;

use super::*;

#[derive(Default)]
struct MemoryAccounts {
    accounts: Mutex<BTreeMap<UserId, LoginAccount>>,
    key_pem: Option<String>,
    error: Option<AccountsError>,
}

impl MemoryAccounts {
    fn answer<T: Send + 'static>(&self, value: T) -> AccountsFuture<'static, T> {
        let answer = self.error.map_or(Ok(value), Err);
        Box::pin(std::future::ready(answer))
    }
}

impl Accounts for MemoryAccounts {
    fn account<'a>(
        &'a self,
        _app: &'a AppId,
        user: &'a UserId,
        _device: &'a DeviceId,
    ) -> AccountsFuture<'a, Option<LoginAccount>> {
        self.answer(self.accounts.lock().get(user).cloned())
    }

    fn other_spelling<'a>(&'a self, _app: &'a AppId, user: &'a UserId) -> AccountsFuture<'a, Option<UserId>> {
        let accounts = self.accounts.lock();
        let other = accounts.keys().find(|known| known.as_str().eq_ignore_ascii_case(user.as_str())).cloned();
        self.answer(other.filter(|_| !accounts.contains_key(user)))
    }

    fn provision<'a>(&'a self, _app: &'a AppId, user: &'a UserId) -> AccountsFuture<'a, ()> {
        self.accounts.lock().insert(user.clone(), LoginAccount::default());
        self.answer(())
    }

    fn app<'a>(&'a self, app: &'a AppId) -> AccountsFuture<'a, Option<App>> {
        let key = |pem| TokenKey { id: KeyId::new("config").unwrap(), pem, added_ms: 1 };
        let token_keys = self.key_pem.clone().map(key).into_iter().collect();
        let settings = AppSettings::default();
        let record =
            App { name: "Main".to_owned(), created_ms: 1, token_keys, settings, frozen: false, clients: Vec::new() };
        self.answer(Some(record).filter(|_| app.as_str() == "main"))
    }
}

fn device() -> DeviceId {
    DeviceId::new("tab-1").unwrap()
}

fn user(name: &str) -> UserId {
    UserId::new(name).unwrap()
}

fn password(user_name: &str, password: &str) -> Credentials {
    Credentials::Password { app: AppId::new("main").unwrap(), user: user(user_name), password: password.to_owned() }
}

fn service(memory: MemoryAccounts) -> (Authenticator, Arc<MemoryAccounts>) {
    let memory = Arc::new(memory);
    (Authenticator::new(memory.clone(), Passwords::default()), memory)
}

async fn service_with_alice() -> (Authenticator, Arc<MemoryAccounts>) {
    let (service, memory) = service(MemoryAccounts::default());
    let hash = service.hash_password("correct horse").await.unwrap();
    memory.accounts.lock().insert(user("alice"), LoginAccount { password: Some(hash), ..LoginAccount::default() });
    memory.accounts.lock().insert(user("vouched"), LoginAccount::default());
    (service, memory)
}

#[tokio::test]
async fn a_password_logs_in_and_every_failure_looks_alike() {
    let (service, _) = service_with_alice().await;
    let identity =
        service.login(&password("alice", "correct horse"), &device(), LoginPurpose::NewSession).await.unwrap().identity;
    assert_eq!(identity.user, user("alice"));

    let before = service.observable_state().computed;
    let attempts = [
        ("alice", "wrong horse", Refusal::WrongPassword),
        ("nobody", "correct horse", Refusal::UnknownUser),
        ("vouched", "correct horse", Refusal::NoPassword),
    ];
    for (done, (name, guess, why)) in attempts.into_iter().enumerate() {
        let error = service.login(&password(name, guess), &device(), LoginPurpose::NewSession).await.unwrap_err();
        assert_eq!((error, error.code()), (AuthError::Refused(why), ErrorCode::BadCredentials));
        // Every attempt computes one hash.
        assert_eq!(service.observable_state().computed, before + done as u64 + 1, "{name}");
    }
    let long = "x".repeat(limits::PASSWORD_BYTES_MAX + 1);
    let error = service.login(&password("alice", &long), &device(), LoginPurpose::NewSession).await.unwrap_err();
    assert_eq!(error.code(), ErrorCode::BadCredentials);
}

#[tokio::test]
async fn capitals_do_not_make_another_person() {
    let (service, _) = service_with_alice().await;
    let found = service.find_account(password("ALICE", "correct horse")).await;
    assert_eq!(found, password("alice", "correct horse"), "guesses with other capitals count together");
    assert_eq!(service.find_account(password("Zoe", "x")).await, password("Zoe", "x"));
}

#[tokio::test]
async fn a_token_makes_the_account_and_others_do_not() {
    let pair = rcgen::KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap();
    let signing = EncodingKey::from_ed_pem(pair.serialize_pem().as_bytes()).unwrap();
    let token = |app: &str, expires_s: u64| {
        let claims = json!({ "sub": "bob", "aud": app, "exp": expires_s });
        Credentials::Token(jsonwebtoken::encode(&Header::new(Algorithm::EdDSA), &claims, &signing).unwrap())
    };
    let (service, memory) =
        service(MemoryAccounts { key_pem: Some(pair.public_key_pem()), ..MemoryAccounts::default() });

    let error = service.login(&token("main", now_s() - 3_600), &device(), LoginPurpose::NewSession).await.unwrap_err();
    assert_eq!(error.code(), ErrorCode::TokenExpired);
    let error = service.login(&token("other", now_s() + 60), &device(), LoginPurpose::NewSession).await.unwrap_err();
    assert_eq!(error, AuthError::Refused(Refusal::Token(TokenFault::UnknownApp)));
    assert!(memory.accounts.lock().is_empty());

    for _ in 0..2 {
        let login = service.login(&token("main", now_s() + 60), &device(), LoginPurpose::NewSession).await.unwrap();
        assert_eq!(login.identity.user, user("bob"));
        assert!(memory.accounts.lock().contains_key(&user("bob")));
    }
    let bob = Identity { app: AppId::new("main").unwrap(), user: user("bob") };
    let newer = token("main", now_s() + 600);
    let renewed = service.login(&newer, &device(), LoginPurpose::Renew(&bob)).await.unwrap();
    assert!(renewed.token.unwrap().expires_ms > (now_s() + 600) * 1_000);
    let other = Identity { user: user("eve"), ..bob.clone() };
    let error = service.login(&newer, &device(), LoginPurpose::Renew(&other)).await.unwrap_err();
    assert_eq!(error.code(), ErrorCode::BadCredentials);
    // This token has no time of issue, so it may be old.
    let error = service.login(&newer, &device(), LoginPurpose::Confirm(&bob)).await.unwrap_err();
    assert_eq!(error, AuthError::TokenExpired);
    memory.accounts.lock().insert(user("bob"), LoginAccount { revoked_ms: now_s() * 1_000, ..LoginAccount::default() });
    assert_eq!(service.login(&newer, &device(), LoginPurpose::Renew(&bob)).await, Err(AuthError::Revoked));
    assert_eq!(
        service.login(&token("main", now_s() + 600), &device(), LoginPurpose::NewSession).await.unwrap_err().code(),
        ErrorCode::LoginRevoked
    );
    let named = Authenticator::claimed_identity(&token("other", 0)).unwrap();
    assert_eq!((named.app.as_str(), named.user.as_str()), ("other", "bob"));
}

#[tokio::test]
async fn only_who_wants_to_stay_is_taken_with_an_account_that_is_to_be_erased() {
    let (service, memory) = service_with_alice().await;
    memory.accounts.lock().get_mut(&user("alice")).unwrap().status = AccountStatus::Erasing;
    let right = password("alice", "correct horse");
    assert_eq!(service.login(&right, &device(), LoginPurpose::NewSession).await, Err(AuthError::Erasing));
    assert!(service.login(&right, &device(), LoginPurpose::KeepAccount).await.is_ok());
    assert!(service.login(&password("alice", "wrong horse"), &device(), LoginPurpose::KeepAccount).await.is_err());
}

#[tokio::test]
async fn a_full_queue_and_a_silent_shard_are_said() {
    let (service, _) = service(MemoryAccounts { error: Some(AccountsError::Unavailable), ..MemoryAccounts::default() });
    let error =
        service.login(&password("alice", "correct horse"), &device(), LoginPurpose::NewSession).await.unwrap_err();
    assert_eq!(error.code(), ErrorCode::Unavailable);

    let service = Authenticator::new(Arc::new(MemoryAccounts::default()), Passwords::new(0, 0, Duration::ZERO));
    let error =
        service.login(&password("alice", "correct horse"), &device(), LoginPurpose::NewSession).await.unwrap_err();
    assert_eq!(error.code(), ErrorCode::Overloaded);
}

#[test]
fn secrets_are_not_shown() {
    let account = LoginAccount { password: Some("$argon2id$secret".to_owned()), ..LoginAccount::default() };
    let shown =
        format!("{account:?} {:?} {:?}", password("alice", "correct horse"), Credentials::Token("t.o.k".into()));
    assert!(!shown.contains("secret") && !shown.contains("horse") && !shown.contains("t.o.k"), "{shown}");
}
