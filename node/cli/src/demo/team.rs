//! The conversations that the demo opens on. They are written through the client protocol, as the users would.

use campanile_client::Client;
use chat::group::GroupKind;
use chat::ids::{ClientMsgId, ConversationId, GroupId, UserId};
use chat::poll::Poll;
use chat::wire::{Attachment, Body, Mentions, Relations, Target};
use futures_util::future::try_join_all;
use node_control::local::LocalCluster;
use uuid::Uuid;

use super::people::{AnyError, DemoConnector, DemoUser, TEAM, main_app};

const PICTURE: &[u8] = include_bytes!("tower.jpg");

/// Creates the group of all `users`, and some private chats. Returns the group.
pub(super) async fn write_conversations(cluster: &LocalCluster, users: &[DemoUser]) -> Result<GroupId, AnyError> {
    let connector = DemoConnector::new(cluster, main_app())?;
    let team = try_join_all(users[..TEAM].iter().map(|member| connector.connect(&member.user))).await?;
    let [alice, bob, carol, dave, erin] = &team[..] else { return Err("the team is incomplete".into()) };
    let to_alice = || Target::User(users[0].user.clone());
    let to_bob = || Target::User(users[1].user.clone());
    erin.send_text(to_bob(), "The new ropes have arrived. Two of them are *red*.").await?;
    dave.send_text(to_alice(), "May I bring a friend on Thursday? She has rung in Lisbon.").await?;
    alice.send_text(to_bob(), "Shall we go up early tomorrow?").await?;
    bob.send_text(to_alice(), "Yes! I will bring the lamp.").await?;

    let group = GroupId(Uuid::now_v7());
    let others = users[1..].iter().map(|member| member.user.clone()).collect();
    alice.create_group_of(GroupKind::Work, group, "Bell ringers", others).await?;
    let chat = ConversationId::from(group);
    let to_all = || Target::Group(group);

    let picture = carol.send(to_all(), upload_picture(cluster, carol).await?).await?.seq;
    for admirer in [alice, bob, erin] {
        admirer.react(chat.clone(), picture, "🔔", true).await?;
    }
    let question = ask(erin, group, &users[0].user, "@Alice Moreau who has the key to the tower?").await?;
    alice.answer(to_all(), question, text("I do. I will be at the door at seven. 🔑")).await?;
    dave.answer(to_all(), question, text("Mind the third step, it is loose again.")).await?;

    let poll = bob.send(to_all(), poll()).await?.seq;
    for (voter, choice) in [(carol, 0), (dave, 1), (erin, 0)] {
        voter.vote(chat.clone(), poll, vec![choice]).await?;
    }
    Ok(group)
}

fn text(text: &str) -> Body {
    Body::Text { text: text.to_owned() }
}

fn poll() -> Body {
    Body::Poll(Box::new(Poll {
        question: "When shall we practise?".to_owned(),
        options: vec!["Thursday evening".to_owned(), "Saturday morning".to_owned()],
        multiple: false,
        secret: false,
        vote_once: false,
        ends_in_ms: None,
    }))
}

/// Sends a message that mentions a member, and returns its seq.
async fn ask(author: &Client, group: GroupId, member: &UserId, question: &str) -> Result<u64, AnyError> {
    let mentions = Mentions { users: vec![member.clone()], ..Mentions::default() };
    let relations = Relations { mentions, ..Relations::default() };
    Ok(author.send_related(Target::Group(group), ClientMsgId(Uuid::now_v7()), text(question), relations).await?.seq)
}

async fn upload_picture(cluster: &LocalCluster, author: &Client) -> Result<Body, AnyError> {
    let file = author.upload_address(PICTURE.len() as u64).await?.url;
    let node = cluster.config(cluster.nodes()[0])?.client.listen;
    let authorities = reqwest::Certificate::from_pem_bundle(cluster.ca_pem())?;
    let http = reqwest::Client::builder().tls_certs_only(authorities).no_proxy().build()?;
    let upload = http.patch(format!("https://{node}{file}")).header("upload-offset", 0);
    upload.header("content-type", "application/offset+octet-stream").body(PICTURE).send().await?.error_for_status()?;
    Ok(Body::Image(Box::new(Attachment {
        file,
        name: "tower.jpg".to_owned(),
        media_type: "image/jpeg".to_owned(),
        width: Some(960),
        height: Some(400),
        text: "Our tower, last evening".to_owned(),
        ..Attachment::default()
    })))
}
