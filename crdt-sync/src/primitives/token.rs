//! Tokens: what a client has read and written, in the bytes of a cookie.

use core::fmt;
use core::str::FromStr;

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};
use crdt_core::codec::{DecodeLimits, Decoder, Encoder, Ids};

use crate::primitives::ScopeId;

/// What a client has read and written so far. The client carries it from one replica to the next, and each of them waits
/// until it has all of that.
///
/// A token holds a few dots, not a list of replicas: in causal order, whoever has a dot has everything that it was based
/// on. One dot takes 40 bytes, or 54 characters as text, which fit a cookie or a URL. A token is a claim of the client,
/// not a proof: it grants no access, and it is compared and never merged into the data.
///
/// ```
/// use crdt_sync::{ScopeId, Token};
///
/// let token = Token::new(ScopeId::named("posts"));
/// assert_eq!(token.to_string().parse(), Ok(token));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Token {
    scope: ScopeId,
    reads: DotSet,
    writes: DotSet,
}

/// The version of the bytes, in the lowest bits of the first one.
const VERSION: u8 = 1;
/// Set in the first byte where reads and writes are the same dots, which then stand there once.
const SAME: u8 = 1 << 7;

impl Token {
    /// The maximum size of a token in bytes. As text, such a token fills the largest cookie that browsers keep.
    pub const BYTES_MAX: usize = 3_072;

    /// The token of a client that has seen nothing yet.
    #[must_use]
    pub fn new(scope: ScopeId) -> Self {
        Self { scope, reads: DotSet::new(), writes: DotSet::new() }
    }

    /// The token of a client that has read and written these dots, and all that they were based on.
    #[must_use]
    pub fn of(scope: ScopeId, reads: &DotSet, writes: &DotSet) -> Self {
        Self { scope, reads: tops(reads), writes: tops(writes) }
    }

    /// The scope that it is about.
    #[must_use]
    pub fn scope(&self) -> ScopeId {
        self.scope
    }

    /// The newest dots that the client has read.
    #[must_use]
    pub fn reads(&self) -> &DotSet {
        &self.reads
    }

    /// The newest dots that the client has written.
    #[must_use]
    pub fn writes(&self) -> &DotSet {
        &self.writes
    }

    /// The newest dots that the client has read or written.
    #[must_use]
    pub fn dots(&self) -> DotSet {
        let mut dots = self.reads.clone();
        dots.union_with(&self.writes);
        dots
    }

    /// Whether a replica that has received these dots has all that the client has read and written.
    #[must_use]
    pub fn is_within(&self, received: &DotSet) -> bool {
        self.reads.is_subset(received) && self.writes.is_subset(received)
    }

    /// Returns a token of the same scope, with `f` applied to the dots of its reads and to those of its writes. It
    /// translates a token whose edits have moved to new dots after a restore.
    pub(crate) fn map(&self, f: &dyn Fn(DotSet) -> DotSet) -> Self {
        Self::of(self.scope, &f(self.reads.clone()), &f(self.writes.clone()))
    }

    /// Adds what another token of the same client holds, for example that of another browser tab.
    ///
    /// # Errors
    /// If the other token is about another scope. Nothing has changed.
    pub fn join(&mut self, other: &Self) -> Result<(), TokenError> {
        if other.scope != self.scope {
            return Err(TokenError::OtherScope { expected: self.scope, found: other.scope });
        }
        self.reads.union_with(&other.reads);
        self.writes.union_with(&other.writes);
        self.reads = tops(&self.reads);
        self.writes = tops(&self.writes);
        Ok(())
    }

    /// Gives up a dot that will never arrive, because the only replica that had it is gone. Returns whether the token
    /// held it.
    pub fn forget(&mut self, dot: Dot) -> bool {
        let gone: DotSet = [dot].into_iter().collect();
        let held = !self.reads.is_disjoint(&gone) || !self.writes.is_disjoint(&gone);
        self.reads = self.reads.difference(&gone);
        self.writes = self.writes.difference(&gone);
        held
    }

    /// The bytes of the token. Equal tokens have equal bytes.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let ids = self.ids();
        let mut to = Encoder::new(&ids);
        let same = self.reads == self.writes;
        to.byte(VERSION | if same { SAME } else { 0 });
        to.raw(&self.scope.to_bytes());
        to.varint(ids.len() as u64);
        for replica in ids.as_slice() {
            to.raw(&replica.to_bytes());
        }
        to.few_dots(&self.reads);
        if !same {
            to.few_dots(&self.writes);
        }
        to.into_bytes()
    }

    /// Reads the bytes of a token.
    ///
    /// # Errors
    /// If the bytes are no token, or too many. Treat the client as one that has seen nothing yet.
    pub fn decode(bytes: &[u8]) -> Result<Self, TokenError> {
        if bytes.len() > Self::BYTES_MAX {
            return Err(TokenError::TooLarge);
        }
        // Every version begins with its number, which is below 16, and a scope.
        if bytes.len() > 16 && (VERSION + 1..16).contains(&(bytes[0] & !SAME)) {
            return Err(TokenError::Newer(bytes[0] & !SAME));
        }
        Self::read(bytes).ok_or(TokenError::Format)
    }

    /// Parses the bytes that `encode` writes: the version, the scope, a table of ids, the reads, and the writes unless
    /// they are the same. Returns `None` for all other bytes, so that each token has one spelling.
    fn read(bytes: &[u8]) -> Option<Self> {
        let no_ids = Ids::default();
        let mut head = Decoder::new(bytes, &no_ids);
        let first = head.byte().ok()?;
        if first & !SAME != VERSION {
            return None;
        }

        let scope = ScopeId::from_bytes(head.raw(16).ok()?.try_into().ok()?);
        let mut ids = Ids::default();
        for _ in 0..head.count(16).ok()? {
            let id = head.raw(16).ok()?.try_into().ok()?;
            if !ids.insert(ReplicaId::from_bytes(id)) {
                return None;
            }
        }

        let mut from = Decoder::within(bytes, head.position(), &ids, DecodeLimits::of_len(bytes.len()));
        let reads = from.few_dots().ok()?;
        let writes = if first & SAME == 0 { from.few_dots().ok()? } else { reads.clone() };
        let are_tops = reads == tops(&reads) && writes == tops(&writes);
        let is_flag_right = (first & SAME != 0) == (reads == writes);

        let token = Self { scope, reads, writes };
        let has_its_ids = token.ids().as_slice() == ids.as_slice();
        (from.remaining() == 0 && are_tops && is_flag_right && has_its_ids).then_some(token)
    }

    /// The table of ids in its bytes.
    fn ids(&self) -> Ids {
        Ids::ascending(self.dots().runs().map(|(replica, ..)| replica))
    }
}

/// The last dot of each replica: it was based on the others.
fn tops(dots: &DotSet) -> DotSet {
    let mut tops = DotSet::new();
    let mut runs = dots.runs().peekable();
    while let Some((replica, _, last)) = runs.next() {
        if runs.peek().is_none_or(|(next, ..)| *next != replica) {
            tops.insert_run(replica, last, last);
        }
    }
    tops
}

/// The alphabet of base64 for URLs (RFC 4648, section 5).
const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// The token as text: its bytes in base64 for URLs, without padding.
impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use fmt::Write as _;
        for chunk in self.encode().chunks(3) {
            let mut bits = [0; 4];
            bits[1..=chunk.len()].copy_from_slice(chunk);
            let bits = u32::from_be_bytes(bits);
            for place in 0..=chunk.len() {
                f.write_char(char::from(ALPHABET[(bits >> (18 - 6 * place) & 63) as usize]))?;
            }
        }
        Ok(())
    }
}

impl FromStr for Token {
    type Err = TokenError;

    fn from_str(text: &str) -> Result<Self, TokenError> {
        if text.len() > Self::BYTES_MAX / 3 * 4 {
            return Err(TokenError::TooLarge);
        }

        let mut bytes = Vec::with_capacity(text.len() / 4 * 3 + 2);
        for chunk in text.as_bytes().chunks(4) {
            let mut bits = 0_u32;
            for character in chunk {
                let digit = ALPHABET.iter().position(|other| other == character).ok_or(TokenError::Format)?;
                bits = bits << 6 | digit as u32;
            }
            // One character alone has too few bits for a byte, and those that are left over are 0.
            let spare = 6 * chunk.len() % 8;
            if chunk.len() == 1 || bits & ((1 << spare) - 1) != 0 {
                return Err(TokenError::Format);
            }
            bytes.extend(&(bits << (24 - 6 * chunk.len())).to_be_bytes()[1..chunk.len()]);
        }
        Self::decode(&bytes)
    }
}

/// A token can't be used. The client or an earlier handler of the token is at fault, and nothing has changed. Go on
/// with a session that has seen nothing yet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum TokenError {
    /// The text or the bytes are no token.
    Format,
    /// The token has more than [`Token::BYTES_MAX`] bytes.
    TooLarge,
    /// The token is about other data.
    OtherScope {
        /// The scope of this replica.
        expected: ScopeId,
        /// The scope of the token.
        found: ScopeId,
    },
    /// The token names an edit with an implausibly high counter, above the highest known one of its replica by more than
    /// `counter_jump_max`. Nobody made such an edit, so nobody should wait for it.
    Corrupt,
    /// The token is of this newer version. Leave it with the client, and ask a replica that was updated.
    Newer(u8),
}

impl fmt::Display for TokenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Format => write!(f, "the token is invalid"),
            Self::TooLarge => write!(f, "the token has more than {} bytes", Token::BYTES_MAX),
            Self::OtherScope { expected, found } => {
                write!(f, "the token is about the scope {found}, and this replica holds {expected}")
            }
            Self::Corrupt => write!(f, "the token names an edit that cannot exist"),
            Self::Newer(version) => write!(f, "the token is of the newer version {version}; update this program"),
        }
    }
}

impl std::error::Error for TokenError {}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use super::*;

    const SCOPE: ScopeId = ScopeId::from_bytes(*b"tokens are short");

    /// Ids as random ones are: no byte of them says anything.
    fn dots(count: u128, counter: u64) -> DotSet {
        let id = |n: u128| ReplicaId::from_u128((n + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835));
        (0..count).filter_map(|n| Dot::new(id(n), counter)).collect()
    }

    #[test]
    fn a_token_fits_a_cookie_however_many_have_written() {
        let none = DotSet::new();
        for (reads, writes, characters) in [
            (none.clone(), none.clone(), 26),
            (dots(1, 100), dots(1, 100), 50),
            (dots(1, 1_000_000), dots(1, 1_000_000), 52),
            (dots(1, 1_000_000), none.clone(), 54),
            (dots(8, 1_000_000), dots(1, 1_000_000), 250),
        ] {
            let text = Token::of(SCOPE, &reads, &writes).to_string();
            assert!(text.len() <= characters, "{} characters: {text}", text.len());
        }
    }

    #[test]
    fn text_and_bytes_lead_back_to_the_token_and_have_one_spelling() {
        let one = dots(1, 7);
        let many = dots(9, 40_000);
        let tokens = [(&one, &one), (&many, &one), (&one, &DotSet::new()), (&DotSet::new(), &many)];
        let mut refused = 0;
        let mut others = 0;
        for (reads, writes) in tokens {
            let token = Token::of(SCOPE, reads, writes);
            let bytes = token.encode();
            let text = token.to_string();
            assert_eq!((Token::decode(&bytes).as_ref(), text.parse().as_ref()), (Ok(&token), Ok(&token)));
            assert!(text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)), "{text}");
            (0..bytes.len()).for_each(|len| assert_eq!(Token::decode(&bytes[..len]), Err(TokenError::Format)));
            (0..text.len()).for_each(|len| assert_eq!(text[..len].parse::<Token>(), Err(TokenError::Format)));

            for bit in 0..8 * bytes.len() {
                let mut flipped = bytes.clone();
                flipped[bit / 8] ^= 1 << (bit % 8);
                match Token::decode(&flipped) {
                    Ok(other) => {
                        assert!(other != token && other.encode() == flipped, "bit {bit} is another spelling");
                        others += 1;
                    }
                    Err(error) => {
                        assert_matches!(
                            (bit, &error),
                            (1..4, TokenError::Newer(_)) | (0 | 4.., TokenError::Format),
                            "{error}"
                        );
                        refused += 1;
                    }
                }
            }
        }
        assert!(refused > 50 && others > 1_000, "{refused} flips were refused, {others} were other tokens");
    }

    #[test]
    fn what_is_no_token_is_refused() {
        assert_eq!("Größe".parse::<Token>(), Err(TokenError::Format));
        assert_eq!("".parse::<Token>(), Err(TokenError::Format));
        assert_eq!("A".repeat(5_000).parse::<Token>(), Err(TokenError::TooLarge));
        assert_eq!(Token::decode(&[1; 4_000]), Err(TokenError::TooLarge));
        // As many ids as a varint can say, and none of them there.
        let head = [&[1][..], &SCOPE.to_bytes(), &[0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f]].concat();
        assert_eq!(Token::decode(&head), Err(TokenError::Format));
    }

    #[test]
    fn tokens_of_one_client_join_and_keep_the_last_dot_of_each_replica() {
        let mut token = Token::of(SCOPE, &dots(2, 3), &dots(1, 3));
        token.join(&Token::of(SCOPE, &dots(1, 9), &DotSet::new())).unwrap();
        assert_eq!((token.reads().len(), token.writes()), (2, &dots(1, 3)));
        assert!(dots(1, 9).is_subset(token.reads()));
        let elsewhere = ScopeId::from_bytes([0; 16]);
        let other = token.join(&Token::new(elsewhere));
        assert_eq!(other, Err(TokenError::OtherScope { expected: SCOPE, found: elsewhere }));
        let lost = dots(1, 9).iter().next().unwrap();
        assert!(token.forget(lost) && !token.forget(lost));
        assert!(token.is_within(&dots(2, 3)));
    }
}
