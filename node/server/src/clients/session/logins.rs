//! Reads where the user is logged in, and questions to the user about unusual logins.

use std::collections::HashSet;

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::ids::DeviceId;
use chat::state::query;
use chat::state::record::AskedLogin;
use chat::wire::{DeviceItem, LoginQuestion, ServerFrame};
use node_auth::Identity;
use node_auth::devices::read_devices;
use node_base::net::frames::encode;
use storage::TextKind;

use super::reads::{SessionReader, await_barriers, internal};

impl SessionReader {
    pub(super) async fn devices(self, re: u64) -> Result<ByteString, ErrorCode> {
        let Identity { app, user } = &*self.caller;
        let home = self.cluster.home_shard(app, user);
        await_barriers(&self.cluster, [home].into()).await?;
        let online = self.services.connected_devices.devices_of(app, std::slice::from_ref(user)).await;
        let online: HashSet<DeviceId> = online.into_values().flatten().collect();
        self.gather(move |reader| {
            let Identity { app, user } = &*reader.caller;
            let devices = read_devices(&reader.view(home)?, &reader.services.texts, app, user).map_err(internal)?;
            let devices = devices.into_iter().map(|device| DeviceItem {
                this: device.id == *reader.device,
                online: online.contains(&device.id),
                ..device
            });
            Ok(encode(&ServerFrame::Devices { re, devices: devices.collect() }))
        })
        .await
    }

    /// The questions that the user has not answered. A device is not asked about itself: it may be a thief's.
    pub(super) async fn login_questions(self, re: u64) -> Result<ByteString, ErrorCode> {
        let home = self.cluster.home_shard(&self.caller.app, &self.caller.user);
        await_barriers(&self.cluster, [home].into()).await?;
        self.gather(move |reader| {
            let Identity { app, user } = &*reader.caller;
            let asked = query::asked_logins(&reader.view(home)?, app, user).map_err(internal)?;
            let texts = &reader.services.texts;
            let is_open = |asked: &AskedLogin| asked.mine.is_none() && asked.device.as_ref() != Some(&*reader.device);
            let unanswered = asked.into_iter().filter(|(_, asked)| is_open(asked));
            let questions = unanswered.map(|(id, asked)| LoginQuestion {
                id,
                kind: asked.kind,
                time_ms: asked.time_ms,
                place: Some(texts.open(app, user, TextKind::QuestionPlace(id), &asked.place))
                    .filter(|place| !place.is_empty()),
                device: asked.device,
            });
            Ok(encode(&ServerFrame::LoginQuestions { re, questions: questions.collect() }))
        })
        .await
    }
}
