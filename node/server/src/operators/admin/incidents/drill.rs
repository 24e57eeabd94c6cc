//! `POST /v1/incidents/drill`: this node simulates its part of an attack. Everything that follows is the real process,
//! marked as a drill.

use actix_web::{HttpResponse, web};
use chat::command::{ClusterCommand, Command};
use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::incident::{Alarm, Category, IncidentCommand, Level};
use node_base::clock::unix_ms;
use node_base::operator_error::OperatorRefusal;
use node_control::incidents::{Drill, DrillResult, NewIncident};
use security::data::nearest::did_you_mean;
use security::detect::Flag;
use security::detect::RuleScope;
use security::detect::drill::{DrillNamespace, rule_for, signals};
use security::playbook::Playbook;
use security::response::words::IncidentText;

use super::{CallerData, IncidentData};
use crate::operators::admin::server::respond;

/// The ids of all playbooks.
pub(crate) async fn playbooks(service: IncidentData) -> HttpResponse {
    let all = service.security.tables().playbooks.iter().map(|playbook| playbook.id.clone());
    respond(Ok::<_, OperatorRefusal>(all.collect::<Vec<_>>()))
}

pub(crate) async fn play(service: IncidentData, by: CallerData, drill: web::Json<Drill>) -> HttpResponse {
    tracing::info!(event = "drill", by = by.by(), playbook = drill.playbook, "drill started");
    respond(service.play(&drill).await)
}

impl super::IncidentService {
    async fn play(&self, drill: &Drill) -> Result<DrillResult, OperatorRefusal> {
        let invalid = |message: &str| OperatorRefusal::new(ErrorCode::InvalidField, message);
        if drill.drill.len() != 8 || !drill.drill.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(invalid("drill: expected eight hexadecimal digits"));
        }
        if drill.part >= drill.parts {
            return Err(invalid("part: must be less than parts"));
        }
        let tables = self.security.tables();
        let playbook = tables.playbooks.iter().find(|playbook| playbook.id == drill.playbook).ok_or_else(|| {
            let all: Vec<&str> = tables.playbooks.iter().map(|playbook| playbook.id.as_str()).collect();
            let question = did_you_mean(&drill.playbook, &all);
            OperatorRefusal::new(
                ErrorCode::NoSuchResource,
                format!("the playbook does not exist. The playbooks are {}{question}", all.join(", ")),
            )
        })?;
        let cast = DrillNamespace { name: drill.drill.clone() };
        let at_ms = unix_ms();
        let Some(rule) = rule_for(&tables.rules, |rule| playbook.is_triggered_by(rule)) else {
            return self.raise_alarm(playbook, drill, at_ms).await;
        };
        // Rules that each node evaluates for itself only get signals from one node.
        let is_single_node = rule.scope == RuleScope::Node;
        let rule = rule.id.to_string();
        let mut signals = signals(&tables.rules, &rule, &cast, at_ms).unwrap_or_default();
        let part = usize::from(drill.part);
        let parts = if is_single_node { 1 } else { usize::from(drill.parts) };
        if is_single_node && part > 0 {
            signals.clear();
        }
        let own_signals: Vec<_> = signals.into_iter().skip(part).step_by(parts).collect();
        let told = own_signals.len();
        own_signals.into_iter().for_each(|signal| self.security.observe(signal));
        Ok(DrillResult { rule, told, at_ms })
    }

    /// Raises an alert directly, for playbooks that no rule starts.
    async fn raise_alarm(
        &self,
        playbook: &Playbook,
        drill: &Drill,
        at_ms: u64,
    ) -> Result<DrillResult, OperatorRefusal> {
        let rule = playbook.triggers.first().cloned().unwrap_or_default();
        if drill.part > 0 {
            return Ok(DrillResult { rule, told: 0, at_ms });
        }
        let mut correlation = [0; 16];
        correlation.copy_from_slice(&blake3::hash(format!("drill {}", drill.drill).as_bytes()).as_bytes()[..16]);
        let category = Category::Other;
        let level = Level::III;
        let subjects = 1;
        let name = format!("drill-{}", drill.drill);
        let declared = NewIncident {
            id: uuid::Uuid::from_bytes(correlation),
            category,
            level,
            reason: format!("drill {}", drill.drill),
            subjects,
            users: vec![format!("{name}-victim")],
            app: Some(name),
            drill: true,
            playbook: None,
        };
        let mut alert = super::service::manual_alert(declared);
        alert.facts.flags = alert.facts.flags.with(Flag::Drill);
        let detail = self.words.seal(&IncidentText::Alert(Box::new(alert)));
        let alarm = Alarm { correlation, rule: rule.clone(), category, level, at_ms, subjects, drill: true, detail };
        let command =
            Command::Cluster(ClusterCommand::Incident { command: Box::new(IncidentCommand::Raise { alarm }) });
        self.cluster.submit(ShardId::META, command).await?;
        self.security.notify_changed();
        Ok(DrillResult { rule, told: 0, at_ms })
    }
}
