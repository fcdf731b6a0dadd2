//! Checks a server's certificate: by the rules of the web for the system's authorities, and as curl and libpq do for
//! those that the operator names.
//!
//! `openssl req` makes certificates that webpki refuses: those of version 1, a self-signed authority as the server's own,
//! and those with their name only in the subject. webpki checks all others. For these few, this file follows the chain itself, and
//! refuses whatever it does not understand.

use std::net::IpAddr;
use std::sync::Arc;

use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{self, WebPkiSupportedAlgorithms};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, TrustAnchor, UnixTime};
use tokio_rustls::rustls::{
    CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme,
};

use super::certificate::{Certificate, is_signature};
use super::{Authorities, Check};

/// As in webpki.
const INTERMEDIATES_MAX: u8 = 6;

#[derive(Debug)]
pub(super) struct Verifier {
    pub(super) check: Check,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

fn parse<'a>(bytes: &'a CertificateDer<'_>) -> Result<Certificate<'a>, CertificateError> {
    Certificate::parse(bytes).map_err(|_| CertificateError::BadEncoding)
}

impl Verifier {
    /// Follows the issuers from the server's certificate through the intermediates in `chain` to one of the `roots`.
    /// Each certificate must be usable now, and each issuer must be an authority that may sign at its depth.
    fn check_chain(
        &self,
        server: &Certificate<'_>,
        chain: &[Certificate<'_>],
        roots: &RootCertStore,
        now: UnixTime,
    ) -> Result<(), CertificateError> {
        let mut current = server;
        let algorithms = self.algorithms.all;
        for intermediates_below in 0..=INTERMEDIATES_MAX {
            check_usable(current, now)?;
            // This code can't enforce name constraints, so a root that has some does not count.
            let is_root = |root: &TrustAnchor<'_>| {
                root.name_constraints.is_none()
                    && current.is_signed_by(&root.subject, &root.subject_public_key_info, algorithms)
            };
            if roots.roots.iter().any(is_root) {
                return Ok(());
            }

            let is_issuer = |issuer: &&Certificate<'_>| {
                issuer.is_authority
                    && !issuer.is_not_for_signing
                    && issuer.path_length_max.is_none_or(|max| intermediates_below <= max)
                    && current.is_signed_by(&issuer.subject, &issuer.key, algorithms)
            };
            current = chain.iter().find(is_issuer).ok_or(CertificateError::UnknownIssuer)?;
        }
        Err(CertificateError::UnknownIssuer)
    }
}

/// Refuses a certificate that is outside its validity, is not meant for servers, or has constraints that this file
/// can't enforce.
fn check_usable(certificate: &Certificate<'_>, now: UnixTime) -> Result<(), CertificateError> {
    match now.as_secs() {
        now if now < certificate.not_before => Err(CertificateError::NotValidYet),
        now if now > certificate.not_after => Err(CertificateError::Expired),
        _ if certificate.is_not_for_servers => Err(CertificateError::InvalidPurpose),
        _ if certificate.has_name_constraints || certificate.has_unknown_critical_extension => {
            Err(CertificateError::UnhandledCriticalExtension)
        }
        _ => Ok(()),
    }
}

/// Checks that the server's certificate names the host, exactly or by a wildcard for its first label. The common name
/// counts only if the certificate has no alternative name of the host's kind, DNS or IP.
///
/// `is_constrained` says that an authority may have name constraints. webpki applies those neither to the common name,
/// nor to an IP address that is listed as a DNS name. So neither counts then.
fn check_name(server: &Certificate<'_>, host: &ServerName<'_>, is_constrained: bool) -> Result<(), CertificateError> {
    let host_text = host.to_str();
    let address = host_text.parse().ok().map(|address: IpAddr| match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    });
    let of_its_kind = if address.is_some() { &server.ip_addresses } else { &server.dns_names };
    let common = if of_its_kind.is_empty() && !is_constrained { server.common_name.as_ref() } else { None };
    let dns_names = if address.is_none() || !is_constrained { &server.dns_names[..] } else { &[] };
    let names = Vec::from_iter(dns_names.iter().chain(common).map(|name| String::from_utf8_lossy(name).into_owned()));
    let matches = |name: &String| match name.strip_prefix("*.") {
        Some(domain) => {
            address.is_none()
                && host_text
                    .split_once('.')
                    .is_some_and(|(_, host_domain)| host_domain.trim_end_matches('.').eq_ignore_ascii_case(domain))
        }
        None => name.eq_ignore_ascii_case(host_text.trim_end_matches('.')),
    };

    if names.iter().any(matches) || address.as_ref().is_some_and(|address| server.ip_addresses.contains(address)) {
        return Ok(());
    }
    Err(CertificateError::NotValidForNameContext { expected: host.to_owned(), presented: names })
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let (authorities, checks_name) = match &self.check {
            Check::Full(authorities) => (authorities, true),
            Check::Chain(authorities) => (authorities, false),
            Check::KeyOnly => return Ok(ServerCertVerified::assertion()),
        };
        let roots = &authorities.roots().map_err(|error| Error::Other(OtherError(Arc::new(error))))?;

        // Anybody can get some certificate from the system's authorities, so the name is always checked.
        if matches!(authorities, Authorities::System) {
            let parsed = certificate.try_into()?;
            verify_server_cert_signed_by_trust_anchor(&parsed, roots, intermediates, now, self.algorithms.all)?;
            verify_server_name(&parsed, host)?;
            return Ok(ServerCertVerified::assertion());
        }

        let server = parse(certificate)?;
        let chain = Vec::from_iter(intermediates.iter().flat_map(parse));
        // webpki does not read `keyUsage`, neither of a server nor of an issuer.
        if server.is_not_for_handshakes {
            return Err(CertificateError::InvalidPurpose.into());
        }

        if server.is_version_3 && !server.is_authority {
            let parsed = certificate.try_into()?;
            let known = self.algorithms.all;
            let mut issuers = intermediates.to_vec();
            issuers.retain(|issuer| parse(issuer).is_ok_and(|issuer| !issuer.is_not_for_signing));
            verify_server_cert_signed_by_trust_anchor(&parsed, roots, &issuers, now, known)?;
        } else {
            self.check_chain(&server, &chain, roots, now)?;
        }

        if checks_name {
            let is_constrained = chain.len() < intermediates.len()
                || chain.iter().any(|issuer| issuer.has_name_constraints)
                || roots.roots.iter().any(|root| root.name_constraints.is_some());
            check_name(&server, host, is_constrained)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let of_scheme = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        let algorithms = of_scheme.flat_map(|(_, algorithms)| algorithms.iter().copied());
        if is_signature(&parse(certificate)?.key, algorithms, message, signed.signature()) {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = parse(certificate)?.key_element.into();
        crypto::verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
