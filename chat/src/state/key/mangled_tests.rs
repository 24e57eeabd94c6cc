//! Mangled keys are refused or mean the same again.

use crate::ids::{ClientMsgId, ConversationId};
use crate::mangled;
use crate::state::testing::{app, group, user};
use crate::state::{key, walk};

#[test]
fn a_mangled_key_of_the_state_is_refused_or_is_written_alike() {
    let app = app();
    let ann = user("ann");
    let pair = ConversationId::private(user("ann"), user("ben"));
    let examples = [
        key::member(&app, &pair, &ann).to_vec(),
        key::held(&app, &pair, &ann, ClientMsgId(uuid::Uuid::max())).to_vec(),
        key::report(&app, &group(1), &ann, 7).to_vec(),
        key::expiring(&app, 5, &group(1), 7).to_vec(),
        key::review_order(&app, 5, b"review").to_vec(),
        key::floor(&app, &pair).to_vec(),
        key::index_page(&app, &pair, 3).to_vec(),
        key::later::item(&app, &ann, ClientMsgId(uuid::Uuid::max())).to_vec(),
    ];
    mangled::each(&examples, |input| {
        let floor = walk::parse_conversation(input).filter(|_| walk::is_floor(input));
        let written = [
            key::parse_member(input, &key::all_members(&app)).map(|(of, by)| key::member(&app, &of, &by).to_vec()),
            key::parse_held(input, &key::all_held(&app)).map(|(of, by, id)| key::held(&app, &of, &by, id).to_vec()),
            key::parse_report(input, &key::all_reports(&app))
                .map(|(of, by, seq)| key::report(&app, &of, &by, seq).to_vec()),
            key::parse_expiring(input, &key::all_expiring(&app))
                .map(|(at_ms, of, seq)| key::expiring(&app, at_ms, &of, seq).to_vec()),
            key::parse_review_order(input, &key::review_orders(&app))
                .map(|(at_ms, review)| key::review_order(&app, at_ms, review).to_vec()),
            floor.map(|(app, of)| key::floor(&app, &of).to_vec()),
            walk::parse_index_page_key(input)
                .filter(|_| walk::is_index_page(input))
                .map(|(app, of, first_seq)| key::index_page(&app, &of, first_seq / key::PAGE_SLOTS).to_vec()),
            key::later::parse_item(input).map(|(app, by, id)| key::later::item(&app, &by, id).to_vec()),
        ];
        // White space around an id is dropped.
        let has_space = String::from_utf8_lossy(input).contains(char::is_whitespace);
        for (again, example) in written.iter().zip(&examples) {
            match again {
                Some(again) => assert!(again.as_slice() == input || (has_space && again.len() < input.len())),
                None => assert_ne!(example.as_slice(), input),
            }
        }
        written.iter().any(Option::is_some)
    });
}

#[test]
fn a_mangled_key_of_a_list_is_refused_or_names_its_user() {
    let example = key::list_entry(&app(), &user("ann"), &group(1));
    mangled::each(&[example.to_vec()], |input| {
        let Some(owner) = key::parse_list_entry(input, &key::all_list_entries(&app())) else { return false };
        assert!(String::from_utf8_lossy(input).contains(owner.as_str()));
        true
    });
}

#[test]
fn a_mangled_key_of_an_item_is_refused_or_means_the_same_again() {
    mangled::each_text(&["p", "s", "cben", "mpann:ben", "f0123456789abcdef", "ag0123456789abcdef"], |text| {
        let Some(item) = key::parse_user_item(text.as_bytes()) else { return false };
        let written = key::user_item(&app(), &user("ann"), &item);
        let (_, last) = key::rest_of(&written).and_then(key::split_part).unwrap();
        assert!(text.as_bytes().starts_with(last) || text.contains(char::is_whitespace), "{text:?}");
        assert_eq!(key::parse_user_item(last), Some(item));
        true
    });
}
