//! `campanile-bench group`, `private` and `community`: loads on one kind of conversation.

use clap::Args;
use serde_json::json;

use super::common::CommonArgs;
use super::groups::{GroupsArgs, check_senders};
use super::outcome::BenchFailure;
use super::pace::PaceArgs;
use crate::workload::Shape;

#[derive(Args)]
pub(super) struct GroupArgs {
    #[command(flatten)]
    groups: GroupsArgs,
    #[command(flatten)]
    pace: PaceArgs,
    #[command(flatten)]
    common: CommonArgs,
}

#[derive(Args)]
pub(super) struct Private {
    /// Pairs of users.
    #[arg(long, value_name = "COUNT", default_value_t = 500, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pairs: u32,
    #[command(flatten)]
    pace: PaceArgs,
    #[command(flatten)]
    common: CommonArgs,
}

#[derive(Args)]
pub(super) struct CommunityArgs {
    /// Members of the one group.
    #[arg(long, value_name = "COUNT", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    members: u32,
    /// Additional members who never connect (only with Campanile).
    #[arg(long, value_name = "COUNT", default_value_t = 0, conflicts_with = "system", value_parser = clap::value_parser!(u32).range(..=10_000))]
    silent: u32,
    /// Members that send.
    #[arg(long, value_name = "COUNT", default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    senders: u32,
    #[command(flatten)]
    pace: PaceArgs,
    #[command(flatten)]
    common: CommonArgs,
}

impl GroupArgs {
    pub(super) fn run(self) -> Result<u8, BenchFailure> {
        let plan = self.common.plan("group", &self.groups.parameters(), self.groups.shape()?, &self.pace);
        self.common.run(&plan, None)
    }
}

impl Private {
    pub(super) fn run(self) -> Result<u8, BenchFailure> {
        let plan = self.common.plan("private", &[("pairs", json!(self.pairs))], Shape::pairs(self.pairs), &self.pace);
        self.common.run(&plan, None)
    }
}

impl CommunityArgs {
    pub(super) fn run(self) -> Result<u8, BenchFailure> {
        check_senders(self.senders, self.members)?;
        let parameters =
            [("members", json!(self.members)), ("silent", json!(self.silent)), ("senders", json!(self.senders))];
        let shape = Shape::groups(1, self.members, self.senders);
        let mut plan = self.common.plan("community", &parameters, shape, &self.pace);
        plan.silent = self.silent;
        self.common.run(&plan, None)
    }
}
