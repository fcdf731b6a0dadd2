//! The bytes of [`Meta`], for stores that keep it as one blob.
//!
//! ```text
//! meta := 3 · scope (16) · replica (16) · last · time_hi · marker (8 each) · clean (1) · former · acked · stable · lent
//!       | 2 · the same without former
//!       | 4 · the same as 3 · unshown: set
//!       | 5 · the same as 4 · own: openings · heard: openings
//! openings := count (4) · (replica · nonce (8) · last (8))*
//! former := count, 0 or 1 (4) · (replica · last (8) · three times count (4) · replica*: witnesses, since, met)*
//! acked := count (4) · (replica · set)*
//! lent  := count (4) · (replica · given back? (1) · counter (8), 0 if not)*
//! set   := length (4) · canonical bytes
//! ```
//! Integers are little-endian and of fixed width: this never travels, and it is small.

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_core::codec::Canonical as _;

use super::{FormerId, Meta};
use crate::primitives::{Opening, ScopeId, StorageFault};

const OLDEST: u8 = 2;
const VERSION: u8 = 5;

impl Meta {
    /// Encodes the metadata as bytes.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = vec![VERSION];
        out.extend(self.scope.to_bytes());
        out.extend(self.replica.to_bytes());
        for number in [self.last, self.time_hi, self.marker] {
            out.extend(number.to_le_bytes());
        }

        out.push(u8::from(self.clean));
        put_count(&mut out, self.former.iter().len());
        if let Some(FormerId { replica, last, witnesses, since, met }) = &self.former {
            out.extend(replica.to_bytes());
            out.extend(last.to_le_bytes());
            for ids in [witnesses, since, met] {
                put_count(&mut out, ids.len());
                for id in ids {
                    out.extend(id.to_bytes());
                }
            }
        }

        put_count(&mut out, self.acked.len());
        for (replica, dots) in &self.acked {
            out.extend(replica.to_bytes());
            put_set(&mut out, dots);
        }

        put_set(&mut out, &self.stable);
        put_count(&mut out, self.lent.len());
        for (replica, last) in &self.lent {
            out.extend(replica.to_bytes());
            out.push(u8::from(last.is_some()));
            out.extend(last.unwrap_or(0).to_le_bytes());
        }

        put_set(&mut out, &self.unshown);
        for openings in [&self.openings, &self.heard] {
            put_count(&mut out, openings.len());
            for Opening { replica, nonce, last } in openings {
                out.extend(replica.to_bytes());
                out.extend([nonce, last].into_iter().flat_map(|number| number.to_le_bytes()));
            }
        }
        out
    }

    /// Decodes metadata from these bytes.
    ///
    /// # Errors
    /// If the bytes are not valid metadata. The message names the field. [`StorageFault::Foreign`] if a newer
    /// version wrote them.
    pub fn decode(bytes: &[u8]) -> Result<Self, StorageFault> {
        let mut from = Reader { rest: bytes };
        let [version] = from.take("version")?;
        if version > VERSION {
            return Err(StorageFault::newer(format_args!("metadata of version {version}")));
        }
        if version < OLDEST {
            return Err(StorageFault::Damaged(format!(
                "an identity of version {version}, but {OLDEST} to {VERSION} are known here"
            )));
        }

        let meta = Self {
            scope: ScopeId::from_bytes(from.take("scope")?),
            replica: from.replica("replica")?,
            last: from.number("last")?,
            time_hi: from.number("time_hi")?,
            marker: from.number("marker")?,
            clean: from.take("clean")? == [1],
            former: if version >= 3 { from.list("former", 36, Reader::former)?.pop() } else { None },
            acked: from.list("acked", 20, |from| Ok((from.replica("acked")?, from.set("acked")?)))?,
            stable: from.set("stable")?,
            lent: from.list("lent", 25, |from| {
                let replica = from.replica("lent")?;
                let back = from.take("lent")? == [1];
                let last = from.number("lent")?;
                Ok((replica, back.then_some(last)))
            })?,
            unshown: if version >= 4 { from.set("unshown")? } else { DotSet::new() },
            openings: if version >= 5 { from.list("openings", 32, Reader::opening)? } else { Vec::new() },
            heard: if version >= 5 { from.list("heard", 32, Reader::opening)? } else { Vec::new() },
        };

        // Its dots are walked one by one.
        if meta.unshown.runs().any(|(_, first, last)| first != last) {
            return Err(broken("unshown"));
        }
        if from.rest.is_empty() { Ok(meta) } else { Err(broken("end")) }
    }
}

fn put_count(out: &mut Vec<u8>, count: usize) {
    out.extend(u32::try_from(count).expect("fewer than 2³² items are kept").to_le_bytes());
}

fn put_set(out: &mut Vec<u8>, dots: &DotSet) {
    let bytes = dots.encode();
    put_count(out, bytes.len());
    out.extend(bytes);
}

fn broken(field: &str) -> StorageFault {
    StorageFault::Damaged(format!("the metadata is truncated or damaged at {field}"))
}

struct Reader<'b> {
    rest: &'b [u8],
}

impl Reader<'_> {
    fn take<const N: usize>(&mut self, field: &str) -> Result<[u8; N], StorageFault> {
        let (bytes, rest) = self.rest.split_first_chunk().ok_or_else(|| broken(field))?;
        self.rest = rest;
        Ok(*bytes)
    }

    fn replica(&mut self, field: &str) -> Result<ReplicaId, StorageFault> {
        self.take(field).map(ReplicaId::from_bytes)
    }

    fn number(&mut self, field: &str) -> Result<u64, StorageFault> {
        self.take(field).map(u64::from_le_bytes)
    }

    fn count(&mut self, field: &str, size: usize) -> Result<usize, StorageFault> {
        let count = u32::from_le_bytes(self.take(field)?) as usize;
        if count.saturating_mul(size) > self.rest.len() { Err(broken(field)) } else { Ok(count) }
    }

    fn list<T>(
        &mut self,
        field: &str,
        size: usize,
        mut item: impl FnMut(&mut Self) -> Result<T, StorageFault>,
    ) -> Result<Vec<T>, StorageFault> {
        let count = self.count(field, size)?;
        (0..count).map(|_| item(self)).collect()
    }

    fn former(&mut self) -> Result<FormerId, StorageFault> {
        Ok(FormerId {
            replica: self.replica("former")?,
            last: self.number("former")?,
            witnesses: self.list("former", 16, |from| from.replica("former"))?,
            since: self.list("former", 16, |from| from.replica("former"))?,
            met: self.list("former", 16, |from| from.replica("former"))?,
        })
    }

    fn opening(&mut self) -> Result<Opening, StorageFault> {
        Ok(Opening { replica: self.replica("opening")?, nonce: self.number("opening")?, last: self.number("opening")? })
    }

    fn set(&mut self, field: &str) -> Result<DotSet, StorageFault> {
        let length = self.count(field, 1)?;
        let (bytes, rest) = self.rest.split_at(length);
        self.rest = rest;
        DotSet::decode(bytes).map_err(|error| StorageFault::undecoded(&format!("the set {field}"), &error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample() -> Meta {
        let (a, b) = (ReplicaId::from_u128(1), ReplicaId::from_u128(2));
        let mut dots = DotSet::new();
        dots.insert_run(a, 1, 9);
        dots.insert_run(b, 4, 4);
        Meta {
            scope: ScopeId::from_bytes([7; 16]),
            replica: a,
            last: 9,
            time_hi: u64::MAX,
            clean: true,
            marker: 77,
            acked: vec![(b, dots.clone()), (a, DotSet::new())],
            stable: dots,
            former: Some(FormerId { replica: b, last: 3, witnesses: vec![a], since: vec![a, b], met: vec![b] }),
            lent: vec![(a, None), (b, Some(2))],
            unshown: crdt_core::clocks::Dot::new(a, 8).into_iter().collect(),
            openings: vec![Opening { replica: a, nonce: 5, last: 6 }],
            heard: vec![Opening { replica: b, nonce: 7, last: 8 }; 2],
        }
    }

    #[test]
    fn the_identity_survives_its_bytes() {
        assert_eq!(Meta::decode(&sample().encode()).unwrap(), sample());
    }

    #[test]
    fn earlier_versions_are_read() {
        let meta = Meta { unshown: DotSet::new(), openings: Vec::new(), heard: Vec::new(), ..sample() };
        let bytes = meta.encode();
        for (version, shorter) in [(4, 8), (3, 12 + DotSet::new().encode().len())] {
            assert_eq!(Meta::decode(&[&[version], &bytes[1..bytes.len() - shorter]].concat()).unwrap(), meta);
        }
    }

    #[test]
    fn an_identity_that_was_cut_is_refused_at_every_length() {
        let bytes = sample().encode();
        for length in 0..bytes.len() {
            assert!(Meta::decode(&bytes[..length]).is_err(), "cut at {length}");
        }
        let longer = [bytes.as_slice(), &[0]].concat();
        assert!(Meta::decode(&longer).is_err());
    }
}
