//! Connections for other protocols than HTTP. They pass the same guard, and use no proxy.

use std::sync::Arc;

use hyper::Uri;
use rustls::ClientConfig;
use rustls_pki_types::CertificateDer;
use tokio_rustls::TlsConnector;

use super::connector::{Stream, server_name, tls_trusting};
use super::guard::Target;
use super::{CallFailure, Outbound};

impl Outbound {
    /// Connects. `is_encrypted`: the caller will use [`Self::encrypt_stream`] before it sends a secret.
    pub async fn open_stream(&self, host: &str, port: u16, is_encrypted: bool) -> Result<Stream, CallFailure> {
        let text = if host.contains(':') { format!("tcp://[{host}]:{port}") } else { format!("tcp://{host}:{port}") };
        let uri: Uri = text.parse().map_err(|_| CallFailure::permanent("the host is not valid"))?;
        let target = Target { host: host.to_owned(), port, is_encrypted };
        self.connector.open_directly(&uri, &target).await.map_err(|error| CallFailure::retryable(error.to_string()))
    }

    /// Begins TLS. Only the `authorities` are trusted, or those of `[notify] ca` if there are none.
    pub async fn encrypt_stream(
        &self,
        stream: Stream,
        host: &str,
        authorities: &[CertificateDer<'static>],
    ) -> Result<Stream, CallFailure> {
        let config = if authorities.is_empty() {
            let for_http = self.connector.tls().map_err(|error| CallFailure::permanent(error.to_string()))?;
            let mut config = ClientConfig::clone(for_http.config());
            config.alpn_protocols.clear();
            config
        } else {
            tls_trusting(authorities.to_vec())
        };
        let failure = |error: std::io::Error| CallFailure::retryable(error.to_string());
        let connecting = TlsConnector::from(Arc::new(config)).connect(server_name(host).map_err(failure)?, stream);
        Ok(Box::new(connecting.await.map_err(failure)?))
    }
}
