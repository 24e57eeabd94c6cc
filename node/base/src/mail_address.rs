//! The rules for mail addresses.

use chat::limits;
use lettre::Address;
use lettre::message::Mailbox;

/// Parses any address. Unlike lettre, it accepts `_` in the domain, which stored and configured addresses may have.
pub fn parse(text: &str) -> Option<Address> {
    let (user, domain) = text.rsplit_once('@')?;
    Address::new(user, domain.replace('_', "x")).is_ok().then(|| Address::new_dangerous(user, domain))
}

/// Parses an address or `name <address>`, by the rule of [`parse`].
pub fn parse_sender(text: &str) -> Option<Mailbox> {
    let (start, end) = text.rsplit_once('@')?;
    let Mailbox { name, email } = format!("{start}@{}", end.replace('_', "x")).parse().ok()?;
    let domain = end.split('>').next()?.trim();
    Some(Mailbox::new(name, parse(&format!("{}@{domain}", email.user()))?))
}

/// Parses the address of a user.
pub fn read(text: &str) -> Result<Address, String> {
    let address = parse(text).ok_or_else(|| "address: not a mail address such as \"alice@example.org\"".to_owned())?;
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
    fn domain_may_contain_an_underscore() {
        assert_eq!(read("a_b@my_corp.example").unwrap().to_string(), "a_b@my_corp.example");
        for sender in ["chat@my_corp.example", "Chat <chat@my_corp.example>"] {
            assert_eq!(parse_sender(sender).unwrap().to_string(), sender);
        }
        assert_eq!(parse("ann@my_corp.example\r\nDATA"), None);
    }

    #[test]
    fn an_address_is_one_and_plainly_written() {
        assert_eq!(read("alice@example.org").unwrap().to_string(), "alice@example.org");
        for wrong in ["alice", "\"alice b\"@example.org", &format!("{}@example.org", "a".repeat(300))] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
