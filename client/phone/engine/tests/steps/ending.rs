//! What the end of a login leaves on the device.

use serde_json::json;

use crate::phone::{Phone, hello, refusal};

fn chatting() -> Phone {
    let mut phone = Phone::online([].into());
    phone.receive(json!({"kind": "text", "text": "of bob"}));
    phone.send("unsent");
    phone
}

#[test]
fn each_close_code_takes_what_the_manual_says() {
    for (code, kept) in [(1006, [true, true]), (4004, [true, true]), (4504, [false, true]), (4507, [false, false])] {
        let mut phone = chatting();
        phone.close(code);
        phone.call(json!({"type": "disconnect"}));
        assert_eq!([phone.stores("of bob"), phone.stores("unsent")], kept, "{code}");
        assert_eq!(phone.has("destroy_key"), code == 4507);
    }
}

#[test]
fn an_erased_user_and_a_lost_device_keep_nothing() {
    for name in ["user_erased", "account_erasing", "device_logged_out"] {
        let mut phone = chatting();
        let waiting = phone.command(json!({"type": "request", "frame": {"type": "devices"}}));
        phone.close(1006);
        phone.dial();
        phone.answer("login", refusal(name, false));
        assert_eq!(phone.result(waiting)["error"]["name"], name);
        assert_eq!(phone.view("messages")["items"], json!([]));
        assert_eq!(phone.send("later")["error"]["name"], "logged_out");
        assert!(phone.has("destroy_key") && phone.records.is_empty());
    }
}

#[test]
fn a_logout_deletes_at_once_and_says_whether_the_service_knows() {
    for is_reachable in [true, false] {
        let mut phone = chatting();
        phone.close(1006);
        let logout = phone.command(json!({"type": "logout"}));
        assert!(phone.records.is_empty());
        if is_reachable {
            phone.log_in(hello());
            phone.answer("logout", json!({"type": "done"}));
        }
        assert_eq!(phone.result(logout)["value"], is_reachable);
        phone.take("destroy_key");
        assert!(!phone.has("destroy_key") && !phone.has("send") && phone.records.is_empty());
    }
}
