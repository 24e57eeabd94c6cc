//! Decides whether a mail server's permanent refusal is about one mail, or about all (ADR 204). Servers answer a missing login
//! or a refused sender with the same codes as a wrong address, in their own words. Pure.

use std::collections::HashMap;

use lettre::Address;

/// Enhanced status codes about a recipient's address or mailbox, without their class (RFC 3463, RFC 7505).
/// "Mailbox full" (2.2) is not among them: Microsoft 365 also says that of the sender's mailbox and daily quota.
const ABOUT_RECIPIENT: [&str; 6] = ["1.1", "1.2", "1.3", "1.6", "1.10", "2.1"];
/// Refusals that are remembered. Forgetting one only costs another attempt.
const REMEMBERED: usize = 10_000;
/// An older refusal was about another mail, and says nothing about a new fault of the server.
const REMEMBERED_MS: u64 = 2 * 3_600 * 1_000;

/// `answer` is the server's text after its code. One that names only the sender is about the sender, whatever its code.
pub(super) fn blames_recipient(answer: &str, from: &Address, to: &Address) -> bool {
    if quotes(answer, from.as_ref()) && !quotes(answer, to.as_ref()) {
        return false;
    }
    let code = answer.split_whitespace().next().and_then(|code| code.split_once('.'));
    code.is_some_and(|(_class, rest)| ABOUT_RECIPIENT.contains(&rest))
}

/// True if the text has the name in any case, and not only as a part of a longer word.
fn quotes(text: &str, name: &str) -> bool {
    let text = text.to_lowercase();
    let name = name.to_lowercase();
    text.match_indices(name.as_str()).any(|(at, _)| {
        !text[..at].ends_with(char::is_alphanumeric) && !text[at + name.len()..].starts_with(char::is_alphanumeric)
    })
}

/// What one mail server has accepted and refused.
#[derive(Default)]
pub(super) struct RefusalHistory {
    accepted: u64,
    /// A server that does not relay still takes mail for its own domain.
    relayed: u64,
    /// The count of accepted mails at a recipient's first refusal, and the time of the last one.
    refused: HashMap<Address, (u64, u64)>,
}

fn is_relayed(from: &Address, to: &Address) -> bool {
    !from.domain().eq_ignore_ascii_case(to.domain())
}

impl RefusalHistory {
    pub(super) fn on_accepted(&mut self, from: &Address, to: &Address) {
        self.accepted += 1;
        self.relayed += u64::from(is_relayed(from, to));
        self.refused.remove(to);
    }

    /// Returns true if the server has accepted other mail since it first refused this recipient.
    pub(super) fn is_final(&mut self, from: &Address, to: &Address, now_ms: u64) -> bool {
        let accepted = if is_relayed(from, to) { self.relayed } else { self.accepted };
        if self.refused.len() >= REMEMBERED {
            self.refused.clear();
        }
        let recent = self.refused.remove(to).filter(|(_, last_ms)| now_ms < last_ms + REMEMBERED_MS);
        let at_first = recent.map_or(accepted, |(at_first, _)| at_first);
        if at_first == accepted {
            self.refused.insert(to.clone(), (at_first, now_ms));
        }
        at_first < accepted
    }
}

/// Servers quote the recipient, whole or in part. No erasure reaches the log.
pub(super) fn without_recipient(answer: &str, from: &Address, to: &Address) -> String {
    let is_named = |word: &str| {
        let is_sender = word.trim_matches(|c: char| !c.is_alphanumeric()).eq_ignore_ascii_case(from.as_ref());
        !is_sender && (word.contains('@') || quotes(word, to.user()))
    };
    answer
        .split_whitespace()
        .map(|word| if is_named(word) { "(recipient)" } else { word })
        .collect::<Vec<_>>()
        .join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses() -> [Address; 4] {
        ["chat@bell.example", "ann@bell.example", "Bob@else.example", "eve@third.example"].map(|it| it.parse().unwrap())
    }

    #[test]
    fn only_an_enhanced_code_blames_the_recipient() {
        let [from, _, bob, _] = addresses();
        let blames = |answer: &str| blames_recipient(answer, &from, &bob);
        assert!(blames("5.1.1 <a@b>: Recipient address rejected: User unknown"));
        assert!(blames("4.1.2 <a@b>: Recipient address rejected: Domain not found"));
        assert!(blames("5.1.1 from <chat@bell.example> to <bob@else.example>: User unknown"));
        let about_all = [
            "relay not permitted",
            "5.7.1 <a@b>: Recipient address rejected: Access denied",
            "Invalid recipient",
            "5.1.8 x",
            "5.1.1 <chat@bell.example>: Sender address rejected: User unknown",
            "5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException",
            "",
        ];
        assert!(!about_all.into_iter().any(blames));
    }

    #[test]
    fn refusal_is_final_once_the_server_accepts_similar_mail() {
        let [from, colleague, bob, eve] = addresses();
        let mut history = RefusalHistory::default();
        history.on_accepted(&from, &eve);
        assert!(!history.is_final(&from, &bob, 0) && !history.is_final(&from, &bob, 0), "earlier mail proves nothing");
        history.on_accepted(&from, &colleague);
        assert!(!history.is_final(&from, &bob, 0), "the server may not relay");
        history.on_accepted(&from, &eve);
        assert!(history.is_final(&from, &bob, 0));
        assert!(!history.is_final(&from, &bob, 0));
        history.on_accepted(&from, &eve);
        assert!(!history.is_final(&from, &bob, REMEMBERED_MS), "an old refusal is forgotten");
    }

    #[test]
    fn logged_answer_has_the_sender_and_no_recipient() {
        let [from, _, bob, _] = addresses();
        let answer = "5.7.1 <bob@ELSE.example>: <chat@bell.example> may not write to \"bob\".";
        let expected = "5.7.1 (recipient) <chat@bell.example> may not write to (recipient)";
        assert_eq!(without_recipient(answer, &from, &bob), expected);
        let in_part = "/var/mail/bob user=BOB bob%else.example <bob>...unknown bobbin";
        assert_eq!(without_recipient(in_part, &from, &bob), "(recipient) ".repeat(4) + "bobbin");
    }
}
