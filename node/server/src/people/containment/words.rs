//! What people read who are held back: the cause and what they can do.

use chat::errors::ErrorCode;

pub(crate) const NEW_DEVICES_LOCKED: &str = "Somebody else may know your password. For a while it only works on devices \
     that you have used before. Use such a device, set a new password, or ask whoever runs this service.";

/// None for errors that no containment causes.
pub(crate) fn held_back(code: ErrorCode) -> Option<&'static str> {
    Some(match code {
        ErrorCode::AddressBlocked => {
            "Many wrong passwords came from your network. For a while it only lets in devices that were used before. Use \
             such a device or another network, such as that of your phone, or ask whoever runs this service."
        }
        ErrorCode::AccountLocked => {
            "Your account is locked for a while, because somebody else may have used it. Ask whoever runs this service."
        }
        ErrorCode::PasswordResetRequired => {
            "Your password is no longer valid, because somebody else may know it. Ask whoever runs this service for a new \
             one."
        }
        ErrorCode::AppFrozen => {
            "Nobody can log in now, because of maintenance or a security incident. Please try again later."
        }
        ErrorCode::LoginRevoked => "You were logged out here. Please log in again.",
        ErrorCode::ClientDenied => {
            "This version of the app is not let in any more, because it is not safe. Please install the newest one."
        }
        ErrorCode::AccountMuted => "You cannot write for a while, because of what was sent in your name.",
        ErrorCode::AccountReadOnly | ErrorCode::AppReadOnly => {
            "Nothing can be changed now, because of a security incident. You can still read everything."
        }
        ErrorCode::GroupQuarantined => "Nobody can write in this group now, because of a security incident.",
        ErrorCode::LinkBlocked => "Messages with this link are not sent, because it leads to a harmful page.",
        ErrorCode::ExportsPaused => {
            "Copies of your data wait, because somebody else may have used your account. You get yours when that is settled."
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_is_held_back_reads_sentences_and_no_numbers() {
        let held = [ErrorCode::AddressBlocked, ErrorCode::AccountLocked, ErrorCode::PasswordResetRequired];
        for text in held.map(|code| held_back(code).unwrap()) {
            assert!(text.ends_with('.') && !text.contains(char::is_numeric) && !text.contains('_'), "{text}");
        }
        assert_eq!(held_back(ErrorCode::BadCredentials), None);
    }
}
