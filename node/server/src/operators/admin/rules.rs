//! `/v1/security/rules`: detection rules, with the verdicts on their incidents. `/v1/security/mutes`: rules that are
//! muted. `/v1/security/trials`: rules whose alerts have no consequences yet.

use std::collections::BTreeMap;
use std::net::IpAddr;

use actix_web::{HttpResponse, web};
use chat::errors::ErrorCode;
use chat::ids::KeyId;
use chat::incident::Stage;
use chat::limits;
use chat::state::{apps, query};
use node_base::clock::unix_ms;
use node_base::operator_error::OperatorRefusal;
use node_control::containments::ContainmentChanged;
use node_control::rules::{EndMute, EndTrial, JudgedRule, NewMute, NewTrial, Rules, Verdicts};
use security::data::nearest::did_you_mean;
use security::detect::Mute;
use security::response::{RuleView, Trial};

use super::incidents::IncidentService;
use super::server::respond;
use super::staff::AdminCaller;
use crate::people::privacy::readers::PeopleRead;

/// Number of incidents that are read at once.
const PAGE_SIZE: usize = 500;

pub(super) async fn list(service: web::Data<IncidentService>, people: web::ReqData<PeopleRead>) -> HttpResponse {
    let rules = service.rules().await;
    // A mute holds in all apps, and does not say whether its value is a user, a group or a key.
    let values = rules.iter().flat_map(|rules| &rules.mutes).filter_map(|mute| mute.value.as_deref());
    people.add_without_app(values.filter(|value| value.parse::<IpAddr>().is_err()).count());
    respond(rules)
}

pub(super) async fn mute(
    service: web::Data<IncidentService>,
    by: web::ReqData<AdminCaller>,
    new: web::Json<NewMute>,
) -> HttpResponse {
    respond(service.mute(&by, new.into_inner()).await)
}

pub(super) async fn unmute(service: web::Data<IncidentService>, end: web::Json<EndMute>) -> HttpResponse {
    let ended = service.mutes.unmute(&end.rule, end.value.as_deref()).await;
    respond(ended.map(|changed| ContainmentChanged { changed }).map_err(|code| OperatorRefusal::new(code, code.name())))
}

pub(super) async fn start_trial(
    service: web::Data<IncidentService>,
    by: web::ReqData<AdminCaller>,
    new: web::Json<NewTrial>,
) -> HttpResponse {
    respond(service.start_trial(&by, new.into_inner()).await)
}

pub(super) async fn end_trial(
    service: web::Data<IncidentService>,
    by: web::ReqData<AdminCaller>,
    end: web::Json<EndTrial>,
) -> HttpResponse {
    let EndTrial { rule } = end.into_inner();
    let ended = async {
        // The rules file may have it on trial.
        if service.security.tables().rules.rule(&rule).is_some_and(|known| known.shadow) {
            service.report_weakening(&by, &rule, &format!("returned {rule} to its trial"), "none").await?;
        }
        service.mutes.end_trial(rule).await.map_err(|code| OperatorRefusal::new(code, code.name()))
    };
    respond(ended.await.map(|changed| ContainmentChanged { changed }))
}

impl IncidentService {
    pub(super) async fn rules(&self) -> Result<Rules, OperatorRefusal> {
        let meta = self.metadata().await?;
        let mut after = 0;
        let mut judged = BTreeMap::<String, Verdicts>::new();
        loop {
            let page = query::incidents(&meta, after, PAGE_SIZE)?;
            let Some((last, _)) = page.last() else { break };
            after = *last;
            for (_, incident) in page.into_iter().filter(|(_, incident)| !incident.drill) {
                let verdicts = judged.entry(incident.rule).or_default();
                match incident.stage {
                    Stage::FalsePositive => verdicts.wrong += 1,
                    // The stage alone does not prove it, since machines declare incidents too. But only staff completes
                    // these stages.
                    Stage::Eradicated | Stage::Recovered | Stage::Reviewed | Stage::Closed => verdicts.right += 1,
                    _ => {}
                }
            }
        }
        let view = |rule: RuleView| JudgedRule { verdicts: judged.get(&rule.id).copied().unwrap_or_default(), rule };
        let mut mutes = self.security.tables().rules.mutes.clone();
        mutes.extend(self.mutes.all()?);
        let trials = self.mutes.trials()?;
        // The detectors get the settings a moment later.
        let settings = trials.iter().map(|said| (said.rule.clone(), said.trial)).collect();
        Ok(Rules { rules: self.security.rules(&settings).into_iter().map(view).collect(), mutes, trials })
    }

    /// A mute for a backend's key hides nothing that staff does.
    async fn is_only_api_key(&self, value: Option<&str>) -> Result<bool, OperatorRefusal> {
        let Some(id) = value.and_then(|value| KeyId::new(value).ok()) else { return Ok(false) };
        Ok(apps::api_key(&self.metadata().await?, &id)?.is_some())
    }

    async fn start_trial(&self, caller: &AdminCaller, new: NewTrial) -> Result<ContainmentChanged, OperatorRefusal> {
        let NewTrial { rule, trial, reason } = new;
        if !self.security.has_rule(&rule) {
            let ids: Vec<&str> = self.security.tables().rules.rules.iter().map(|known| &*known.id).collect();
            // The id nearest to a family is that of another family.
            let of_family = ids.iter().copied().find(|id| id.split('.').next() == Some(rule.as_str()));
            let question = did_you_mean(of_family.unwrap_or(&rule), &ids);
            let message = format!(
                "there is no rule {rule}, and a trial is for a single rule: campanile security rules lists them{question}"
            );
            return Err(OperatorRefusal::new(ErrorCode::NoSuchResource, message));
        }
        if reason.trim().is_empty() || reason.len() > limits::REASON_BYTES {
            let message = format!("a trial needs a reason of at most {} bytes", limits::REASON_BYTES);
            return Err(OperatorRefusal::new(ErrorCode::InvalidField, message));
        }
        if trial {
            self.report_weakening(caller, &rule, &format!("put {rule} on trial"), &reason).await?;
        }
        let trial_setting = Trial { rule, trial, owner: caller.name().to_owned(), reason, since_ms: 0 };
        let changed =
            self.mutes.set_trial(trial_setting).await.map_err(|code| OperatorRefusal::new(code, code.name()))?;
        Ok(ContainmentChanged { changed })
    }

    async fn mute(&self, caller: &AdminCaller, new: NewMute) -> Result<ContainmentChanged, OperatorRefusal> {
        let NewMute { rule, value, for_ms, reason } = new;
        let refused = |code, message: String| Err(OperatorRefusal::new(code, message));
        if !self.security.is_rule(&rule) {
            let question = did_you_mean(&rule, &self.security.tables().rules.mutable_names());
            return refused(
                ErrorCode::NoSuchResource,
                format!("there is no rule {rule}: campanile security rules lists them{question}"),
            );
        }
        let long =
            reason.len() > limits::REASON_BYTES || value.as_ref().is_some_and(|v| v.len() > limits::REASON_BYTES);
        if long || reason.trim().is_empty() || !(1..=limits::RULE_MUTE_MS_MAX).contains(&for_ms) {
            let days = limits::RULE_MUTE_MS_MAX / 86_400_000;
            return refused(
                ErrorCode::InvalidField,
                format!("a mute needs a reason, and must expire within {days} days"),
            );
        }
        if !self.is_only_api_key(value.as_deref()).await? {
            let whom = value.as_deref().unwrap_or("everybody");
            self.report_weakening(caller, &rule, &format!("muted {rule} for {whom}"), &reason).await?;
        }
        let owner = caller.name().to_owned();
        let until_ms = unix_ms().saturating_add(for_ms);
        match self.mutes.mute(Mute { rule, value, owner, reason, until_ms }, for_ms).await {
            Ok(()) => Ok(ContainmentChanged { changed: true }),
            Err(ErrorCode::LimitReached) => {
                refused(ErrorCode::LimitReached, format!("there are already {} mutes: remove some", limits::RULE_MUTES))
            }
            Err(code) => refused(code, code.name().to_owned()),
        }
    }
}
