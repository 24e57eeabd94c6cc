//! Corrections of data that users cannot change themselves. Staff changes it where the request is shown, and the user
//! reads in the answer what was changed.

use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::limits;
use chat::privacy::{RequestState, Right};
use chat::state::query;
use chat::user::{ItemKey, ItemValue, Profile, check_profile};
use node_auth::Identity;
use node_auth::directory::{AppAccounts, check_profile_change};
use node_base::names::{NamedBy, profile_name};
use node_control::privacy::Correction;
use serde::{Deserialize, Serialize};
use storage::TextKind;
use uuid::Uuid;

use super::service::{FiledRequest, PrivacyService};
use crate::people::address;
use crate::people::language::Language;

/// What staff can correct.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CorrectableData {
    /// The name that others see.
    #[serde(default)]
    pub name: String,
    /// Empty if there is none.
    #[serde(default)]
    pub mail_address: String,
}

/// The reason why nothing was corrected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CorrectionError {
    #[error("{0}")]
    Invalid(String),
    #[error("{0}")]
    Forbidden(String),
    #[error("the request cannot be answered: {}", _0.name())]
    Refused(ErrorCode),
}

impl From<ErrorCode> for CorrectionError {
    fn from(code: ErrorCode) -> Self {
        match code {
            ErrorCode::ManagedByDirectory => Self::Invalid(ErrorCode::ManagedByDirectory.message().to_owned()),
            code => Self::Refused(code),
        }
    }
}

impl PrivacyService {
    async fn profile(&self, identity: &Identity) -> Result<Profile, ErrorCode> {
        let Identity { app, user } = identity;
        let item = self.read_home(identity, |home| query::item(home, app, user, &ItemKey::Profile)).await?;
        Ok(match item {
            Some(ItemValue::Profile(sealed)) => {
                sealed.map(|name, text| self.texts().open(app, user, TextKind::Profile(name), &text))
            }
            _ => Profile::default(),
        })
    }

    /// Returns what staff can correct of a user.
    pub(crate) async fn correctable(&self, identity: &Identity) -> Result<CorrectableData, ErrorCode> {
        let Identity { app, user } = identity;
        let address = self.read_home(identity, |home| query::mail_address(home, app, user)).await?;
        let address = address.map(|sealed| self.texts().open(app, user, TextKind::MailAddress, &sealed));
        Ok(CorrectableData { name: self.profile(identity).await?.name, mail_address: address.unwrap_or_default() })
    }

    /// Corrects the data, and answers the user's request with what was changed. `vouches`: a directory's person may find
    /// the account by the new address.
    pub(crate) async fn correct(
        &self,
        identity: &Identity,
        id: Uuid,
        mut correction: Correction,
        vouches: bool,
    ) -> Result<FiledRequest, CorrectionError> {
        let request = self.request(identity, id).await?;
        let is_open = matches!(request.state(), RequestState::Verified | RequestState::Running);
        if !matches!(request.right, Right::Correction(_)) || !is_open {
            let message =
                "only a correction request can be answered this way, and only after the requester is verified";
            return Err(CorrectionError::Invalid(message.to_owned()));
        }
        let before = self.correctable(identity).await?;
        if let Some(name) = correction.name.as_mut().filter(|name| **name != before.name) {
            let cleaned = profile_name(name, NamedBy::App);
            *name = cleaned.map_err(|error| CorrectionError::Invalid(format!("name: {error}")))?;
        }
        let answer = describe(&before, &correction, self.language(identity).await);
        if answer.is_empty() {
            return Err(CorrectionError::Invalid("nothing is changed: give a new name or mail address".to_owned()));
        }
        let Correction { name, mail_address, .. } = correction;
        // Everything is checked before anything is changed.
        let address = mail_address
            .as_ref()
            .map(|text| if text.is_empty() { Ok(None) } else { node_base::mail_address::read(text).map(Some) });
        let address = address.transpose().map_err(CorrectionError::Invalid)?;
        let Identity { app, user } = identity;
        if let Some(name) = name.filter(|name| *name != before.name) {
            let profile = Profile { name, ..self.profile(identity).await? };
            check_profile(&profile).map_err(|error| CorrectionError::Invalid(format!("name: {error}")))?;
            check_profile_change(self.cluster(), self.texts(), app, user, &profile).await?;
            let sealed = profile.try_map(|name, text| self.texts().seal(app, user, TextKind::Profile(name), &text));
            let profile = sealed.map_err(|_| ErrorCode::UserErased)?;
            self.change(identity, UserCommand::SetProfile { profile }).await?;
        }
        if let Some(address) = address {
            let sealed = address.as_ref().map(|address| address::seal(self.texts(), app, user, address)).transpose();
            let sealed = sealed.map_err(|_| ErrorCode::UserErased)?;
            self.change(identity, UserCommand::SetMailAddress { address: sealed }).await?;
            if let Some(address) = address.filter(|_| vouches) {
                let accounts = AppAccounts { cluster: self.cluster(), texts: self.texts(), app };
                Box::pin(accounts.vouch_if_named(user, address.as_ref())).await?;
            }
        }
        Ok(self.advance(identity, id, RequestState::Delivered, answer).await?)
    }
}

/// Returns the answer for the user: what was changed, and the note of the staff. Empty if nothing is changed.
fn describe(before: &CorrectableData, correction: &Correction, language: Language) -> String {
    let changes =
        [("Name", &before.name, &correction.name), ("Mail address", &before.mail_address, &correction.mail_address)];
    let describe = |(label, old, new): (&str, &String, &Option<String>)| {
        let new = new.as_ref().filter(|new| *new != old)?;
        let or_none = |text: &str| if text.is_empty() { "–".to_owned() } else { text.to_owned() };
        Some(format!("{}: {} → {}", language.text(label), or_none(old), or_none(new)))
    };
    let changes: Vec<String> = changes.into_iter().filter_map(describe).collect();
    if changes.is_empty() {
        return String::new();
    }
    let mut answer = changes.join("\n");
    if !correction.reason.trim().is_empty() {
        answer = format!("{answer}\n{}", correction.reason.trim());
    }
    answer.truncate(answer.floor_char_boundary(limits::REQUEST_WORDS_BYTES / 2));
    answer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answer_says_what_was_changed() {
        let before = CorrectableData { name: "Alica".to_owned(), mail_address: String::new() };
        let correction = Correction {
            name: Some("Alice".to_owned()),
            mail_address: Some("alice@example.org".to_owned()),
            reason: " Sorry! ".to_owned(),
        };
        let answer = describe(&before, &correction, Language::English);
        assert_eq!(answer, "Name: Alica → Alice\nMail address: – → alice@example.org\nSorry!");
        let same = Correction { name: Some("Alica".to_owned()), ..Correction::default() };
        assert_eq!(describe(&before, &same, Language::Chinese), "");
    }
}
