//! The ways to log in.

use std::sync::Arc;

use node_auth::factor::Factors;
use node_auth::{Authenticator, ClusterAccounts, Passwords};
use storage::WordSealer;

use super::{Replicas, SharedParts};
use crate::ldap::{LdapParts, LdapService};
use crate::providers::{ProviderParts, ProviderService};

pub(crate) struct LoginServices {
    pub(crate) authenticator: Authenticator,
    pub(crate) factors: Factors,
    pub(crate) passwords: Passwords,
    pub(crate) providers: ProviderService,
    pub(crate) ldap: LdapService,
}

pub(super) fn create(SharedParts { config, stored, replicas, texts, .. }: SharedParts<'_>) -> LoginServices {
    let Replicas { cluster, security, outbound, .. } = replicas;
    let passwords = Passwords::default();
    let accounts = ClusterAccounts { cluster: cluster.clone(), texts: texts.clone() };
    let authenticator =
        Authenticator::new(Arc::new(accounts), passwords.clone()).with_max_login_age(config.client.max_login_age);
    let factors = Factors::new(cluster.clone(), texts.clone(), WordSealer::new(&stored.keys.cluster));
    let providers = ProviderService::new(ProviderParts {
        cluster: cluster.clone(),
        texts: texts.clone(),
        security: security.clone(),
        detector: replicas.detector.clone(),
        outbound: outbound.clone(),
        sealer: WordSealer::new(&stored.keys.cluster),
    });
    let authenticator = authenticator.with_providers(providers.tickets.clone(), Arc::new(providers.calls.clone()));
    let ldap = LdapService::new(LdapParts {
        cluster: cluster.clone(),
        texts: texts.clone(),
        outbound: outbound.clone(),
        sealer: WordSealer::new(&stored.keys.cluster),
        security: security.clone(),
        rate_limits: replicas.rate_limits.clone(),
        containments: replicas.containments.clone(),
        last_uses: replicas.usage.last_uses.clone(),
    });
    let authenticator = authenticator.with_directories(Arc::new(ldap.clone()));
    LoginServices { authenticator, factors, passwords, providers, ldap }
}
