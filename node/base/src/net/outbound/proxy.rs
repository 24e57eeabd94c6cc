//! The proxy through which calls leave a company's network. It comes from `[outbound] proxy`, or from the environment.

use std::sync::Arc;

use http_body_util::Empty;
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::header::{HOST, HeaderValue, PROXY_AUTHORIZATION};
use hyper::{Method, Request, StatusCode, Uri};
use hyper_util::client::proxy::matcher::Matcher;
use hyper_util::rt::TokioIo;
use reqwest::Url;

use super::connector::{ConnectError, Stream};
use crate::config::{OutboundSection, SecretError, read_secret_text};

/// Clones share their state. `None`: calls go out directly.
#[derive(Clone, Default)]
pub struct OutboundProxy(Option<Arc<ProxyInner>>);

struct ProxyInner {
    /// With user and password.
    url: Url,
    no_proxy: String,
    matcher: Matcher,
}

/// A proxy that is used for one connection.
pub(super) struct ProxyServer {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) is_encrypted: bool,
    credentials: Option<HeaderValue>,
}

impl OutboundProxy {
    /// The settings, or else the variables of the environment.
    pub fn new(section: &OutboundSection, environment: impl Fn(&str) -> Option<String>) -> Result<Self, SecretError> {
        let variable =
            |names: [&str; 2]| names.iter().filter_map(|name| environment(name)).find(|text| !text.is_empty());
        let (url, no_proxy) = match &section.proxy {
            Some(proxy) if proxy.is_empty() => return Ok(Self::default()),
            Some(proxy) => {
                let mut url = Url::parse(proxy).expect("the configuration was checked");
                if let Some(file) = &section.password_file {
                    // `Url` encodes all other characters, but takes `%` for the start of an encoded one.
                    let password = read_secret_text(file)?.replace('%', "%25");
                    url.set_username(&section.user.replace('%', "%25"))
                        .and_then(|()| url.set_password(Some(&password)))
                        .expect("it has a host");
                }
                (url, section.no_proxy.join(","))
            }
            None => {
                let proxy = variable(["HTTPS_PROXY", "https_proxy"]).or_else(|| variable(["ALL_PROXY", "all_proxy"]));
                let Some(proxy) = proxy else { return Ok(Self::default()) };
                let proxy = if proxy.contains("://") { proxy } else { format!("http://{proxy}") };
                let Some(url) =
                    Url::parse(&proxy).ok().filter(|url| matches!(url.scheme(), "http" | "https") && url.has_host())
                else {
                    tracing::warn!(target: "node::net::outbound::proxy", "the proxy in the environment is ignored: only http:// and https:// are supported");
                    return Ok(Self::default());
                };
                (url, variable(["NO_PROXY", "no_proxy"]).unwrap_or_default())
            }
        };
        let matcher = Matcher::builder().https(url.as_str()).no(no_proxy.as_str()).build_lossy();
        Ok(Self(Some(Arc::new(ProxyInner { url, no_proxy, matcher }))))
    }

    /// The proxy for encrypted connections to a host or address. A proxy never stands for this machine itself.
    pub(super) fn server_for(&self, host: &str) -> Option<ProxyServer> {
        let inner = self.0.as_ref()?;
        let is_local = host == "localhost" || host.parse().is_ok_and(|ip: std::net::IpAddr| ip.is_loopback());
        if is_local {
            return None;
        }
        let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
        let uri: Uri = format!("https://{host}/").parse().ok()?;
        let found = inner.matcher.intercept(&uri)?;
        Some(ProxyServer {
            host: inner.url.host_str()?.trim_matches(['[', ']']).to_owned(),
            port: inner.url.port_or_known_default()?,
            is_encrypted: inner.url.scheme() == "https",
            credentials: found.basic_auth().cloned(),
        })
    }

    /// For clients of libraries: the address with user and password, and the hosts that are called without it, as
    /// `NO_PROXY` has them. Such a client asks the environment unless it gets a proxy, so "none" is one that no host uses.
    pub fn settings(&self) -> (&str, &str) {
        let unused = ("http://unused.invalid", "*,0.0.0.0/0,::/0");
        self.0.as_ref().map_or(unused, |inner| (inner.url.as_str(), inner.no_proxy.as_str()))
    }

    /// The host and port.
    #[cfg(test)]
    fn shown(&self) -> Option<String> {
        let url = &self.0.as_ref()?.url;
        Some(format!("{}:{}", url.host_str()?, url.port_or_known_default()?))
    }
}

impl ProxyServer {
    pub(super) fn shown(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }

    /// Asks the proxy for a connection to a server: `address:port`.
    pub(super) async fn open_tunnel(&self, stream: Stream, to: &str) -> Result<Stream, ConnectError> {
        let broken = |source| ConnectError::ProxyBroken { proxy: self.shown(), source };
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(broken)?;
        tokio::spawn(connection.with_upgrades());
        let mut request = Request::builder().method(Method::CONNECT).uri(to).header(HOST, to);
        if let Some(credentials) = &self.credentials {
            request = request.header(PROXY_AUTHORIZATION, credentials);
        }
        let request = request.body(Empty::<Bytes>::new()).expect("an address is a valid target");
        let response = sender.send_request(request).await.map_err(broken)?;
        match response.status() {
            status if status.is_success() => {}
            StatusCode::PROXY_AUTHENTICATION_REQUIRED => {
                return Err(ConnectError::ProxyUser { proxy: self.shown() });
            }
            status => return Err(ConnectError::ProxyRefuses { proxy: self.shown(), status }),
        }
        let tunnel = hyper::upgrade::on(response).await.map_err(broken)?;
        Ok(Box::new(TokioIo::new(tunnel)))
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;

    use super::*;
    use crate::config::NodeConfig;

    fn proxy(section: &OutboundSection, environment: &[(&str, &str)]) -> OutboundProxy {
        let variable = |name: &str| Some(environment.iter().find(|(known, _)| *known == name)?.1.to_owned());
        OutboundProxy::new(section, variable).unwrap()
    }

    #[test]
    fn the_settings_name_the_proxy_and_else_the_environment() {
        let section = NodeConfig::default().outbound;
        assert!(proxy(&section, &[("HTTP_PROXY", "http://other:1")]).shown().is_none());
        for name in ["HTTPS_PROXY", "https_proxy", "ALL_PROXY"] {
            assert_eq!(proxy(&section, &[(name, "ann:secret@proxy:3128")]).shown().as_deref(), Some("proxy:3128"));
        }
        let environment = [("HTTPS_PROXY", "http://proxy:3128"), ("no_proxy", "example.org,10.0.0.0/8")];
        let found = proxy(&section, &environment);
        let is_used = |host| found.server_for(host).is_some();
        assert!(is_used("a.example") && !is_used("b.example.org") && !is_used("10.1.2.3"));
        assert!(!is_used("localhost") && !is_used("127.0.0.1") && !is_used("::1") && is_used("2606:2800::1"));

        let named = OutboundSection { proxy: Some("https://gate".to_owned()), ..section.clone() };
        let found = proxy(&named, &environment);
        assert!(found.shown().as_deref() == Some("gate:443") && found.server_for("b.example.org").is_some());
        let none = OutboundSection { proxy: Some(String::new()), ..section };
        assert!(proxy(&none, &environment).shown().is_none());
    }

    #[test]
    fn the_proxy_gets_user_and_password_as_they_were_written() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("proxy.secret");
        std::fs::write(&file, "a%41:@/ 100%").unwrap();
        std::fs::set_permissions(&file, std::os::unix::fs::PermissionsExt::from_mode(0o600)).unwrap();
        let section = OutboundSection {
            proxy: Some("http://proxy:3128".to_owned()),
            user: "ann%42".to_owned(),
            password_file: Some(file),
            ..NodeConfig::default().outbound
        };
        let credentials = proxy(&section, &[]).server_for("a.example").unwrap().credentials.unwrap();
        assert_eq!(credentials.to_str().unwrap(), format!("Basic {}", STANDARD.encode("ann%42:a%41:@/ 100%")));
    }

    #[test]
    fn without_a_proxy_libraries_get_one_that_no_host_uses() {
        let section = OutboundSection { proxy: Some(String::new()), ..NodeConfig::default().outbound };
        let none = proxy(&section, &[("HTTPS_PROXY", "http://proxy:3128")]);
        let (url, no_proxy) = none.settings();
        let matcher = Matcher::builder().all(url).no(no_proxy).build_lossy();
        for store in ["https://s3.example.org/", "http://127.0.0.1:9000/", "https://[2001:db8::1]/"] {
            assert!(matcher.intercept(&store.parse().unwrap()).is_none(), "{store}");
        }
    }
}
