//! Uploads.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::disk::CAT_BYTES;
use crate::phone::Phone;

pub(crate) fn body_of(request: &Value) -> Vec<u8> {
    STANDARD.decode(request["body"].as_str().unwrap()).unwrap()
}

/// Returns the message's id.
fn send_picture(phone: &mut Phone) -> Value {
    let thumbnail = json!({"path": "/small", "size": 9});
    let file =
        json!({"path": "/cat", "size": CAT_BYTES, "name": "cat.png", "type": "image/png", "thumbnail": thumbnail});
    let mut result = phone.call(json!({"type": "send_file", "conversation": "u:bob", "file": file}));
    give_address(phone, "/v1/files/A");
    result["value"].take()
}

pub(crate) fn give_address(phone: &mut Phone, url: &str) {
    phone.answer("upload", json!({"type": "file_address", "url": url}));
}

pub(crate) fn respond(phone: &mut Phone, status: u16, offset: u64) -> Value {
    let request = phone.take("http");
    let headers = json!({"Upload-offset": offset.to_string()});
    phone.step(&[json!({"type": "http_done", "id": request["id"], "status": status, "headers": headers})]);
    request
}

#[test]
fn an_upload_goes_on_after_a_restart_a_failure_and_a_lost_address() {
    let mut phone = Phone::online([].into());
    send_picture(&mut phone);
    assert_eq!(body_of(&phone.take("http")).len(), 1 << 20);

    let mut phone = Phone::online(phone.records);
    assert_eq!(respond(&mut phone, 200, 750_000)["method"], "HEAD");
    assert_eq!(phone.view("messages")["items"][0]["attachment"]["progress"], 0.5);
    assert_eq!(body_of(&respond(&mut phone, 0, 0)).len(), 750_000);
    assert_eq!(respond(&mut phone, 200, CAT_BYTES)["method"], "HEAD");

    give_address(&mut phone, "/v1/files/B");
    respond(&mut phone, 404, 0);
    give_address(&mut phone, "/v1/files/C");
    assert!(!phone.has("send"));
    respond(&mut phone, 204, 9);
    let body = &phone.take("send")["body"];
    assert_eq!([&body["kind"], &body["file"], &body["thumbnail"]], ["image", "/v1/files/A", "/v1/files/C"]);
}

#[test]
fn a_file_that_is_deleted_or_replaced_fails_its_message() {
    for size in [None, Some(CAT_BYTES - 1), Some(CAT_BYTES), Some(CAT_BYTES + 1)] {
        let mut phone = Phone::online([].into());
        let id = send_picture(&mut phone);
        let sent = phone.command(json!({"type": "wait_sent", "id": id}));
        match size {
            Some(size) => phone.files.write("/cat", &vec![1; size as usize]),
            None => phone.files.remove("/cat"),
        }
        respond(&mut phone, 204, 1 << 20);
        assert_eq!(phone.wake_ms, Some(phone.now_ms));
        assert_eq!(phone.result(sent)["error"]["name"], "file_unreadable");
        assert!(!phone.has("http") && !phone.has("send"));
    }
}

#[test]
fn a_wrong_path_or_size_is_refused_at_once() {
    for (path, size) in [("/dog", 9), ("/small", 8), ("/small", 10)] {
        let file = json!({"path": path, "size": size, "name": "cat", "type": ""});
        let result = Phone::open([].into()).call(json!({"type": "send_file", "conversation": "u:bob", "file": file}));
        assert_eq!(result["error"]["name"], "file_unreadable");
    }
}

#[test]
fn a_discarded_upload_is_ended_at_the_service() {
    let mut phone = Phone::online([].into());
    let id = send_picture(&mut phone);
    let piece = phone.take("http");
    phone.command(json!({"type": "discard", "id": id}));
    assert_eq!(phone.take("cancel_http")["id"], piece["id"]);
    let last = phone.take("http");
    assert_eq!([&last["method"], &last["url"]], [&json!("DELETE"), &piece["url"]]);
}

#[test]
fn a_new_caption_keeps_the_file() {
    let picture = |file, thumbnail, text| json!({"kind": "image", "file": file, "thumbnail": thumbnail, "text": text});
    let mut phone = Phone::online([].into());
    phone.step(&[json!({"type": "watch", "id": 0, "view": {"type": "messages", "conversation": "u:bob"}})]);
    phone.receive(picture("large", "small", "old"));
    phone.command(json!({"type": "edit", "conversation": "u:bob", "seq": 1, "body": {"kind": "text", "text": "new"}}));
    for (file, url) in [("large", "/L"), ("small", "/S")] {
        assert_eq!(phone.answer("download", json!({"type": "file_address", "url": url}))["file"], file);
    }
    assert_eq!(phone.take("edit")["body"], picture("/L", "/S", "new"));
}
