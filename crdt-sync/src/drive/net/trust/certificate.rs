//! The fields of an X.509 certificate of any version (RFC 5280) that the verifier needs. webpki parses only version 3.

use tokio_rustls::rustls::pki_types::SignatureVerificationAlgorithm;
use x509_cert::der::asn1::{AnyRef, BitStringRef};
use x509_cert::der::oid::AssociatedOid as _;
use x509_cert::der::oid::db::{rfc4519, rfc5280};
use x509_cert::der::{self, Decode as _, Encode, Reader as _, SliceReader};
use x509_cert::ext::Extension;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{BasicConstraints, ExtendedKeyUsage, KeyUsage, NameConstraints, SubjectAltName};
use x509_cert::{TbsCertificate, Version};

#[derive(Default)]
pub(crate) struct Certificate<'a> {
    pub(super) is_version_3: bool,
    /// The part that the issuer has signed.
    signed: &'a [u8],
    algorithm: &'a [u8],
    signature: &'a [u8],
    issuer: Vec<u8>,
    pub(super) subject: Vec<u8>,
    /// The first one in the subject.
    pub(super) common_name: Option<Vec<u8>>,
    /// In seconds since 1970.
    pub(super) not_before: u64,
    pub(super) not_after: u64,
    /// The content of `subjectPublicKeyInfo`, and the same with its tag and length.
    pub(super) key: Vec<u8>,
    pub(crate) key_element: Vec<u8>,
    pub(super) dns_names: Vec<Vec<u8>>,
    pub(super) ip_addresses: Vec<Vec<u8>>,
    pub(super) is_authority: bool,
    /// How many other authorities may stand between this one and a server.
    pub(super) path_length_max: Option<u8>,
    pub(super) is_not_for_signing: bool,
    pub(super) is_not_for_handshakes: bool,
    pub(super) is_not_for_servers: bool,
    pub(super) has_name_constraints: bool,
    pub(super) has_unknown_critical_extension: bool,
}

impl<'a> Certificate<'a> {
    /// Parses a certificate in DER, without verifying it. Fails if it is malformed, or names two different algorithms
    /// for its signature.
    pub(crate) fn parse(bytes: &'a [u8]) -> der::Result<Self> {
        // A signature covers the very bytes that were sent, so these three parts are not decoded and encoded again.
        let (signed, algorithm, signature) = AnyRef::from_der(bytes)?
            .sequence(|parts| Ok((parts.tlv_bytes()?, AnyRef::decode(parts)?, BitStringRef::decode(parts)?)))?;
        let fields = TbsCertificate::from_der(signed)?;
        if fields.signature.to_der()? != algorithm.to_der()? {
            return Err(der::ErrorKind::Failed.into());
        }

        let mut attributes = fields.subject.0.iter().flat_map(|part| part.0.iter());
        let common_name = attributes.find(|attribute| attribute.oid == rfc4519::COMMON_NAME);
        let mut certificate = Self {
            is_version_3: fields.version == Version::V3,
            signed,
            algorithm: algorithm.value(),
            signature: signature.as_bytes().ok_or(der::ErrorKind::Failed)?,
            issuer: content(&fields.issuer)?,
            subject: content(&fields.subject)?,
            common_name: common_name.map(|name| name.value.value().to_vec()),
            not_before: fields.validity.not_before.to_unix_duration().as_secs(),
            not_after: fields.validity.not_after.to_unix_duration().as_secs(),
            key: content(&fields.subject_public_key_info)?,
            key_element: fields.subject_public_key_info.to_der()?,
            ..Self::default()
        };
        for extension in fields.extensions.iter().flatten() {
            certificate.read_extension(extension)?;
        }
        Ok(certificate)
    }

    /// Records what one extension allows or names. An unknown one is noted if it is critical, so that the verifier can
    /// refuse it.
    fn read_extension(&mut self, extension: &Extension) -> der::Result<()> {
        let value = extension.extn_value.as_bytes();
        match extension.extn_id {
            KeyUsage::OID => {
                let usage = KeyUsage::from_der(value)?;
                self.is_not_for_signing = !usage.key_cert_sign();
                self.is_not_for_handshakes =
                    !(usage.digital_signature() || usage.key_encipherment() || usage.key_agreement());
            }
            SubjectAltName::OID => {
                for name in SubjectAltName::from_der(value)?.0 {
                    match name {
                        GeneralName::DnsName(name) => self.dns_names.push(name.as_bytes().to_vec()),
                        GeneralName::IpAddress(address) => self.ip_addresses.push(address.into_bytes()),
                        _ => {}
                    }
                }
            }
            BasicConstraints::OID => {
                let constraints = BasicConstraints::from_der(value)?;
                self.is_authority = constraints.ca;
                self.path_length_max = constraints.path_len_constraint;
            }
            NameConstraints::OID => self.has_name_constraints = true,
            ExtendedKeyUsage::OID => {
                self.is_not_for_servers = !ExtendedKeyUsage::from_der(value)?.0.contains(&rfc5280::ID_KP_SERVER_AUTH);
            }
            _ => self.has_unknown_critical_extension |= extension.critical,
        }
        Ok(())
    }

    /// Returns whether the authority with this `subject` and `key` has issued the certificate: the name matches, and
    /// one of the `known` algorithms verifies the signature.
    pub(super) fn is_signed_by(
        &self,
        subject: &[u8],
        key: &[u8],
        known: &[&dyn SignatureVerificationAlgorithm],
    ) -> bool {
        let algorithms = known.iter().copied().filter(|known| *known.signature_alg_id() == *self.algorithm);
        self.issuer == subject && is_signature(key, algorithms, self.signed, self.signature)
    }
}

/// Encodes an element without its tag and length, which is how rustls keeps the name and the key of an authority.
fn content(element: &impl Encode) -> der::Result<Vec<u8>> {
    Ok(AnyRef::from_der(&element.to_der()?)?.value().to_vec())
}

/// Verifies a signature by those of the algorithms that fit the key, which is the content of a `subjectPublicKeyInfo`.
pub(super) fn is_signature<'a>(
    key: &[u8],
    algorithms: impl Iterator<Item = &'a dyn SignatureVerificationAlgorithm>,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let Ok(mut parts) = SliceReader::new(key) else { return false };
    let Ok(kind) = AnyRef::decode(&mut parts) else { return false };
    let Some(key) = BitStringRef::decode(&mut parts).ok().and_then(|bits| bits.as_bytes()) else { return false };
    let mut fitting = algorithms.filter(|algorithm| *algorithm.public_key_alg_id() == *kind.value());
    fitting.any(|algorithm| algorithm.verify_signature(key, message, signature).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_in_both_forms() {
        // Years from 2050 on have four digits, and earlier ones two.
        let mut params = rcgen::CertificateParams::default();
        params.not_before = rcgen::date_time_ymd(2024, 3, 1);
        params.not_after = rcgen::date_time_ymd(9999, 12, 31);
        let made = params.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap();
        let certificate = Certificate::parse(made.der()).unwrap();
        assert_eq!(certificate.not_before, 1_709_251_200);
        assert_eq!(certificate.not_after, 253_402_214_400);
    }

    #[test]
    fn a_certificate_that_was_cut_or_changed_is_signed_by_nobody() {
        let made = rcgen::generate_simple_self_signed(["db.test".to_owned()]).unwrap();
        let bytes = made.cert.der();
        let known = crate::drive::net::crypto::provider().signature_verification_algorithms;
        let whole = Certificate::parse(bytes).unwrap();
        let is_signed = |bytes: &[u8]| {
            Certificate::parse(bytes).is_ok_and(|read| read.is_signed_by(&whole.subject, &whole.key, known.all))
        };
        assert!(is_signed(bytes) && whole.dns_names == [b"db.test"]);
        for at in 0..bytes.len() {
            let mut changed = bytes.to_vec();
            changed[at] ^= 0x81;
            assert!(!is_signed(&changed) && !is_signed(&bytes[..at]), "byte {at}");
        }
    }
}
