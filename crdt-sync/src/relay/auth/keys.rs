//! The file with the keys that verify signed tokens: one secret, public keys in PEM, a JWK or a JWK Set (RFC 7517).

use base64::prelude::{BASE64_STANDARD_NO_PAD, BASE64_URL_SAFE_NO_PAD, Engine as _};
use jsonwebtoken::jwk::{AlgorithmParameters, EllipticCurve, Jwk, PublicKeyUse};
use jsonwebtoken::{DecodingKey, DecodingKeyKind};
use serde_json::Value as Json;
use x509_cert::der::Decode as _;
use x509_cert::der::asn1::UintRef;

use crate::relay::config::TokenAlgorithm;
use crate::relay::config::tokens::{GUESSABLE, SEVERAL, holds_several, is_placeholder};

const SECRET_BYTES_MIN: usize = 32;

pub(crate) struct Key {
    /// The `kid` of a JWK.
    id: Option<String>,
    pub(crate) key: DecodingKey,
}

impl Key {
    /// Whether a token with this `kid` may be of this key.
    pub(crate) fn may_be(&self, id: Option<&str>) -> bool {
        self.id.as_deref().zip(id).is_none_or(|(ours, theirs)| ours == theirs)
    }
}

/// Parses a key file into the keys for `algorithm`, of which there is at least one. The error tells the operator what
/// is wrong with the file.
pub(crate) fn parse(algorithm: TokenAlgorithm, file: &[u8]) -> Result<Vec<Key>, String> {
    // A byte order mark, or a zero in every second byte, shows UTF-16.
    if matches!(file, [0xFF, 0xFE, _, 0, ..] | [0xFE, 0xFF, 0, _, 0, ..] | [_, 0, _, 0, _, 0, _, 0, ..]) {
        return Err("this is UTF-16: save it as UTF-8".to_owned());
    }

    let file = file.trim_prefix("\u{feff}".as_bytes());
    let text = String::from_utf8_lossy(file);
    let text = text.trim();
    let is_jwk = text.starts_with('{') && (text.contains("\"keys\"") || text.contains("\"kty\""));
    let keys = match algorithm {
        _ if is_jwk => read_jwk_set(algorithm, text),
        TokenAlgorithm::HS256 => read_secret(file, text),
        TokenAlgorithm::EdDSA => read_pem(text, DecodingKey::from_ed_pem),
        TokenAlgorithm::ES256 => read_pem(text, DecodingKey::from_ec_pem),
        TokenAlgorithm::RS256 => read_pem(text, DecodingKey::from_rsa_pem),
    }?;

    let is_short = |key: &Key| key.key.try_get_as_bytes().is_ok_and(|secret| secret.len() < SECRET_BYTES_MIN);
    if algorithm == TokenAlgorithm::HS256 && keys.iter().any(is_short) {
        return Err(format!("the secret must have at least {SECRET_BYTES_MIN} bytes"));
    }

    let fitting = keys.into_iter().map(|key| check_size(algorithm, &key.key).map(|()| key));
    let keys = keep_usable(fitting)?;
    if keys.is_empty() { Err(format!("the file has no key for {algorithm:?}")) } else { Ok(keys) }
}

/// Collects the valid keys, and logs the others, so that one bad key does not invalidate the tokens of all. Fails only
/// if there are errors and no key is left.
fn keep_usable(keys: impl Iterator<Item = Result<Key, String>>) -> Result<Vec<Key>, String> {
    let mut problems = Vec::new();
    let keys = Vec::from_iter(keys.filter_map(|key| key.map_err(|why| problems.push(why)).ok()));
    if keys.is_empty() {
        return problems.pop().map_or(Ok(keys), Err);
    }
    for why in &problems {
        warn!(why, "a key for signed tokens is left out");
    }
    Ok(keys)
}

/// Checks that a key has the size that `algorithm` needs. The library takes a key of any size or curve, and would then
/// refuse each of its tokens.
fn check_size(algorithm: TokenAlgorithm, key: &DecodingKey) -> Result<(), String> {
    let bytes = key.try_get_as_bytes().unwrap_or_default();
    let (fits, needed) = match algorithm {
        TokenAlgorithm::HS256 => return Ok(()),
        TokenAlgorithm::EdDSA => (bytes.len() == 32, "an Ed25519 key"),
        TokenAlgorithm::ES256 => (bytes.len() == 65 && bytes[0] == 4, "an uncompressed key on the curve P-256"),
        TokenAlgorithm::RS256 => {
            let modulus = match key.kind() {
                DecodingKeyKind::RsaModulusExponent { n, .. } => Some(&n[..]),
                DecodingKeyKind::SecretOrDer(_) => {
                    // The key is a sequence of the modulus and the exponent.
                    <[UintRef<'_>; 2]>::from_der(bytes).ok().map(|[modulus, _]| modulus.as_bytes())
                }
            };
            let length = modulus.unwrap_or_default().iter().skip_while(|byte| **byte == 0).count();
            ((256..=1_024).contains(&length), "a key of 2,048 to 8,192 bits")
        }
    };
    if fits { Ok(()) } else { Err(format!("{algorithm:?} needs {needed}")) }
}

/// Takes the whole `file`, without trailing white space, as the secret for HS256. `text` is the same as trimmed text.
/// It refuses a placeholder or a public key, as anybody could sign tokens with those, and several secrets.
fn read_secret(file: &[u8], text: &str) -> Result<Vec<Key>, String> {
    if is_placeholder(text) {
        return Err(format!("the secret {GUESSABLE}"));
    }
    if is_public(file) || decodings(text).any(|bytes| is_public(&bytes)) {
        return Err("HS256 needs a secret: with a public key, anybody could sign tokens".to_owned());
    }
    // Random bytes have line ends by chance.
    if str::from_utf8(file).is_ok() && holds_several(text, SECRET_BYTES_MIN) {
        return Err(format!("this {SEVERAL}, and give it as `signed_tokens.secret`"));
    }

    let key = DecodingKey::from_secret(file.trim_ascii_end()).map_err(|_| "the secret is empty")?;
    Ok(vec![Key { id: None, key }])
}

/// Whether this is a public key or a certificate in PEM, JSON, XML, OpenSSH or DER, or the address of one.
fn is_public(bytes: &[u8]) -> bool {
    const INSIDE: [&str; 6] = ["PUBLIC KEY", "CERTIFICATE-----", "PKCS7-----", "\"kty", "\"jwks_uri\"", "<Modulus>"];
    const AT_START: [&str; 5] = ["ssh-rsa ", "ssh-ed25519 ", "ecdsa-sha2-", "https://", "http://"];
    // A sequence that fills the file, but for a line end, and begins with a number or another sequence.
    let fills = |length: usize, rest: &[u8]| {
        matches!(rest, [0x02 | 0x30, ..]) && matches!(rest.get(length..), Some(b"" | b"\n" | b"\r\n"))
    };
    let is_der = match bytes {
        [0x30, 0x82, high, low, rest @ ..] => fills(u16::from_be_bytes([*high, *low]).into(), rest),
        [0x30, 0x81, length, rest @ ..] | [0x30, length, rest @ ..] => fills((*length).into(), rest),
        _ => false,
    };
    let text = String::from_utf8_lossy(bytes);
    is_der && !bytes.trim_ascii_end().iter().all(u8::is_ascii_graphic)
        || INSIDE.iter().any(|mark| text.contains(mark))
        || AT_START.iter().any(|mark| text.trim_start().starts_with(mark))
}

/// What a text stands for if it is base64 or hexadecimal. Consoles of issuers show public keys so.
fn decodings(text: &str) -> impl Iterator<Item = Vec<u8>> {
    let text = text.replace(|letter: char| letter.is_whitespace() || "=:\"".contains(letter), "");
    let hex = (0..text.len()).step_by(2).map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok()).collect();
    [BASE64_STANDARD_NO_PAD.decode(&text).ok(), BASE64_URL_SAFE_NO_PAD.decode(&text).ok(), hex].into_iter().flatten()
}

/// Reads the public keys from a PEM text, each with `read`, the parser for the configured algorithm. It refuses a
/// private key. A certificate is used only if it is the first block.
fn read_pem(text: &str, read: fn(&[u8]) -> jsonwebtoken::errors::Result<DecodingKey>) -> Result<Vec<Key>, String> {
    if text.contains("PRIVATE KEY-----") {
        return Err("this is a private key; the relay needs the public one: `openssl pkey -pubout`".to_owned());
    }
    // The library reads the first block of what it is given.
    let blocks = text.match_indices("-----BEGIN").map(|(at, _)| &text[at..]);
    // Certificates that follow another block are its chain. Their authorities do not sign tokens.
    if blocks.clone().skip(1).any(|block| block.starts_with("-----BEGIN CERTIFICATE")) {
        warn!("later certificates in the key file verify no tokens: list public keys (`openssl x509 -pubkey -noout`)");
    }
    let signers = blocks.enumerate().filter(|(at, block)| *at == 0 || !block.starts_with("-----BEGIN CERTIFICATE"));
    let keys = signers.map(|(_, block)| read(block.as_bytes()).map(|key| Key { id: None, key }));
    keys.collect::<Result<_, _>>().map_err(|error| format!("not a public key for this algorithm: {error}"))
}

/// Reads the signing keys for `algorithm` from a JWK Set or a single JWK. Other keys are skipped, as issuers list keys
/// for other algorithms and for encryption, too.
fn read_jwk_set(algorithm: TokenAlgorithm, text: &str) -> Result<Vec<Key>, String> {
    // The error's own text could quote a secret.
    let set: Json =
        serde_json::from_str(text).map_err(|error| format!("line {}: not a JWK Set or JWK", error.line()))?;
    let listed = set.get("keys").map_or(Some(std::slice::from_ref(&set)), |keys| keys.as_array().map(Vec::as_slice));
    let listed = listed.ok_or("not a JWK Set: `keys` must be a list")?;
    let signs = |jwk: &Jwk| matches!(jwk.common.public_key_use, None | Some(PublicKeyUse::Signature));
    let fits = |jwk: &Jwk| match (&jwk.algorithm, algorithm) {
        (AlgorithmParameters::OctetKeyPair(key), TokenAlgorithm::EdDSA) => key.curve == EllipticCurve::Ed25519,
        (AlgorithmParameters::EllipticCurve(key), TokenAlgorithm::ES256) => key.curve == EllipticCurve::P256,
        (AlgorithmParameters::OctetKey(_), TokenAlgorithm::HS256)
        | (AlgorithmParameters::RSA(_), TokenAlgorithm::RS256) => true,
        _ => false,
    };

    let key = |json| match read_jwk(json) {
        None => Some(Err("a key of the set is no JWK".to_owned())),
        Some(jwk) if !signs(&jwk) || !fits(&jwk) => None,
        Some(jwk) => Some(match DecodingKey::from_jwk(&jwk) {
            Ok(key) => Ok(Key { id: jwk.common.key_id, key }),
            Err(error) => Err(format!("a key of the set can't be used: {error}")),
        }),
    };
    keep_usable(listed.iter().filter_map(key))
}

/// Parses one JWK, after it has normalized its numbers to unpadded base64url. Some issuers pad them, or write them in
/// the other alphabet.
fn read_jwk(json: &Json) -> Option<Jwk> {
    let mut json = json.clone();
    for name in ["n", "e", "x", "y", "k"] {
        if let Some(Json::String(number)) = json.get_mut(name) {
            *number = number.trim_end_matches('=').replace('+', "-").replace('/', "_");
        }
    }
    serde_json::from_value(json).ok()
}
