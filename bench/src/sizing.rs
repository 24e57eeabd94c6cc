//! Calculates how many nodes a load needs, from the costs of messages and connections. Pure: other runs measure the
//! costs.

use std::collections::BTreeSet;
use std::fmt;

use chat::limits::{NODES_MAX, REPLICAS_DEFAULT, USAGE_WINDOW_MS};
use serde::Serialize;
use storage::audit::copies::LOG_KEEPERS;

use crate::corpus::rng::Rng;

/// Groups in the random sample that estimates how many nodes receive a message.
const GROUPS: u32 = 2_000;
const COPIES: f64 = REPLICAS_DEFAULT as f64;
/// A day is assumed to have this many times the load of its busiest hour.
const BUSY_HOURS: f64 = 8.0;
/// Reads wait for each other, so a shard has at most this many entries a second for them.
const SHARED_ENTRIES_PER_SECOND: f64 = 2.5;

/// The expected load.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Crowd {
    /// Users connected at the same time.
    pub online: f64,
    /// Messages per user in the busiest hour.
    pub messages_per_hour: f64,
    /// Connected members of a conversation, the sender included.
    pub members: u32,
    /// The share of them who are looking, and mark messages as read.
    pub looking: f64,
    /// Bytes of a message's text.
    pub payload: f64,
    /// Days that messages are kept.
    pub keep_days: f64,
    /// Of each connected user in a day.
    pub logins_per_day: f64,
    /// Days that login and usage logs are kept.
    pub audit_days: f64,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct MeasuredCosts {
    /// Microseconds of a core for each replica of a message, and for each other node that receives it.
    pub replica_us: f64,
    pub listener_us: f64,
    /// Microseconds of a core for each member that receives the message.
    pub delivery_us: f64,
    /// The same for a read, and for each replica of an entry that several of them share.
    pub read_us: f64,
    pub shared_entry_us: f64,
    /// The same for a login with the requests that follow it.
    pub login_us: f64,
    /// The same in each second, for an idle node and for an idle connection.
    pub node_us: f64,
    pub connection_us: f64,
    /// Bytes of memory for a connection, and for a busy node without connections.
    pub connection_bytes: f64,
    pub node_bytes: f64,
    /// Bytes on disk of a message besides its text.
    pub disk_bytes: f64,
    /// Bytes of audit records for a login with its first requests and its end, and of one usage record.
    pub login_audit_bytes: f64,
    pub usage_audit_bytes: f64,
    /// Bytes of the signatures of one node's audit logs in a day.
    pub signature_bytes: f64,
}

/// Resources of a node.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Machine {
    pub cores: f64,
    pub memory: f64,
    pub disk: f64,
    /// The limit of connections.
    pub connections: f64,
    /// The share of each resource to plan with. The rest is a reserve for failed nodes and peaks.
    pub used: f64,
}

/// The load of each node in a cluster of `nodes`.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct NodeShare {
    pub nodes: u32,
    /// Nodes that receive a message, those that store it included.
    pub hearing: f64,
    pub connections: f64,
    /// Cores in use. Memory and disk are in bytes.
    pub cores: f64,
    pub memory: f64,
    pub disk: f64,
    /// The part of `disk` that is audit logs.
    pub audit: f64,
}

impl Crowd {
    pub fn messages_per_second(&self) -> f64 {
        self.online * self.messages_per_hour / 3_600.0
    }

    /// In each window of time, a session has one usage record for each kind of request that it has made: always for
    /// its pings, for reads if it has looked at a message, and for typing and messages if it has sent one.
    fn audit_bytes_per_day(&self, costs: &MeasuredCosts) -> f64 {
        let windows_per_hour = 3_600_000.0 / USAGE_WINDOW_MS as f64;
        let has_message = |authors: u32| 1.0 - (-self.messages_per_hour * f64::from(authors) / windows_per_hour).exp();
        let kinds = 1.0 + self.looking * has_message(self.members) + 2.0 * has_message(1);
        let records = windows_per_hour * BUSY_HOURS * kinds;
        self.online * (self.logins_per_day * costs.login_audit_bytes + records * costs.usage_audit_bytes)
    }

    /// Microseconds of a core in a second, on all nodes together.
    fn reads_us(&self, nodes: u32, costs: &MeasuredCosts) -> f64 {
        // A client sends at most one read a second.
        let arriving = self.messages_per_hour * f64::from(self.members) / 3_600.0;
        let reads = self.online * self.looking * arriving / (1.0 + arriving);
        let shards = f64::from((4 * nodes).max(16));
        let entries = reads / (1.0 + reads / (shards * SHARED_ENTRIES_PER_SECOND));
        reads * costs.read_us + entries * COPIES.min(f64::from(nodes)) * costs.shared_entry_us
    }

    pub fn share(&self, nodes: u32, costs: &MeasuredCosts) -> NodeShare {
        let hearing = receiving_nodes(nodes, self.members);
        let rate = self.messages_per_second();
        let each = f64::from(nodes);
        let copies = COPIES.min(each);
        let message_us = copies * costs.replica_us
            + (hearing - copies).max(0.0) * costs.listener_us
            + f64::from(self.members) * costs.delivery_us;
        let kept = rate * 3_600.0 * BUSY_HOURS * self.keep_days * copies / each;
        let own_logs = self.audit_bytes_per_day(costs) / each + costs.signature_bytes;
        let audit = own_logs * each.min(LOG_KEEPERS as f64) * self.audit_days;
        let logins = self.logins_per_day / BUSY_HOURS / 3_600.0;
        let people_us = self.online * (costs.connection_us + logins * costs.login_us);
        let all_us = rate * message_us + self.reads_us(nodes, costs) + people_us;
        NodeShare {
            nodes,
            audit,
            hearing,
            connections: self.online / each,
            cores: (costs.node_us + all_us / each) / 1e6,
            memory: costs.node_bytes + self.online / each * costs.connection_bytes,
            disk: kept * (costs.disk_bytes + self.payload) + audit,
        }
    }
}

/// Estimates how many nodes store a message or have one of its receivers: users are on any node, replicas on three.
fn receiving_nodes(nodes: u32, members: u32) -> f64 {
    let mut rng = Rng::new(u64::from(nodes));
    let mut node = || rng.below(u64::from(nodes));
    let mut sum = 0;
    for _ in 0..GROUPS {
        let mut receivers = BTreeSet::new();
        while receivers.len() < (COPIES as usize).min(nodes as usize) {
            receivers.insert(node());
        }
        receivers.extend((0..members).map(|_| node()));
        sum += receivers.len();
    }
    sum as f64 / f64::from(GROUPS)
}

/// The fewest nodes that suffice, but at least three, to survive a failure. `None` if even the maximum is too few.
pub fn nodes_for(crowd: &Crowd, costs: &MeasuredCosts, machine: &Machine) -> Option<NodeShare> {
    let mut shares = (3..=NODES_MAX as u32).map(|nodes| crowd.share(nodes, costs));
    shares.find(|share| lacking(share, machine).is_empty())
}

/// Returns the resources of which the machine has too little for a share.
pub fn lacking(share: &NodeShare, machine: &Machine) -> Vec<&'static str> {
    let resources = [
        ("cores", share.cores, machine.cores),
        ("connections", share.connections, machine.connections),
        ("memory", share.memory, machine.memory),
        ("disk", share.disk, machine.disk),
    ];
    resources.into_iter().filter(|(_, needed, has)| *needed > has * machine.used).map(|(name, ..)| name).collect()
}

impl fmt::Display for NodeShare {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let gb = |bytes: f64| bytes / 1e9;
        write!(
            f,
            "{} nodes, each with {:.0} connections, {:.2} cores, {:.1} GB of memory and {:.0} GB of disk in use, {:.0} of them for audit logs; {:.1} nodes receive a message",
            self.nodes,
            self.connections,
            self.cores,
            gb(self.memory),
            gb(self.disk),
            gb(self.audit),
            self.hearing
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COSTS: MeasuredCosts = MeasuredCosts {
        replica_us: 30.0,
        listener_us: 15.0,
        delivery_us: 2.5,
        read_us: 2.0,
        shared_entry_us: 30.0,
        login_us: 500.0,
        node_us: 1e4,
        connection_us: 1.0,
        connection_bytes: 20e3,
        node_bytes: 600e6,
        disk_bytes: 600.0,
        login_audit_bytes: 1_000.0,
        usage_audit_bytes: 500.0,
        signature_bytes: 5e6,
    };

    fn crowd(online: f64) -> Crowd {
        Crowd {
            online,
            messages_per_hour: 20.0,
            members: 10,
            looking: 1.0,
            payload: 200.0,
            keep_days: 30.0,
            logins_per_day: 10.0,
            audit_days: 0.0,
        }
    }

    #[test]
    fn each_node_does_less_the_more_there_are() {
        let shares = [3, 9, 64].map(|nodes| crowd(1e6).share(nodes, &COSTS));
        assert!(
            shares.is_sorted_by(|few, many| few.cores > many.cores && few.disk > many.disk && few.memory > many.memory)
        );
        assert!((shares[1].disk * 3.0 - shares[0].disk).abs() < 1.0, "three copies, however many nodes");
        assert!(shares[0].hearing == 3.0 && shares[2].hearing > 11.0 && shares[2].hearing < 13.0, "{shares:?}");
    }

    #[test]
    fn three_nodes_have_each_audit_log() {
        let [three, nine] = [3, 9].map(|nodes| Crowd { audit_days: 180.0, ..crowd(1e4) }.share(nodes, &COSTS));
        // Ten logins for each user, and 3.62 records in each of 96 windows.
        assert!((three.audit / 180.0 / (1e4 * 183_900.0 + 15e6) - 1.0).abs() < 0.01, "{three:?}");
        let signatures = 15e6 * 180.0;
        assert!(((nine.audit - signatures) * 3.0 / (three.audit - signatures) - 1.0).abs() < 1e-9, "{nine:?}");
    }

    #[test]
    fn reads_and_logins_need_cores() {
        let cores = |looking, logins_per_day| Crowd { looking, logins_per_day, ..crowd(1e4) }.share(3, &COSTS).cores;
        assert!(cores(0.0, 0.0) < cores(1.0, 0.0) && cores(0.0, 0.0) < cores(0.0, 10.0));
    }

    #[test]
    fn the_limit_of_connections_can_decide_the_number_of_nodes() {
        let machine = |connections| Machine { cores: 16.0, memory: 128e9, disk: 8e12, connections, used: 0.5 };
        let nodes = [1e6, 5e4].map(|limit| nodes_for(&crowd(1e6), &COSTS, &machine(limit)).unwrap().nodes);
        assert_eq!(nodes, [3, 40]);
    }

    #[test]
    fn a_small_crowd_needs_three_nodes_and_one_that_is_too_large_is_said() {
        let machine = Machine { cores: 8.0, memory: 32e9, disk: 2e12, connections: 5e5, used: 0.5 };
        assert_eq!(lacking(&crowd(1e3).share(3, &COSTS), &Machine { memory: 5e8, ..machine }), ["memory"]);
        assert_eq!(nodes_for(&crowd(1e3), &COSTS, &machine).unwrap().nodes, 3);
        let million = nodes_for(&crowd(1e6), &COSTS, &machine).unwrap();
        assert!((4..32).contains(&million.nodes), "{million:?}");
        assert_eq!(nodes_for(&crowd(1e9), &COSTS, &machine), None);
    }
}
