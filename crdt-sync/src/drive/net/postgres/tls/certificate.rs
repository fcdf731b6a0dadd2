//! The fields of an X.509 certificate of any version (RFC 5280). webpki parses only version 3.

use tokio_rustls::rustls::pki_types::SignatureVerificationAlgorithm;

use crate::drive::net::der::{BIT_STRING, BOOLEAN, Der, INTEGER, OBJECT_ID, OCTET_STRING, SEQUENCE, SET};

const VERSION: u8 = 0xa0;
const UNIQUE_IDS: [u8; 2] = [0x81, 0x82];
const EXTENSIONS: u8 = 0xa3;
const UTC_TIME: u8 = 0x17;
const GENERALIZED_TIME: u8 = 0x18;
const DNS_NAME: u8 = 0x82;
const IP_ADDRESS: u8 = 0x87;

const COMMON_NAME: &[u8] = &[0x55, 4, 3];
const KEY_USAGE: &[u8] = &[0x55, 29, 15];
const ALTERNATIVE_NAMES: &[u8] = &[0x55, 29, 17];
const BASIC_CONSTRAINTS: &[u8] = &[0x55, 29, 19];
const NAME_CONSTRAINTS: &[u8] = &[0x55, 29, 30];
const EXTENDED_KEY_USAGE: &[u8] = &[0x55, 29, 37];
const SERVER_AUTH: &[u8] = &[0x2b, 6, 1, 5, 5, 7, 3, 1];
/// The bit of `keyUsage` that an issuer needs.
const SIGNS_CERTIFICATES: u8 = 0x04;
/// A server needs one of `digitalSignature`, `keyEncipherment` and `keyAgreement`.
const MAKES_HANDSHAKES: u8 = 0x80 | 0x20 | 0x08;

#[derive(Default)]
pub(super) struct Certificate<'a> {
    pub(super) is_version_3: bool,
    /// The part that the issuer has signed.
    signed: &'a [u8],
    algorithm: &'a [u8],
    signature: &'a [u8],
    issuer: &'a [u8],
    pub(super) subject: &'a [u8],
    /// In seconds since 1970.
    pub(super) not_before: i64,
    pub(super) not_after: i64,
    /// The content of `subjectPublicKeyInfo`, and the same with its tag and length.
    pub(super) key: &'a [u8],
    pub(super) key_element: &'a [u8],
    pub(super) dns_names: Vec<&'a [u8]>,
    pub(super) ip_addresses: Vec<&'a [u8]>,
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
    pub(super) fn parse(bytes: &'a [u8]) -> Option<Self> {
        let mut outer = Der(bytes).enter(SEQUENCE)?;
        let (signed, algorithm, signature) = (outer.whole(SEQUENCE)?, outer.take(SEQUENCE)?, outer.bits()?);
        let mut fields = Der(signed).enter(SEQUENCE)?;
        let is_version_3 = matches!(fields.take(VERSION), Some([INTEGER, 1, 2]));
        fields.take(INTEGER)?;
        fields.take(SEQUENCE).filter(|inner| *inner == algorithm)?;
        let (issuer, mut validity) = (fields.take(SEQUENCE)?, fields.enter(SEQUENCE)?);
        let (not_before, not_after) = (seconds(validity.any()?)?, seconds(validity.any()?)?);
        let (subject, key_element) = (fields.take(SEQUENCE)?, fields.whole(SEQUENCE)?);
        let mut certificate = Self {
            is_version_3,
            signed,
            algorithm,
            signature,
            issuer,
            subject,
            not_before,
            not_after,
            key: Der(key_element).take(SEQUENCE)?,
            key_element,
            ..Self::default()
        };
        UNIQUE_IDS.into_iter().for_each(|tag| _ = fields.take(tag));
        if let Some(mut wrapped) = fields.enter(EXTENSIONS) {
            let mut extensions = wrapped.enter(SEQUENCE)?;
            while !extensions.0.is_empty() {
                certificate.read_extension(extensions.enter(SEQUENCE)?)?;
            }
        }
        fields.0.is_empty().then_some(certificate)
    }

    fn read_extension(&mut self, mut extension: Der<'a>) -> Option<()> {
        let is_set = |flag: Option<&[u8]>| flag.is_some_and(|flag| flag != [0]);
        let (id, is_critical) = (extension.take(OBJECT_ID)?, is_set(extension.take(BOOLEAN)));
        let mut value = extension.enter(OCTET_STRING)?;
        match id {
            KEY_USAGE => {
                let usages = *value.take(BIT_STRING)?.get(1)?;
                self.is_not_for_signing = usages & SIGNS_CERTIFICATES == 0;
                self.is_not_for_handshakes = usages & MAKES_HANDSHAKES == 0;
            }
            ALTERNATIVE_NAMES => {
                let mut names = value.enter(SEQUENCE)?;
                while !names.0.is_empty() {
                    match names.any()? {
                        (DNS_NAME, name) => self.dns_names.push(name),
                        (IP_ADDRESS, address) => self.ip_addresses.push(address),
                        _ => {}
                    }
                }
            }
            BASIC_CONSTRAINTS => {
                let mut constraints = value.enter(SEQUENCE)?;
                self.is_authority = is_set(constraints.take(BOOLEAN));
                self.path_length_max =
                    if let Some(&[length]) = constraints.take(INTEGER) { Some(length) } else { None };
            }
            NAME_CONSTRAINTS => self.has_name_constraints = true,
            EXTENDED_KEY_USAGE => {
                let mut usages = value.enter(SEQUENCE)?;
                self.is_not_for_servers = !std::iter::from_fn(|| usages.take(OBJECT_ID)).any(|it| it == SERVER_AUTH);
            }
            _ => self.has_unknown_critical_extension |= is_critical,
        }
        Some(())
    }

    /// The first one in the subject.
    pub(super) fn common_name(&self) -> Option<&'a [u8]> {
        let mut parts = Der(self.subject);
        loop {
            let mut attributes = parts.enter(SET)?;
            while let Some(mut attribute) = attributes.enter(SEQUENCE) {
                if attribute.take(OBJECT_ID)? == COMMON_NAME {
                    return attribute.any().map(|(_, name)| name);
                }
            }
        }
    }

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

/// Verifies a signature by those of the algorithms that fit the key, which is the content of a `subjectPublicKeyInfo`.
pub(super) fn is_signature<'a>(
    key: &[u8],
    algorithms: impl Iterator<Item = &'a dyn SignatureVerificationAlgorithm>,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let mut key = Der(key);
    let (Some(kind), Some(key)) = (key.take(SEQUENCE), key.bits()) else { return false };
    let mut fitting = algorithms.filter(|algorithm| *algorithm.public_key_alg_id() == *kind);
    fitting.any(|algorithm| algorithm.verify_signature(key, message, signature).is_ok())
}

/// Converts `YYMMDDHHMMSSZ` or `YYYYMMDDHHMMSSZ` to seconds since 1970.
fn seconds((tag, text): (u8, &[u8])) -> Option<i64> {
    let pair = |pair: &[u8]| match *pair {
        [tens @ b'0'..=b'9', ones @ b'0'..=b'9'] => Some(i64::from((tens - b'0') * 10 + (ones - b'0'))),
        _ => None,
    };
    let pairs: Vec<i64> = text.strip_suffix(b"Z")?.chunks(2).map(pair).collect::<Option<_>>()?;
    let (year, rest) = match (tag, &pairs[..]) {
        (UTC_TIME, [year, rest @ ..]) => (year + if *year < 50 { 2_000 } else { 1_900 }, rest),
        (GENERALIZED_TIME, [century, year, rest @ ..]) => (century * 100 + year, rest),
        _ => return None,
    };
    let &[month @ 1..=12, day, hour, minute, second] = rest else { return None };
    let is_leap = |year: i64| year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    let leap_days_before = |year: i64| (year - 1) / 4 - (year - 1) / 100 + (year - 1) / 400;
    let months = [31, 28 + i64::from(is_leap(year)), 31, 30, 31, 30, 31, 31, 30, 31, 30];
    let days_of_years = (year - 1_970) * 365 + leap_days_before(year) - leap_days_before(1_970);
    let days = days_of_years + months.iter().take(month as usize - 1).sum::<i64>() + day - 1;
    Some(((days * 24 + hour) * 60 + minute) * 60 + second)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_in_both_forms() {
        for (tag, text, expected) in [
            (UTC_TIME, "700101000000Z", Some(0)),
            (UTC_TIME, "240301000001Z", Some(1_709_251_201)),
            (GENERALIZED_TIME, "99991231235959Z", Some(253_402_300_799)),
            (UTC_TIME, "241301000000Z", None),
            (UTC_TIME, "2403010000Z", None),
        ] {
            assert_eq!(seconds((tag, text.as_bytes())), expected, "{text}");
        }
    }

    #[test]
    fn a_certificate_that_was_cut_or_changed_is_signed_by_nobody() {
        let made = rcgen::generate_simple_self_signed(["db.test".to_owned()]).unwrap();
        let (bytes, known) = (made.cert.der(), crate::drive::net::crypto::provider().signature_verification_algorithms);
        let whole = Certificate::parse(bytes).unwrap();
        let is_signed = |bytes: &[u8]| {
            Certificate::parse(bytes).is_some_and(|read| read.is_signed_by(whole.subject, whole.key, known.all))
        };
        assert!(is_signed(bytes) && whole.dns_names == [b"db.test"]);
        for at in 0..bytes.len() {
            let mut changed = bytes.to_vec();
            changed[at] ^= 0x81;
            assert!(!is_signed(&changed) && !is_signed(&bytes[..at]), "byte {at}");
        }
    }
}
