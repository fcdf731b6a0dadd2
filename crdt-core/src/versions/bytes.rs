//! How an archive is written.
//!
//! ```text
//! archive := 0xA1 (format, version) · last id · count · pools · XXH3-64 of all bytes before it, little-endian
//! pool    := bytes (state) · count · versions, by ascending id
//! version := id · time · 0, or 1 and bytes (name) · bytes (summary)
//! ```

use alloc::vec::Vec;

use super::archive::{Archive, Pool, Version};
use crate::codec::{DecodeErrorKind, DecodeLimits, Decoder, Encoder, Ids};
use crate::collections::hash::xxh3_64;
use crate::state::bytes::Canonical as _;
use crate::state::causal::Summary;
use crate::state::store::DotStore;
use crate::{Causal, DecodeError};

const FORMAT: u8 = 0xA1;

impl<S: DotStore> Archive<S> {
    /// Encodes the archive, with a checksum.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let no_ids = Ids::default();
        let mut to = Encoder::new(&no_ids);
        to.byte(FORMAT);
        to.varint(self.last_id);
        to.varint(self.pools.len() as u64);

        for Pool { entries, versions, .. } in &self.pools {
            to.bytes(&entries.encode());
            to.varint(versions.len() as u64);
            for Version { id, name, time_ms, summary } in versions {
                to.varint(*id);
                to.varint(*time_ms);
                to.byte(name.is_some().into());
                if let Some(name) = name {
                    to.bytes(name.as_bytes());
                }
                to.bytes(&summary.encode());
            }
        }

        let mut bytes = to.into_bytes();
        bytes.extend(xxh3_64(&bytes).to_le_bytes());
        bytes
    }

    /// Decodes an archive.
    ///
    /// # Errors
    /// If the bytes are damaged, of another type, or [newer](DecodeError::is_newer).
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        Self::decode_within(bytes, DecodeLimits::of_len(bytes.len()))
    }

    /// Decodes an archive, with limits of your own for the states in it.
    ///
    /// # Errors
    /// As [`decode`](Self::decode), and if it exceeds the limits.
    pub fn decode_within(bytes: &[u8], limits: DecodeLimits) -> Result<Self, DecodeError> {
        let body = match bytes.split_last_chunk().filter(|(body, check)| xxh3_64(body).to_le_bytes() == **check) {
            Some((body @ [FORMAT, ..], _)) => Ok(body),
            Some(([first @ 0xA2..=0xAF, ..], _)) => Err(DecodeErrorKind::NewerVersion(first & 0x0f)),
            _ => Err(DecodeErrorKind::NotOurs),
        };
        let no_ids = Ids::default();
        let mut from = Decoder::within(body.map_err(|kind| DecodeError { at: 0, kind })?, 1, &no_ids, limits);
        let mut archive = Self { last_id: from.varint()?, pools: Vec::new() };
        for _ in 0..from.count(1)? {
            let mut pool = Pool::<S>::of(Causal::decode_within(from.bytes()?, limits)?);
            for _ in 0..from.count(1)? {
                pool.versions.push(read_version(&mut from, limits)?);
            }
            // A view that lacked an entry would say that it was removed.
            if pool.used() != pool.entries.live() || pool.entries.live() != pool.entries.seen {
                return Err(from.error(DecodeErrorKind::NotSeen));
            }
            archive.pools.push(pool);
        }

        let newest = archive.versions().try_fold(0, |before, version| (before < version.id).then_some(version.id));
        if from.remaining() > 0 || newest.is_none_or(|newest| newest > archive.last_id) {
            return Err(from.error(DecodeErrorKind::NotCanonical));
        }
        Ok(archive)
    }
}

/// Reads one `version` of the format above. `limits` bounds its summary, which has the dots that it had seen and held.
fn read_version(from: &mut Decoder<'_>, limits: DecodeLimits) -> Result<Version, DecodeError> {
    let id = from.varint()?;
    let time_ms = from.varint()?;
    let name = match from.byte()? {
        0 => None,
        1 => Some(core::str::from_utf8(from.bytes()?).map_err(|_| from.error(DecodeErrorKind::NotText))?.into()),
        other => return Err(from.error(DecodeErrorKind::Unknown(other))),
    };
    Ok(Version { id, name, time_ms, summary: Summary::decode_within(from.bytes()?, limits)? })
}
