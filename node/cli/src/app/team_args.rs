//! The options of `campanile app set` for a team.

use std::path::PathBuf;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chat::ids::AppId;
use chat::team::TeamChange;
use node_base::picture;
use node_control::apps::TeamSettings;

use crate::CommandFailure;
use crate::group::{group_ids, wrong_argument};
use crate::shared::arguments::OnOff;
use crate::shared::at::AdminTarget;

/// The values of the options. An empty one removes its setting.
pub(super) struct TeamOptions {
    pub(super) title: Option<String>,
    pub(super) logo: Option<String>,
    pub(super) meeting_url: Option<String>,
    pub(super) direct_calls: Option<OnOff>,
    pub(super) show_emails: Option<OnOff>,
    pub(super) members_add_guests: Option<OnOff>,
    pub(super) sign_up_domains: Option<String>,
    pub(super) welcome_groups: Vec<String>,
}

impl TeamOptions {
    pub(super) async fn changes(mut self, at: &AdminTarget, app: &AppId) -> Result<Vec<TeamChange>, CommandFailure> {
        let domains =
            |list: String| list.split([',', ';', ' ']).filter(|it| !it.is_empty()).map(str::to_owned).collect();
        let sets_groups = !self.welcome_groups.is_empty();
        self.welcome_groups.retain(|group| !group.is_empty());
        let groups = group_ids(at, app, &self.welcome_groups).await?;
        let changes = [
            self.title.map(TeamChange::Title),
            self.logo.map(read_logo).transpose()?.map(TeamChange::Logo),
            self.meeting_url.map(TeamChange::MeetingUrl),
            self.direct_calls.map(|choice| TeamChange::DirectCalls(choice == OnOff::On)),
            self.show_emails.map(|choice| TeamChange::ShowEmails(choice == OnOff::On)),
            self.members_add_guests.map(|choice| TeamChange::MembersAddGuests(choice == OnOff::On)),
            self.sign_up_domains.map(domains).map(TeamChange::SignUpDomains),
            sets_groups.then_some(TeamChange::WelcomeGroups(groups)),
        ];
        Ok(changes.into_iter().flatten().collect())
    }
}

fn read_logo(file: String) -> Result<String, CommandFailure> {
    if file.is_empty() {
        return Ok(file);
    }
    let wrong = |reason: String| wrong_argument(format!("--logo {file}: {reason}"));
    let bytes = std::fs::read(PathBuf::from(&file)).map_err(|error| wrong(error.to_string()))?;
    let (media_type, _) =
        picture::type_and_pixels(&bytes).ok_or_else(|| wrong("it is not a PNG, JPEG or WebP image".to_owned()))?;
    picture::cleaned(&format!("data:{media_type};base64,{}", STANDARD.encode(bytes)))
        .map_err(|error| wrong(error.to_string()).next("the console scales a logo down automatically"))
}

/// The rows of `campanile app show`, for the settings that are chosen.
pub(super) fn describe(TeamSettings { chosen: team, people }: &TeamSettings) -> Vec<Vec<String>> {
    let yes = |is_set: bool| if is_set { "yes" } else { "" }.to_owned();
    let groups: Vec<String> = team.welcome_groups.iter().map(|group| group.0.to_string()).collect();
    let rows = [
        ("title", team.title.clone()),
        ("logo", yes(!team.logo_version.is_empty())),
        ("meetings", team.meeting_url.clone()),
        ("colleagues call directly", yes(team.direct_calls)),
        ("colleagues see email addresses", yes(people.show_emails)),
        ("only admins add guests", yes(!people.members_add_guests)),
        ("sign-up for the domains", team.sign_up_domains.join(", ")),
        ("newcomers join the groups", groups.join(", ")),
    ];
    rows.into_iter().filter(|(_, value)| !value.is_empty()).map(|(name, value)| vec![name.to_owned(), value]).collect()
}
