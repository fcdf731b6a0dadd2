//! Tokens that the application's own server signs: JSON Web Tokens that name their documents and when they end.

use std::sync::Once;
use std::time::{Duration, SystemTime};

use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::{Error as TokenError, ErrorKind};
use jsonwebtoken::signature::{Error as SignatureError, Verifier};
use jsonwebtoken::{Algorithm, DecodingKey, DecodingKeyKind, Validation, decode, decode_header};
use ring::{hmac, signature};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value as Json};

use super::access::{Access, Name, Pass, is_in_milliseconds, moment};
use super::keys::{self, Key};
use crate::primitives::ScopeId;
use crate::relay::config::{RelayConfigError, SignedTokens, TokenAlgorithm};

/// Clocks of servers differ by this much.
const LEEWAY: Duration = Duration::from_secs(30);

/// What checks signed tokens.
pub(crate) struct Signed {
    keys: Vec<Key>,
    validation: Validation,
    /// Whether the relay learns the names of its documents, without which a prefix can't be enforced.
    knows_names: bool,
}

/// What such a token says.
///
/// Applications sign names that their users have chosen. So no character in a name has a meaning, and whatever opens
/// more than one document has a claim of its own.
#[derive(Deserialize)]
#[serde(try_from = "Map<String, Json>")]
struct Claims {
    exp: f64,
    nbf: Option<f64>,
    sub: Option<String>,
    documents: Vec<String>,
    /// None of them is empty.
    prefixes: Vec<String>,
    all: bool,
    access: Access,
}

impl TryFrom<Map<String, Json>> for Claims {
    type Error = String;

    fn try_from(claims: Map<String, Json>) -> Result<Self, String> {
        let documents: Option<OneOrMore<Name>> = claim(&claims, "documents", "a text, a number, or a list of those")?;
        let prefixes: Option<OneOrMore<String>> = claim(&claims, "prefixes", "a text, or a list of texts")?;
        let all: Option<bool> = claim(&claims, "all", "true or false")?;
        if documents.is_none() && prefixes.is_none() && all.is_none() {
            return Err("a token needs one of the claims `documents`, `prefixes` and `all`".to_owned());
        }

        let prefixes = prefixes.map(Vec::from).unwrap_or_default();
        if prefixes.iter().any(String::is_empty) {
            return Err("the claim `prefixes` has an empty text: to open every document, sign `all: true`".to_owned());
        }

        let sub: Option<Name> = claim(&claims, "sub", "a text or a number")?;
        Ok(Self {
            exp: claim(&claims, "exp", "a number of seconds")?,
            nbf: claim(&claims, "nbf", "a number of seconds")?,
            sub: sub.map(String::from),
            documents: documents.into_iter().flat_map(Vec::from).map(String::from).collect(),
            prefixes,
            all: all.unwrap_or(false),
            access: claim(&claims, "access", "\"read\" or \"write\"")?,
        })
    }
}

/// Reads one claim. A missing one counts as `null`. Unlike those of serde, the error names the claim.
fn claim<T: DeserializeOwned>(claims: &Map<String, Json>, name: &str, expected: &str) -> Result<T, String> {
    T::deserialize(claims.get(name).unwrap_or(&Json::Null))
        .map_err(|_| format!("the claim `{name}` must be {expected}"))
}

impl Claims {
    fn has_prefix_of(&self, name: &str) -> bool {
        self.prefixes.iter().any(|prefix| name.starts_with(prefix))
    }
}

#[derive(Deserialize)]
#[serde(untagged)]
enum OneOrMore<T> {
    One(T),
    More(Vec<T>),
}

impl<T> From<OneOrMore<T>> for Vec<T> {
    fn from(given: OneOrMore<T>) -> Self {
        match given {
            OneOrMore::One(one) => vec![one],
            OneOrMore::More(more) => more,
        }
    }
}

/// Why a signed token opens nothing.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Unfit {
    Expired,
    /// Its `nbf` has not come yet.
    Early,
    /// Its `exp` or `nbf` is in milliseconds, so it would never end or never begin.
    Milliseconds,
    /// It is whole and names other documents.
    OtherDocument,
    /// The same, and one of those names ends with `*`, as if that were a pattern.
    Pattern,
    Invalid(String),
}

impl Signed {
    /// Loads the keys, from the setting `secret` or else from the file `key`, and sets up the checks of algorithm,
    /// expiry, audience and issuer. Fails if the keys can't be used.
    pub(crate) fn new(config: &SignedTokens, knows_names: bool) -> Result<Self, RelayConfigError> {
        install_ring();
        let mut keys = Vec::new();
        for secret in config.secret.iter() {
            let unfit = |why| RelayConfigError::Contradiction(format!("`signed_tokens.secret`: {why}"));
            keys.extend(keys::parse(config.algorithm, secret.as_bytes()).map_err(unfit)?);
        }

        if keys.is_empty() {
            let file = |error| RelayConfigError::File(config.key.clone(), error);
            let unfit = |why: String| file(std::io::Error::new(std::io::ErrorKind::InvalidData, why));
            keys = keys::parse(config.algorithm, &std::fs::read(&config.key).map_err(file)?).map_err(unfit)?;
        }

        let mut validation = Validation::new(match config.algorithm {
            TokenAlgorithm::HS256 => Algorithm::HS256,
            TokenAlgorithm::EdDSA => Algorithm::EdDSA,
            TokenAlgorithm::ES256 => Algorithm::ES256,
            TokenAlgorithm::RS256 => Algorithm::RS256,
        });

        validation.leeway = LEEWAY.as_secs();
        if let Some(audience) = &config.audience {
            validation.set_audience(&[audience]);
            validation.required_spec_claims.insert("aud".to_owned());
        }
        if let Some(issuer) = &config.issuer {
            validation.set_issuer(&[issuer]);
            validation.required_spec_claims.insert("iss".to_owned());
        }
        Ok(Self { keys, validation, knows_names })
    }

    /// Verifies a token, and returns what it permits in `document`. A prefix counts only if the document's `name` is
    /// given.
    pub(crate) fn read(&self, token: &str, document: ScopeId, name: Option<&str>) -> Result<Pass, Unfit> {
        let claims = self.verify(token)?;
        let listed = claims.documents.iter().find(|listed| ScopeId::named(listed) == document);
        let (name, by_prefix) = match (listed, name) {
            (Some(listed), _) => (Some(listed.clone()), false),
            // A token for all documents does not tell this one's name.
            _ if claims.all => (None, false),
            (None, Some(name)) if claims.has_prefix_of(name) => (Some(name.to_owned()), true),
            _ if claims.documents.iter().any(|listed| listed.ends_with('*')) => return Err(Unfit::Pattern),
            _ => return Err(Unfit::OtherDocument),
        };

        let until = moment(claims.exp).and_then(|end| end.checked_add(LEEWAY));
        Ok(Pass {
            access: claims.access,
            user: claims.sub,
            name,
            by_prefix,
            until,
            asked: false,
            by_token: true,
            is_relay: false,
        })
    }

    /// Whether a token opens all documents, or all with this prefix.
    pub(crate) fn covers(&self, token: &str, prefix: &str) -> bool {
        self.verify(token).is_ok_and(|claims| claims.all || claims.has_prefix_of(prefix))
    }

    /// Returns the claims of a token whose signature is good, and which is valid now.
    fn verify(&self, token: &str) -> Result<Claims, Unfit> {
        let claims = self.decode(token).map_err(|error| match error.kind() {
            ErrorKind::ExpiredSignature => Unfit::Expired,
            // It goes to the log, and may quote a header of any length.
            _ => Unfit::Invalid(error.to_string().chars().take(200).collect()),
        })?;
        if is_in_milliseconds(claims.exp) || claims.nbf.is_some_and(is_in_milliseconds) {
            return Err(Unfit::Milliseconds);
        }
        if claims.nbf.and_then(moment).is_some_and(|start| time_until(start) > LEEWAY) {
            return Err(Unfit::Early);
        }
        if !self.knows_names && !claims.prefixes.is_empty() {
            let why = "the claim `prefixes` needs the names of documents, which [engine] does not carry";
            return Err(Unfit::Invalid(why.to_owned()));
        }
        Ok(claims)
    }

    /// Checks a token with each key that its `kid` allows, until one matches the signature. With that key, the library
    /// also validates expiry, audience and issuer.
    fn decode(&self, token: &str) -> Result<Claims, TokenError> {
        let id = decode_header(token)?.kid;
        for key in self.keys.iter().filter(|key| key.may_be(id.as_deref())) {
            match decode::<Claims>(token, &key.key, &self.validation) {
                Err(error) if matches!(error.kind(), ErrorKind::InvalidSignature) => {}
                verdict => return verdict.map(|token| token.claims),
            }
        }
        Err(ErrorKind::InvalidSignature.into())
    }
}

/// Whether there is time left before this moment.
pub(crate) fn time_until(end: SystemTime) -> Duration {
    end.duration_since(SystemTime::now()).unwrap_or_default()
}

/// The signatures are checked by ring, which does the relay's TLS as well. An application that embeds a relay may have
/// chosen something else before; then that is used.
fn install_ring() {
    static ONCE: Once = Once::new();
    static RING: CryptoProvider = CryptoProvider {
        signer_factory: |_, _| Err(ErrorKind::UnsupportedAlgorithm.into()),
        verifier_factory: |algorithm, key| Ok(Box::new(ByRing { algorithm: *algorithm, key: key.clone() })),
        key_utils: KeyUtils::new_unimplemented(),
    };
    ONCE.call_once(|| {
        if CryptoProvider::try_get_default().is_none() {
            let _ = RING.install_default();
        }
    });
}

/// Adapts ring to the interface by which `jsonwebtoken` verifies signatures.
struct ByRing {
    algorithm: Algorithm,
    key: DecodingKey,
}

impl Verifier<Vec<u8>> for ByRing {
    /// Checks the signature `signed` of `message` with ring, by this verifier's algorithm and key.
    fn verify(&self, message: &[u8], signed: &Vec<u8>) -> Result<(), SignatureError> {
        if let (Algorithm::RS256, DecodingKeyKind::RsaModulusExponent { n, e }) = (self.algorithm, self.key.kind()) {
            // Some issuers put a zero before the modulus, which ring refuses.
            let key = signature::RsaPublicKeyComponents { n: n.trim_prefix(&[0]), e: &e[..] };
            return key
                .verify(&signature::RSA_PKCS1_2048_8192_SHA256, message, signed)
                .map_err(|_| SignatureError::new());
        }

        let key = self.key.try_get_as_bytes().map_err(|_: TokenError| SignatureError::new())?;
        let by: &dyn signature::VerificationAlgorithm = match self.algorithm {
            Algorithm::HS256 => {
                let key = hmac::Key::new(hmac::HMAC_SHA256, key);
                return hmac::verify(&key, message, signed).map_err(|_| SignatureError::new());
            }
            Algorithm::EdDSA => &signature::ED25519,
            Algorithm::ES256 => &signature::ECDSA_P256_SHA256_FIXED,
            Algorithm::RS256 => &signature::RSA_PKCS1_2048_8192_SHA256,
            _ => return Err(SignatureError::new()),
        };
        signature::UnparsedPublicKey::new(by, key).verify(message, signed).map_err(|_| SignatureError::new())
    }
}

impl JwtVerifier for ByRing {
    fn algorithm(&self) -> Algorithm {
        self.algorithm
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::time::UNIX_EPOCH;

    use base64::Engine as _;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256, PKCS_ED25519, SignatureAlgorithm};
    use ring::rand::SystemRandom;
    use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, Ed25519KeyPair};

    use super::*;

    const SECRET: &str = "0123456789abcdef0123456789abcdef";
    const IN_9999: u64 = 253_402_300_799;

    /// What `openssl` made: a 2048-bit key, and a token for `board`.
    const RSA_KEY: &str = "-----BEGIN PUBLIC KEY-----
MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAnYaiS/o7yVQ2owo8ViE0
Yi+jerDekddkWhqPICzoEDV0CElCa+PlGchu1f+86hrYX7bmvQiKWbWoyUPNB882
8pKANn62rK+75h7Isx4gyyYaZlCxPtfcIfgTZ+qVLNO9k/o4LGLLRA+XY7WoRCoF
EBdBz9wdHJDhZ2v/jh9/HkN5JsW7FnPfnrXoyKq7BLoEFkARcBEDq374dp3pe3xD
Z0OG4Bms44asiuhdI0HVUYirSqZljOCBFvunAvjw8NkSEjr62JeX8DjyVB7lsULW
v3sPFrro+BB8QA7TX3hrhzQbIyjezqWVAvO+AGqy1nyCu9wdkPI5fJni7oxp55t/
gwIDAQAB
-----END PUBLIC KEY-----
";
    const RSA_TOKEN: &str = "eyJhbGciOiJSUzI1NiIsInR5cCI6IkpXVCJ9.\
        eyJleHAiOjI1MzQwMjMwMDc5OSwic3ViIjoiYWxpY2UiLCJkb2N1bWVudHMiOiJib2FyZCIsImFjY2VzcyI6IndyaXRlIn0.\
        LYNktCXj21A0LdCNBo-GFVhy0oDVYtk5J1c0bW6kGya3azzwNK0BJCs9H47xBWS7iSAzLLeXggpbWg7a0HHRvo-D3AFWWgD7xvJoB6n4\
        Az4-ulXQnxk_oCxsABuqexQmNoRSISkevJ9PpdKa038FPmiVHJur6Dhw1YiRQnIP5obhvvZ_kPff87cs9ZCgj5YFs_1_vPQRUEr8elWU\
        46_-01QsmtWYsJtmOuLTZgIsBKBAGAIp3togkMK0nn2-dm5KI5ol7ROk4rOs7CDFddouF5-lQUI6yL-RmaDb_HdOMzDO5Y9akJYMjyxz\
        xQzI-eneiEqpZxk-5Pd0se9TumptOA";

    fn token(algorithm: &str, claims: &str, sign: impl FnOnce(&[u8]) -> Vec<u8>) -> String {
        let head = format!(r#"{{"alg":"{algorithm}","typ":"JWT"}}"#);
        let message =
            format!("{}.{}", URL_SAFE_NO_PAD.encode(head.as_bytes()), URL_SAFE_NO_PAD.encode(claims.as_bytes()));
        let signature = sign(message.as_bytes());
        format!("{message}.{}", URL_SAFE_NO_PAD.encode(&signature))
    }

    fn by_secret(secret: &'static str) -> impl Fn(&[u8]) -> Vec<u8> {
        move |message| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()), message).as_ref().to_vec()
    }

    fn signed(algorithm: TokenAlgorithm, key: &str) -> Result<Signed, RelayConfigError> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("key");
        std::fs::write(&file, key).unwrap();
        Signed::new(
            &SignedTokens { algorithm, key: file, secret: Default::default(), audience: None, issuer: None },
            true,
        )
    }

    #[test]
    fn every_algorithm_opens_the_documents_that_the_token_names() {
        let key = |algorithm: &'static SignatureAlgorithm| KeyPair::generate_for(algorithm).unwrap();
        let edwards = key(&PKCS_ED25519);
        let p256 = key(&PKCS_ECDSA_P256_SHA256);
        let claims = r#"{"exp":253402300799,"sub":"alice","documents":["board","list"],"access":"read"}"#;
        let by_edwards = |message: &[u8]| {
            let pair = Ed25519KeyPair::from_pkcs8_maybe_unchecked(&edwards.serialize_der()).unwrap();
            pair.sign(message).as_ref().to_vec()
        };
        let by_p256 = |message: &[u8]| {
            let random = SystemRandom::new();
            let der = p256.serialize_der();
            let pair = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &der, &random).unwrap();
            pair.sign(&random, message).unwrap().as_ref().to_vec()
        };

        let secret = format!("{SECRET}\n");
        let cases = [
            (TokenAlgorithm::HS256, secret.as_str(), token("HS256", claims, by_secret(SECRET)), Access::Read),
            (TokenAlgorithm::EdDSA, &edwards.public_key_pem(), token("EdDSA", claims, by_edwards), Access::Read),
            (TokenAlgorithm::ES256, &p256.public_key_pem(), token("ES256", claims, by_p256), Access::Read),
            (TokenAlgorithm::RS256, RSA_KEY, RSA_TOKEN.to_owned(), Access::Write),
        ];

        for (algorithm, key, token, access) in &cases {
            let checks = signed(*algorithm, key).unwrap();
            let pass = checks.read(token, ScopeId::named("board"), None).unwrap();
            assert_eq!((pass.access, pass.user.as_deref()), (*access, Some("alice")), "{algorithm:?}");
            assert_eq!(pass.until, Some(UNIX_EPOCH + Duration::from_secs(IN_9999) + LEEWAY));
            assert_eq!(checks.read(token, ScopeId::named("other"), None), Err(Unfit::OtherDocument));

            // One letter of the claims, and all tokens that others signed.
            let (head, rest) = token.split_once('.').unwrap();
            let forged = format!("{head}.{}{}", if rest.starts_with('e') { "f" } else { "e" }, &rest[1..]);
            let others = cases.iter().filter(|(other, ..)| other != algorithm).map(|(.., token, _)| token);
            for wrong in others.chain([&forged, &String::new(), &"a.b.c".to_owned()]) {
                assert_matches!(
                    checks.read(wrong, ScopeId::named("board"), None),
                    Err(Unfit::Invalid(_)),
                    "{algorithm:?}"
                );
            }
        }
    }

    #[test]
    fn what_a_token_leaves_out_opens_nothing() {
        let checks = signed(TokenAlgorithm::HS256, SECRET).unwrap();
        let read =
            |claims: &str| checks.read(&token("HS256", claims, by_secret(SECRET)), ScopeId::named("board"), None);
        assert!(read(r#"{"exp":253402300799,"all":true,"access":"write"}"#).is_ok());
        assert_eq!(read(r#"{"exp":1000000000,"all":true,"access":"write"}"#), Err(Unfit::Expired));

        let unfit = [
            r#"{"all":true,"access":"write"}"#,
            r#"{"exp":253402300799,"access":"write"}"#,
            r#"{"exp":253402300799,"all":true}"#,
            r#"{"exp":"253402300799","all":true,"access":"write"}"#,
        ];

        for claims in unfit {
            assert_matches!(read(claims), Err(Unfit::Invalid(_)), "{claims}");
        }

        let unsigned = token("none", r#"{"exp":253402300799,"all":true,"access":"write"}"#, |_| Vec::new());
        assert_matches!(checks.read(&unsigned, ScopeId::named("board"), None), Err(Unfit::Invalid(_)));
    }

    /// What a token with these claims, beside `exp` and `access`, permits in the document of this name.
    fn read_with(checks: &Signed, claims: &str, name: &str) -> Result<Pass, Unfit> {
        let claims = format!(r#"{{"exp":{IN_9999},"access":"write",{claims}}}"#);
        checks.read(&token("HS256", &claims, by_secret(SECRET)), ScopeId::named(name), Some(name))
    }

    /// A user called a page `*`, and the token for it opened every document.
    #[test]
    fn only_a_claim_of_its_own_opens_more_than_the_names_of_a_token() {
        let checks = signed(TokenAlgorithm::HS256, SECRET).unwrap();
        let names = ["*", "team/*", "team/a", "payroll"];
        for (claims, expected) in [
            (r#""documents":"*""#, &["*"][..]),
            (r#""documents":["recipes","*","team/*"]"#, &["*", "team/*"]),
            (r#""prefixes":"team/""#, &["team/*", "team/a"]),
            (r#""prefixes":["*"],"documents":"payroll""#, &["*", "payroll"]),
            (r#""prefixes":["team/",""]"#, &[]),
            (r#""all":false"#, &[]),
            (r#""all":true"#, &names),
            (r#""all":true,"documents":"*""#, &names),
        ] {
            let opened = Vec::from_iter(names.into_iter().filter(|name| read_with(&checks, claims, name).is_ok()));
            assert_eq!(opened, expected, "{claims}");
        }

        let with_engine = Signed { knows_names: false, ..checks };
        assert_matches!(read_with(&with_engine, r#""prefixes":"team/""#, "team/a"), Err(Unfit::Invalid(_)));
    }

    #[test]
    fn a_user_and_a_document_may_be_numbers_and_an_error_names_its_claim() {
        let checks = signed(TokenAlgorithm::HS256, SECRET).unwrap();
        for claims in [r#""sub":42,"documents":17"#, r#""sub":42,"documents":["board",17]"#] {
            let pass = read_with(&checks, claims, "17").unwrap();
            assert_eq!((pass.user.as_deref(), pass.name.as_deref()), (Some("42"), Some("17")));
        }

        for (claims, named) in [
            (r#""all":true,"sub":{"id":42}"#, "`sub`"),
            (r#""all":true,"nbf":"now""#, "`nbf`"),
            (r#""all":"true""#, "`all`"),
            (r#""documents":[null]"#, "`documents`"),
            (r#""prefixes":[1]"#, "`prefixes`"),
            (r#""prefixes":"""#, "`prefixes`"),
            (r#""document":"17""#, "`documents`, `prefixes` and `all`"),
        ] {
            assert_matches!(read_with(&checks, claims, "17"), Err(Unfit::Invalid(why)) if why.contains(named));
        }
    }

    #[test]
    fn each_key_of_a_file_opens_documents() {
        let claims = r#"{"exp":253402300799,"documents":"board","access":"read"}"#;
        let opens = |checks: &Signed, token: &str| checks.read(token, ScopeId::named("board"), None).is_ok();
        let keys = [(); 3].map(|()| KeyPair::generate_for(&PKCS_ED25519).unwrap());
        let tokens = keys.each_ref().map(|key| {
            let pair = Ed25519KeyPair::from_pkcs8_maybe_unchecked(&key.serialize_der()).unwrap();
            token("EdDSA", claims, |message| pair.sign(message).as_ref().to_vec())
        });
        let jwk = |key: &KeyPair| serde_json::json!({ "kty": "OKP", "crv": "Ed25519", "x": URL_SAFE_NO_PAD.encode(key.public_key_raw()) });
        let rsa = DecodingKey::from_rsa_pem(RSA_KEY.as_bytes()).unwrap();
        let modulus = URL_SAFE_NO_PAD.encode(&rsa.try_get_as_bytes().unwrap()[9..265]);
        let mut for_encryption = jwk(&keys[2]);
        for_encryption["use"] = "enc".into();

        let set = serde_json::json!({ "keys": [
            { "kty": "RSA", "kid": "2026", "use": "sig", "alg": "RS256", "n": modulus, "e": "AQAB" },
            { "kty": "oct", "k": URL_SAFE_NO_PAD.encode(SECRET.as_bytes()) },
            jwk(&keys[0]), jwk(&keys[1]), for_encryption,
        ] });
        let set = set.to_string();
        for file in [&(keys[0].public_key_pem() + &keys[1].public_key_pem()), &set] {
            let checks = signed(TokenAlgorithm::EdDSA, file).unwrap();
            assert_eq!(tokens.each_ref().map(|token| opens(&checks, token)), [true, true, false]);
        }

        assert!(opens(&signed(TokenAlgorithm::RS256, &set).unwrap(), RSA_TOKEN));
        assert!(opens(&signed(TokenAlgorithm::HS256, &set).unwrap(), &token("HS256", claims, by_secret(SECRET))));
        assert!(signed(TokenAlgorithm::ES256, &set).is_err(), "it has no such key");
    }

    #[test]
    fn a_private_key_is_no_public_one_and_a_public_key_is_no_secret() {
        let private = KeyPair::generate_for(&PKCS_ED25519).unwrap().serialize_pem();
        assert!(signed(TokenAlgorithm::EdDSA, &private).is_err_and(|error| error.to_string().contains("private")));
        assert!(signed(TokenAlgorithm::HS256, RSA_KEY).is_err());
    }

    #[test]
    fn a_key_that_is_none_is_refused_at_the_start() {
        assert!(signed(TokenAlgorithm::HS256, "short\n").is_err());
        for algorithm in [TokenAlgorithm::EdDSA, TokenAlgorithm::ES256, TokenAlgorithm::RS256] {
            assert!(signed(algorithm, SECRET).is_err(), "{algorithm:?}");
        }
        assert!(signed(TokenAlgorithm::EdDSA, RSA_KEY).is_err());
    }
}
