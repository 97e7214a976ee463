//! Client-side TLS. The server certificate is always verified, and only the CAs in the target file are
//! trusted.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::AsyncBufReadExt;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::client::Resumption;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::{AlertDescription, ClientConfig, Error, RootCertStore};

use super::{AccessError, Stream, read_file};
use crate::deployment::Member;
use crate::error::ProtocolError;
use crate::file::TlsSpec;

/// How long to wait after the handshake for the server to reject the client certificate.
const REFUSAL_WAIT: Duration = Duration::from_millis(100);
const CERTIFICATES: &str = "certificates in PEM format";

/// The TLS configuration for one node.
pub(crate) struct Tls {
    connector: TlsConnector,
    /// The name that the node's certificate must match.
    pub server_name: ServerName<'static>,
}

fn certificates(pem: &[u8]) -> Option<Vec<CertificateDer<'static>>> {
    CertificateDer::pem_slice_iter(pem)
        .collect::<Result<Vec<_>, _>>()
        .ok()
        .filter(|certificates| !certificates.is_empty())
}

impl Tls {
    pub(super) fn load(spec: &TlsSpec, member: &Member) -> Result<Self, AccessError> {
        let roots = read_file("client.tls.ca", member.path(&spec.ca), CERTIFICATES, |pem| {
            let mut roots = RootCertStore::empty();
            certificates(pem)?.into_iter().try_for_each(|root| roots.add(root)).ok().map(|()| roots)
        })?;
        #[allow(
            deprecated,
            reason = "ring has no post-quantum algorithms, but builds much faster than aws-lc"
        )]
        let provider = Arc::new(ring::default_provider());
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots);
        let mut config = match spec.certificate.as_ref().zip(spec.key.as_ref()) {
            Some((certificate, key)) => builder.with_client_auth_cert(
                read_file("client.tls.certificate", member.path(certificate), CERTIFICATES, certificates)?,
                read_file(
                    "client.tls.key",
                    member.path(key),
                    "an unencrypted private key in PEM format",
                    |pem| PrivateKeyDer::from_pem_slice(pem).ok(),
                )?,
            )?,
            None => builder.with_no_client_auth(),
        };
        // Disable session resumption, which would skip certificate verification.
        config.resumption = Resumption::disabled();
        let name = member.render(spec.server_name.as_deref().unwrap_or("{host}"));
        let server_name = ServerName::try_from(name.clone()).map_err(|_| AccessError::ServerName(name))?;
        Ok(Self { connector: Arc::new(config).into(), server_name })
    }

    /// Performs the handshake. In TLS 1.3, the server rejects a client certificate only after the handshake, so a
    /// request sent immediately may see nothing but a connection reset. If `awaits_refusal` is set, this waits
    /// briefly for the rejection.
    pub(super) async fn start(&self, stream: TcpStream, awaits_refusal: bool) -> io::Result<Box<dyn Stream>> {
        let handshake = self.connector.connect(self.server_name.clone(), stream);
        let mut stream = Box::pin(handshake).await.map_err(explain)?;
        if awaits_refusal && let Ok(Err(error)) = timeout(REFUSAL_WAIT, stream.fill_buf()).await {
            return Err(explain(error));
        }
        Ok(Box::new(stream))
    }
}

/// Converts a TLS failure caused by misconfiguration into a [`ProtocolError`]. Other errors are returned unchanged.
pub(crate) fn explain(error: io::Error) -> io::Error {
    let why = match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(Error::InvalidCertificate(why)) => {
            format!("cannot verify the server certificate: {why}; check `ca` and `server_name`")
        }
        Some(Error::AlertReceived(alert)) if *alert != AlertDescription::InternalError => format!(
            "the server rejected the client certificate or the handshake: {alert:?}; check \
             `certificate` and `key`"
        ),
        Some(Error::InvalidMessage(_)) => "the server did not respond with a TLS handshake".to_owned(),
        _ => return error,
    };
    ProtocolError::Tls(why).into()
}
