//! The file with the keys that verify signed tokens: one secret, public keys in PEM, or a JWK Set (RFC 7517).

use jsonwebtoken::DecodingKey;
use jsonwebtoken::jwk::{AlgorithmParameters, EllipticCurve, Jwk, JwkSet, PublicKeyUse};

use super::config::TokenAlgorithm;

const SECRET_BYTES_MIN: usize = 32;

pub(super) struct Key {
    /// The `kid` of a JWK.
    id: Option<String>,
    pub(super) key: DecodingKey,
}

impl Key {
    /// Whether a token with this `kid` may be of this key.
    pub(super) fn may_be(&self, id: Option<&str>) -> bool {
        self.id.as_deref().zip(id).is_none_or(|(ours, theirs)| ours == theirs)
    }
}

/// The keys for this algorithm: at least one.
pub(super) fn parse(algorithm: TokenAlgorithm, file: &[u8]) -> Result<Vec<Key>, String> {
    let text = String::from_utf8_lossy(file);
    let text = text.trim_start_matches('\u{feff}').trim();
    let is_set = text.starts_with('{') && text.contains("\"keys\"");
    let keys = match algorithm {
        _ if is_set => of_set(algorithm, text),
        TokenAlgorithm::HS256 => of_secret(file, text),
        TokenAlgorithm::EdDSA => of_pem(text, DecodingKey::from_ed_pem),
        TokenAlgorithm::ES256 => of_pem(text, DecodingKey::from_ec_pem),
        TokenAlgorithm::RS256 => of_pem(text, DecodingKey::from_rsa_pem),
    }?;
    let is_short = |key: &Key| key.key.try_get_as_bytes().is_ok_and(|secret| secret.len() < SECRET_BYTES_MIN);
    if algorithm == TokenAlgorithm::HS256 && keys.iter().any(is_short) {
        return Err(format!("the secret must have at least {SECRET_BYTES_MIN} bytes"));
    }
    if keys.is_empty() { Err(format!("the file has no key for {algorithm:?}")) } else { Ok(keys) }
}

fn of_secret(file: &[u8], text: &str) -> Result<Vec<Key>, String> {
    if text.contains("PUBLIC KEY-----") || text.contains("CERTIFICATE-----") {
        return Err("HS256 needs a secret: with a public key, anybody could sign tokens".to_owned());
    }
    let key = DecodingKey::from_secret(file.trim_ascii_end()).map_err(|_| "the secret is empty")?;
    Ok(vec![Key { id: None, key }])
}

fn of_pem(text: &str, read: fn(&[u8]) -> jsonwebtoken::errors::Result<DecodingKey>) -> Result<Vec<Key>, String> {
    if text.contains("PRIVATE KEY-----") {
        return Err("this is a private key; the relay needs the public one: `openssl pkey -pubout`".to_owned());
    }
    // The library reads the first block of what it is given.
    let blocks = text.match_indices("-----BEGIN").map(|(at, _)| &text[at..]);
    // Certificates that follow another block are its chain. Their authorities do not sign tokens.
    if blocks.clone().skip(1).any(|block| block.starts_with("-----BEGIN CERTIFICATE")) {
        tracing::warn!(
            "later certificates in the key file verify no tokens: list public keys (`openssl x509 -pubkey -noout`)"
        );
    }
    let signers = blocks.enumerate().filter(|(at, block)| *at == 0 || !block.starts_with("-----BEGIN CERTIFICATE"));
    let keys = signers.map(|(_, block)| read(block.as_bytes()).map(|key| Key { id: None, key }));
    keys.collect::<Result<_, _>>().map_err(|error| format!("not a public key for this algorithm: {error}"))
}

/// Issuers list keys for other algorithms and for encryption, too.
fn of_set(algorithm: TokenAlgorithm, text: &str) -> Result<Vec<Key>, String> {
    // The error's own text could quote a secret.
    let set: JwkSet = serde_json::from_str(text).map_err(|error| format!("line {}: not a JWK Set", error.line()))?;
    let signs = |jwk: &&Jwk| matches!(jwk.common.public_key_use, None | Some(PublicKeyUse::Signature));
    let fits = |jwk: &&Jwk| match (&jwk.algorithm, algorithm) {
        (AlgorithmParameters::OctetKeyPair(key), TokenAlgorithm::EdDSA) => key.curve == EllipticCurve::Ed25519,
        (AlgorithmParameters::EllipticCurve(key), TokenAlgorithm::ES256) => key.curve == EllipticCurve::P256,
        (AlgorithmParameters::OctetKey(_), TokenAlgorithm::HS256)
        | (AlgorithmParameters::RSA(_), TokenAlgorithm::RS256) => true,
        _ => false,
    };
    let key = |jwk: &Jwk| DecodingKey::from_jwk(jwk).map(|key| Key { id: jwk.common.key_id.clone(), key });
    let keys = set.keys.iter().filter(signs).filter(fits).map(key);
    keys.collect::<Result<_, _>>().map_err(|error| format!("a key of the set can't be used: {error}"))
}
