//! `campanile provider`.

pub(crate) mod args;

use chat::provider::ProviderRules;
use node_control::providers::{NewProvider, ProviderInfo, Subjects};

use crate::shared::files::read_secret;
use crate::shared::output::table;
use crate::{CommandFailure, identity};
use args::{AddProviderArgs, ProviderSubcommand};

pub(super) async fn run(command: ProviderSubcommand) -> Result<(), CommandFailure> {
    match command {
        ProviderSubcommand::Add(args) => add(*args).await,
        ProviderSubcommand::List(of) => {
            let admin = of.at.client()?;
            let all = if of.staff { admin.list_staff_providers() } else { admin.list_providers(&of.app) }.await?;
            of.at.print(&all, || match all.is_empty() {
                true => "there is no provider\nnext: campanile provider add --help".to_owned(),
                false => overview(&all),
            })
        }
        ProviderSubcommand::Show { of, id } => {
            let admin = of.at.client()?.patient();
            let provider = if of.staff { admin.staff_provider(&id) } else { admin.provider(&of.app, &id) }.await?;
            of.at.print(&provider, || describe(&provider))
        }
        ProviderSubcommand::Remove { of, id } => {
            let admin = of.at.client()?.patient();
            let done =
                if of.staff { admin.remove_staff_provider(&id) } else { admin.remove_provider(&of.app, &id) }.await?;
            of.at.print(&done, || match (done.changed, of.staff) {
                (false, _) => format!("there was no provider {id}"),
                (true, true) => format!("provider {id} is removed, and its staff accounts are revoked"),
                (true, false) => format!("provider {id} is removed; its users keep their accounts, and are logged out"),
            })
        }
    }
}

async fn add(args: AddProviderArgs) -> Result<(), CommandFailure> {
    let claims = args.claim_names();
    let wanted = NewProvider {
        issuer: args.issuer,
        client_id: args.client_id,
        client_secret: args.client_secret_file.as_deref().map(read_secret).transpose()?,
        name: args.name,
        address: args.address,
        scopes: args.scopes,
        claims,
        roles: args.roles,
        take_over: args.take_over,
        replace: args.replace,
        rules: ProviderRules {
            issuer: String::new(),
            subject_claim: args.subject_claim.filter(|claim| claim != "sub").unwrap_or_default(),
            required: args.require,
            groups: args.groups,
            trust_addresses: args.trust_addresses,
            no_auth_time: args.no_auth_time,
            no_logout_page: args.no_logout_page,
        },
        subjects: args.subjects.map(|word| if word == "new" { Subjects::New } else { Subjects::Same }),
    };
    let admin = args.of.at.client()?.patient();
    let provider = match args.of.staff {
        true => admin.set_staff_provider(&args.id, &wanted).await?,
        false => admin.set_provider(&args.of.app, &args.id, &wanted).await?,
    };
    let page = match args.of.staff {
        true => "the console".to_owned(),
        false => format!("the chat page\n{}", identity::domains_hint(&args.of.at, &args.of.app, &args.id)),
    };
    args.of.at.print(&provider, || {
        format!("{}\nnext: register these addresses at the provider, then log in on {page}", describe(&provider))
    })
}

fn describe(provider: &ProviderInfo) -> String {
    let row = |name: &str, value: String| vec![name.to_owned(), value];
    let secret = if provider.has_secret { "with a secret" } else { "without a secret" };
    let claims = provider.claims.all().map(|(fact, claim)| format!("{fact}={claim}"));
    let mut rows = vec![
        row("issuer", provider.issuer.clone()),
        row("client", format!("{}, {secret}", provider.client_id)),
        row("claims", claims.join(" ")),
    ];
    rows.extend((!provider.scopes.is_empty()).then(|| row("scopes", provider.scopes.join(" "))));
    rows.extend(provider.take_over.then(|| row("existing accounts", "are taken over".to_owned())));
    let rules = &provider.rules;
    let is_open = rules.required.is_empty() && provider.app.is_some();
    rows.extend(is_open.then(|| row("open to", "everybody whom the provider lets in: see --require".to_owned())));
    rows.extend(rules.required.iter().map(|(claim, value)| row("requires", format!("{claim}={value}"))));
    rows.extend((!rules.subject_claim.is_empty()).then(|| row("subject", rules.subject_claim.clone())));
    rows.extend(rules.groups.iter().map(|group| row("group", group.clone())));
    let options = [
        (rules.trust_addresses, "--trust-addresses"),
        (rules.no_auth_time, "--no-auth-time"),
        (rules.no_logout_page, "--no-logout-page"),
    ];
    rows.extend(options.iter().filter(|(is_on, _)| *is_on).map(|(_, name)| row("option", (*name).to_owned())));
    rows.extend(provider.roles.iter().map(|rule| {
        let app = rule.app.as_ref().map_or_else(String::new, |app| format!(":{app}"));
        row("role", format!("{}={}{app}", rule.group, rule.role))
    }));
    rows.extend(provider.redirect_urls.iter().map(|url| row("redirect, also after logout", url.clone())));
    rows.push(row("back-channel logout", provider.backchannel_url.clone()));
    rows.push(match &provider.problem {
        Some(problem) => row("problem", problem.clone()),
        None => row("check", "the provider answers, and its keys can be used".to_owned()),
    });
    let owner = provider.app.as_ref().map_or_else(|| "the staff".to_owned(), |app| format!("app {app}"));
    format!("provider {} ({}) of {owner}\n{}", provider.id, provider.name, table(&rows))
}

fn overview(all: &[ProviderInfo]) -> String {
    let mut rows = vec![["PROVIDER", "NAME", "ISSUER", "CLIENT"].map(str::to_owned).to_vec()];
    rows.extend(
        all.iter().map(|one| vec![one.id.to_string(), one.name.clone(), one.issuer.clone(), one.client_id.clone()]),
    );
    table(&rows)
}
