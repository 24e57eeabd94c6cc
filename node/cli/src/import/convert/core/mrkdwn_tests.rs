use std::collections::HashMap;

use node_interchange::UserLine;

use super::draft::{Draft, DraftContent};
use super::mrkdwn::SlackText;

fn converted(text: &str) -> DraftContent {
    let mut draft = Draft::new("slack", Default::default());
    draft.people.add(UserLine { id: "U1".to_owned(), ..UserLine::default() }, "anna");
    SlackText::new(text, &HashMap::from([("C1".to_owned(), "general".to_owned())]), &mut draft).convert(text)
}

#[test]
fn marks_links_and_names_become_those_of_campanile() {
    for (slack, here) in [
        ("*bold* _slanted_ ~gone~ *_both_*", "**bold** _slanted_ ~~gone~~ **_both_**"),
        ("2*3*4, a * b * c, ~5 to ~6", "2*3*4, a * b * c, ~5 to ~6"),
        ("**kept**\n# plain *bold*", "\\*\\*kept\\*\\*\n\\# plain **bold**"),
        ("&gt;quoted\n_*now*_ <@U1>thanks", "> quoted\n**_now_** @anna thanks"),
        ("*one\ntwo*", "*one\ntwo*"),
        ("*ask <@U1>* or <@U2|old.name> in <#C1|> :tada:", "**ask @anna** or @slack-u2 in #general 🎉"),
        ("<https://a.example/?x=*1*&amp;y|the page>", "[the page](https://a.example/?x=*1*&y)"),
        ("<http://example.org|example.org> <mailto:a@example.org|a@example.org>", "example.org a@example.org"),
        ("&gt; 1 &lt; 2 &amp;lt; <b> <", "> 1 < 2 &lt; <b> <"),
        ("`*a* :tada: <http://a.example|a.example>`", "`*a* :tada: a.example`"),
        ("```make\n*all*```", "```\nmake\n*all*\n```"),
        (
            "`Vec<std::string::String> <svc: a|b> <!DOCTYPE html>`",
            "`Vec<std::string::String> <svc: a|b> <!DOCTYPE html>`",
        ),
        ("<!subteam^S1|@ops> <!date^1^{date}|1 May>", "@ops 1 May"),
    ] {
        assert_eq!(converted(slack).text, here);
    }
    let both = converted("<!here> <@U1>");
    assert!(both.text == "@all @anna" && both.mentions_all && both.mentions == ["U1"], "{both:?}");
}
