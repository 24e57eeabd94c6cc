//! The app's commands, and the answers to requests. Most commands are those of the views.

use serde_json::{Value, json};

use super::{Engine, Life};
use crate::asks::{Ask, Asker, Reply};
use crate::error::{ChatError, invalid_input, logged_out};
use crate::input::{field, text, without_nulls};
use crate::link::Loss;
use crate::uploads::body_and_upload;

/// The connection would no longer be in the state that the engine assumes.
const OWN_REQUESTS: [&str; 4] = ["login", "resume", "refresh", "logout"];

impl Engine {
    pub(super) fn run(&mut self, id: u64, mut command: Value) -> Result<(), ChatError> {
        match field::<String>(&command, "type")?.as_str() {
            // Shells pass this before they close, also after a logout.
            "disconnect" => self.disconnect(id),
            _ if self.life != Life::Active => return Err(logged_out()),
            "connect" => {
                self.link.connect(field(&command, "login")?, &mut self.shell);
                self.settle(id, Ok(Value::Null));
            }
            "logout" => self.begin_logout(id),
            "request" => self.ask(id, Reply::Frame, checked_request(command["frame"].take())?),
            "call_servers" => self.calls.servers_request().map(|frame| self.ask(id, Reply::CallServers, frame))?,
            "answer_call" | "hang_up" if self.calls.may_miss(&command, self.link.is_starting()) => {
                self.ask(id, Reply::Call(command), json!({"type": "calls"}));
            }
            "start_call" | "answer_call" | "hang_up" | "send_call_signal" => {
                self.control_call(&command)?;
                self.settle(id, Ok(Value::Null));
            }
            "file_url" => {
                self.ask(id, Reply::FileUrl { download: command["download"] == true }, self.download(&command)?)
            }
            "edit" if command["body"]["kind"] == "text" => self.edit_text(id, command)?,
            "send_file" => self.send_file(id, command)?,
            "set_draft" => {
                // The command may yet fail, and leave its copies behind.
                self.copies = None;
                self.drafts.set(id, &command, &mut self.views, &*self.shell.disk)?;
            }
            "load_draft" => {
                let draft = self.drafts.load(&field::<String>(&command, "conversation")?, self.views.epoch());
                self.settle(id, Ok(draft));
            }
            _ => self.pass_to_views(id, command),
        }
        Ok(())
    }

    fn control_call(&mut self, command: &Value) -> Result<(), ChatError> {
        let Self { calls, views, shell, .. } = self;
        match text(command, "type") {
            "start_call" => {
                calls.start(field(command, "user")?, command["video"] == true, views.make_id(), shell.now_ms)?
            }
            "answer_call" => calls.answer_named(command, views.make_id())?,
            "hang_up" => calls.hang_up_named(command),
            _ => calls.signal(Value::Object(field(command, "signal")?))?,
        }
        Ok(())
    }

    fn pass_to_views(&mut self, id: u64, mut command: Value) {
        if text(&command, "type") == "send"
            && let Err(error) = self.drafts.keep_readers(&mut command, &self.views)
        {
            return self.settle(id, Err(error));
        }
        let is_about_range =
            matches!(text(&command, "type"), "send" | "mark_read") || text(&command, "type").starts_with("load_");
        if is_about_range && !self.watches.aim(&mut command, &mut self.views, &self.shell) {
            return self.settle(id, Ok(Value::Null));
        }
        match serde_json::from_value(command) {
            Ok(command) => self.views.command(id, command, self.shell.wall_ms),
            Err(why) => self.settle(id, Err(invalid_input(why))),
        }
    }

    fn send_file(&mut self, id: u64, mut command: Value) -> Result<(), ChatError> {
        // The command may yet fail, and leave its copy behind.
        self.copies = None;
        let (body, upload) = body_and_upload(&command["file"], &self.views.make_id(), &*self.shell.disk)?;
        command["type"] = json!("send");
        command["body"] = body;
        command["upload"] = upload;
        self.pass_to_views(id, command);
        Ok(())
    }

    /// For a message with a file, the text is the new caption.
    fn edit_text(&mut self, id: u64, mut edit: Value) -> Result<(), ChatError> {
        let mut body = self.views.message(text(&edit, "conversation"), field(&edit, "seq")?)["body"].take();
        if body["file"].is_string() {
            body["text"] = json!(edit["body"]["text"].as_str().filter(|caption| !caption.trim().is_empty()));
            edit["body"] = without_nulls(body);
        }
        self.address_part(id, edit, "file");
        Ok(())
    }

    /// Events name files by their ids, but a new body must name them by addresses.
    fn address_part(&mut self, id: u64, edit: Value, part: &'static str) {
        let Some(file) = edit["body"][part].as_str() else { return self.pass_to_views(id, edit) };
        let frame = json!({"type": "download", "conversation": edit["conversation"], "seq": edit["seq"], "file": file});
        self.ask(id, Reply::Caption { edit, part }, frame);
    }

    fn disconnect(&mut self, id: u64) {
        self.settle(id, Ok(Value::Null));
        self.finish_logout(false);
        // This stores the newest views. The end of a connection does so by itself.
        if !self.link.is_online() {
            self.views.down(self.shell.wall_ms);
        }
        self.link.disconnect(&mut self.shell);
    }

    fn ask(&mut self, id: u64, reply: Reply, frame: Value) {
        self.asks.push(Asker::Command { id, reply }, frame, &self.shell);
    }

    /// The request for the address of a message's file.
    fn download(&self, command: &Value) -> Result<Value, ChatError> {
        let conversation: String = field(command, "conversation")?;
        let seq: u64 = field(command, "seq")?;
        let body = &self.views.message(&conversation, seq)["body"];
        let thumbnail = body["thumbnail"].as_str().filter(|_| command["thumbnail"] == true);
        let missing = || ChatError::new("file_not_found", 0, "The message is not loaded, or has no file.");
        let file = thumbnail.or(body["file"].as_str()).ok_or_else(missing)?;
        Ok(json!({"type": "download", "conversation": conversation, "seq": seq, "file": file}))
    }

    pub(super) fn on_answer(&mut self, ask: Ask, answer: Value) {
        let is_error = answer["type"] == "error";
        self.calls.on_frame(&answer, self.shell.now_ms, self.link.service_ms(&self.shell));
        match ask.asker {
            Asker::Views { ticket, .. } => self.views.answered(ticket, &answer, self.shell.wall_ms),
            Asker::Upload { id } => self.uploads.on_address(id, &answer, &mut self.shell),
            Asker::Logout => self.finish_logout(!is_error),
            Asker::Connection | Asker::Seat => self.calls.on_answer(&ask.frame, &answer, self.shell.now_ms),
            Asker::HangUp => {}
            Asker::Command { id, .. } if is_error => self.settle(id, Err(ChatError::of(&answer))),
            Asker::Command { id, reply: Reply::Caption { mut edit, part } } => {
                edit["body"][part] = answer["url"].clone();
                if part == "file" { self.address_part(id, edit, "thumbnail") } else { self.pass_to_views(id, edit) }
            }
            Asker::Command { id, reply: Reply::Frame } => {
                self.views.note_restricted(&answer);
                self.settle(id, Ok(answer.clone()));
            }
            Asker::Command { id, reply: Reply::CallServers } => self.settle(id, Ok(answer["servers"].clone())),
            Asker::Command { id, reply: Reply::Call(command) } => {
                self.calls.on_answer(&ask.frame, &answer, self.shell.now_ms);
                let result = self.control_call(&command);
                self.settle(id, result.map(|()| Value::Null));
            }
            Asker::Command { id, reply: Reply::FileUrl { download } } => {
                let query = if download { "?download" } else { "" };
                self.settle(id, Ok(json!(format!("{}{}{query}", self.link.url().http_base, text(&answer, "url")))));
            }
        }
        if !is_error {
            self.learn(ask.frame, &answer);
        }
    }

    /// Some requests of the app change what the engine itself must do.
    fn learn(&mut self, request: Value, answer: &Value) {
        match text(answer, "type") {
            "consent" => self.link.device.groups = field(answer, "collected").unwrap_or_default(),
            // The close code that follows does not say that the account is being erased.
            "right" if answer["certificate"].is_string() => {
                let error = ChatError::new("account_erasing", 1532, "The account is being erased.");
                self.link.end(error, Loss::Everything, &mut self.shell);
            }
            _ if request["type"] == "set_presence" => self.appearance = Some(request),
            _ => {}
        }
    }
}

fn checked_request(mut frame: Value) -> Result<Value, ChatError> {
    let kind: String = field(&frame, "type")?;
    if OWN_REQUESTS.contains(&kind.as_str()) {
        return Err(invalid_input(format!("the client sends {kind} itself")));
    }
    frame["id"] = Value::Null;
    Ok(without_nulls(frame))
}
