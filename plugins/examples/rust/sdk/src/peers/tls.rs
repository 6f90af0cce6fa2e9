//! Mutual TLS 1.3 between replicas (PEER_TLS).

use std::io;
use std::sync::Arc;

use tokio_rustls::rustls::client::{Resumption, verify_server_name};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject};
use tokio_rustls::rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use tokio_rustls::rustls::{ClientConfig, RootCertStore, ServerConfig, crypto, version::TLS13};
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

use super::watched::Watched;
use crate::{ErrorCode, Result, pb};

pub struct PeerTls {
    acceptor: TlsAcceptor,
    connector: TlsConnector,
    server_name: String,
    allowed_names: Vec<ServerName<'static>>,
}

impl PeerTls {
    pub fn new(config: &pb::PeerTls) -> Result<Self> {
        Self::parse(config).map_err(|error| ErrorCode::InvalidArgument.because(format!("peer TLS: {error}")))
    }

    fn parse(config: &pb::PeerTls) -> Result<Self, Box<dyn std::error::Error>> {
        let mut roots = RootCertStore::empty();
        for authority in CertificateDer::pem_slice_iter(&config.ca_pem) {
            roots.add(authority?)?;
        }
        let roots = Arc::new(roots);
        let chain = CertificateDer::pem_slice_iter(&config.cert_pem).collect::<Result<Vec<_>, _>>()?;
        let key = PrivateKeyDer::from_pem_slice(&config.key_pem).map_err(|error| format!("private key: {error}"))?;
        let provider = Arc::new(crypto::aws_lc_rs::default_provider());
        let mut server = ServerConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(
                WebPkiClientVerifier::builder_with_provider(roots.clone(), provider.clone()).build()?,
            )
            .with_single_cert(chain.clone(), key.clone_key())?;
        let mut client = ClientConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[&TLS13])?
            .with_root_certificates(roots)
            .with_client_auth_cert(chain, key)?;
        // A resumed session would skip checking the certificate's validity period.
        server.send_tls13_tickets = 0;
        client.resumption = Resumption::disabled();
        let parse_name = |name: &String| {
            ServerName::try_from(name.clone())
                .map_err(|_| format!("allowed name {name:?} is not a DNS name or an IP address"))
        };
        Ok(Self {
            acceptor: Arc::new(server).into(),
            connector: Arc::new(client).into(),
            server_name: config.server_name.clone(),
            allowed_names: config.allowed_sans.iter().map(parse_name).collect::<Result<_, _>>()?,
        })
    }

    pub async fn connect(&self, socket: Watched, address: &str) -> io::Result<TlsStream<Watched>> {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
        let name = if self.server_name.is_empty() { host } else { &self.server_name };
        let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
        self.check_names(self.connector.connect(name, socket).await?.into())
    }

    pub async fn accept(&self, socket: Watched) -> io::Result<TlsStream<Watched>> {
        self.check_names(self.acceptor.accept(socket).await?.into())
    }

    fn check_names(&self, stream: TlsStream<Watched>) -> io::Result<TlsStream<Watched>> {
        let leaf = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let leaf = leaf.ok_or_else(|| io::Error::other("the peer sent no certificate"))?;
        let leaf = ParsedCertificate::try_from(leaf).map_err(io::Error::other)?;
        if self.allowed_names.is_empty()
            || self.allowed_names.iter().any(|name| verify_server_name(&leaf, name).is_ok())
        {
            return Ok(stream);
        }
        Err(io::Error::other("the peer's certificate has none of the allowed names"))
    }
}
