//! `campanile hooks listen`: prints the events of an app, and forwards them to a program on this machine as a webhook
//! would.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use chat::app::SYSTEM;
use node_base::net::outbound::signing::{SigningKey, make_secret, signed_headers};
use node_control::event_types::{check_pattern, pattern_matches};
use reqwest::{Certificate, Client, StatusCode, Url};
use serde::Deserialize;
use serde_json::Value;
use tokio::time::sleep;
use zeroize::Zeroizing;

use super::args::ListenArgs;
use crate::dev::{self, DevConnection};
use crate::shared::files::{read_file, read_secret};
use crate::shared::output::{eprint, print, print_json_line};
use crate::{Code, CommandFailure, Exit};

/// The node answers a request within this time, even if there are no events.
const LONG_POLL: Duration = Duration::from_secs(30);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(45);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// `GET /v1/events`.
#[derive(Deserialize)]
struct Events {
    events: Vec<Value>,
    cursor: String,
    #[serde(default)]
    missed: bool,
}

/// The program on this machine that gets the events.
struct Forward {
    url: Url,
    key: SigningKey,
    client: Client,
}

/// The server API that the events come from.
struct EventSource {
    server: Url,
    key: Zeroizing<String>,
    client: Client,
}

/// Keeps the path below which a proxy offers the service.
fn events_url(server: &str) -> Result<Url, String> {
    let server = Url::parse(server).map_err(|error| format!("--server: {error}"))?;
    let path = format!("{}/", server.path().trim_end_matches('/'));
    let prefix = path.rsplit_once("/v1/").map_or(path.trim_end_matches('/'), |(prefix, _)| prefix);
    let mut events = server.join("/").map_err(|error| format!("--server: {error}"))?;
    events.set_path(&format!("{prefix}/v1/events"));
    Ok(events)
}

fn is_on_this_machine(server: &Url) -> bool {
    let host = server.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

impl EventSource {
    fn open(args: &ListenArgs) -> Result<Self, CommandFailure> {
        let failed = |message: String| CommandFailure::new(Code::Argument, Exit::Usage, message);
        let named = args.server.as_deref().map(events_url).transpose().map_err(failed)?;
        let is_local = named.as_ref().is_none_or(is_on_this_machine);
        if !is_local && args.api_key_file.is_none() {
            return Err(failed("a server on another machine needs --api-key-file".to_owned()));
        }
        let DevConnection { url, api_key: key, ca } = match &args.api_key_file {
            Some(file) => DevConnection { url: dev::DEFAULT_URL.to_owned(), api_key: read_secret(file)?, ca: None },
            None => dev::connection(args.dir.as_deref())?,
        };
        let server = events_url(args.server.as_ref().unwrap_or(&url)).map_err(failed)?;
        let mut client = Client::builder().user_agent(node_base::net::outbound::PROGRAM).timeout(REQUEST_TIMEOUT);
        if is_local {
            client = client.no_proxy();
        }
        if let Some(file) = args.ca.as_ref().or(ca.as_ref()) {
            let authorities = Certificate::from_pem_bundle(&read_file(file)?);
            let authorities = authorities.map_err(|error| failed(format!("{}: {error}", file.display())))?;
            client = client.tls_certs_only(authorities);
        }
        let client = client.build().map_err(|error| failed(error.to_string()))?;
        Ok(Self { server, key, client })
    }
}

/// Runs until the process is ended.
pub(super) async fn run(args: ListenArgs) -> Result<(), CommandFailure> {
    let mut source = EventSource::open(&args)?;
    let forward =
        args.forward.as_deref().map(|url| Forward::new(url, args.secret.as_deref(), args.json)).transpose()?;
    let patterns: Vec<String> = args.events.iter().map(|name| name.trim().to_ascii_lowercase()).collect();
    for why in patterns.iter().filter_map(|name| check_pattern(name).err()) {
        eprint(format_args!("warning: --event: {why}"));
    }
    let is_selected = |kind: &str| patterns.is_empty() || patterns.iter().any(|name| pattern_matches(name, kind));
    let mut cursor: Option<String> = None;
    let mut last_failure = None;
    loop {
        let page = match source.poll(cursor.as_deref()).await {
            Ok(page) => page,
            Err(PollFailure::Refused(failure)) => return Err(failure),
            Err(PollFailure::Temporary(why)) => {
                if last_failure.as_ref() != Some(&why) {
                    eprint(format_args!("{why}; retrying"));
                }
                last_failure = Some(why);
                sleep(RETRY_PAUSE).await;
                // `campanile dev` may have started again with another port.
                source = EventSource::open(&args).unwrap_or(source);
                continue;
            }
        };
        if cursor.is_none() || last_failure.take().is_some() {
            eprint(format_args!("listening to {}; press Ctrl-C to stop", source.server.authority()));
        }
        if page.missed {
            eprint("some events are no longer available");
        }
        for event in page.events.iter().filter(|event| is_selected(event["type"].as_str().unwrap_or_default())) {
            let answer = match &forward {
                Some(_) if is_own_message(event) && !args.own_messages => {
                    " (not forwarded: from your backend)".to_owned()
                }
                Some(forward) => forward.call(event).await,
                None => String::new(),
            };
            if args.json { print_json_line(event) } else { print(line(event, &answer)) }
        }
        cursor = Some(page.cursor);
    }
}

enum PollFailure {
    Refused(CommandFailure),
    Temporary(String),
}

impl EventSource {
    async fn poll(&self, after: Option<&str>) -> Result<Events, PollFailure> {
        let mut url = self.server.clone();
        // The first request returns a cursor at once. Later ones continue from it, so no event is missed.
        let wait = if after.is_some() { LONG_POLL.as_secs() } else { 0 };
        url.query_pairs_mut().append_pair("wait", &wait.to_string());
        if let Some(after) = after {
            url.query_pairs_mut().append_pair("after", after);
        }
        let temporary = |error: reqwest::Error| {
            PollFailure::Temporary(format!("no answer from {}: {}", self.server.authority(), cause(&error)))
        };
        let answer = self.client.get(url).bearer_auth(self.key.trim()).send().await.map_err(temporary)?;
        let status = answer.status();
        let body = answer.bytes().await.map_err(temporary)?;
        if status.is_success() {
            return serde_json::from_slice(&body).map_err(|error| PollFailure::Temporary(error.to_string()));
        }
        let problem: Value = serde_json::from_slice(&body).unwrap_or_default();
        let why = problem["message"].as_str().map_or_else(|| status.to_string(), str::to_owned);
        if status.is_client_error() && status != StatusCode::TOO_MANY_REQUESTS {
            return Err(PollFailure::Refused(CommandFailure::new(Code::Webhook, Exit::Refused, why)));
        }
        Err(PollFailure::Temporary(why))
    }
}

/// The last cause, such as "Connection refused". The error itself only says that the request failed.
fn cause(error: &reqwest::Error) -> String {
    let mut cause: &dyn std::error::Error = error;
    while let Some(deeper) = cause.source() {
        cause = deeper;
    }
    if error.is_timeout() { "timeout".to_owned() } else { cause.to_string() }
}

impl Forward {
    fn new(url: &str, secret: Option<&str>, quiet: bool) -> Result<Self, CommandFailure> {
        let failed = |message: &str| CommandFailure::new(Code::Argument, Exit::Usage, message);
        let url = Url::parse(url).map_err(|error| failed(&format!("--forward: {error}")))?;
        let secret = match secret {
            Some(secret) => Zeroizing::new(secret.trim().to_owned()),
            None => {
                let made = make_secret().ok_or_else(|| failed("cannot get random bytes from the system"))?;
                let text = format!("secret that signs the calls: {}", *made);
                if quiet {
                    eprint(text)
                } else {
                    print(text)
                }
                made
            }
        };
        let key = SigningKey::read(&secret)
            .map_err(|_| failed("--secret: expected whsec_ followed by the base64 of 24 bytes or more"))?;
        let client = Client::builder()
            .user_agent(node_base::net::outbound::PROGRAM)
            .timeout(REQUEST_TIMEOUT)
            .no_proxy()
            .build()
            .map_err(|error| failed(&error.to_string()))?;
        Ok(Self { url, key, client })
    }

    /// Sends an event to the program, and returns its answer as text.
    async fn call(&self, event: &Value) -> String {
        let body = serde_json::to_vec(event).expect("a parsed value can be serialized");
        let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_millis() as u64);
        let id = event["id"].as_str().unwrap_or_default();
        let headers = signed_headers(std::slice::from_ref(&self.key), id, now_ms, &body);
        match self.client.post(self.url.clone()).headers(headers).body(body).send().await {
            Ok(answer) => format!(" → {}", answer.status()),
            Err(error) => format!(" → {}", cause(&error)),
        }
    }
}

/// New webhooks leave out the messages of the app's own backend.
fn is_own_message(event: &Value) -> bool {
    let is_message = matches!(event["type"].as_str(), Some("message.sent" | "message.edited"));
    let author = event["data"]["from"].as_str().or_else(|| event["data"]["by"].as_str());
    event["from_backend"] == true || is_message && author == Some(SYSTEM)
}

/// `2026-12-22T07:00:00.123Z message.sent p:alice:bob 7 alice: hi → 200 OK`
fn line(event: &Value, answer: &str) -> String {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let data = &event["data"];
    let user = ["from", "by", "user"].into_iter().find_map(|field| data[field].as_str());
    let message = data["body"]["text"].as_str().map_or_else(String::new, |body| format!(": {body}"));
    let user_text = user.map_or_else(String::new, |user| format!(" {user}{message}"));
    let time = text(&event["timestamp"]);
    let kind = text(&event["type"]);
    let conversation = text(&data["conversation"]);
    format!("{time} {kind} {conversation} {}{user_text}{answer}", data["seq"])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_backends_own_messages_are_recognized() {
        let event = |kind: &str, author: &str, from_backend: bool| {
            is_own_message(&json!({ "type": kind, "from_backend": from_backend, "data": { "from": author } }))
        };
        assert!(event("message.sent", "alice", true) && event("message.sent", "system", false));
        assert!(!event("message.sent", "alice", false) && !event("group.created", "system", false));
    }

    #[test]
    fn an_event_is_one_line() {
        let data = json!({ "conversation": "p:alice:bob", "seq": 7, "from": "alice", "body": { "kind": "text", "text": "hi" } });
        let event = json!({ "type": "message.sent", "timestamp": "2026-12-22T07:00:00.123Z", "data": data });
        assert_eq!(line(&event, " → 200 OK"), "2026-12-22T07:00:00.123Z message.sent p:alice:bob 7 alice: hi → 200 OK");
        let left = json!({ "type": "member.left", "timestamp": "t", "data": { "conversation": "g:1", "seq": 2, "user": "bob" } });
        assert_eq!(line(&left, ""), "t member.left g:1 2 bob");
    }

    #[test]
    fn events_are_read_below_the_path_of_the_server() {
        for (server, prefix) in [("", ""), ("/v1", ""), ("/chat/", "/chat"), ("/chat/v1/connect?a", "/chat")] {
            let events = events_url(&format!("https://a.example{server}")).unwrap();
            assert_eq!(events.as_str(), format!("https://a.example{prefix}/v1/events"));
            assert!(!is_on_this_machine(&events));
        }
        assert!(is_on_this_machine(&events_url("http://[::1]:12400").unwrap()));
    }
}
