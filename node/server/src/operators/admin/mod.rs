//! The admin listener: health, status and user administration for operators, and the client for it.

mod acts;
mod api;
mod app_people;
mod apps;
mod apps_client;
mod case_files;
mod client;
mod console;
mod containments;
mod directories;
mod disclosures;
mod endpoints;
mod evidence;
mod exports;
mod filters;
mod history;
mod imports;
mod incidents;
mod keys;
mod ldap;
mod metrics;
mod names;
mod node_parts;
mod node_queries;
mod nodes;
mod opened;
mod privacy;
mod providers;
mod push;
mod requests;
mod retention;
mod rules;
mod server;
mod serving;
mod staff;
mod stream;
mod user_lists;
mod webhooks;

pub use crate::clients::server_api::{ListedAccount, ListedUser};
pub use crate::messaging::files::{ClusterFiles, FileCounts, FileList, LeavingFiles};
pub use crate::operator_error::OperatorRefusal;
pub use crate::operators::backup_source::BackupService;
pub use crate::operators::backup_times::{BackupDone, BackupPart};
pub use crate::operators::nodes::api::LeavingNode;
pub use crate::providers::{NewProvider, ProviderButton, ProviderButtons, ProviderInfo, ProviderPage};
#[cfg(test)]
pub(crate) use acts::verb;
pub use api::{AdminProblem, ConfirmedTime, DrainRequest, NewUser, NodeStatus, Readiness, StorageStatus, shard_name};
pub use apps::{AddApiKey, ApiKeyInfo, AppInfo, AppSettingsInfo, CreatedApiKey, NewApp, NewTokenKey, TokenKeyInfo};
pub use case_files::ManualStepResult;
pub use client::url_encode;
pub use client::{AdminClient, AdminError};
pub use containments::{ActiveContainment, ContainmentChanged, NewContainment, Release};
pub use directories::{AddScimKey, StaffPerson};
pub use endpoints::AdminRequest;
pub use incidents::{
    Drill, DrillResult, DutyInfo, Fulfil, GradeChange, IncidentDone, IncidentInfo, IncidentService, IncidentView,
    LineInfo, Lower, LoweringInfo, MergeRequest, Move, NewIncident, NewIncidentNote, Reopen, RunInfo, StepAnswer,
    StepInfo, Vulnerability, initiator_name, stage_name, status_text,
};
pub use metrics::metrics_token;
pub use node_parts::NodeParts;
pub use opened::{Agree, PersonSearch};
pub use requests::{OpenRequest, RequestUpdate};
pub use retention::{IdWindowChange, RetentionChange, RetentionLimits, RetentionStatus, RetentionTarget};
pub use rules::{EndMute, EndTrial, JudgedRule, NewMute, NewTrial, Rules, Verdicts};
#[cfg(test)]
pub(crate) use server::all_routes;
pub use server::{AdminServices, serve};
pub use staff::ldap_login::LdapStaffLogin;
pub use staff::provider_login::{BeginProviderLogin, EndedProviderLogin, FinishProviderLogin, TicketReceiver};
pub use staff::{AddStaff, CreatedStaff, Me, StaffInfo, StaffService};
pub use staff::{FactorPolicy, OwnFactors, StaffPass};
pub use stream::FrameStream;
pub use user_lists::{ListedUserProblem, ListedUserResult, ListedUserResults, UserList};
