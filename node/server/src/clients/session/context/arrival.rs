//! Login on a session: the checks before it, and the steps after it.

use std::cell::Cell;
use std::future::ready;
use std::rc::Rc;
use std::sync::Arc;

use actix::WeakAddr;
use chat::user::AccountKind;
use chat::wire::{Credentials, Device, FactorProof, Limits};
use node_auth::{Authenticator, Login};
use node_base::apps::{self, clients};
use node_base::clock::{now_ms, unix_ms};
use node_base::net::connection::Inbound;
use security::detect::{Flag, Flags, Kind, Signal, SignalFacts};
use security::watch::signals;

use super::super::calls;
use super::super::core::LoginInfo;
use super::super::login::{self, CompletedLogin};
use super::super::reads::SessionReader;
use super::super::work::{TaskFailure, TaskInput};
use super::{LoggedInUser, SessionContext};
use crate::clients::credentials::{self, AttemptRefusal};
use crate::messaging::directory::SessionInfo;
use crate::messaging::files::HolderToken;
use crate::messaging::presence::message::{PresenceInput, UserKey};
use crate::poll_eagerly::poll_eagerly;

impl SessionContext {
    pub(super) fn login(
        self: &Rc<Self>,
        re: u64,
        auth: Credentials,
        device: Device,
        proof: Option<String>,
        stay: bool,
        factor: Option<Box<FactorProof>>,
    ) {
        let context = Rc::downgrade(self);
        let services = self.services.clone();
        actix::spawn(poll_eagerly(async move {
            let auth = match credentials::find_account(&services, auth).await {
                Ok(auth) => auth,
                Err(refused) => {
                    let Some(context) = context.upgrade() else { return };
                    return context
                        .spawn_then(ready(()), move |core, now, ()| core.login_failed(now, re, refused, None));
                }
            };
            let is_known = credentials::is_known(&services, (&auth, &device.id)).await;
            if let Some(context) = context.upgrade() {
                context.try_login(re, auth, device, is_known, (proof.as_deref(), stay), factor);
            }
        }));
    }

    fn try_login(
        self: &Rc<Self>,
        re: u64,
        auth: Credentials,
        device: Device,
        is_known: bool,
        (proof, stay): (Option<&str>, bool),
        factor: Option<Box<FactorProof>>,
    ) {
        let ip = self.connection.client.ip;
        let is_guest = !is_known && Authenticator::guest_token(&auth).is_some();
        if is_guest {
            self.report_connection(true);
        }
        match credentials::check_attempt(&self.services, ip, &auth, is_known, || self.login_challenge.verify(proof)) {
            Ok(()) => {}
            Err(AttemptRefusal::Refused(refused, left_ms)) => {
                return self.spawn_then(ready(()), move |core, now, ()| core.login_failed(now, re, refused, left_ms));
            }
            Err(AttemptRefusal::ProofRequired) => {
                let challenge = self.login_challenge.issue();
                return self.spawn_then(ready(()), move |core, now, ()| core.challenged(now, re, challenge));
            }
        }
        // React Native sends the address that it connects to as its origin.
        if self.connection.client.has_own_origin && clients::client_of(&device).is_some() {
            self.visitor.borrow_mut().page = None;
        }
        self.visitor.borrow_mut().device = Some(device.clone());
        let services = self.services.clone();
        let visitor = self.visitor.borrow().clone();
        let actor = self.actor.get().cloned();
        let wake = Box::new(move || {
            // If the mailbox is full, the next message runs the step.
            let _ = actor.as_ref().and_then(WeakAddr::upgrade).map(|actor| actor.try_send(Inbound::Wake));
        });
        let number = self.slot.number;
        let platform = device.platform.clone();
        let session = self.id;
        let device_id = device.id.clone();
        let since_ms = unix_ms();
        let token = None;
        let client = clients::client_of(&device);
        let info =
            SessionInfo { number, session, device: device_id, platform, ip, since_ms, token, is_known, client, wake };
        if is_guest {
            return self.login_guest(re, auth, visitor, info);
        }
        let claimed = Authenticator::claimed_identity(&auth);
        let only_logs_out = self.core.borrow().only_logs_out;
        let work = poll_eagerly(login::login(services, visitor, auth, info, (stay, only_logs_out), factor));
        let context = Rc::downgrade(self);
        actix::spawn(async move {
            let result = work.await;
            let Some(context) = context.upgrade() else { return };
            match result {
                Ok(entered) => context.logged_in(re, entered, device),
                Err(refusal) if refusal.offer.is_some() => {
                    context.step(|core, now| core.login_needs_factor(now, re, refusal));
                }
                Err(refusal) => {
                    let message = credentials::name_directory(&context.services, claimed.as_ref(), refusal.message);
                    let refused = (refusal.code, message.as_str());
                    let left_ms = context.services.containments.refused_for_ms(refused.0, ip, claimed.as_ref());
                    context.step(|core, now| core.login_failed(now, re, refused, left_ms));
                }
            }
        });
    }

    fn logged_in(self: &Rc<Self>, re: u64, completed: CompletedLogin, device: Device) {
        let CompletedLogin { login, slot, limits, kind, device_flags, stay } = completed;
        let ends_ms = self.services.authenticator.login_ends_ms(&login);
        let Login { identity, token, seen_revoked_ms, .. } = login;
        let flags = if kind.works_for_app() { Flags::default().with(Flag::Exempt) } else { Flags::default() };
        let expires_ms = token.as_ref().map(|token| token.expires_ms);
        let token = Cell::new(token.as_ref().map(HolderToken::of));
        let limits = Limits { dedupe_window_ms: login::id_window_ms(&self.services, &identity), ..limits };
        let push_key = apps::push_key(&self.services.cluster, &identity.app);
        let calls = calls::support(&self.services).ok();
        let login_info = LoginInfo {
            app: identity.app.clone(),
            user: identity.user.clone(),
            expires_ms,
            ends_ms,
            limits,
            push_key,
            calls,
            stay,
        };
        let id = Arc::new(device.id.clone());
        let key = UserKey { app: identity.app.clone(), user: identity.user.clone() };
        let session = self.slot.number;
        let platform: Arc<str> = device.platform.as_str().into();
        self.services.presence.send(PresenceInput::LoggedIn { session, key, platform: device.platform.clone() });
        let place = self.services.detector.place(self.connection.client.ip);
        let services = self.services.clone();
        actix::spawn(login::record_device(
            services,
            identity.clone().into(),
            device,
            place,
            seen_revoked_ms,
            unix_ms(),
        ));
        tracing::debug!(event = "session_began", session = %self.id.simple(), "user logged in");
        let open_sessions = slot.user_connections();
        let opened = signals::of_user(Kind::SessionOpened, &identity, self.connection.client.ip);
        let own_flags = if device_flags.has(Flag::NewDevice) { flags } else { flags.with(Flag::KnownDevice) };
        let device = Some(id.as_str().into());
        let facts = SignalFacts { amount: open_sessions as u64, flags: own_flags, device, ..opened.facts };
        self.services.detector.observe(Signal { facts, ..opened });
        self.report_connection(false);
        self.core.borrow_mut().works_for_app = kind.works_for_app();
        self.core.borrow_mut().is_limited = kind == AccountKind::Limited;
        self.slot.mark_authenticated();
        self.connection.queue.mark_authenticated();
        let since_ms = now_ms();
        *self.user.borrow_mut() = Some(LoggedInUser {
            identity,
            since_ms,
            device: id,
            platform,
            device_flags,
            flags,
            token,
            slot,
            item_pages: Arc::default(),
        });
        self.step(|core, now| core.logged_in(now, re, login_info, unix_ms()));
    }
}

impl TaskInput {
    /// Limits the attempts with credentials that confirm a request, in the same way as those of a login.
    pub(in crate::clients::session) async fn check_attempt(
        &self,
        auth: &Credentials,
        proof: Option<String>,
    ) -> Result<(), TaskFailure> {
        let SessionReader { services, device, .. } = &self.reader;
        let auth = credentials::find_account(services, auth.clone()).await.map_err(|(code, _)| code)?;
        let is_known = credentials::is_known(services, (&auth, device)).await;
        // Or closing the connection at once would get an attempt past the limit.
        let context = self.session.upgrade().ok_or(chat::errors::ErrorCode::NotLoggedIn)?;
        let proven = || context.login_challenge.verify(proof.as_deref());
        let checked = credentials::check_attempt(services, context.connection.client.ip, &auth, is_known, proven);
        checked.map_err(|refusal| match refusal {
            AttemptRefusal::Refused((code, _), _) => code.into(),
            AttemptRefusal::ProofRequired => TaskFailure::Challenged(context.login_challenge.issue()),
        })
    }
}
