//! A step in two halves. The first decides what to store; only the second, after the commit, lets anything out.

mod commands;

use std::collections::{BTreeMap, BTreeSet};

use campanile_views::{ViewEffect, Views};
use serde_json::{Value, json};

use crate::asks::{Asker, Asks};
use crate::calls::DeviceCalls;
use crate::device::{DEVICE_RECORD, DeviceRecord};
use crate::drafts::Drafts;
use crate::error::{ChatError, invalid_input, logged_out};
use crate::files::FileSystem;
use crate::input::{Input, StepInput, with_target, without_nulls};
use crate::link::{Link, LinkNews, Loss};
use crate::options::EngineOptions;
use crate::shell::{NEVER, Shell};
use crate::uploads::Uploads;
use crate::watches::Watches;

/// What a step changes in the store.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct StoreChanges {
    /// Records by their names, for one transaction. `None` deletes one.
    pub writes: Vec<(String, Option<Vec<u8>>)>,
    /// The store is to be deleted. No write follows.
    pub wipe: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Life {
    Active,
    /// The store is gone, and the command `id` waits for the service.
    LoggingOut {
        id: u64,
    },
    Ended,
}

/// One user on one device.
pub struct Engine {
    shell: Shell,
    link: Link,
    asks: Asks,
    uploads: Uploads,
    calls: DeviceCalls,
    drafts: Drafts,
    views: Views,
    watches: Watches,
    life: Life,
    /// Commands without a result yet.
    commands: BTreeSet<u64>,
    /// They follow the step's views, so that an app sees what a command did when it returns.
    results: Vec<Value>,
    /// The last `set_presence`, which a node forgets with the connection.
    appearance: Option<Value>,
    stored_device: Option<DeviceRecord>,
    /// The app hears of a full disk once, until a write succeeds.
    is_store_failing: bool,
    has_written: bool,
    /// The paths of the copies of files on the disk, if they are known.
    copies: Option<BTreeSet<String>>,
}

impl Engine {
    /// `records` are all that the store has, and `seed` is random. Fails if an unsent message cannot be read.
    pub fn new(
        options: EngineOptions,
        mut records: BTreeMap<String, Vec<u8>>,
        seed: [u8; 32],
        now_ms: u64,
        disk: Box<dyn FileSystem>,
    ) -> Result<Self, ChatError> {
        let damaged = |name: &str| ChatError::new("store_damaged", 0, format!("the record {name} cannot be read"));
        let stored_device = records.remove(DEVICE_RECORD).map(|record| serde_json::from_slice(&record));
        let stored_device: Option<DeviceRecord> = stored_device.transpose().map_err(|_| damaged(DEVICE_RECORD))?;
        let (seeds, _) = seed.as_chunks::<16>();
        let random = u128::from_le_bytes(seeds[0]);
        let drafts = Drafts::new(&records);
        let views = Views::new(options.user.as_str(), options.threads, seeds[1], records.into_iter().collect(), now_ms);
        let mut views = views.map_err(|name| damaged(&name))?;
        drafts.load_readers(&mut views);
        let views = if options.store.is_some() { views } else { views.without_copy() };
        let device = stored_device.clone().unwrap_or_else(|| DeviceRecord::new(random));
        Ok(Self {
            shell: Shell::new(now_ms, random as u64, disk),
            calls: DeviceCalls::new(options.user.clone()),
            link: Link::new(options, device, random as u64),
            asks: Asks::new(),
            uploads: Uploads::default(),
            drafts,
            views,
            watches: Watches::default(),
            life: Life::Active,
            commands: BTreeSet::new(),
            results: Vec::new(),
            appearance: None,
            stored_device,
            is_store_failing: false,
            has_written: false,
            copies: None,
        })
    }

    /// Takes a `StepInput`. [`Self::finish`] must follow, unless this fails: then nothing of the input was applied.
    pub fn step(&mut self, json: &str) -> Result<StoreChanges, ChatError> {
        let StepInput { now, inputs } = serde_json::from_str(json).map_err(invalid_input)?;
        let was_active = self.life == Life::Active;
        self.shell.set_clock(now);
        for input in inputs {
            self.take(input);
            self.pass_news();
        }
        // After the inputs, because an answer that has waited in the shell's queue is not late.
        self.tick();
        if self.life != Life::Active {
            return Ok(StoreChanges { writes: Vec::new(), wipe: was_active });
        }
        let mut writes = self.views.writes();
        self.drafts.update_replies(&self.views);
        writes.extend(self.drafts.writes());
        if self.stored_device.as_ref() != Some(&self.link.device) {
            writes.push((DEVICE_RECORD.to_owned(), Some(json!(self.link.device).to_string().into_bytes())));
        }
        self.has_written = !writes.is_empty();
        Ok(StoreChanges { writes, wipe: false })
    }

    /// Takes the outcome of the commit, and returns the `StepOutput`.
    pub fn finish(&mut self, stored: Result<(), ChatError>) -> String {
        self.on_stored(stored);
        self.drop_copies();
        if !self.link.is_online() && !self.link.is_starting() {
            self.views.release_changes();
        }
        for effect in self.views.effects() {
            self.carry_out(effect);
        }
        if self.link.is_online() {
            self.uploads.proceed(&self.link.url().http_base, &mut self.asks, &mut self.shell);
            while let Some(text) = self.asks.next_text(&mut self.shell) {
                self.link.transmit(&text, &mut self.shell);
            }
        }
        self.watches.report(&mut self.views, &self.link.state, &self.calls, &mut self.shell);
        self.shell.effects.append(&mut self.results);
        let mut output = without_nulls(json!({"wakeAt": self.wake_at()}));
        output["effects"] = Value::Array(std::mem::take(&mut self.shell.effects));
        output.to_string()
    }

    fn on_stored(&mut self, stored: Result<(), ChatError>) {
        for (id, result) in self.drafts.on_stored(&stored) {
            self.settle(id, result);
        }
        match stored {
            Ok(()) if self.has_written => {
                self.is_store_failing = false;
                self.stored_device = Some(self.link.device.clone());
            }
            Ok(()) => {}
            Err(error) => {
                if !std::mem::replace(&mut self.is_store_failing, true) {
                    self.emit("store_failed", json!({"error": error}));
                }
                self.views.write_failed(error);
            }
        }
    }

    /// Deletes the copies of files that no draft and no message in the outbox needs.
    fn drop_copies(&mut self) {
        // After a logout, the folder may be the next client's.
        if self.life != Life::Active {
            return;
        }
        let parts = self.views.upload_sources().flat_map(|source| [&source["file"], &source["thumbnail"]]);
        let parts = parts.chain(self.drafts.copies());
        let needed: BTreeSet<String> = parts.filter_map(|part| Some(part["path"].as_str()?.to_owned())).collect();
        if self.copies.as_ref() != Some(&needed) {
            self.shell.disk.retain_copies(self.copies.insert(needed));
        }
    }

    fn take(&mut self, input: Input) {
        let Self { link, shell, .. } = self;
        match input {
            Input::Command { id, command } => {
                self.commands.insert(id);
                if let Err(error) = with_target(command, &link.options.user).and_then(|command| self.run(id, command)) {
                    self.settle(id, Err(error));
                }
            }
            Input::Watch { id, view, differences } => {
                let gets_differences = differences == Some(true);
                let view = with_target(view, &link.options.user);
                if let Err(error) =
                    view.and_then(|view| self.watches.add(id, view, gets_differences, &mut self.views, shell))
                {
                    self.results.push(json!({"type": "result", "id": id, "error": error}));
                }
            }
            Input::Unwatch { id } => self.watches.remove(id, &mut self.views, shell),
            Input::SocketOpened { socket } | Input::SocketText { socket, .. } | Input::SocketClosed { socket, .. }
                if link.socket != Some(socket) => {}
            Input::SocketOpened { .. } => link.on_opened(shell),
            Input::SocketText { text, .. } => link.on_text(&text, shell),
            Input::SocketClosed { code, reason, .. } => link.on_closed(code, reason, shell),
            Input::Token { token } => link.on_token(&token, shell),
            Input::TokenFailed { message, is_final } => link.on_token_failed(&message, is_final == Some(true), shell),
            Input::Device { features } => link.on_device(features, shell),
            Input::HttpDone { id, status, headers } => {
                self.uploads.on_http(id, status, &headers.unwrap_or_default(), shell)
            }
        }
    }

    fn tick(&mut self) {
        self.link.tick(&self.asks, &mut self.shell);
        if self.link.is_online() && self.asks.stalled_ms() <= self.shell.now_ms {
            self.link.lost("the service does not answer a request", 0, &mut self.shell);
        }
        self.asks.tick(&self.shell);
        self.pass_news();
        self.views.tick(self.shell.wall_ms);
    }

    fn wake_at(&self) -> Option<u64> {
        let is_online = self.link.is_online();
        let uploads_ms = if is_online { self.uploads.wake_ms() } else { NEVER };
        let first_ms = self
            .link
            .wake_ms(&self.asks)
            .min(self.asks.wake_ms(is_online))
            .min(uploads_ms)
            .min(self.calls.wake_ms(is_online));
        (first_ms != NEVER).then(|| self.shell.wall_at(first_ms)).into_iter().chain(self.views.wake_at_ms()).min()
    }

    /// Passes on what the parts have to tell each other, until none has more.
    fn pass_news(&mut self) {
        loop {
            if let Some(news) = self.link.news.pop_front() {
                self.on_link(news);
            } else if let Some((ask, answer)) = self.asks.answers.pop_front() {
                self.on_answer(ask, answer);
            } else if let Some((message, news)) = self.uploads.news.pop_front() {
                self.views.upload_moved(&message, news, self.shell.wall_ms);
            } else {
                return self.calls.proceed(self.link.is_online(), &mut self.asks, &mut self.shell);
            }
        }
    }

    fn on_link(&mut self, news: LinkNews) {
        let wall_ms = self.shell.wall_ms;
        match news {
            LinkNews::LoggedIn { epoch } => {
                // After a restore from a backup, a seq may be that of another message.
                if self.views.epoch().is_some_and(|old| old != epoch) {
                    for id in self.asks.cancel_with_seqs() {
                        self.settle(id, Err(ChatError::restored()));
                    }
                }
                self.asks.up(&self.link.hello);
                self.link.resume(self.views.positions(epoch, wall_ms), &mut self.shell);
            }
            LinkNews::Up { .. } | LinkNews::Pushed(_) if self.life != Life::Active => {}
            LinkNews::Up { resumed } => {
                self.views.up(&self.link.hello, &resumed, wall_ms);
                self.calls.up(&self.link.hello);
                self.uploads.up(&mut self.shell);
                // The user may have changed the consent on another device.
                for frame in [json!({"type": "get_consent"})].into_iter().chain(self.appearance.clone()) {
                    self.asks.push(Asker::Connection, frame, &self.shell);
                }
            }
            LinkNews::Pushed(frame) => {
                self.calls.on_frame(&frame, self.shell.now_ms, self.link.service_ms(&self.shell));
                self.views.frame(&frame, wall_ms);
            }
            LinkNews::Answer { re, frame } => self.asks.on_answer(re, frame, &mut self.shell),
            LinkNews::Barred => self.views.clear_copy(wall_ms),
            LinkNews::Down => {
                self.asks.down();
                self.calls.down();
                self.views.down(wall_ms);
            }
            LinkNews::Ended(error, loss) => match (self.life, loss) {
                (Life::LoggingOut { .. }, _) => self.finish_logout(loss == Loss::Everything),
                (Life::Active, Loss::Everything) => {
                    self.forget(&error);
                    self.end();
                }
                (Life::Active, Loss::Messages) => {
                    self.calls.leave();
                    self.views.clear_copy(wall_ms);
                }
                (Life::Active, Loss::Nothing) | (Life::Ended, _) => {}
            },
        }
    }

    fn carry_out(&mut self, effect: ViewEffect) {
        match effect {
            // The connection was lost later in this step, and the views have forgotten the request.
            ViewEffect::Ask { repeat: false, .. } if !self.link.is_online() => {}
            ViewEffect::Ask { ticket, frame, repeat } => {
                self.asks.push(Asker::Views { ticket, repeat }, frame, &self.shell)
            }
            ViewEffect::Settle { call, result } => self.settle(call, result),
            ViewEffect::Emit { name: "message", value } => self.emit("message", json!({"message": value})),
            ViewEffect::Emit { name, value } => self.emit(name, value),
            ViewEffect::Upload { id, upload, .. } => self.uploads.start(id, upload),
            ViewEffect::StopUpload { id, upload } => {
                self.uploads.stop(&id, &upload, &self.link.url().http_base, &mut self.shell)
            }
            _ => {}
        }
    }

    fn emit(&mut self, kind: &str, mut event: Value) {
        event["type"] = json!(kind);
        self.shell.effects.push(json!({"type": "event", "event": event}));
    }

    fn settle(&mut self, id: u64, result: Result<Value, ChatError>) {
        if self.commands.remove(&id) {
            self.results.push(match result {
                Ok(value) => without_nulls(json!({"type": "result", "id": id, "value": value})),
                Err(error) => json!({"type": "result", "id": id, "error": error}),
            });
        }
    }

    /// The store goes at once, so that nothing is left if the app is killed while it waits for the service.
    fn begin_logout(&mut self, id: u64) {
        self.commands.remove(&id);
        self.forget(&logged_out());
        self.commands.insert(id);
        self.life = Life::LoggingOut { id };
        // After `logged_in_elsewhere`, a new login would end the session of the other device.
        if self.link.state.get("error").is_some() {
            return self.finish_logout(false);
        }
        // Only the service can end this device's notifications, so a connection is worth an attempt.
        self.asks.push(Asker::Logout, json!({"type": "logout"}), &self.shell);
        // The app may be ended before the attempt is, and a line that seems open may be dead.
        self.link.note_logout(false, &self.shell);
        if !self.link.is_online() {
            self.link.connect(None, &mut self.shell);
        }
    }

    fn finish_logout(&mut self, is_confirmed: bool) {
        let Life::LoggingOut { id } = self.life else { return };
        let is_confirmed = self.link.note_logout(is_confirmed, &self.shell);
        self.link.end(logged_out(), Loss::Everything, &mut self.shell);
        self.settle(id, Ok(json!(is_confirmed)));
        self.end();
    }

    /// Drops all that the user has read and written.
    fn forget(&mut self, error: &ChatError) {
        for id in self.commands.clone() {
            self.settle(id, Err(error.clone()));
        }
        self.asks = Asks::new();
        self.asks.up(&self.link.hello);
        // A call is ended before the logout, after which the service would refuse that.
        self.calls.leave();
        self.calls.proceed(false, &mut self.asks, &mut self.shell);
        self.uploads.stop_all(&mut self.shell);
        let views = Views::new(self.link.options.user.as_str(), false, [0; 16], Vec::new(), self.shell.wall_ms);
        self.views = views.expect("only a record can be unreadable");
        self.drafts = Drafts::default();
        self.watches.reset();
    }

    fn end(&mut self) {
        self.life = Life::Ended;
        self.asks = Asks::new();
        self.link.device.secret = None;
        self.link.device.token = None;
        self.results.push(json!({"type": "destroy_key"}));
    }
}
