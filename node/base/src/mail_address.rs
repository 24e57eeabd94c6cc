//! The rule for the mail addresses of users.

use chat::limits;
use lettre::Address;

pub fn read(text: &str) -> Result<Address, String> {
    let address: Address =
        text.parse().map_err(|_| "address: not a mail address such as \"alice@example.org\"".to_owned())?;
    // Quoted names are allowed by the standard, but hardly ever used.
    let is_plain = text.len() <= limits::ADDRESS_BYTES && !text.contains(['"', '\\', ' ']);
    if is_plain {
        Ok(address)
    } else {
        Err(format!("address: at most {} bytes, without quotes", limits::ADDRESS_BYTES))
    }
}

/// Checks whether a text is a mail address that a user can have.
pub fn is_valid(text: &str) -> bool {
    read(text).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_one_and_plainly_written() {
        assert_eq!(read("alice@example.org").unwrap().to_string(), "alice@example.org");
        for wrong in ["alice", "\"alice b\"@example.org", &format!("{}@example.org", "a".repeat(300))] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
