use std::collections::BTreeSet;

use super::*;

const EXCERPT: &[u8] = include_bytes!("../../tests/data/excerpt.txt");

#[test]
fn lines_are_told_apart() {
    let said = |minute, nick, action, text| Some(ChatLogLine::Said { minute, nick, action, text });
    assert_eq!(parse_line("[08:36] <mole_>  two  spaces\r\n"), said(516, "mole_", false, " two  spaces"));
    assert_eq!(parse_line("[23:59]  * loa slap <x> y"), said(1439, "loa", true, "slap <x> y"));
    assert_eq!(parse_line("[07:49] <Guard] [an> a > b"), said(469, "Guard] [an", false, "a > b"));
    assert_eq!(parse_line("=== sid77 [~v@1.2.3.4]  has joined #ubuntu"), Some(ChatLogLine::Joined { nick: "sid77" }));
    for nothing in [
        "[05:10] <darknature>",
        "[05:10] <darknature>  ",
        "=== sid77 is now known as sid77_",
        "=== sid77 [~v@1.2.3.4]  has left #ubuntu []",
        "=== jiyuu0 here to witness...",
        "[24:00] <a> b",
        "[xx:00] <a> b",
        "[08:36] no nick",
        "",
    ] {
        assert_eq!(parse_line(nothing), None, "{nothing:?}");
    }
}

#[test]
fn a_log_keeps_its_order_and_its_clock() {
    let log = parse_log("excerpt", EXCERPT);
    assert_eq!((log.messages.len(), log.joined.as_slice()), (28, ["aisipos".to_owned()].as_slice()));
    let offsets: Vec<u64> = log.messages.iter().map(|m| m.offset_ms).collect();
    assert!(offsets.is_sorted());
    assert_eq!(offsets[..4], [0, 20_000, 40_000, 60_000], "three messages share 08:36");
    // 08:39 is followed by 07:49: midnight has passed.
    assert_eq!(offsets[23], (23 * 60 + 13) * 60_000);
    assert_eq!(log.messages.iter().filter(|m| m.action).count(), 3);
}

#[test]
fn bytes_that_are_no_text_are_replaced_and_control_characters_left_out() {
    let log = parse_log("x", b"[00:00] <a> caf\xe9\n[00:01] <b> \x02bold\x02\ttab\n[00:02] <c> \x1f\n");
    let texts: Vec<&str> = log.messages.iter().map(|m| m.text.as_str()).collect();
    assert_eq!(texts, ["caf\u{fffd}", "bold\ttab"]);
}

#[test]
fn every_line_of_a_real_log_is_understood() {
    let log = parse_log("excerpt", EXCERPT);
    let clocked = String::from_utf8_lossy(EXCERPT).lines().filter(|line| line.starts_with('[')).count();
    assert_eq!(log.messages.len(), clocked);
    let nicks: BTreeSet<_> = log.messages.into_iter().map(|message| message.nick).collect();
    let users: BTreeSet<_> = nicks.iter().map(|nick| user_id(nick)).collect();
    assert_eq!((nicks.len(), users.len()), (12, 12));
}

#[test]
fn line_ends_and_seconds_do_not_change_a_log_and_skipped_lines_are_listed() {
    for (start, end) in [("", "\n"), ("", "\r"), ("\u{feff}", "\r\n")] {
        let lines = ["[12:00:01] <anna> hello", "", "anna has left", "[12:01] <bob> bye"];
        let log = parse_log("x", format!("{start}{}{end}", lines.join(end)).as_bytes());
        let texts: Vec<&str> = log.messages.iter().map(|m| m.text.as_str()).collect();
        assert_eq!((texts, log.skipped), (vec!["hello", "bye"], vec![3]), "{end:?}");
    }
}
