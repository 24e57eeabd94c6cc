//! `campanile-bench sizing`: the number of nodes that a load needs.

use chat::limits::NODES_MAX;
use clap::Args;
use node_base::config::NodeConfig;
use node_base::connection_limit::{ConnectionLimit, IDLE_CONNECTION_BYTES, own_memory_bytes};
use serde_json::json;

use super::outcome::{BenchFailure, print};
use crate::sizing::{Crowd, Machine, MeasuredCosts, lacking, nodes_for};

/// Needs no cluster. The default costs are fitted to runs of `day --client page` on three nodes that share two cores. Replace
/// them with those of your own machines.
#[derive(Args)]
pub(super) struct SizingArgs {
    /// Users connected at the same time.
    #[arg(long, value_name = "PEOPLE")]
    online: u64,
    /// Messages per user in the busiest hour.
    #[arg(long, value_name = "COUNT", default_value_t = 20.0)]
    messages_per_hour: f64,
    /// Connected members of a conversation, the sender included.
    #[arg(long, value_name = "PEOPLE", default_value_t = 5)]
    members: u32,
    /// Members who have the conversation open and mark each message as read.
    #[arg(long, value_name = "PERCENT", default_value_t = 30, value_parser = clap::value_parser!(u8).range(0..=100))]
    looking: u8,
    /// Bytes of a message's text.
    #[arg(long, value_name = "BYTES", default_value_t = 200.0)]
    payload: f64,
    /// Time for which messages are kept.
    #[arg(long, value_name = "DAYS", default_value_t = 365.0)]
    keep_days: f64,
    /// Logins of each connected user in a day, including reconnections.
    #[arg(long, value_name = "COUNT", default_value_t = 10.0)]
    logins_per_day: f64,
    /// Time for which login and usage logs are kept.
    #[arg(long, value_name = "DAYS", default_value_t = 180.0)]
    audit_days: f64,
    /// Cores of each node. `--memory` and `--disk` are per node too.
    #[arg(long, value_name = "COUNT", default_value_t = 8.0)]
    cores: f64,
    #[arg(long, value_name = "GB", default_value_t = 32.0)]
    memory: f64,
    #[arg(long, value_name = "GB", default_value_t = 2000.0)]
    disk: f64,
    /// The node's `max_connections`. With 0, the limit is derived from `--memory` and `--open-files`, as on a node.
    #[arg(long, value_name = "COUNT", default_value_t = 0)]
    max_connections: u32,
    /// The limit of open files of each node.
    #[arg(long, value_name = "COUNT", default_value_t = 524_288)]
    open_files: u64,
    /// The share of a node to plan with. The rest is a reserve for peaks, failed nodes and compaction.
    #[arg(long, value_name = "SHARE", default_value_t = 0.5)]
    used: f64,
    /// Microseconds of a core for each replica of a message.
    #[arg(long, value_name = "US", default_value_t = 830.0)]
    replica_us: f64,
    /// The same for each other node that receives a message. The default is an estimate: half of a replica.
    #[arg(long, value_name = "US", default_value_t = 415.0)]
    listener_us: f64,
    /// The same for each delivery.
    #[arg(long, value_name = "US", default_value_t = 11.0)]
    delivery_us: f64,
    /// The same for each read, with the typing that its reader sees.
    #[arg(long, value_name = "US", default_value_t = 120.0)]
    read_us: f64,
    /// The same for each replica of a log entry that reads share.
    #[arg(long, value_name = "US", default_value_t = 240.0)]
    shared_entry_us: f64,
    /// The same for a login, with all that the chat page loads after it.
    #[arg(long, value_name = "US", default_value_t = 9_100.0)]
    login_us: f64,
    #[arg(long)]
    json: bool,
}

impl SizingArgs {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let crowd = Crowd {
            online: self.online as f64,
            messages_per_hour: self.messages_per_hour,
            members: self.members,
            looking: f64::from(self.looking) / 100.0,
            payload: self.payload,
            keep_days: self.keep_days,
            logins_per_day: self.logins_per_day,
            audit_days: self.audit_days,
        };
        let mut config = NodeConfig::default();
        config.client.max_connections = self.max_connections;
        let memory = self.memory * 1e9;
        let limit = ConnectionLimit::new(&config, Some(memory as u64), Some(self.open_files));
        let costs = MeasuredCosts {
            replica_us: self.replica_us,
            listener_us: self.listener_us,
            delivery_us: self.delivery_us,
            read_us: self.read_us,
            shared_entry_us: self.shared_entry_us,
            login_us: self.login_us,
            node_us: 6_700.0,
            connection_us: 7.0,
            connection_bytes: IDLE_CONNECTION_BYTES as f64,
            node_bytes: own_memory_bytes(&config) as f64,
            disk_bytes: 600.0,
            login_audit_bytes: 3_200.0,
            usage_audit_bytes: 316.0,
            signature_bytes: 5e6,
        };
        let machine = Machine {
            cores: self.cores,
            memory,
            disk: self.disk * 1e9,
            connections: limit.connections as f64,
            used: self.used,
        };
        let needed = nodes_for(&crowd, &costs, &machine);
        if self.json {
            print(&json!({ "crowd": crowd, "costs": costs, "machine": machine, "needed": needed }));
        } else {
            print(&format!("{:.0} messages a second", crowd.messages_per_second()));
            print(&format!("a node accepts {} connections (cause: {})", limit.connections, limit.cause.name()));
            match needed {
                Some(needed) => print(&format!("calculated, not measured: {needed}")),
                None => {
                    let lacking = lacking(&crowd.share(NODES_MAX as u32, &costs), &machine).join(", ");
                    print(&format!("more than {NODES_MAX} such nodes: each needs more {lacking}"));
                }
            }
        }
        Ok(if needed.is_some() { 0 } else { 1 })
    }
}
