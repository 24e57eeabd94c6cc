//! `campanile cluster join-token`.

use node_control::join_token::NodeJoinToken;
use node_control::nodes::NewJoinToken;
use serde_json::json;

use super::args::JoinTokenArgs;
use crate::CommandFailure;
use crate::node::join::is_local;
use crate::shared::admin::reachable_node;
use crate::shared::output::{eprint, print_result};

pub(crate) async fn join_token(args: JoinTokenArgs) -> Result<(), CommandFailure> {
    let (admin, _) = reachable_node(&args.node).await?;
    if args.withdraw {
        admin.withdraw_join_tokens().await?;
        return print_result(args.json, &json!({ "withdrawn": true }), || "all unused join tokens are invalid now");
    }
    let new_token = NewJoinToken { uses: args.uses, lifetime_ms: args.valid * 3_600_000 };
    let made = admin.call(&new_token).await?;
    if NodeJoinToken::decode(&made.token).is_ok_and(|token| is_local(&token)) {
        eprint(
            "this cluster listens on this machine's loopback address, so other machines cannot join with the token\n\
             next: campanile node listen --help",
        );
    }
    let result = json!({ "token": *made.token, "expires_ms": made.expires_ms, "uses": args.uses });
    print_result(args.json, &result, || &*made.token)
}
