use super::*;
use crate::command::ConversationCommand::{ChangeGroup, Dissolve, ForgetMember, SetPicture};
use crate::command::{Command, UserCommand};
use crate::errors::ErrorCode;
use crate::limits;
use crate::state::query;
use crate::state::testing::{Shard, app, create, duplicate, group, ok, rejected, user};
use crate::user::{ItemKey, ItemValue, Profile};

#[test]
fn a_profile_keeps_its_picture_with_any_reference_and_loses_it_with_another_avatar() {
    let mut home = Shard::default();
    let of_ann = |command| Command::User { app: app(), user: user("ann"), command };
    let upload = |text: &str| of_ann(UserCommand::SetPicture { picture: SealedText::new(text) });
    let profile =
        |avatar: &str| Profile { name: SealedText::new("Ann"), avatar: SealedText::new(avatar), ..Profile::default() };
    let [old, new] = ["old", "new"].map(SealedText::new);
    assert_eq!(["old", "new", "new"].map(|text| home.one(upload(text))), [ok(0), ok(0), duplicate(0)]);
    assert_eq!(home.one(upload(&"x".repeat(limits::ENTRY_BYTES))), rejected(ErrorCode::InvalidField));

    home.one(of_ann(UserCommand::SetProfile { profile: profile(&reference(&old)) }));
    let stored = query::item(&home.state, &app(), &user("ann"), &ItemKey::Profile).unwrap();
    assert_eq!(stored, Some(ItemValue::Profile(profile(&reference(&new)))));
    assert_eq!(of_user(&home.state, &app(), &user("ann")).unwrap(), Some(new));

    home.one(of_ann(UserCommand::SetProfile { profile: profile("") }));
    assert_eq!(of_user(&home.state, &app(), &user("ann")).unwrap(), None);
}

#[test]
fn a_groups_picture_goes_with_its_attribute_its_group_and_its_uploader() {
    let team = group(1);
    let upload = |text: &str| SetPicture { picture: SealedText::new(text) };
    let remove = |key: &str| ChangeGroup { change: GroupChange::Attribute { key: key.to_owned(), value: None } };
    let stored = |shard: &Shard| {
        let mut settings = query::group_settings(&shard.state, &app(), &team).unwrap().unwrap();
        let picture = of_group(&shard.state, &app(), &team).unwrap().map(|stored| stored.picture);
        assert_eq!(settings.attributes.remove(AVATAR), picture.as_ref().map(reference));
        picture
    };
    for end in [remove(AVATAR), Dissolve, ForgetMember] {
        let mut shard = Shard::default();
        shard.act("ann", &team, create("Team", &["bob", "carol"]));
        assert_eq!(
            ["old", "new", "new"].map(|text| shard.act("ann", &team, upload(text))),
            [ok(2), ok(3), duplicate(0)]
        );
        assert_eq!(shard.act("bob", &team, upload("his")), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("eve", &team, upload("hers")), rejected(ErrorCode::NotAMember));
        shard.act("ann", &team, remove("topic"));
        shard.act("carol", &team, ForgetMember);
        assert_eq!(stored(&shard), Some(SealedText::new("new")));
        shard.act("ann", &team, end);
        assert_eq!(stored(&shard), None);
    }
}
