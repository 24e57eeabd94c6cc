//! Requests whose type is their endpoint: it determines the method, the path and the type of the response. Other
//! requests name their path ([`get`](crate::client::AdminClient::get) and the like).

use chat::ids::UserId;
use reqwest::Method;
use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::Value;

use super::apps::{AppInfo, NewApp};
use super::containments::{ContainmentChanged, NewContainment, Release};
use super::incidents::{Drill, DrillResult, IncidentDone, NewIncident, Vulnerability};
use super::retention::{IdWindowChange, RetentionChange, RetentionStatus};
use super::rules::{EndMute, EndTrial, NewMute, NewTrial};
use super::staff::{AddStaff, CreatedStaff};
use crate::audit::{Agree, PersonSearch};
use crate::backups::BackupDone;
use crate::disclosures::{DisclosureInfo, ErasedQuery, NewDisclosure, NewExport};
use crate::keys::{Destroy, Destruction};
use crate::nodes::{CreatedJoinToken, Joined, NewJoinToken, NodeJoin, RaiseLevel, Rebalance, ShardPlacement};
use crate::status::{DrainRequest, NewUser};

/// A request to the admin listener. Its fields are the body.
pub trait AdminRequest: Serialize {
    type Response: DeserializeOwned;
    const METHOD: Method;
    const PATH: &'static str;
}

macro_rules! endpoints {
    ($($method:ident $path:literal: $request:ty => $response:ty;)*) => {
        $(impl AdminRequest for $request {
            type Response = $response;
            const METHOD: Method = Method::$method;
            const PATH: &'static str = $path;
        })*
    };
}

endpoints! {
    POST "/v1/apps": NewApp => AppInfo;
    POST "/v1/backups": BackupDone => IgnoredAny;
    POST "/v1/containments": NewContainment => ContainmentChanged;
    POST "/v1/containments/release": Release => ContainmentChanged;
    POST "/v1/disclosures": NewDisclosure => DisclosureInfo;
    POST "/v1/drain": DrainRequest => IgnoredAny;
    POST "/v1/exports": NewExport => DisclosureInfo;
    POST "/v1/exports/erased": ErasedQuery => Vec<UserId>;
    POST "/v1/incidents": NewIncident => IncidentDone;
    POST "/v1/incidents/drill": Drill => DrillResult;
    POST "/v1/incidents/vulnerabilities": Vulnerability => Value;
    POST "/v1/join": NodeJoin => Joined;
    POST "/v1/join-tokens": NewJoinToken => CreatedJoinToken;
    POST "/v1/keys/destroy": Destroy => Destruction;
    PUT "/v1/level": RaiseLevel => IgnoredAny;
    POST "/v1/place": ShardPlacement => IgnoredAny;
    POST "/v1/rebalance": Rebalance => IgnoredAny;
    PUT "/v1/retention": RetentionChange => RetentionStatus;
    PUT "/v1/retention/ids": IdWindowChange => RetentionStatus;
    POST "/v1/security/log/agree": Agree => Value;
    POST "/v1/security/mutes": NewMute => ContainmentChanged;
    POST "/v1/security/mutes/end": EndMute => ContainmentChanged;
    POST "/v1/security/searches": PersonSearch => IgnoredAny;
    POST "/v1/security/trials": NewTrial => ContainmentChanged;
    POST "/v1/security/trials/end": EndTrial => ContainmentChanged;
    POST "/v1/staff": AddStaff => CreatedStaff;
    POST "/v1/users": NewUser => IgnoredAny;
}
