//! Arguments of `campanile security`.

use chat::containment::{Contained, LogPart, LoginScope};
use chat::ids::{AppId, ConversationId, KeyId, NodeId, UserId};
use clap::{Args, Subcommand, ValueEnum};
use ipnet::IpNet;

use crate::shared::api_key_id::parse_api_key_id;
use crate::shared::arguments::{duration_ms, parse_conversation};
use crate::shared::at::AdminTarget;

#[derive(Debug, Subcommand)]
pub(crate) enum SecuritySubcommand {
    /// Block or limit a user, group, app, address or other target on every node at once
    #[command(after_help = "\
Blocked sessions end within a second. A block ends after its duration, or earlier with `campanile security unblock`.

Examples:
  campanile security block --config chat/node-1/campanile.toml --net 203.0.113.0/24 --for 1h --reason guessing
  campanile security block --config chat/node-1/campanile.toml --user eve --for 1d --reason spam
  campanile security block --config chat/node-1/campanile.toml --user eve --how muted --for 1h --reason spam
  campanile security block --config chat/node-1/campanile.toml --group g:UUID --for 4h --reason case-17
  campanile security block --config chat/node-1/campanile.toml --app shop --all --for 1h --reason leak
  campanile security block --config chat/node-1/campanile.toml --user eve --how signed-out --for 1d --reason stolen
  campanile security block --config chat/node-1/campanile.toml --net 203.0.113.9 --how challenged --for 1h --reason guessing
  campanile security block --config chat/node-1/campanile.toml --group g:UUID --how slowed --interval 30s --for 1h --reason spam
  campanile security block --config chat/node-1/campanile.toml --link evil.example --for 7d --reason phishing
  campanile security block --config chat/node-1/campanile.toml --client com.example.fake --for 30d --reason malware
  campanile security block --config chat/node-1/campanile.toml --user eve --how kept --reason case-17
  campanile security block --config chat/node-1/campanile.toml --node 3 --reason tampered")]
    Block(BlockArgs),
    /// Lift a block, and all playbook restrictions on the same address or user
    #[command(after_help = "\
Examples:
  campanile security unblock --config chat/node-1/campanile.toml --net 203.0.113.0/24
  campanile security unblock --config chat/node-1/campanile.toml --user eve --how muted")]
    Unblock {
        #[command(flatten)]
        at: AdminTarget,
        #[command(flatten)]
        target: BlockTarget,
        /// End a legal hold without asking for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// List all blocks with their author, reason and expiry
    #[command(after_help = "\
Example:
  campanile security blocks --config chat/node-1/campanile.toml")]
    Blocks {
        #[command(flatten)]
        at: AdminTarget,
    },
    /// List detection rules with their findings, their precision, and whether they are muted or on trial
    #[command(after_help = "\
Example:
  campanile security rules --config chat/node-1/campanile.toml")]
    Rules {
        #[command(flatten)]
        at: AdminTarget,
    },
    /// Mute a rule on every node for a while. It still counts what it finds
    #[command(after_help = "\
Examples:
  campanile security mute --config chat/node-1/campanile.toml A02 --for 2h --reason load-test
  campanile security mute --config chat/node-1/campanile.toml A11 --value 198.51.100.7 --for 7d --reason our-scanner")]
    Mute(MuteArgs),
    /// Put a rule on trial on every node: its findings are counted and shown, but have no effect
    #[command(after_help = "\
Examples:
  campanile security trial --config chat/node-1/campanile.toml A02 --reason too-many-false-alarms
  campanile security trial --config chat/node-1/campanile.toml B03.first --off --reason we-want-no-such-links
  campanile security trial --config chat/node-1/campanile.toml A02 --end")]
    Trial(TrialArgs),
    /// End the mute of a rule
    Unmute {
        #[command(flatten)]
        at: AdminTarget,
        /// The rule, or family of rules, that was muted
        rule: String,
        /// The value that was muted
        #[arg(long)]
        value: Option<String>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct MuteArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// A rule (A01.burst), or a family of rules (A01)
    pub(crate) rule: String,
    /// Only findings about this user, address, group or API key
    #[arg(long)]
    pub(crate) value: Option<String>,
    /// Duration: 90s, 12h, 30d; at most 90d
    #[arg(long = "for", value_name = "TIME", value_parser = duration_ms)]
    pub(crate) time: u64,
    /// Reason. It is recorded
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: String,
}

#[derive(Debug, Args)]
pub(crate) struct TrialArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// One rule, such as A01.burst
    pub(crate) rule: String,
    /// Keep the rule active, even if the rules file puts it on trial
    #[arg(long, conflicts_with = "end")]
    pub(crate) off: bool,
    /// Let the rules file decide again
    #[arg(long, conflicts_with = "reason")]
    pub(crate) end: bool,
    /// Reason. It is recorded
    #[arg(long, value_name = "TEXT", required_unless_present = "end")]
    pub(crate) reason: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct BlockArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    #[command(flatten)]
    pub(crate) target: BlockTarget,
    /// Duration: 90s, 12h, 30d; at most 90d. Not needed for blocks that last until they are lifted
    #[arg(long = "for", value_name = "TIME", value_parser = duration_ms)]
    pub(crate) time: Option<u64>,
    /// Reason. It is recorded
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: String,
}

#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("target").required(true).args([
    "net", "user", "group", "all", "link", "client", "api_key", "token_key", "node", "staff", "log",
])))]
pub(crate) struct BlockTarget {
    /// An address, or a network no larger than /16 (IPv6: /32): blocked, challenged or slowed
    #[arg(long, value_name = "CIDR", value_parser = parse_net)]
    net: Option<IpNet>,
    /// A user of the app: locked, muted, read-only, password-reset, signed-out, challenged, slowed, no-copies or kept
    #[arg(long)]
    user: Option<UserId>,
    /// A group of the app: quarantined, slowed or kept
    #[arg(long, value_name = "ID", value_parser = parse_conversation)]
    group: Option<ConversationId>,
    /// All users of the app: locked, read-only, closed, signed-out or no-copies
    #[arg(long)]
    all: bool,
    /// A host with its subdomains: users of the app cannot mention it in any text that others read
    #[arg(long, value_name = "HOST")]
    link: Option<String>,
    /// Clients that report this package, or PACKAGE/SIGNATURE: refused
    #[arg(long, value_name = "PACKAGE")]
    client: Option<String>,
    /// An API key of the app's backend: refused
    #[arg(long, value_name = "ID", value_parser = parse_api_key_id)]
    api_key: Option<KeyId>,
    /// Tokens that this key has signed until now: refused, and their sessions end
    #[arg(long, value_name = "ID")]
    token_key: Option<KeyId>,
    /// A node: isolated, or resting
    #[arg(long, value_name = "ID")]
    node: Option<NodeId>,
    /// An account of staff: its token is refused
    #[arg(long, value_name = "NAME")]
    staff: Option<KeyId>,
    /// Component for which all nodes log more details. Users' texts are never logged
    #[arg(long, value_enum)]
    log: Option<RaisedPart>,
    /// Kind of block [default: the first one that is listed for the target]
    #[arg(long, value_enum)]
    how: Option<BlockKind>,
    /// Slow mode of a group: time between two messages of a member
    #[arg(long, value_name = "TIME", value_parser = duration_ms, default_value = "10s")]
    interval: u64,
    /// Id of the app
    #[arg(long, default_value = "main")]
    app: AppId,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum BlockKind {
    /// Logins of the user or app are refused, and sessions end
    Locked,
    /// The user can read, but not send
    Muted,
    /// Users can read, but change nothing
    ReadOnly,
    /// The password is refused until a new one is set
    PasswordReset,
    /// Sessions end and older tokens are refused. A new login works
    SignedOut,
    /// Each login needs a proof of work
    Challenged,
    /// Requests or messages are limited to a lower rate
    Slowed,
    /// No copies of the data are made. Archives wait
    NoCopies,
    /// Legal hold: what was written is kept, whoever removes it
    Kept,
    Blocked,
    Quarantined,
    /// Logins are refused. Sessions stay
    Closed,
    /// The node leads no shard, does not vote and serves no client
    Isolated,
    /// The node leads no shard
    Resting,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum RaisedPart {
    Clients,
    Cluster,
    Security,
}

/// Kinds of block that a target supports. The first one is the default.
type SupportedKinds<T> = [(BlockKind, T)];

fn select_kind<T: Clone>(kind: Option<BlockKind>, kinds: &SupportedKinds<T>) -> Result<T, String> {
    let selected = kind.unwrap_or(kinds[0].0);
    let entry = kinds.iter().find(|(kind, _)| *kind == selected).map(|(_, value)| value.clone());
    entry.ok_or_else(|| {
        let names = kinds.iter().filter_map(|(kind, _)| kind.to_possible_value());
        let names: Vec<String> = names.map(|value| value.get_name().to_owned()).collect();
        format!("--how: it is one of {}", names.join(", "))
    })
}

impl TryFrom<BlockTarget> for Contained {
    type Error = String;

    fn try_from(target: BlockTarget) -> Result<Self, String> {
        let BlockTarget {
            net,
            user,
            group,
            all,
            link,
            client,
            api_key,
            token_key,
            node,
            staff,
            log,
            how,
            interval,
            app,
        } = target;
        if let Some(net) = net {
            return contain_net(how, net);
        }
        if let Some(user) = user {
            return contain_user(how, app, user);
        }
        if let Some(conversation) = group {
            return contain_group(how, app, conversation, interval);
        }
        if all {
            return contain_app(how, app);
        }
        if let Some(node) = node {
            let kinds =
                [(BlockKind::Isolated, Self::NodeIsolated { node }), (BlockKind::Resting, Self::NodeResting { node })];
            return select_kind(how, &kinds);
        }
        if how.is_some() {
            return Err("--how: it applies only to networks, users, groups, apps and nodes".to_owned());
        }
        let logins_ended =
            |key| Self::LoginsEnded { app: app.clone(), whose: LoginScope::Tokens { key: Some(key), before_ms: None } };
        let key_disabled = |key| Self::ApiKeyDisabled { app: app.clone(), key };
        let log_part = |part| match part {
            RaisedPart::Clients => LogPart::Clients,
            RaisedPart::Cluster => LogPart::Cluster,
            RaisedPart::Security => LogPart::Security,
        };
        let link_blocked = |host| Self::LinkBlocked { app: app.clone(), host };
        let contained =
            client.map(|text| deny_client(&text)).or(api_key.map(key_disabled)).or(token_key.map(logins_ended));
        let contained = contained.or(link.map(link_blocked)).or(staff.map(|name| Self::StaffSuspended { name }));
        contained.or(log.map(|part| Self::LogRaised { part: log_part(part) })).ok_or("name a target".to_owned())
    }
}

fn contain_net(kind: Option<BlockKind>, net: IpNet) -> Result<Contained, String> {
    select_kind(
        kind,
        &[
            (BlockKind::Blocked, Contained::NetBlocked { net }),
            (BlockKind::Challenged, Contained::NetChallenged { net }),
            (BlockKind::Slowed, Contained::NetThrottled { net }),
        ],
    )
}

fn contain_user(kind: Option<BlockKind>, app: AppId, user: UserId) -> Result<Contained, String> {
    let contained = select_kind(
        kind,
        &[
            (BlockKind::Locked, (|app, user| Contained::AccountLocked { app, user }) as fn(AppId, UserId) -> Contained),
            (BlockKind::Muted, |app, user| Contained::AccountMuted { app, user }),
            (BlockKind::ReadOnly, |app, user| Contained::AccountReadOnly { app, user }),
            (BlockKind::PasswordReset, |app, user| Contained::PasswordReset { app, user }),
            (BlockKind::SignedOut, |app, user| Contained::LoginsEnded { app, whose: LoginScope::User(user) }),
            (BlockKind::Challenged, |app, user| Contained::AccountChallenged { app, user }),
            (BlockKind::Slowed, |app, user| Contained::AccountThrottled { app, user }),
            (BlockKind::NoCopies, |app, user| Contained::ExportsPaused { app, user: Some(user) }),
            (BlockKind::Kept, |app, user| Contained::UserKept { app, user }),
        ],
    )?;
    Ok(contained(app, user))
}

fn contain_group(
    kind: Option<BlockKind>,
    app: AppId,
    conversation: ConversationId,
    interval_ms: u64,
) -> Result<Contained, String> {
    let slowed_app = app.clone();
    let slowed_group = conversation.clone();
    let kept_app = app.clone();
    let kept_group = conversation.clone();
    select_kind(
        kind,
        &[
            (BlockKind::Quarantined, Contained::GroupQuarantined { app, conversation }),
            (BlockKind::Slowed, Contained::GroupSlowed { app: slowed_app, conversation: slowed_group, interval_ms }),
            (BlockKind::Kept, Contained::ConversationKept { app: kept_app, conversation: kept_group }),
        ],
    )
}

fn contain_app(kind: Option<BlockKind>, app: AppId) -> Result<Contained, String> {
    let contained = select_kind(
        kind,
        &[
            (BlockKind::Locked, (|app| Contained::AppFrozen { app }) as fn(AppId) -> Contained),
            (BlockKind::ReadOnly, |app| Contained::AppReadOnly { app }),
            (BlockKind::Closed, |app| Contained::AppClosed { app }),
            (BlockKind::SignedOut, |app| Contained::LoginsEnded { app, whose: LoginScope::Everybody }),
            (BlockKind::NoCopies, |app| Contained::ExportsPaused { app, user: None }),
        ],
    )?;
    Ok(contained(app))
}

fn deny_client(text: &str) -> Contained {
    let (package, signature) = text.split_once('/').map_or((text, None), |(package, rest)| (package, Some(rest)));
    Contained::ClientDenied { package: package.to_owned(), signature: signature.map(str::to_owned) }
}

/// Parses a network, or a single address as a network of its own.
fn parse_net(text: &str) -> Result<IpNet, String> {
    let address = || text.parse().map(|ip: std::net::IpAddr| IpNet::from(ip));
    text.parse().or_else(|_| address()).map_err(|_| "an address or a net such as 203.0.113.0/24".to_owned())
}
