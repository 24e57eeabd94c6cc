//! `campanile filter`.

pub(crate) mod args;
mod word_list;

use chat::filter::FilterAction;
use node_base::config::HostPattern;
use node_control::filters::SilentHook;
use node_control::filters::{FilterConfig, FilterInfo, FilterTest, FilterTested};
use serde_json::json;

use crate::CommandFailure;
use crate::shared::files::read_text_file;
use crate::shared::output::{eprint, pluralize, table, warn_nothing_removed};
use args::{FilterSubcommand, FilterTarget};
use word_list::WordList;

pub(super) async fn run(command: FilterSubcommand) -> Result<(), CommandFailure> {
    match command {
        FilterSubcommand::Words { filter, words: file, action } => {
            let list = WordList::parse(&read_text_file(&file)?);
            list.warnings.iter().for_each(|warning| eprint(format_args!("warning: {}: {warning}", file.display())));
            let what = format!("looks for {}", list.summary());
            set(filter, FilterConfig::Words { words: list.words, action: action.into() }, &what).await
        }
        FilterSubcommand::Links { filter, allowed, action } => {
            let allowed = split_hosts(&allowed);
            for host in allowed.iter().filter(|host| !can_match(host)) {
                eprint(format_args!("warning: --allow: {}", HostPattern::explain_unmatched(host)));
            }
            set(filter, FilterConfig::Links { allowed, action: action.into() }, "looks for links").await
        }
        FilterSubcommand::Hook { filter, url, timeout, silent } => {
            set(filter, FilterConfig::Hook { url, timeout_ms: timeout, action: silent.into() }, "asks the backend")
                .await
        }
        FilterSubcommand::List { at, app } => {
            let all = at.client()?.list_filters(&app).await?;
            at.print(&all, || {
                if all.is_empty() {
                    return format!("app {app} has no filters\nnext: campanile filter --help");
                }
                let off = all.iter().filter(|filter| filter.off);
                let next = off.map(|off| format!("\nnext: campanile filter on{} {app} {}", at.options(), off.id));
                list(&all) + &next.collect::<String>()
            })
        }
        FilterSubcommand::Test { at, app, text } => {
            let tested = at.client()?.patient().test_filters(&app, &FilterTest { text }).await?;
            at.print(&tested, || outcome(&tested))?;
            for hook in tested.silent.iter().filter(|_| !at.json) {
                eprint(explain_silence(hook));
            }
            Ok(())
        }
        FilterSubcommand::On(FilterTarget { at, app, id }) => {
            at.client()?.enable_filter(&app, &id).await?;
            at.print(&json!({ "done": true }), || format!("filter {id} of app {app} asks the backend"))
        }
        FilterSubcommand::Remove(FilterTarget { at, app, id }) => {
            let admin = at.client()?;
            let existed = admin.list_filters(&app).await?.iter().any(|known| known.id == id);
            admin.remove_filter(&app, &id).await?;
            if !existed {
                warn_nothing_removed(&app, "filter", &id);
            }
            let outcome = if existed { "is removed" } else { "did not exist" };
            at.print(&json!({ "done": true }), || format!("filter {id} of app {app} {outcome}"))
        }
    }
}

/// One option may name several hosts. An empty one stays, for the node to refuse.
fn split_hosts(options: &[String]) -> Vec<String> {
    let mut hosts = Vec::new();
    for option in options {
        let parts = option.split([',', ';', ' ']).filter(|part| !part.is_empty() || option.is_empty());
        hosts.extend(parts.map(str::to_owned));
    }
    hosts
}

/// The filter compares only the host of a link.
fn can_match(host: &str) -> bool {
    !host.starts_with('.') && !host.trim_start_matches("*.").contains(['/', ':', '*'])
}

async fn set(
    FilterTarget { at, app, id }: FilterTarget,
    wanted: FilterConfig,
    what: &str,
) -> Result<(), CommandFailure> {
    let made = at.client()?.set_filter(&app, &id, &wanted).await?;
    at.print(&made, || {
        let secret = made.secret.as_ref().map_or_else(String::new, |secret| {
            format!("{}\nthis secret signs the calls, and is shown only once\n", **secret)
        });
        format!("{secret}filter {id} of app {app} {what}")
    })
}

fn name(action: FilterAction) -> &'static str {
    match action {
        FilterAction::Allow => "allow",
        FilterAction::Mask => "mask",
        FilterAction::Hold => "hold",
        FilterAction::Refuse => "refuse",
    }
}

fn outcome(tested: &FilterTested) -> String {
    match tested.action {
        FilterAction::Allow => "allow".to_owned(),
        FilterAction::Refuse if tested.text.is_empty() => "refuse".to_owned(),
        action => format!("{}: {}", name(action), tested.text),
    }
}

/// Explains what happens to messages while a hook does not decide.
fn explain_silence(SilentHook { filter, reason, action }: &SilentHook) -> String {
    let effect = match action {
        FilterAction::Allow | FilterAction::Mask => "sent unchecked",
        FilterAction::Hold => "held for review",
        FilterAction::Refuse => "not sent: the senders' clients repeat them until it decides",
    };
    format!("filter {filter} did not decide: {reason}\nwhile it does not, messages are {effect}")
}

fn list(all: &[FilterInfo]) -> String {
    let mut rows = vec![["FILTER", "LOOKS AT", "ACTION"].map(str::to_owned).to_vec()];
    rows.extend(all.iter().map(|FilterInfo { id, filter, off }| {
        let (what, action) = match filter {
            FilterConfig::Words { words, action } => {
                (pluralize(words.len() as u64, "word", "words"), name(*action).to_owned())
            }
            FilterConfig::Links { allowed, action } if allowed.is_empty() => {
                ("links".to_owned(), name(*action).to_owned())
            }
            FilterConfig::Links { allowed, action } => {
                (format!("links, except to {}", allowed.join(", ")), name(*action).to_owned())
            }
            FilterConfig::Hook { url, action, .. } if *off => {
                (url.clone(), format!("{} all: not asked since the cluster was restored", name(*action)))
            }
            FilterConfig::Hook { url, timeout_ms, action } => {
                (url.clone(), format!("as the hook decides; {} after {timeout_ms} ms", name(*action)))
            }
        };
        vec![id.to_string(), what, action]
    }));
    table(&rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_of_filters_counts_their_words() {
        let filter = FilterConfig::Words { words: vec!["spam".to_owned()], action: FilterAction::Hold };
        let id = chat::ids::KeyId::new("mild").unwrap();
        assert!(list(&[FilterInfo { id, filter, off: false }]).contains("1 word "));
    }

    #[test]
    fn only_hosts_can_be_allowed() {
        let hosts = split_hosts(&["a.example, *.b.example".to_owned(), "https://c.example/".to_owned()]);
        assert_eq!(hosts.iter().map(|host| can_match(host)).collect::<Vec<_>>(), [true, true, false]);
    }
}
